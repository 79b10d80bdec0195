using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Storage.Disk;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests that the background sweep removes the records below a flush watermark (the timestamp of a FLUSHDB), even if
/// they are only on disk.
/// </summary>
public sealed class FlushSweepTests
{
    private const int Covered = 40;
    private const int TicksMax = 200;
    private readonly DiskShard _onDisk = new();

    [Fact]
    public void Flushed_records_on_disk_are_read_and_removed()
    {
        Fill();
        Shard shard = _onDisk.Open(nodes: 1).Shard;
        shard.Store.Counts(0, 0).Records.ShouldBe(Covered + 1);
        Sweep(shard);
        shard.Store.Counts(0, 0).Records.ShouldBe(1, "only the record above the watermark remains");
        shard.Store.Dispose();
    }

    /// <summary>Removing a record logs its key, and these long keys need more log space than is preallocated.</summary>
    [Fact]
    public void Flushed_rows_are_removed_although_the_log_stalls()
    {
        var cluster = new LoopCluster(
            1, partitions: 1, shards: 1, storage: new StorageOptions { SegmentBytes = 64 << 10 });
        for (int key = 0; key < 200; key++)
            cluster[0].CallAndWait("SET", key + new string('k', 2_000), "v").ShouldBe("+OK");
        cluster.Elapse(100);
        var flushed = new Version((ulong)cluster.WallMs << Version.CounterBits, 0);
        cluster.Elapse(100);
        cluster[0].CallAndWait("SET", "newer", "v").ShouldBe("+OK");

        cluster[0].ShardTurn(0, shard => shard.Rows.RaiseFlushWatermark(0, 0, flushed));
        cluster.Elapse(2_000);

        cluster[0].Node.Shards[0].Store.Counts(0, 0).Records.ShouldBe(1);
    }

    [Fact]
    public void A_failed_read_of_the_watermark_at_startup_is_retried()
    {
        Fill();
        Shard shard = _onDisk.Open(nodes: 1, beforeShardOpens: () => _onDisk.Disk.FailNextReads(1)).Shard;
        Sweep(shard);
        shard.Store.Counts(0, 0).Records.ShouldBe(1);
        shard.Store.Dispose();
    }

    /// <summary>
    /// Without the watermark, flushed rows would reappear, so the replica must not be in sync until it has read it.
    /// Repair would not deliver the watermark, because both replicas already store it.
    /// </summary>
    [Fact]
    public void A_watermark_that_is_unreadable_at_startup_is_found_by_the_Merkle_tree_scan()
    {
        Fill();
        Shard shard = _onDisk.Open(nodes: 2, beforeShardOpens: () =>
        {
            foreach (DiskFileInfo file in _onDisk.Disk.List())
                _onDisk.Disk.FailReads(file.Name, 0, file.Length);
        }).Shard;
        shard.InSyncPartitions[0].ShouldBeFalse();
        _onDisk.Disk.HealReads();
        Sweep(shard);
        shard.Store.Counts(0, 0).Records.ShouldBe(1);
        shard.Store.Dispose();
    }

    [Fact]
    public void The_only_replica_does_not_start_while_its_watermark_is_unreadable()
    {
        Fill();
        Should.Throw<UnreadableLogException>(() =>
            _onDisk.Open(nodes: 1, beforeShardOpens: () => _onDisk.Disk.FailNextReads(int.MaxValue)));
    }

    /// <summary>
    /// An APPEND raced with the flush, so its result is newer than the watermark, but the value that it extended is
    /// older. Other replicas have merged the row with the watermark, and treat it as deleted.
    /// </summary>
    [Fact]
    public void A_row_built_on_a_flushed_value_is_rewritten_as_a_tombstone()
    {
        Version old = Version.FromNumber((UInt128)1 << 64), watermark = Version.FromNumber((UInt128)2 << 64), newer = Version.FromNumber((UInt128)3 << 64);
        ShardStore store = _onDisk.OpenStore();
        using var row = new ByteWriter();
        RowWriter.StringCell(row, newer, old, "older and newer"u8);
        Put(store, 0, "partly", newer, RecordFlags.None, row.Written);
        Put(store, KeyspaceSettings.SystemId, "\0", watermark);
        _onDisk.Stop(store);

        Shard shard = _onDisk.Open(nodes: 1).Shard;
        shard.Store.Counts(0, 0).Live.ShouldBe(1);
        Sweep(shard, until: static counts => counts.Live == 0);
        shard.Store.Counts(0, 0).ShouldSatisfyAllConditions(
            static counts => counts.Live.ShouldBe(0),
            static counts => counts.Records.ShouldBe(1, "the tombstone stays until it is collected"));
        shard.Store.Dispose();
    }

    [Fact]
    public void A_second_flush_during_a_sweep_also_removes_the_records_that_the_sweep_has_passed()
    {
        const int KeysPerFlush = 4_000; // more than the sweep scans in one tick
        static Version At(uint time) => Version.FromNumber((UInt128)time << 64);
        Shard shard = new DiskShard(segmentBytes: 4 << 20).Open(nodes: 1).Shard;
        for (int key = 0; key < KeysPerFlush; key++)
        {
            Put(shard.Store, 0, "first" + key, At(1));
            Put(shard.Store, 0, "second" + key, At(3));
        }
        Put(shard.Store, 0, "newest", At(5));
        shard.FlushWatermarks.Raise(0, 0, At(2), endOffset: 0);
        Sweep(shard, until: static counts => counts.Records < 2 * KeysPerFlush);
        shard.Store.Counts(0, 0).Records.ShouldBeInRange(KeysPerFlush + 2, 2 * KeysPerFlush);

        shard.FlushWatermarks.Raise(0, 0, At(4), endOffset: 0);
        Sweep(shard);
        shard.Store.Counts(0, 0).Records.ShouldBe(1);
        shard.Store.Dispose();
    }

    private void Sweep(Shard shard) => Sweep(shard, until: static counts => counts.Records == 1);

    private void Sweep(Shard shard, Func<PartitionCounts, bool> until)
    {
        var outbox = new Outbox();
        var reads = new List<ColdRead>();
        for (int tick = 0; tick < TicksMax && !until(shard.Store.Counts(0, 0)); tick++)
        {
            shard.BeginTurn(DiskShard.Now, outbox);
            foreach (ColdRead read in reads)
            {
                read.Run(_onDisk.Disk);
                shard.OnColdRead(read);
            }
            shard.Tick();
            shard.EndTurn();
            reads = [.. outbox.ColdReads];
            outbox.Clear();
        }
    }

    private void Fill()
    {
        ShardStore store = _onDisk.OpenStore();
        for (int key = 0; key < Covered; key++)
            Put(store, 0, "covered" + key, Version.FromNumber((UInt128)1 << 64));
        Version watermark = Version.FromNumber((UInt128)2 << 64);
        Put(store, KeyspaceSettings.SystemId, "\0", watermark);
        Put(store, 0, "newer", Version.FromNumber((UInt128)3 << 64));
        _onDisk.Stop(store);
    }

    private static void Put(ShardStore store, byte keyspace, string name, Version version) =>
        Put(store, keyspace, name, version, RecordFlags.Tombstone, RowView.Tombstone(version).Encoded);

    private static void Put(ShardStore store, byte keyspace, string name, Version version, RecordFlags flags, ReadOnlySpan<byte> row)
    {
        var key = new RecordKey(keyspace, 0, Encoding.Latin1.GetBytes(name));
        store.Find(key, null, out _, out _).ShouldBe(FindOutcome.NotFound);
        store.Put(key, flags, version.ToNumber(), row).ShouldBe(PutOutcome.Done);
    }
}
