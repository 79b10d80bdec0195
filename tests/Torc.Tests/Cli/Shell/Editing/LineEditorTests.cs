using Torc.Cli.Shell.Editing;

namespace Torc.Tests.Cli.Shell.Editing;

public sealed class LineEditorTests
{
    private const char Up = '\uE000', Down = '\uE001', Left = '\uE002', Home = '\uE003';
    private static readonly string[] Names = ["CONFIG GET", "COPY", "COMMAND", "DEL"];

    [Theory]
    [InlineData("get k\r", "get k")]
    [InlineData("get kk\u007f\r", "get k")]
    [InlineData("xet k\u0001\u0004g\r", "get k")]
    [InlineData("et k\uE003g\r", "get k")]
    [InlineData("set some value\u0017\u0017k v\r", "set k v")]
    [InlineData("junk\u0015get k\r", "get k")]
    [InlineData("get junk\u0002\u0002\u0002\u0002\u000bk\r", "get k")]
    [InlineData("e\u0301x\uE002\u007fa\r", "ax")] // Backspace deletes a letter together with its combining accent.
    public void Readline_key_bindings_edit_the_line(string keys, string line) => Read(keys).ShouldBe((LineEnd.Entered, line));

    [Fact]
    public void Ctrl_C_cancels_the_line_and_Ctrl_D_exits_on_an_empty_line()
    {
        Read("get k\u0003").End.ShouldBe(LineEnd.Cancelled);
        Read("\u0004").End.ShouldBe(LineEnd.EndOfInput);
    }

    [Fact]
    public void Arrow_keys_browse_the_history_and_restore_the_unfinished_line()
    {
        Read($"new{Up}\r", "one", "two").Text.ShouldBe("two");
        Read($"new{Up}{Up}{Up}\r", "one", "two").Text.ShouldBe("one");
        Read($"new{Up}{Up}{Down}{Down}\r", "one", "two").Text.ShouldBe("new");
    }

    [Theory]
    [InlineData("d\tk\r", "DEL k")]
    [InlineData("c\t\r", "CO")]
    [InlineData("x\t\r", "x")]
    public void Tab_completes_the_longest_common_prefix(string keys, string line) => Read(keys).Text.ShouldBe(line);

    [Fact]
    public void Ambiguous_completions_are_listed()
    {
        var terminal = new ScriptedTerminal("co\t\u0003");
        Read(terminal);
        terminal.Output.ShouldContain("CONFIG GET  COPY");
    }

    [Fact]
    public void A_line_longer_than_the_terminal_is_drawn_from_its_first_row()
    {
        var terminal = new ScriptedTerminal(new string('a', 45) + Home + "b\r", columns: 20);
        Read(terminal).Text.ShouldBe("b" + new string('a', 45));
        terminal.Output.ShouldContain("\x1b[2A\r\x1b[3C", Case.Sensitive, "cursor two rows up, after the prompt");
    }

    private static (LineEnd End, string Text) Read(string keys, params string[] earlier) => Read(new ScriptedTerminal(keys), earlier);

    private static (LineEnd End, string Text) Read(ScriptedTerminal terminal, params string[] earlier)
    {
        var history = new LineHistory(null);
        foreach (string line in earlier)
            history.Add(line);
        return new LineEditor(
            terminal, history,
            static typed => [.. Names.Where(name => name.StartsWith(typed, StringComparison.OrdinalIgnoreCase))],
            static _ => "hint").Read("t> ");
    }

    private sealed class ScriptedTerminal(string keys, int columns = 80) : ITerminal
    {
        private int _at;

        public string Output { get; private set; } = "";

        public int Columns => columns;

        public ConsoleKeyInfo ReadKey() => keys[_at++] switch
        {
            Up => Key(ConsoleKey.UpArrow),
            Down => Key(ConsoleKey.DownArrow),
            Left => Key(ConsoleKey.LeftArrow),
            Home => Key(ConsoleKey.Home),
            char letter => new ConsoleKeyInfo(letter, ConsoleKey.None, shift: false, alt: false, control: false),
        };

        public void Write(string text) => Output += text;

        private static ConsoleKeyInfo Key(ConsoleKey key) => new('\0', key, shift: false, alt: false, control: false);
    }
}
