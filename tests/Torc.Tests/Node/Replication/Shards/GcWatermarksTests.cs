using System.Text;
using Torc.Base;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests how a replica treats writes and repaired rows below its GC watermark, and what it keeps of the watermark after
/// a restart. Tombstones are collected up to the watermark, so a missing row of that age counts as deleted. The
/// arguments of <c>ReplicaWatermark</c> are the watermark, the timestamp up to which the replica is known (proven) to
/// have all of its peers' data, and the timestamp up to which it issues no more writes (closed). A write's base is the
/// version of the value that it modifies.
/// </summary>
public sealed class GcWatermarksTests : IDisposable
{
    private readonly DiskShard _onDisk = new(Durability.EverySecond);
    private readonly ByteWriter _delta = new();
    private Shard _shard;
    private Outbox _outbox;

    public GcWatermarksTests() => (_shard, _outbox) = Open();

    public void Dispose()
    {
        _shard.EndTurn();
        _shard.Store.Dispose();
        _delta.Dispose();
    }

    [Fact]
    public void A_replica_that_is_catching_up_refuses_writes_below_the_watermark_of_its_peer()
    {
        _shard.SetInSync(0, false);
        Apply("a", Value(90)).IncludesWrite.ShouldBeTrue("no watermark is known yet");

        _shard.GcWatermarks.ObservePeer(0, 100);
        ApplyResult late = Apply("b", Value(90));
        (late.IncludesWrite, late.Winner).ShouldBe((false, GcWatermarks.VersionOf(100)), "the watermark supersedes it");
        HasRecord("b").ShouldBeFalse();
        Apply("b", Value(101)).IncludesWrite.ShouldBeTrue();
        Apply("a", ValueOnBase(80, 95)).Outcome.ShouldBe(ApplyOutcome.Applied);
        Read("a").Max.Stamp.ShouldBe(95UL, "a key with a record is merged as usual");

        _shard.GcWatermarks.ObservePeer(0, 0);
        Apply("c", Value(90)).IncludesWrite.ShouldBeTrue("the catch-up that saw the watermark was abandoned");
    }

    [Fact]
    public void A_peer_watermark_never_lowers_the_local_one_and_is_adopted_after_the_catch_up()
    {
        Save(new ReplicaWatermark(100, 100, 100));
        _shard.SetInSync(0, false);
        _shard.GcWatermarks.ObservePeer(0, 50);
        _shard.GcWatermarks.InEffect(0).ShouldBe(100UL);
        _shard.GcWatermarks.ObservePeer(0, 150);
        _shard.GcWatermarks.InEffect(0).ShouldBe(150UL);
        _shard.GcWatermarks.Of(0).GcWatermark.ShouldBe(100UL, "the peer's watermark is not adopted yet");
        _shard.GcWatermarks.TryAdoptFromPeers(_shard.For.TombstoneGc, 0, peerWatermark: 150, peerProven: 170).ShouldBeTrue();
        _shard.GcWatermarks.Of(0).ShouldBe(new ReplicaWatermark(150, 170, 170));
        _shard.Clock.Stamp(default, Version.None).Stamp.ShouldBeGreaterThan(170UL, "closed timestamps are not issued");
    }

    [Fact]
    public void Only_an_in_sync_replica_drops_the_part_of_a_write_that_is_below_the_watermark()
    {
        Save(new ReplicaWatermark(100, 100, 100));
        Apply("whole", ValueOnBase(90, 110)).IncludesWrite.ShouldBeFalse();
        HasRecord("whole").ShouldBeFalse("no value is left, and the implied delete must not spread");
        _shard.SetInSync(0, false);
        Apply("partial", ValueOnBase(90, 110)).Outcome.ShouldBe(ApplyOutcome.Applied);
        Read("partial").Base.Stamp.ShouldBe(90UL, "the replica may have lost the value that the write builds on");
    }

    [Fact]
    public void A_flush_above_the_GC_watermark_takes_precedence()
    {
        Save(new ReplicaWatermark(100, 100, 100));
        _shard.FlushWatermarks.Raise(0, 0, new Version(120, 1), _shard.Store.AppendedOffset);
        Apply("a", ValueOnBase(90, 110)).IncludesWrite.ShouldBeFalse();
        HasRecord("a").ShouldBeFalse("a write below the flush watermark is never stored");
        Apply("a", ValueOnBase(90, 130)).Winner.ShouldBe(new Version(120, 1));
        HasRecord("a").ShouldBeFalse();
    }

    [Theory]
    [InlineData(90UL, 0UL, false, true)] // a peer at the same watermark has the row, so it was not deleted
    [InlineData(90UL, 100UL, false, false)]
    [InlineData(110UL, 100UL, false, true)]
    [InlineData(90UL, 0UL, true, false)] // the tombstone would only be collected again
    [InlineData(110UL, 0UL, true, true)]
    public void A_repaired_row_below_the_watermark_is_accepted_only_from_a_peer_that_has_reached_it(ulong stamp, ulong untrustedBelow, bool isDelete, bool isAccepted)
    {
        Save(new ReplicaWatermark(100, 100, 100));
        RowView row = isDelete ? RowView.Tombstone(new Version(stamp, 1)) : Value(stamp);
        _shard.Rows.Restore(KeyOf("a"), row, untrustedBelow, null, _outbox).Outcome.ShouldBe(ApplyOutcome.Applied);
        HasRecord("a").ShouldBe(isAccepted);
    }

    [Fact]
    public void Pruning_drops_all_data_below_the_watermark_of_a_peer()
    {
        Apply("old", Value(90));
        Apply("new", Value(110));
        Apply("both", Value(90));
        Apply("both", Expiry(90, 110));
        foreach (string key in new[] { "old", "new", "both", "none" })
        {
            _shard.Rows.TryPrune(KeyOf(key), 100, null, _outbox, out bool changed).ShouldBeTrue();
            changed.ShouldBe(key is "old" or "both", key);
        }
        HasRecord("old").ShouldBeFalse();
        HasRecord("new").ShouldBeTrue();
        HasRecord("both").ShouldBeFalse("a newer expiry time must not keep the old value");
    }

    [Fact]
    public void A_crash_keeps_the_watermark_but_corruption_resets_it()
    {
        Save(new ReplicaWatermark(100, 200, 300));
        Restart(clean: true);
        _shard.GcWatermarks.Of(0).ShouldBe(new ReplicaWatermark(100, 200, 300));
        Restart(clean: false);
        _shard.GcWatermarks.Of(0).ShouldBe(new ReplicaWatermark(100, 0, 300), "the end of the log may be lost");
        _shard.Clock.Stamp(default, Version.None).Stamp.ShouldBeGreaterThan(300UL);

        _shard.GcWatermarks.Invalidate(0);
        _shard.GcWatermarks.Of(0)
            .ShouldBe(new ReplicaWatermark(0, 0, 300), "rows of any age may be lost, so missing does not mean deleted");
        Save(new ReplicaWatermark(100, 0, 300));
        _shard.Store.AppendedOffset
            .ShouldBe(_shard.GcWatermarks.EndOffset, "a watermark that was reset is logged again, even if unchanged");
    }

    [Fact]
    public void A_replica_that_was_catching_up_before_a_restart_has_no_watermark()
    {
        Save(new ReplicaWatermark(100, 200, 300));
        _shard.SetInSync(0, false);
        Restart(clean: true);
        _shard.GcWatermarks.Of(0).ShouldBe(new ReplicaWatermark(0, 0, 300));
    }

    private static RecordKey KeyOf(string name) => new(0, 0, Encoding.Latin1.GetBytes(name));

    private ApplyResult Apply(string key, in RowView delta) => _shard.Rows.Apply(KeyOf(key), delta, null, _outbox);

    private bool HasRecord(string key) => _shard.Store.Find(KeyOf(key), null, out _, out _) == FindOutcome.Found;

    private (Version Base, Version Max, bool IsDeleted) Read(string key)
    {
        _shard.Rows.Read(KeyOf(key), null, _outbox, out RowView row, out _).ShouldBe(FindOutcome.Found);
        return (row.BaseVersion, row.MaxVersion, row.IsDeleted);
    }

    private RowView Value(ulong stamp) => Decode(RowWriter.String(Cleared(), new Version(stamp, 1), "v"u8, 0));

    private RowView ValueOnBase(ulong baseStamp, ulong stamp) => Decode(RowWriter.StringCell(Cleared(), new Version(stamp, 1), new Version(baseStamp, 1), "w"u8));

    private RowView Expiry(ulong baseStamp, ulong stamp) =>
        Decode(RowWriter.Expiry(Cleared(), new Version(stamp, 1), new Version(baseStamp, 1), RowKind.String, DiskShard.Now.WallMs * 2));

    private ByteWriter Cleared()
    {
        _delta.Clear();
        return _delta;
    }

    private RowView Decode(Version version)
    {
        RowView.TryDecode(version, _delta.Written, out RowView row).ShouldBeTrue();
        return row;
    }

    /// <summary>
    /// Saves a watermark. After a restart, its record is only on disk, and has to be read before it is replaced.
    /// </summary>
    private void Save(in ReplicaWatermark watermark)
    {
        if (_shard.GcWatermarks.TrySave(_shard.For.Core, 0, watermark))
            return;
        ColdRead read = _outbox.ColdReads.ShouldHaveSingleItem();
        read.Run(_onDisk.Disk);
        _shard.OnColdRead(read);
        _shard.GcWatermarks.TrySave(_shard.For.Core, 0, watermark).ShouldBeTrue();
    }

    private void Restart(bool clean)
    {
        _shard.EndTurn();
        _onDisk.Stop(_shard.Store, clean);
        (_shard, _outbox) = Open();
    }

    /// <summary>
    /// Opens the shard and begins a turn (a batch of work), which stays open so that the test can call the shard.
    /// </summary>
    private (Shard Shard, Outbox Outbox) Open()
    {
        (Shard shard, Outbox outbox) = _onDisk.Open(nodes: 1);
        outbox.Clear();
        shard.BeginTurn(DiskShard.Now, outbox);
        return (shard, outbox);
    }
}
