using Torc.Base;
using Torc.Node.Replication.Shards;

namespace Torc.Tests.Node.Replication.Transactions;

public sealed class SingleKeyCommitTests
{
    private static readonly string[] Increment = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", "k"];

    [Theory]
    [InlineData(7, "group")]
    [InlineData(8, "one_round")]
    public void A_single_key_transaction_commits_in_one_round_from_cluster_level_8(byte level, string route)
    {
        var cluster = new LoopCluster(3, shards: 4, levelMax: level);

        cluster[0].Call(Increment).ShouldBe(":1");
        cluster[0].CallPipelined("MULTI", "INCR k", "PEXPIRE k 5000", "EXEC").ShouldEndWith("*2 :2 :1");

        WriteCounters.Of(cluster[0].Node.Shards).Routes.Where(static counted => counted.Count > 0).ShouldBe([(route, 2)]);
        cluster[1].CallPipelined("GET k", "PTTL k").ShouldBe("$1 2 :5000");
    }

    [Fact]
    public void A_transaction_that_read_an_outdated_row_runs_again()
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster.Cut(1, 0);
        cluster[1].CallAndWait("SET", "k", "10").ShouldBe("+OK");
        cluster.DropFrames(1, 0);
        cluster.Heal(1, 0);

        cluster[0].CallAndWait(Increment).ShouldBe(":11");
        cluster[2].Call("GET", "k").ShouldBe("$2 11");
    }

    /// <summary>Messages arrive in a random order, and the third node dies at a random moment.</summary>
    [Fact]
    public void Concurrent_transactions_each_take_effect_once()
    {
        for (ulong seed = 1; seed <= 60; seed++)
        {
            var random = new SeededRandom(seed);
            var cluster = new LoopCluster(3, shards: 1);
            cluster[0].Send(Increment);
            cluster[1].Send(Increment);
            for (int steps = random.Below(12); steps > 0; steps--)
            {
                int from = random.Below(3);
                cluster.Deliver(from, (from + 1 + random.Below(2)) % 3);
            }
            if (seed % 2 == 0)
                cluster.Kill(2);
            cluster.Elapse(1_000);

            $"{cluster[0].TakeOutput()} {cluster[1].TakeOutput()}".ShouldBeOneOf([":1 :2", ":2 :1"], $"seed {seed}");
            cluster[0].CallAndWait("GET", "k").ShouldBe("$1 2", $"seed {seed}");
        }
    }
}
