using Torc.Sql.Running;
using Torc.Sql.Syntax;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

/// <summary>The parts of the catalog that JDBC, SQLAlchemy and pgcli need. The nightly tests run those tools.</summary>
public sealed class CatalogTests : IDisposable
{
    private const string FromSearchIndex = "FROM pg_index WHERE NOT indisprimary";

    private readonly LoopSql _sql = new(new IndexedCluster(1));

    public CatalogTests() => _sql.Run("CREATE TABLE t (id int PRIMARY KEY, a text, b int)");

    [Theory]
    [InlineData($"SELECT indkey, indoption::text, indkey[0], array_upper(indkey, 1) {FromSearchIndex}", "2 3|0 0|2|1")]
    [InlineData($"SELECT unnest(indkey), generate_subscripts(indkey, 1) {FromSearchIndex}", "2|0;3|1")]
    [InlineData("SELECT unnest(ARRAY['a']), generate_subscripts(ARRAY[7, 8], 1)", "a|1;∅|2")]
    [InlineData($"SELECT (k).x, (k).n FROM (SELECT _pg_expandarray(indkey) k {FromSearchIndex}) i", "2|1;3|2")]
    [InlineData("SELECT count(*) FROM pg_index JOIN pg_opclass o ON o.oid = indclass[0] AND opcdefault", "2")]
    [InlineData("SELECT word FROM pg_catalog.pg_get_keywords() WHERE word LIKE 'sel%'", "select")]
    [InlineData("SELECT 'trigger'::regtype, 'trigger'::regtype::oid", "trigger|2279")]
    [InlineData("SELECT current_setting('default_table_access_method')", "heap")]
    public void Catalog_queries_from_client_tools_are_answered(string query, string rows) =>
        _sql.Run(query).ShouldBe(rows, _sql.Error?.Message);

    [Fact]
    public void A_parameter_can_name_a_table() =>
        _sql.Run("SELECT relname FROM pg_class WHERE oid = $1::regclass", "public.t").ShouldBe("t");

    [Fact]
    public void A_result_column_reports_its_source_table_and_column()
    {
        long oid = long.Parse(_sql.Run("SELECT 't'::regclass::oid"));
        Prepared prepared = _sql.Session.Prepare(StatementParser.Parse("SELECT b AS c, b + 1, * FROM t")[0], []);
        prepared.Columns!.Select(static column => column.Origin)
            .ShouldBe([(oid, 3), (0, 0), (oid, 1), (oid, 2), (oid, 3)]);
    }

    public void Dispose() => _sql.Dispose();
}
