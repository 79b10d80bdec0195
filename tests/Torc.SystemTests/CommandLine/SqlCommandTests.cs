using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.CommandLine;

/// <summary><c>torc sql</c> as a process: in scripts, and at a terminal.</summary>
[Collection(SharedClusterTests.Name)]
public sealed class SqlCommandTests(SharedCluster shared)
{
    private string[] Command => [TorcProcess.Executable, "sql", "-p", $"{shared.Cluster[0].Port}"];

    [SystemFact]
    public void A_file_runs_up_to_its_first_error()
    {
        using var root = new TemporaryDirectory();
        string file = root.Sub("teas.sql");
        File.WriteAllText(file, "\uFEFFCREATE TABLE shell_teas (id integer PRIMARY KEY, name text);\r\n" +
            "INSERT INTO shell_teas\r\n  VALUES (1, 'a;é'), (2, NULL);\r\n" +
            "SELECT id,\r\n  nome FROM shell_teas;\r\nDELETE FROM shell_teas;\r\n");

        ToolResult failed = Sql("", "--file", file);

        (failed.ExitCode, failed.Output).ShouldBe((ExitCode.Failed, "CREATE TABLE\nINSERT 0 2\n"));
        failed.Errors.ShouldStartWith($"{file}:5: ERROR: column \"nome\" does not exist (SQLSTATE 42703)\n    nome FROM shell_teas\n    ^\n");
        Sql("BEGIN; DELETE FROM shell_teas;").ExitCode.ShouldBe(ExitCode.Failed);
        Sql("", "SELECT *, id = 1 AS first FROM shell_teas ORDER BY id", "--json").Output
            .ShouldBe("{\"id\":1,\"name\":\"a;é\",\"first\":true}\n{\"id\":2,\"name\":null,\"first\":false}\n");
        string described = Sql("\\dt\n\\d shell_teas\nBEGIN; COMMIT; DROP TABLE shell_teas", "--csv").ShouldSucceed().Output;
        described.ShouldContain("\nshell_teas\n");
        described.ShouldEndWith("column,type,nullable,default\nid,integer,NO,\nname,text,YES,\n");
    }

    [SystemFact]
    public void No_statement_runs_if_the_login_fails()
    {
        ToolResult refused = Sql("", "--user", "nobody", "-a", "wrong", "SELECT 1");

        (refused.ExitCode, refused.Output).ShouldBe((ExitCode.NoConnection, ""));
        refused.Errors.ShouldContain("WRONGPASS");
    }

    [SystemFact]
    public void At_a_terminal_Ctrl_C_ends_the_statement_and_not_the_shell()
    {
        using var state = new TemporaryDirectory();

        Tool.Run("env", [$"XDG_STATE_HOME={state.Path}", Tool.Python,
            Path.Combine(Tool.Scripts, "python", "sql_terminal.py"), "dotnet", .. Command]).ShouldSucceed();

        File.ReadLines(state.Sub("torc/history-sql")).First().ShouldBe("SELECT 6 * 7, repeat('x', 45) || chr(27);");
    }

    private ToolResult Sql(string input, params string[] arguments) => Tool.RunWithInput(input, "dotnet", [.. Command, .. arguments]);
}
