using Torc.Node;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Tests the DEBUG command. The expected replies come from redis-server 7.0.</summary>
public sealed class DebugTests
{
    [Theory]
    [InlineData(
        DebugAccess.No,
        "-ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can run it "
        + "from a local connection, otherwise you need to set this option in the configuration file, and then "
        + "restart the server.")]
    [InlineData(DebugAccess.Local, "-mine")]
    [InlineData(DebugAccess.Yes, "-mine")]
    public void A_setting_controls_access_to_DEBUG(DebugAccess access, string reply) =>
        Node(access).Call("DEBUG", "ERROR", "mine").ShouldBe(reply);

    [Theory]
    [InlineData("string", "$11 Hello World", "$11 Hello World")]
    [InlineData("integer", ":12345", ":12345")]
    [InlineData("double", "$5 3.141", ",3.141")]
    [InlineData("null", "$-1", "_")]
    [InlineData("array", "*3 :0 :1 :2", "*3 :0 :1 :2")]
    [InlineData("set", "*3 :0 :1 :2", "~3 :0 :1 :2")]
    [InlineData("map", "*6 :0 :0 :1 :1 :2 :0", "%3 :0 #f :1 #t :2 #f")]
    [InlineData("attrib", "$39 Some real reply following the attribute", "|1 $14 key-popularity *2 $7 key:123 :90 $39 Some real reply following the attribute")]
    [InlineData("push", "-ERR RESP2 is not supported by this command", ">2 $16 server-cpu-usage :42 $40 Some real reply following the push reply")]
    [InlineData("verbatim", "$25 This is a verbatim\nstring", "=29 txt:This is a verbatim\nstring")]
    [InlineData("TRUE", ":1", "#t")]
    [InlineData("false", ":0", "#f")]
    [InlineData("bignum", "$37 1234567999999999999999999999999999999", "(1234567999999999999999999999999999999")]
    public void DEBUG_PROTOCOL_replies_match_Redis(string type, string inResp2, string inResp3)
    {
        LoopNode node = Node(DebugAccess.Yes);
        node.Call("DEBUG", "PROTOCOL", type).ShouldBe(inResp2);
        node.Call("HELLO", "3").ShouldNotBeEmpty();
        node.Call("DEBUG", "PROTOCOL", type).ShouldBe(inResp3);
    }

    [Fact]
    public void DEBUG_SLEEP_delays_its_own_reply_and_later_commands()
    {
        var cluster = new LoopCluster(1, options: new NodeOptions { DebugAccess = DebugAccess.Yes });
        cluster[0].CallPipelined("PING", "DEBUG SLEEP 0.5", "PING").ShouldBe("+PONG");
        cluster.Elapse(400);
        cluster[0].TakeOutput().ShouldBe("");
        cluster.Elapse(200);
        cluster[0].TakeOutput().ShouldBe("+OK +PONG");
        cluster[0].CallPipelined("CLIENT PAUSE 100000 WRITE", "DEBUG SLEEP 0.1").ShouldBe(
            "+OK -ERR DEBUG SLEEP cannot run during a CLIENT PAUSE of writes; "
            + "wait for the pause to end, or send CLIENT UNPAUSE");
    }

    [Fact]
    public void Expired_keys_stay_in_the_store_while_active_expiry_is_disabled()
    {
        var cluster = new LoopCluster(1, options: new NodeOptions { DebugAccess = DebugAccess.Yes });
        cluster[0].CallPipelined("DEBUG SET-ACTIVE-EXPIRE 0", "SET k v PX 10").ShouldBe("+OK +OK");
        cluster.Elapse(2_000);
        cluster[0].LiveRecords().ShouldBe(1);
        cluster[0].Call("DEBUG", "SET-ACTIVE-EXPIRE", "1").ShouldBe("+OK");
        cluster.Elapse(2_000);
        cluster[0].LiveRecords().ShouldBe(0);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void DEBUG_OBJECT_uses_the_format_that_clients_parse(int nodes)
    {
        var cluster = new LoopCluster(nodes, options: new NodeOptions { DebugAccess = DebugAccess.Yes });
        LoopNode node = cluster[nodes - 1];
        for (int key = 0; key < 5; key++)
        {
            node.Call("SET", $"k{key}", "hello").ShouldBe("+OK");
            node.Call("DEBUG", "OBJECT", $"k{key}").ShouldMatch(
                @"^\+Value at:0x[0-9a-f]+ refcount:1 encoding:embstr serializedlength:5 lru:\d+ lru_seconds_idle:0 "
                + "torc_form:packed$");
        }
        node.Call("DEBUG", "OBJECT", "none").ShouldBe("-ERR no such key");
    }

    private static LoopNode Node(DebugAccess access) => new LoopCluster(1, options: new NodeOptions { DebugAccess = access })[0];
}
