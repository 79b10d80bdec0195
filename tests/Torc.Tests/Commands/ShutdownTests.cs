using Torc.Tests.Node;

namespace Torc.Tests.Commands;

public sealed class ShutdownTests
{
    private readonly ScriptedHost _host = new(password: null);

    /// <summary>The errors match redis-server 7.0, which also sends no reply to a successful SHUTDOWN.</summary>
    [Theory]
    [InlineData("SHUTDOWN", "", "SHUTDOWN from 127.0.0.1:1")]
    [InlineData("SHUTDOWN NOSAVE NOW FORCE", "", "SHUTDOWN from 127.0.0.1:1")]
    [InlineData("SHUTDOWN SAVE", "", "SHUTDOWN from 127.0.0.1:1")]
    [InlineData("SHUTDOWN SAVE NOSAVE", "-ERR syntax error", null)]
    [InlineData("SHUTDOWN ABORT NOW", "-ERR syntax error", null)]
    [InlineData("SHUTDOWN soon", "-ERR syntax error", null)]
    [InlineData("SHUTDOWN ABORT", "-ERR No shutdown in progress.", null)]
    public void The_process_is_asked_to_stop(string command, string reply, string? stopReason)
    {
        new LoopCluster(1, nodeHost: _host)[0].Call(command.Split(' ')).ShouldBe(reply);
        _host.StopReason.ShouldBe(stopReason);
    }
}
