using System.Text;
using Torc.Base;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Tests that transactions take holds (locks at a key's coordinator) in a deadlock-free order, even if nodes have
/// different numbers of shards. At write level ALL, transactions always take holds.
/// </summary>
public sealed class HoldOrderTests
{
    private const int Nodes = 3, Rounds = 30;

    /// <summary>Shorter than the timeout of a waiting hold, so that a timeout cannot break a deadlock.</summary>
    private const int ElapsedMsMax = 400;

    [Theory]
    [InlineData(3, 6)]
    [InlineData(40, 60)]
    public void Transactions_on_overlapping_keys_do_not_deadlock(int keysPerTransaction, int keys)
    {
        LoopCluster cluster = MixedCluster();
        var random = new SeededRandom(1);
        int[] counts = new int[keys];
        for (int round = 0; round < Rounds; round++)
        {
            for (int node = 0; node < Nodes; node++)
            {
                int[] chosen =
                    [.. Enumerable.Range(0, keys).OrderBy(_ => random.Below(1_000)).Take(keysPerTransaction)];
                Array.ForEach(chosen, key => counts[key]++);
                cluster[node].Receive(Encoding.ASCII.GetBytes(
                    $"MULTI\r\n{string.Concat(chosen.Select(static key => $"INCR k{key}\r\n"))}EXEC\r\n"));
            }
            for (int frames = 0; frames < 200; frames++)
                cluster.Deliver(random.Below(Nodes), random.Below(Nodes));
            cluster.Elapse(ElapsedMsMax);
            for (int node = 0; node < Nodes; node++)
                cluster[node].TakeOutput().ShouldContain($"*{keysPerTransaction} :", Case.Sensitive, $"round {round}");
        }
        for (int key = 0; key < keys; key++)
            cluster[0].Call("INCRBY", $"k{key}", "0").ShouldBe($":{counts[key]}");
    }

    /// <summary>
    /// The transaction holds the first key and waits for the second. The second key's holder might run an older version
    /// of Torc that takes holds in another order, and be waiting for the first key, which would be a deadlock.
    /// </summary>
    [Fact]
    public void A_transaction_releases_its_keys_if_the_holder_of_its_next_key_stalls()
    {
        var cluster = new LoopCluster(1, shards: 1);
        string[] keys = [.. ((string[])["a", "b"]).OrderBy(cluster[0].PartitionOf)];
        LoopNode node = cluster[0];
        HeldKeyTests.RunHoldCommand(node, HoldCommands.Hold, keys[1]);
        node.CallPipelined("MULTI", "CLIENT GETNAME", $"INCR {keys[0]}", $"INCR {keys[1]}", "EXEC");
        HoldOperation? HolderOfFirst() => node.Node.Shards[0].KeyGate.HolderOf(GateOf(keys[0])) as HoldOperation;
        for (int ticks = 0; HolderOfFirst() is null && ticks < 200; ticks++)
        {
            HeldKeyTests.RunHoldCommand(node, HoldCommands.Extend, keys[1]);
            cluster.Elapse(20);
        }
        ulong firstHold = HolderOfFirst()!.HoldId;

        cluster.Elapse(800);

        HolderOfFirst()!.HoldId.ShouldNotBe(firstHold);
        cluster.Elapse(3_000);
        node.TakeOutput().ShouldBe("*3 $-1 :1 :1");
    }

    private static ulong GateOf(string key) => Request.DbKeyHashOf(
        0, StableHash.Hash64(Encoding.ASCII.GetBytes(key)));

    private static LoopCluster MixedCluster()
    {
        var cluster = new LoopCluster(Nodes, partitions: 16, shards: 1);
        for (int node = 1; node < Nodes; node++)
        {
            cluster.Kill(node);
            cluster.ShardCount = node + 2;
            cluster.RestartEmpty(node, losesIdentity: false, startCount: 2);
            cluster.Elapse(int.CreateChecked(cluster.Options.UpdateLifetimeMs));
        }
        for (int node = 0; node < Nodes; node++)
            cluster[node].Call("TORC.CONSISTENCY", "WRITE", "ALL").ShouldBe("+OK");
        return cluster;
    }
}
