using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Sql;

/// <summary>Tests tools that rely heavily on the PostgreSQL system catalog, as packaged by Debian.</summary>
[Collection(SqlClusterTests.Name)]
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class CatalogToolTests(SqlCluster shared)
{
    [SystemFact]
    public void Jdbc_reads_metadata_and_updates_a_result()
    {
        string program = Path.Combine(Tool.Scripts, "java", "Metadata.java");
        Tool.Run("java", "-cp", "/usr/share/java/postgresql.jar", program, shared.Ports.First())
            .ShouldSucceed().Output.Trim().ShouldBe("ok");
    }

    [SystemTheory]
    [InlineData("sqlalchemy")]
    [InlineData("pgcli")]
    public void A_python_tool_finds_the_tables(string tool) =>
        Tool.Run(Tool.Python, "-B", Path.Combine(Tool.Scripts, "python", "sql_tools.py"), tool, shared.Ports.First())
            .ShouldSucceed().Output.Trim().ShouldBe("ok");
}
