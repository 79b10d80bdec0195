using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests the tracking of unreadable records. A key counts as lost once a repair from the other replicas has failed to
/// restore it.
/// </summary>
public sealed class DamagedRecordsTests
{
    private readonly DamagedRecords _damaged = new();

    [Fact]
    public void A_damaged_key_is_lost_after_a_repair_misses_it_and_until_it_is_written_again()
    {
        RecordKey known = new(0, 7, "known"u8), later = new(0, 7, "later"u8), elsewhere = new(0, 8, "known"u8), other = new(1, 7, "known"u8);
        _damaged.Add(known);
        _damaged.Add(elsewhere);
        _damaged.IsLost(known).ShouldBeFalse();

        _damaged.OnCaughtUp(7);
        _damaged.Add(later);
        _damaged.IsLost(known).ShouldBeTrue();
        _damaged.IsLost(later).ShouldBeFalse("no repair has looked for this key yet");
        _damaged.IsLost(elsewhere).ShouldBeFalse("another partition");
        _damaged.IsLost(other).ShouldBeFalse("another keyspace");

        _damaged.OnStored(known);
        _damaged.IsLost(known).ShouldBeFalse();
        _damaged.Add(known);
        _damaged.IsLost(known).ShouldBeFalse("damage to the new record needs a new repair");
    }

    [Fact]
    public void A_key_that_becomes_readable_again_is_not_lost()
    {
        RecordKey key = new(0, 7, "key"u8), other = new(0, 7, "other"u8);
        _damaged.Add(key);
        _damaged.OnRead(other, 100).ShouldBeFalse();
        _damaged.OnRead(key, 200).ShouldBeTrue();
        _damaged.OnCaughtUp(7);
        _damaged.Add(key);
        _damaged.IsLost(key).ShouldBeFalse("the key was readable during the repair");
    }

    [Fact]
    public void A_damaged_offset_is_reported_once_and_again_only_after_a_successful_read()
    {
        var key = new RecordKey(0, 7, "key"u8);
        _damaged.IsEmpty.ShouldBeTrue();
        _damaged.Add(100).ShouldBeTrue();
        _damaged.IsEmpty.ShouldBeFalse();
        _damaged.Add(100).ShouldBeFalse();
        _damaged.Add(200).ShouldBeTrue();
        _damaged.OnCaughtUp(7);
        _damaged.Add(300).ShouldBeTrue("the damage was found after the repair");

        _damaged.OnRead(key, 100).ShouldBeTrue();
        _damaged.Add(100).ShouldBeTrue();
        foreach (long offset in new[] { 100, 200, 300 })
            _damaged.OnRead(key, offset).ShouldBeTrue();
        _damaged.IsEmpty.ShouldBeTrue();
    }
}
