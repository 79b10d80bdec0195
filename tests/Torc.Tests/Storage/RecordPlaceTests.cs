using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Storage;

/// <summary>
/// A lookup returns a <see cref="RecordLocation"/>, a location hint that lets the following put skip a second lookup. The
/// store must detect a hint that is stale or belongs to another key.
/// </summary>
public class RecordPlaceTests
{
    [Fact]
    public void A_put_is_correct_with_a_stale_location_or_that_of_another_key()
    {
        for (ulong seed = 1; seed <= 20; seed++)
            PutWithStaleLocations(seed);
    }

    [Fact]
    public void Reusing_the_location_of_a_missing_key_inserts_the_key_only_once()
    {
        using var harness = new StoreHarness(new CrashableDisk(), StoreHarness.Small());
        harness.Put(new Name(0, 0, "other"), new Row(RecordFlags.None, 1, "row"));
        var name = new Name(0, 0, "key");
        harness.Find(name, out _, out RecordLocation location).ShouldBe(FindOutcome.NotFound);
        var key = new RecordKey(0, 0, "key"u8);
        for (UInt128 version = 2; version < 5; version++)
            harness.Store.Put(key, location, RecordFlags.None, version, "row"u8).ShouldBe(PutOutcome.Done);
        harness.Store.Counts(0, 0).Records.ShouldBe(2);
        harness.Get(name)!.Version.ShouldBe((UInt128)4);
    }

    [Fact]
    public void A_put_with_the_location_of_a_record_on_disk_needs_no_second_read()
    {
        StorageOptions options = StoreHarness.Small() with { ResidentBytesMax = 4 * 4096, CompactionLiveRatioMax = 0 };
        using var harness = new StoreHarness(new CrashableDisk(), options);
        for (int step = 0; step < 400; step++)
            harness.Put(new Name(0, 0, "key" + step), new Row(RecordFlags.None, 1, new string('r', 60)));
        harness.RunUntilIdle();
        var key = new RecordKey(0, 0, "key0"u8);
        harness.Store.Find(key, null, out _, out ColdRead? cold).ShouldBe(FindOutcome.Cold);
        cold!.Run(harness.Disk);
        harness.Store.Find(key, cold, out RecordView view, out _).ShouldBe(FindOutcome.Found);
        harness.Store.Put(key, view.Location, RecordFlags.None, 2, "new"u8).ShouldBe(PutOutcome.Done);
        harness.Store.Counts(0, 0).Records.ShouldBe(400);
        harness.Get(new Name(0, 0, "key0"))!.Bytes.ShouldBe("new");
    }

    // The same few key names are used in two partitions and two keyspaces. A store that checked only the name at a
    // hinted location would therefore replace the wrong record.
    private static void PutWithStaleLocations(ulong seed)
    {
        var random = new SeededRandom(seed);
        using var harness = new StoreHarness(new CrashableDisk(), StoreHarness.Small() with { ResidentBytesMax = 4 * 4096 });
        var model = new SortedDictionary<Name, Row>();
        var locations = new List<RecordLocation> { default };
        for (int step = 1; step <= 2_000; step++)
        {
            var name = new Name((byte)random.Below(2), (ushort)random.Below(2), "key" + random.Below(12));
            switch (random.Below(20))
            {
                case 0:
                    harness.Forget(name);
                    model.Remove(name);
                    break;
                case 1:
                    harness.Drop(name.Keyspace, name.Partition);
                    foreach (Name gone in model.Keys.Where(key => key.Keyspace == name.Keyspace && key.Partition == name.Partition).ToList())
                        model.Remove(gone);
                    break;
                case 2:
                    harness.Flush();
                    harness.Maintain(4);
                    break;
                default:
                    harness.Find(name, out _, out RecordLocation location);
                    locations.Add(location);
                    RecordLocation used = random.Below(2) == 0 ? location : locations[random.Below(locations.Count)];
                    var row = new Row(RecordFlags.None, (UInt128)step, new string('r', random.Below(200)));
                    if (harness.Store.Put(
                        new RecordKey(name.Keyspace, name.Partition, StoreHarness.Bytes(name.Key)), used,
                        row.Flags, row.Version, StoreHarness.Bytes(row.Bytes)) == PutOutcome.Done)
                        model[name] = row;
                    break;
            }
        }
        harness.ScanAll(2, 2, 100).ShouldBe(model);
        model.Count.ShouldBe((int)harness.Store.Statistics.Records);
    }
}
