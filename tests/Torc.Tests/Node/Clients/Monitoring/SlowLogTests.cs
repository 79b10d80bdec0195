using Torc.Node;

namespace Torc.Tests.Node.Clients.Monitoring;

public sealed class SlowLogTests
{
    private static readonly NodeOptions LogEverything = new() { SlowLogFromMicros = 0, SlowLogLengthMax = 3 };

    [Fact]
    public void The_newest_commands_are_kept_with_their_client()
    {
        LoopNode node = NodeWith(LogEverything);
        node.Call("CLIENT", "SETNAME", "me").ShouldBe("+OK");
        node.Call("SET", "a", "1").ShouldBe("+OK");
        node.Call("GET", "a").ShouldBe("$1 1");
        node.Call("PING").ShouldBe("+PONG");
        node.Call("SLOWLOG", "LEN").ShouldBe(":3");

        string[] entries = node.Call("SLOWLOG", "GET", "2").Split(" *6 ");

        entries.Length.ShouldBe(3);
        entries[1].ShouldMatch(@"^:4 :\d+ :0 \*2 \$7 SLOWLOG \$3 LEN \$11 127\.0\.0\.1:1 \$2 me$");
        entries[2].ShouldMatch(@"^:3 :\d+ :0 \*1 \$4 PING ");
        node.Call("SLOWLOG", "RESET").ShouldBe("+OK");
        node.Call("SLOWLOG", "GET").ShouldStartWith("*1 *6 :6 ");
    }

    [Fact]
    public void Fast_commands_are_not_logged()
    {
        var cluster = new LoopCluster(nodes: 1, options: new NodeOptions());
        cluster[0].Call("SET", "a", "1");
        cluster[0].Call("SLOWLOG", "LEN").ShouldBe(":0");
        cluster[0].Call("SLOWLOG", "GET").ShouldBe("*0");
    }

    [Theory]
    [InlineData("AUTH secret-1")]
    [InlineData("AUTH default secret-1")]
    [InlineData("AUTH a secret-1 secret-2")]
    [InlineData("HELLO 3 AUTH default secret-1 SETNAME me")]
    [InlineData("HELLO 2 SETNAME me AUTH default secret-1")]
    [InlineData("CONFIG SET requirepass secret-1")]
    [InlineData("CONFIG SET maxclients 5 cluster-secret secret-1")]
    [InlineData("CONFIG SET requirepas secret-1")]
    [InlineData("CONFIG SET maxclients requirepass secret-1 x")]
    [InlineData("CONFIG SET encryption-key-command secret-1")]
    [InlineData("CONFIG SET otlp-headers key=secret-1")]
    [InlineData("CONFIG SET backup-s3-access-key secret-1")]
    [InlineData("HELLO AUTH root secret-1")]
    [InlineData("HELLO 2 root secret-1")]
    [InlineData("ACL SETUSER >secret-1 nothing")]
    public void Secrets_are_redacted(string command)
    {
        LoopNode node = NodeWith(LogEverything);
        node.Call(command.Split(' '));
        string entry = node.Call("SLOWLOG", "GET", "1");
        entry.ShouldContain(command.Split(' ')[0]);
        entry.ShouldContain("(redacted)");
        entry.ShouldNotContain("secret-");
    }

    [Fact]
    public void Long_arguments_and_long_argument_lists_are_truncated()
    {
        LoopNode node = NodeWith(LogEverything);
        node.Call("ECHO", new string('x', 130));
        node.Call("SLOWLOG", "GET", "1").ShouldContain($"${128 + 18} {new string('x', 128)}... (2 more bytes)");
        node.Call(["DEL", .. Enumerable.Range(0, 40).Select(static key => $"key{key}")]);
        string entry = node.Call("SLOWLOG", "GET", "1");
        entry.ShouldContain(" *32 ");
        entry.ShouldContain("key29 $23 ... (10 more arguments)");
    }

    private static LoopNode NodeWith(NodeOptions options) => new LoopCluster(nodes: 1, options: options)[0];
}
