using System.Text.RegularExpressions;
using Torc.Sql.Binding;
using Torc.Sql.Catalog;
using Torc.Tests.Architecture;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

public sealed partial class FunctionPageTests
{
    private static readonly string[] Listed =
    [
        .. Repository.Read("docs/reference/sql-functions.md").Split('\n')
            .Where(static line => line.StartsWith("| `", StringComparison.Ordinal))
            .SelectMany(static row => Name().Matches(row.Split(" | ")[0])).Select(static name => name.Groups[1].Value),
    ];

    [Fact]
    public void The_manual_lists_every_function_except_those_for_the_catalog() =>
        CallBinder.Names.Concat(AggregateBinder.Aggregates).Where(static name => char.IsAsciiLetter(name[0]))
            .Except(CatalogFunctions.All.SelectMany(static function => function.Names)).Except(Listed).ShouldBeEmpty();

    [Fact]
    public void Every_function_in_the_manual_exists()
    {
        using var sql = new LoopSql(new IndexedCluster(1));
        string[] calls = ["()", "('a')", "(1)", "(1, 1)", "() OVER ()", "(1) OVER ()", "(1, 1) OVER ()"];

        Listed.Except(CallBinder.Names).Except(AggregateBinder.Aggregates)
            .Where(name => calls.All(call => sql.Run($"SELECT {name}{call}") is "42883" or "42601")).ShouldBeEmpty();
    }

    [GeneratedRegex("`([a-z][a-z0-9_]*)`")]
    private static partial Regex Name();
}
