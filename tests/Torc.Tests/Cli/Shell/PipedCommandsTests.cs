using System.Text;
using Torc.Cli.Shell;
using Torc.Cli.Terminal;
using Torc.Platform.Text;

namespace Torc.Tests.Cli.Shell;

public sealed class PipedCommandsTests
{
    [Fact]
    public async Task Each_line_is_a_command_and_an_error_reply_sets_the_exit_code()
    {
        var server = new ScriptedServer(["+PONG\r\n", "+OK\r\n", "-ERR no\r\n", "$1\r\n\xff\r\n"]);
        using var output = new MemoryStream();
        int code = Run(server, "set k \"\\xff\"\n\nfoo\nget 'k\nget k", output);
        await server.Served;
        code.ShouldBe(ExitCode.Failed);
        server.Requests[1].ShouldBe("*3\r\n$3\r\nset\r\n$1\r\nk\r\n$1\r\n\xff\r\n");
        Encoding.Latin1.GetString(output.ToArray()).ShouldBe("OK\nERR no\nInvalid argument(s): quotes do not match\n\xff\n");
    }

    [Fact]
    public async Task A_carriage_return_outside_quotes_ends_a_line()
    {
        var server = new ScriptedServer(["+PONG\r\n", "+OK\r\n", "+OK\r\n", ""]);
        using var output = new MemoryStream();
        Should.Throw<LostReplyException>(() => Run(server, "get a\rget 'b\rc'\r\nget d\r", output))
            .Message.ShouldStartWith("line 3: ");
        await server.Served;
        server.Requests[1].ShouldBe("*2\r\n$3\r\nget\r\n$1\r\na\r\n");
        server.Requests[2].ShouldBe("*2\r\n$3\r\nget\r\n$3\r\nb\rc\r\n");
    }

    [Fact]
    public void A_lost_reply_stops_the_run_and_reports_the_line_number()
    {
        var server = new ScriptedServer(["+PONG\r\n", "+OK\r\n", ""]);
        using var output = new MemoryStream();
        Should.Throw<LostReplyException>(() => Run(server, "set a 1\nincr a\nincr a\n", output)).Message.ShouldStartWith("line 2: ");
    }

    /// <summary>A user who believed that the command had not run would repeat it, and increment twice.</summary>
    [Fact]
    public void An_output_error_reports_that_the_command_was_answered()
    {
        Requires.Linux();
        var server = new ScriptedServer(["+PONG\r\n", ":1\r\n"]);
        using var full = new FileStream("/dev/full", FileMode.Open, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0);
        Should.Throw<ReplyOutputException>(() => Run(server, "incr a\nincr a\n", full)).Message.ShouldStartWith("line 1 was answered");
    }

    private static int Run(ScriptedServer server, string input, Stream output)
    {
        using var link = new ServerLink(server.Address, new SessionState(ShellOptions.Read([], static _ => null)), static _ => { });
        using var lines = new MemoryStream(Encoding.Latin1.GetBytes(input));
        return PipedCommands.Run(new CommandRunner(link, ReplyStyle.Raw, output), lines, output);
    }
}
