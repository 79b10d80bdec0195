using System.Text;
using Torc.Cli.Shell;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;

namespace Torc.Tests.Cli.Shell;

public sealed class ServerLinkTests
{
    private const string Pong = "+PONG\r\n", Ok = "+OK\r\n";
    private readonly List<string> _warnings = [];

    [Fact]
    public async Task A_command_whose_reply_was_lost_is_not_resent()
    {
        var server = new ScriptedServer([Pong, ""]);
        using ServerLink link = Link(server.Address);
        Should.Throw<LostReplyException>(() => Call(link, "INCR", "n"));
        await server.Served;
        server.Requests.Count.ShouldBe(2);
        Should.Throw<NoConnectionException>(() => Call(link, "GET", "n")).Message.ShouldContain($"{server.Address}");
    }

    [Fact]
    public async Task AUTH_and_SELECT_are_replayed_after_reconnecting_to_another_node()
    {
        var first = new ScriptedServer([Pong, Ok, Ok, ""]);
        var second = new ScriptedServer([Ok, Ok, ":1\r\n"]);
        using ServerLink link = Link(first.Address);
        Call(link, "SELECT", "3");
        Call(link, "AUTH", "s3cret");
        Should.Throw<LostReplyException>(() => Call(link, "GET", "n"));
        await first.Served;

        link.FailoverNodes = [second.Address];
        Call(link, "INCR", "n").Integer.ShouldBe(1);

        await second.Served;
        link.Address.ShouldBe(second.Address);
        second.Requests[0].ShouldContain("AUTH");
        second.Requests[1].ShouldContain("SELECT");
    }

    [Theory]
    [InlineData("MOVED")]
    [InlineData("ASK")]
    public async Task Cluster_redirects_are_followed(string kind)
    {
        string[] replies = kind == "ASK" ? [Pong, Ok, "$1\r\nv\r\n"] : [Pong, "$1\r\nv\r\n"];
        var owner = new ScriptedServer(replies);
        var server = new ScriptedServer([Pong, $"-{kind} 866 {owner.Address}\r\n"]);
        using ServerLink link = Link(server.Address);
        Call(link, "GET", "hello").Text.ShouldBe("v");
        await owner.Served;
        owner.Requests[^1].ShouldContain("hello");
        if (kind == "ASK")
            owner.Requests[1].ShouldContain("ASKING");
    }

    [Fact]
    public async Task A_command_is_not_sent_if_the_connection_was_lost_after_MULTI()
    {
        var server = new ScriptedServer([Pong, Ok]);
        using ServerLink link = Link(server.Address);
        Call(link, "MULTI");
        await server.Served;
        SpinWait.SpinUntil(() => !link.IsConnected, TimeSpan.FromSeconds(10)).ShouldBeTrue();
        Should.Throw<LostReplyException>(() => Call(link, "SET", "b", "2"));
    }

    [Fact]
    public void A_command_is_not_sent_if_SELECT_fails()
    {
        var server = new ScriptedServer(["-ERR DB index is out of range\r\n"]);
        using ServerLink link = Link(server.Address, "-n", "99");
        Should.Throw<NoConnectionException>(() => Call(link, "SET", "a", "1")).Message.ShouldContain("out of range");
    }

    [Fact]
    public void An_unneeded_password_only_causes_a_warning()
    {
        var server = new ScriptedServer(["-ERR no password is set\r\n", Pong]);
        using ServerLink link = Link(server.Address, "-a", "x");
        Call(link, "PING").Text.ShouldBe("PONG");
        _warnings.ShouldBe(["ERR no password is set"]);
    }

    [Theory]
    [InlineData("EXEC", "*2\r\n:1\r\n+OK\r\n", "3")]
    [InlineData("EXEC", "*2\r\n:1\r\n-ERR DB index is out of range\r\n", "0")]
    [InlineData("EXEC", "*-1\r\n", "0")]
    [InlineData("EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n", "0")]
    [InlineData("DISCARD", Ok, "0")]
    public void A_queued_SELECT_is_remembered_only_if_it_ran(string end, string reply, string database)
    {
        var server = new ScriptedServer([Pong, Ok, "+QUEUED\r\n", "+QUEUED\r\n", reply]);
        var session = new SessionState(ShellOptions.Read([], static _ => null));
        using var link = new ServerLink(server.Address, session, _warnings.Add);
        Call(link, "MULTI");
        Call(link, "INCR", "n");
        Call(link, "SELECT", "3");
        Call(link, end);
        session.IsInTransaction.ShouldBeFalse();
        session.Database.ShouldBe(database);
        session.SetupCommands.Count().ShouldBe(database == "0" ? 0 : 1);
    }

    [Theory]
    [InlineData("MULTI", "DISCARD")]
    [InlineData("WATCH k", "UNWATCH")]
    public void A_redirect_is_not_followed_during_a_transaction(string begin, string end)
    {
        var owner = new ScriptedServer([Pong, ":1\r\n"]);
        string moved = $"-MOVED 866 {owner.Address}\r\n";
        var server = new ScriptedServer([Pong, Ok, moved, Ok, moved]);
        using ServerLink link = Link(server.Address);
        Call(link, begin.Split(' '));
        Call(link, "INCR", "n").IsError.ShouldBeTrue();
        Call(link, end);
        Call(link, "INCR", "n").Integer.ShouldBe(1);
    }

    private ServerLink Link(HostAndPort address, params string[] options) =>
        new(address, new SessionState(ShellOptions.Read(options, static _ => null)), _warnings.Add);

    private static RespValue Call(ServerLink link, params string[] words)
    {
        using var command = new CommandBuffer();
        foreach (string word in words)
            command.Add(Encoding.UTF8.GetBytes(word));
        return link.Call(command, static _ => { });
    }
}
