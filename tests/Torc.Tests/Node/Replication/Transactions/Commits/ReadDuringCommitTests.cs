using Torc.Base;

namespace Torc.Tests.Node.Replication.Transactions.Commits;

/// <summary>Reads of a key that transactions keep locking.</summary>
public sealed class ReadDuringCommitTests
{
    private const string Increment = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])";

    [Fact]
    public void A_read_needs_only_a_quorum_of_replicas()
    {
        var cluster = new LoopCluster(3);
        cluster[1].Call("MSET", "a", "0", "b", "0").ShouldBe("+OK");
        cluster.Kill(0);
        cluster.Elapse(400);
        var random = new SeededRandom(1);
        string written = ":0", read = "$1 0";
        for (int step = 0, reads = 0; reads < 300; step++)
        {
            step.ShouldBeLessThan(100_000, "the reads are stuck");
            written = written.Length > 0 ? cluster[1].Send("EVAL", Increment, "2", "a", "b") : cluster[1].TakeOutput();
            reads += read.Length > 0 ? 1 : 0;
            read = read.Length > 0 ? cluster[2].Send("GET", "a") : cluster[2].TakeOutput();
            read.ShouldNotStartWith("-");
            int from = 1 + random.Below(2);
            if (!cluster.Deliver(from, 3 - from) && !cluster.Deliver(3 - from, from))
                cluster.Elapse(cluster.Options.TickIntervalMs);
        }
    }
}
