namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// Node 1 forwards an INCR to node 0, finds the link broken, and retries the command at once. The INCR must take effect
/// only once, although a write that drops the row's request IDs comes between the two attempts.
/// </summary>
public sealed class BrokenLinkRetryTests
{
    private readonly LoopCluster _cluster = new(3, options: LoopCluster.TwoRounds);
    private readonly string _key;

    public BrokenLinkRetryTests() => _key = Enumerable.Range(0, 100).Select(static index => $"key{index}")
        .First(key => _cluster[0].ReplicasOf(key) is [0, 1, 2]);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_queued_first_attempt_does_not_repeat_the_retry(bool flushes)
    {
        _cluster.Cut(0, 1);
        _cluster.Cut(0, 2);
        _cluster[0].Call("INCRBY", _key, "10").ShouldBeEmpty();
        _cluster[1].Call("INCR", _key).ShouldBeEmpty();
        _cluster.Cut(1, 0);
        _cluster.Cut(2, 0);
        _cluster[1].LinkDown(0);
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldBe(":1");
        _cluster[1].Call(flushes ? ["FLUSHDB"] : ["SET", _key, "0"]).ShouldBe("+OK");

        _cluster.DropFrames(2, 0);
        _cluster.Heal(2, 0);
        _cluster.Heal(0, 2);
        _cluster[0].LinkDown(1);
        _cluster.Elapse(1_000);

        _cluster[0].TakeOutput().ShouldBe(":10");
        _cluster[2].CallAndWait("GET", _key).ShouldBe("$2 10");
    }

    [Fact]
    public void A_retry_does_not_repeat_a_first_attempt_that_was_flushed()
    {
        _cluster.Cut(0, 1);
        _cluster[1].Send("INCR", _key).ShouldBeEmpty();
        _cluster.Elapse(100);
        _cluster[2].Call("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        _cluster[2].Call("GET", _key).ShouldBe("$1 1");
        _cluster.Cut(0, 2);
        _cluster[2].LinkDown(0);
        _cluster[2].Call("FLUSHDB").ShouldBe("+OK");
        _cluster[2].Call("INCRBY", _key, "10").ShouldBe(":10");

        _cluster.Kill(0);
        _cluster.Elapse(1_000);

        _cluster[2].Call("GET", _key).ShouldBe("$2 10");
    }
}
