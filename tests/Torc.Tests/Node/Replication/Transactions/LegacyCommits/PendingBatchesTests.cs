using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// Tests write batches of the legacy commit protocol that a coordinator has left undecided on some replicas.
/// </summary>
public sealed class PendingBatchesTests
{
    private readonly LoopCluster _cluster = new(nodes: 2, replicas: 2);

    /// <summary>
    /// The two replicas have different pending batches that lock the same key. The older batch had already finished,
    /// but node 1 crashed before it logged the end of that batch. The newer batch needs both replicas, so if each batch
    /// waited for the other, the key would stay locked forever.
    /// </summary>
    [Fact]
    public void An_older_pending_batch_on_one_replica_does_not_block_a_newer_one()
    {
        _cluster[0].Call("MSET", "{t}a", "0", "{t}b", "0", "{t}c", "0").ShouldBe("+OK");

        AddPendingBatch(node: 1, number: 1, "{t}a", "{t}b").ShouldBe(ApplyOutcome.Applied);
        AddPendingBatch(node: 0, number: 2, "{t}b", "{t}c").ShouldBe(ApplyOutcome.Applied);
        _cluster.Elapse(20_000);

        foreach (int node in new[] { 0, 1 })
            _cluster[node].CallAndWait("MGET", "{t}a", "{t}b", "{t}c").ShouldBeOneOf("*3 $1 0 $1 2 $1 2", "*3 $1 0 $1 0 $1 0");
        _cluster[0].CallAndWait("INCR", "{t}b").ShouldBeOneOf(":1", ":3");
    }

    private ApplyOutcome AddPendingBatch(int node, int number, params string[] keys)
    {
        ushort partition = (ushort)_cluster[0].PartitionOf(keys[0]);
        Shard shard = _cluster[node].Node.Shards[_cluster[node].Node.ShardOf(partition)];
        BatchEntry[] entries = [.. keys.Select(key => Entry(key, shard.Clock.Stamp(_cluster.Now, Version.None), number))];
        _cluster.Elapse(10);
        return shard.LegacyBatches.Accept(
            new LegacyBatch(new RequestId(9, (ulong)_cluster.WallMs << 16), partition, entries),
            (ushort)node, isLocal: false, finished: null).Outcome;
    }

    private static BatchEntry Entry(string key, Version stamp, int value)
    {
        using var row = new ByteWriter();
        RowWriter.String(row, stamp, Encoding.ASCII.GetBytes($"{value}"), 0);
        return new BatchEntry(0, Encoding.ASCII.GetBytes(key), stamp, row.Written.ToArray());
    }
}
