using System.Text.Json;
using Torc.Cli.Shell;
using Torc.Cli.Shell.Editing;
using Torc.Cli.Shell.Sql;
using Torc.Cli.Verbs;
using Torc.Platform.Settings;
using Torc.Platform.Text;

namespace Torc.Tests.Cli.Shell.Sql;

public sealed class SqlShellTests
{
    private const string Controls = "a\u001b[2J\u009b\r\n\u202e\u007f\\\"";

    [Theory]
    [InlineData("select 1; select 2", "1:select 1", "1:select 2")]
    [InlineData("-- a;\r\n\r\nselect\r\n1;;\r\n/* b;\n /* c; */ ; */ select 2;\n-- d", "3:select\r\n1", "6:select 2")]
    [InlineData("select ';\n\\q\n', \";\", $a$;\n$$;$a$;\n\\dt\nx", "1:select ';\n\\q\n', \";\", $a$;\n$$;$a$", "5:\\dt", "6:x")]
    [InlineData("select E'a\n\\';', date'\n\\'; x", "1:select E'a\n\\';', date'\n\\'", "3:x")]
    [InlineData("select 1a, \"\", $, E'\\0;'\nfrom t; x", "1:select 1a, \"\", $, E'\\0;'\nfrom t", "2:x")]
    [InlineData("x;\n'open;\n", "1:x", "2:'open;\n")]
    public void A_script_is_split_at_semicolons_outside_quotes_and_comments(string script, params string[] statements) =>
        StatementLines.Of(new StringReader(script)).Select(static statement => $"{statement.Line}:{statement.Text}").ShouldBe(statements);

    [Fact]
    public void Results_are_formatted_as_a_table_or_CSV_or_JSON()
    {
        ResultRows rows = ResultRows.Of(Replies.Of(
            "*6\r\n+columns\r\n*4\r\n+n\r\n+n\r\n+ok\r\n+doc\r\n+types\r\n*4\r\n+double precision\r\n+text\r\n+boolean\r\n+json\r\n" +
            "+rows\r\n*2\r\n*4\r\n+1.5\r\n+\r\n:1\r\n+[1,\t\"a\"]\r\n*4\r\n+Infinity\r\n$-1\r\n:0\r\n+2\r\n"));

        TableText.Lines(rows, 80).ShouldBe(
            ["n        | n    | ok | doc", "---------+------+----+----------", "     1.5 |      | t  | [1,\\t\"a\"]",
            "Infinity | NULL | f  | 2", "(2 rows)"]);
        rows.Csv(isForTerminal: false).ShouldBe(["n,n,ok,doc", "1.5,\"\",t,\"[1,\t\"\"a\"\"]\"", "Infinity,,f,2"]);
        rows.Json().ShouldBe(["""{"n":1.5,"n_2":"","ok":true,"doc":[1, "a"]}""", """{"n":"Infinity","n_2":null,"ok":false,"doc":2}"""]);
    }

    [Fact]
    public void A_table_fits_any_terminal_width_without_truncation()
    {
        var rows = new ResultRows(
            ["id", "long", "wide", "short"], ["integer", "text", "text", "text"],
            [["1", new string('x', 150), new string('茶', 40), "y"]]);
        for (int columns = 12; columns < 260; columns++)
        {
            string[] lines = [.. TableText.Lines(rows, columns)];
            lines.Max(TerminalCells.WidthOf).ShouldBeLessThanOrEqualTo(columns);
            string.Concat(lines).Count(static letter => letter is 'x' or '茶').ShouldBe(190);
        }
    }

    [Fact]
    public void No_control_character_reaches_a_terminal()
    {
        var rows = new ResultRows([Controls], ["text"], [[Controls]]);
        string[] error = ErrorText.Of($"ERR {Controls} (SQLSTATE 42601, position 2). {Controls}", new InputStatement(Controls, 1), Controls, 80).Split('\n');

        string.Concat([.. TableText.Lines(rows, 80), .. rows.Csv(isForTerminal: true), .. rows.Json(), .. error])
            .ShouldAllBe(static letter => letter >= ' ' && letter <= '~');
        JsonSerializer.Deserialize<Dictionary<string, string>>(rows.Json().Single())![Controls].ShouldBe(Controls);
    }

    [Fact]
    public void An_error_marks_its_position_in_the_statement()
    {
        ErrorText.Of("ERR no such (SQLSTATE 42703, position 14). Try b.", new InputStatement("select\r\n\t'😀',a\r\nfrom t", 4), "f.sql:", 80)
            .ShouldBe("f.sql:5: ERROR: no such (SQLSTATE 42703)\n   '😀',a\n        ^\nTry b.");
        ErrorText.Of("ERR bad (SQLSTATE 42601, position 101)", new InputStatement($"{new string('a', 100)}X{new string('b', 100)}", 1), null, 20)
            .ShouldBe("ERROR: bad (SQLSTATE 42601)\n  ...aaaaaaaaXbbb...\n             ^");
        ErrorText.Of("NOAUTH Authentication required.", new InputStatement("x", 2), "line ", 80).ShouldBe("line 2: NOAUTH Authentication required.");
    }

    [Fact]
    public void Options_may_come_before_and_after_the_statement()
    {
        (ShellOptions options, string? statement) = SqlCommand.Read(["-p", "7000", "select 1", "--csv"], static _ => null);

        (options.Port, options.Style, statement).ShouldBe((7000, ReplyStyle.Csv, "select 1"));
        Should.Throw<SettingException>(static () => SqlCommand.Read(["select", "1"], static _ => null)).Message.ShouldContain("quotes");
        Should.Throw<SettingException>(static () => SqlCommand.Read(["--cvs"], static _ => null)).Message.ShouldContain("torc sql --help");
    }
}
