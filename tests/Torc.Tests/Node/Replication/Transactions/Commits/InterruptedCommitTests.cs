using Torc.Base;

namespace Torc.Tests.Node.Replication.Transactions.Commits;

/// <summary>A transaction over several partitions, with a fault after every possible number of messages.</summary>
public sealed class InterruptedCommitTests
{
    private const string IncrementAll = "for _, key in ipairs(KEYS) do redis.call('INCR', key) end return 1";
    private const string None = "*4 $1 0 $1 0 $1 0 $1 0", All = "*4 $1 1 $1 1 $1 1 $1 1";

    private static readonly string[] Keys = ["a", "b", "c", "d"];

    /// <summary>
    /// Nodes, shards and write level. At ALL, a transaction locks its keys instead of running optimistically.
    /// </summary>
    public static TheoryData<int, int, string> Layouts => new()
    {
        { 3, 1, "QUORUM" }, { 3, 3, "QUORUM" }, { 5, 2, "QUORUM" }, { 3, 2, "ALL" },
    };

    [Theory]
    [MemberData(nameof(Layouts))]
    public void All_keys_change_or_none_if_the_coordinator_dies(int nodes, int shards, string level)
    {
        HashSet<string> outcomes = [];
        foreach ((LoopCluster cluster, string reply) in Interruptions(nodes, shards, level))
        {
            cluster.Kill(0);
            cluster.Elapse(400);
            string values = cluster[1].Call(["MGET", .. Keys]);
            values.ShouldBeOneOf(reply == ":1" ? [All] : [All, None]);
            outcomes.Add(values);
        }
        outcomes.ShouldBe([None, All], ignoreOrder: true);
    }

    [Theory]
    [MemberData(nameof(Layouts))]
    public void If_the_coordinator_freezes_others_continue_and_the_transaction_applies_once(int nodes, int shards, string level)
    {
        foreach ((LoopCluster cluster, string reply) in Interruptions(nodes, shards, level))
        {
            cluster.Paused = 0;
            cluster[1].Send(["EVAL", IncrementAll, "4", .. Keys]).ShouldBeEmpty();
            cluster.Elapse(500);
            cluster[1].TakeOutput().ShouldBe(":1");

            cluster.Paused = -1;
            cluster.Elapse(1_000);
            (reply + cluster[0].TakeOutput()).ShouldBe(":1");
            cluster[2].Call(["MGET", .. Keys]).ShouldBe("*4 $1 2 $1 2 $1 2 $1 2");
        }
    }

    [Theory]
    [InlineData("MSET a 1 b 1 c 1 d 1", All)]
    [InlineData("DEL a b c d", "*4 $-1 $-1 $-1 $-1")]
    public void A_command_on_several_keys_is_atomic_too(string command, string applied)
    {
        foreach ((LoopCluster cluster, _) in Interruptions(5, 2, "QUORUM", command.Split(' ')))
        {
            cluster.Kill(0);
            cluster.Elapse(400);
            cluster[1].Call(["MGET", .. Keys]).ShouldBeOneOf(applied, None);
        }
    }

    /// <summary>Yields clusters in which more and more of the transaction's frames have arrived.</summary>
    private static IEnumerable<(LoopCluster Cluster, string Reply)> Interruptions(
        int nodes, int shards, string level, string[]? command = null)
    {
        string reply = "";
        for (int frames = 0; reply.Length == 0; frames++)
        {
            var cluster = new LoopCluster(nodes, shards: shards);
            cluster[0].Call("MSET", "a", "0", "b", "0", "c", "0", "d", "0").ShouldBe("+OK");
            cluster[0].Call("TORC.CONSISTENCY", "WRITE", level).ShouldBe("+OK");
            cluster[0].Send(command ?? ["EVAL", IncrementAll, "4", .. Keys]).ShouldBeEmpty();
            var random = new SeededRandom(1);
            for (int delivered = 0, tries = 0; delivered < frames; tries++)
            {
                tries.ShouldBeLessThan(100_000, "the transaction is stuck");
                delivered += cluster.Deliver(random.Below(nodes), random.Below(nodes)) ? 1 : 0;
            }
            reply = cluster[0].TakeOutput();
            yield return (cluster, reply);
        }
    }
}
