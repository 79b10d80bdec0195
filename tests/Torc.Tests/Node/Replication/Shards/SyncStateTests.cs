using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>Tests that a shard remembers across restarts which of its replicas are in sync.</summary>
public sealed class SyncStateTests
{
    private readonly DiskShard _onDisk = new();

    [Fact]
    public void A_restarted_shard_saves_its_sync_state_before_it_serves()
    {
        (Shard first, _) = _onDisk.Open(nodes: 0);
        first.Store.AppendedOffset.ShouldBeGreaterThan(0);
        _onDisk.Stop(first.Store);

        (Shard second, Outbox outbox) = _onDisk.Open(nodes: 0);
        outbox.ColdReads.ShouldBeEmpty("the host does not run disk reads before the shard serves");
        second.Store.Statistics.AppendedBytesTotal.ShouldBeGreaterThan(0);
        outbox.RequiredLogOffset.ShouldBe(second.Store.AppendedOffset);
        _onDisk.Stop(second.Store);
    }

    [Theory]
    [InlineData(1ul, 0, true)]
    [InlineData(1ul, 8, false)]
    [InlineData(2ul, 0, false)]
    [InlineData(null, 0, false)]
    public void A_killed_replica_stays_in_sync_only_if_its_log_reaches_the_mark_of_its_last_run(
        ulong? incarnation, int lostBytes, bool isInSync)
    {
        var onDisk = new DiskShard(Durability.EverySecond);
        (Shard first, Outbox outbox) = onDisk.Open(nodes: 3);
        first.BeginTurn(DiskShard.Now, outbox);
        first.SetInSync(0, true);
        first.EndTurn();
        onDisk.Stop(first.Store, clean: false);
        long written = first.Store.WrittenOffset;

        (Shard second, _) =
            onDisk.Open(nodes: 3, mark: incarnation is { } run ? new WrittenMark(run, written + lostBytes) : null);

        second.IsInSync(0).ShouldBe(isInSync);
        second.Store.Dispose();
    }

    [Fact]
    public void The_records_of_a_later_start_that_crashed_do_not_make_up_for_the_lost_end_of_a_log()
    {
        var onDisk = new DiskShard(Durability.EverySecond);
        (Shard first, Outbox outbox) = onDisk.Open(nodes: 3);
        first.BeginTurn(DiskShard.Now, outbox);
        first.SetInSync(0, true);
        first.EndTurn();
        onDisk.Stop(first.Store, clean: false);
        var beyondTheLog = new WrittenMark(1, first.Store.WrittenOffset + 8);
        ShardStore second = onDisk.OpenStore();
        second.PutMetadata(new RecordKey(SyncState.Key.Keyspace, 0, "other"u8), "1"u8).ShouldBe(PutOutcome.Done);
        onDisk.Stop(second, clean: false);

        (Shard third, _) = onDisk.Open(nodes: 3, mark: beyondTheLog);

        third.IsInSync(0).ShouldBeFalse();
        third.Store.Dispose();
    }

    /// <summary>
    /// A replica with peers must catch up from them first. A single node has no peers, so it serves the data that is
    /// left.
    /// </summary>
    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void A_replica_with_a_truncated_log_is_not_in_sync_unless_it_is_the_only_one(int nodes, bool stopsCleanly)
    {
        (Shard first, Outbox outbox) = _onDisk.Open(nodes);
        first.BeginTurn(DiskShard.Now, outbox);
        first.SetInSync(0, true);
        first.EndTurn();
        _onDisk.Stop(first.Store, stopsCleanly);
        (Shard intact, _) = _onDisk.Open(nodes);
        intact.IsInSync(0).ShouldBeTrue();
        _onDisk.Stop(intact.Store, stopsCleanly);

        string newest = _onDisk.Disk.List().Last(static file => file.Name.StartsWith("segment-", StringComparison.Ordinal)).Name;
        using (IDiskFile file = _onDisk.Disk.Open(newest))
            file.SetLength(64);
        (Shard second, _) = _onDisk.Open(nodes);
        second.IsInSync(0).ShouldBe(nodes == 1);
        second.Store.Dispose();
    }
}
