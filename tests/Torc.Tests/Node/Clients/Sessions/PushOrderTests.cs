using Torc.Base;
using Torc.Node.Clients.Sessions;

namespace Torc.Tests.Node.Clients.Sessions;

/// <summary>
/// Tests the order of pushes and replies on a RESP3 connection. A ticket is a command's sequence number on its
/// connection.
/// </summary>
public sealed class PushOrderTests
{
    private const string Message = ">3 $7 message $1 c $1 m";
    private readonly LoopCluster _cluster = new(3);

    public PushOrderTests() => _cluster[0].CallPipelined("HELLO 3", "SUBSCRIBE c");

    [Theory]
    [InlineData("PUBLISH c m", ":1")]
    [InlineData("MULTI;PUBLISH c m;EXEC", "+OK +QUEUED *1 :1")]
    [InlineData("EVAL return(redis.call('publish','c','m')) 0", ":1")]
    public void A_message_follows_the_reply_to_its_own_publication(string commands, string replies) =>
        _cluster[0].CallPipelined(commands.Split(';')).ShouldBe($"{replies} {Message}");

    [Fact]
    public void An_invalidation_follows_the_reply_to_its_own_write()
    {
        _cluster[0].CallPipelined("CLIENT TRACKING ON", "GET k").ShouldBe("+OK _");

        _cluster[0].CallPipelined("SET k v").ShouldBe("+OK >2 $10 invalidate *1 $1 k");
    }

    [Fact]
    public void Messages_follow_the_replies_to_a_pipeline_of_publications() =>
        _cluster[0].CallPipelined("PUBLISH c m", "PUBLISH c m").ShouldBe($":1 :1 {Message} {Message}");

    [Theory]
    [InlineData("GET other", "_")]
    [InlineData("SET other v", "+OK")]
    public void A_push_waits_for_a_write_that_is_not_first_in_its_pipeline(string first, string reply)
    {
        _cluster[0].CallPipelined("CLIENT TRACKING ON", "GET k").ShouldBe("+OK _");

        _cluster[0].CallPipelined(first, "SET k v").ShouldBe($"{reply} +OK >2 $10 invalidate *1 $1 k");
    }

    [Fact]
    public void A_push_does_not_wait_for_writes_that_arrive_after_it()
    {
        var held = new HeldPushes();
        using var output = new ByteWriter();
        held.After(ticket: 2).Write("first"u8);
        held.After(ticket: 5).Write("second"u8);

        held.Release(ticket: 3, output).ShouldBeFalse();

        output.Written.ToArray().ShouldBe([.. "first"u8]);
        held.Length.ShouldBe("second".Length);
    }

    [Fact]
    public void A_blocked_command_does_not_delay_messages()
    {
        _cluster[0].CallPipelined("BLPOP empty 0").ShouldBe("");
        _cluster[1].CallPipelined("PUBLISH c m").ShouldBe(":1");

        _cluster[0].TakeOutput().ShouldBe(Message);
    }
}
