using Torc.Base;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests that a replica that is catching up follows its source's GC watermark, the timestamp up to which tombstones
/// have been collected. Node 1 is catching up, and has an old row that node 0 lacks.
/// </summary>
public sealed class ExchangeWatermarkTests
{
    private readonly LoopCluster _cluster = new(2, partitions: 1, shards: 1);

    public ExchangeWatermarkTests()
    {
        _cluster[0].Call("SET", "kept", "v").ShouldBe("+OK");
        _cluster[1].ShardTurn(0, shard =>
        {
            using var delta = new ByteWriter();
            Version version = RowWriter.String(delta, new Version(90, 1), "old"u8, 0);
            RowView.TryDecode(version, delta.Written, out RowView row).ShouldBeTrue();
            shard.Rows.Apply(OldKey, row, null, shard.Outbox).Outcome.ShouldBe(ApplyOutcome.Applied);
            shard.SetInSync(0, false);
        });
    }

    [Fact]
    public void A_row_that_the_source_has_deleted_and_collected_is_dropped()
    {
        RaiseWatermark();
        _cluster.Elapse(500);
        ShouldHaveDroppedOldKey();
    }

    [Fact]
    public void The_row_is_also_dropped_if_the_watermark_rises_after_the_Merkle_roots_were_sent()
    {
        _cluster.Cut(0, 1);
        _cluster.Elapse(40);
        RaiseWatermark();
        _cluster.Heal(0, 1);
        _cluster.Elapse(500);
        ShouldHaveDroppedOldKey();
    }

    [Fact]
    public void The_row_is_kept_if_the_source_has_no_watermark()
    {
        _cluster.Elapse(500);
        HasOldKey(1).ShouldBeTrue();
        IsInSync(1).ShouldBeTrue();
    }

    private static RecordKey OldKey => new(0, 0, "forgotten"u8);

    /// <summary>Raises node 0's watermark above the old row, as if the replicas had agreed on it.</summary>
    private void RaiseWatermark() => _cluster[0].ShardTurn(
        0, shard => shard.GcWatermarks.TrySave(shard.For.Core, 0, new ReplicaWatermark(100, 100, 100)).ShouldBeTrue());

    private void ShouldHaveDroppedOldKey()
    {
        HasOldKey(1).ShouldBeFalse();
        IsInSync(1).ShouldBeTrue();
        _cluster[1].ShardTurn(0, shard => shard.GcWatermarks.Of(0).ShouldBe(new ReplicaWatermark(100, 100, 100)));
        _cluster[1].Call("GET", "kept").ShouldBe("$1 v");
    }

    private bool HasOldKey(int node) => _cluster[node].Node.Shards[0].Store.Find(OldKey, null, out _, out _) == FindOutcome.Found;

    private bool IsInSync(int node) => _cluster[node].Node.Shards[0].InSyncPartitions[0];
}
