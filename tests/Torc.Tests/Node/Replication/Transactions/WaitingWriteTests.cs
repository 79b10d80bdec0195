using Torc.Base;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>
/// A SET arrives at node 1 while an older transaction on node 0 keeps renewing its claim on the key. A claim is a
/// short-lived reservation that makes newer writes wait, so that the transaction does not starve. The claimant is
/// either a group of optimistic transactions that is retrying after a conflict, or a script that holds (locks) the key.
/// </summary>
public sealed class WaitingWriteTests
{
    [Fact]
    public void A_write_overtakes_a_transaction_that_keeps_retrying() => SetBehind(Claimants.Optimistic).ShouldBe("+OK");

    [Fact]
    public void A_write_that_gives_up_behind_a_long_script_names_the_cause() =>
        SetBehind(Claimants.Hold).ShouldStartWith("-BUSY another transaction or script has locked the key");

    private static string SetBehind(Claimants claimant)
    {
        var cluster = new LoopCluster(3, shards: 1);
        var key = new ClaimedKey((ushort)cluster[0].PartitionOf("k"), Request.DbKeyHashOf(0, StableHash.Hash64("k"u8)));
        for (int tick = 0; tick < 150; tick++)
        {
            cluster[0].ShardTurn(0, shard => shard.Commits.Claims.Add(key, claimant, new(2, 0)));
            cluster.Elapse(20);
            if (tick == 0)
                cluster[1].Call("SET", "k", "v").ShouldBeEmpty();
        }
        return cluster[1].TakeOutput();
    }
}
