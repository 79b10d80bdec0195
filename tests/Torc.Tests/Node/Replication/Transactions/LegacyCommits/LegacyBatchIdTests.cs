using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Tests.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// Two shards of one node can issue the same request ID. Their batches meet on a replica that has fewer shards.
/// </summary>
public sealed class LegacyBatchIdTests
{
    [Fact]
    public void Batches_of_different_partitions_may_have_the_same_id()
    {
        var cluster = new LoopCluster(3, shards: 1, levelMax: ClusterLevel.AtomicCommits - 1);
        cluster[0].PartitionOf("a").ShouldNotBe(cluster[0].PartitionOf("b"));
        LegacyBatch[] batches = [BatchOf("a"), BatchOf("b")];

        foreach (BatchStep step in (BatchStep[])[BatchStep.Store, BatchStep.Apply, BatchStep.End])
        {
            foreach (LegacyBatch batch in batches)
            {
                cluster[1].ShardTurn(0, shard =>
                    LegacyBatchMessage.Write(shard.Outbox.Immediate(0), HintMessage.NoReplyWanted, step, batch));
            }
        }
        cluster.Run();

        cluster[0].LiveRecords().ShouldBe(2);

        LegacyBatch BatchOf(string key)
        {
            var stamp = cluster[1].Node.Shards[0].Clock.Stamp(cluster.Now, default);
            using var row = new ByteWriter();
            RowWriter.String(row, stamp, "v"u8, expiryMs: 0);
            var entry = new BatchEntry(0, Encoding.ASCII.GetBytes(key), stamp, row.Written.ToArray(), default);
            return new LegacyBatch(new RequestId(1, 4711), (ushort)cluster[0].PartitionOf(key), [entry]);
        }
    }
}
