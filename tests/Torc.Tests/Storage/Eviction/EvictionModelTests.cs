using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Eviction;

namespace Torc.Tests.Storage.Eviction;

/// <summary>
/// Compares a store with a dictionary while the memory limit and the eviction policy keep changing. A key may disappear
/// only through the <see cref="IKeyOwner.TryEvict"/> callback.
/// </summary>
public sealed class EvictionModelTests : IKeyOwner
{
    private const int Keyspaces = 2, Partitions = 3;
    private readonly SortedDictionary<Name, Row> _model = [];
    private StoreHarness _harness = null!;
    private SeededRandom _random = null!;
    private EvictionRule _rule;
    private long _limit;
    private int _evicted;

    [Theory]
    [InlineData(StorageMode.Memory, 16 << 10, 1)]
    [InlineData(StorageMode.Memory, 8 << 20, 2)]
    [InlineData(StorageMode.Log, 16 << 10, 3)]
    [InlineData(StorageMode.Log, 8 << 20, 4)]
    public void Eviction_does_not_lose_or_change_other_keys(StorageMode mode, int segmentBytes, ulong seed)
    {
        using StoreHarness harness = _harness = new StoreHarness(
            new CrashableDisk(),
            StoreHarness.Small(segmentBytes) with { Mode = mode, Durability = Durability.OperatingSystem });
        _random = new SeededRandom(seed);
        for (int step = 0; step < 30_000; step++)
        {
            if (step % 2_000 == 0)
                ChangeRule(mode);
            if (step % 20 == 0)
                Tick();
            Act(step);
            harness.Store.Cache.MakeRoom(this);
        }
        _evicted.ShouldBeGreaterThan(1_000);
        harness.ScanAll(Keyspaces, Partitions, 50).ShouldBe(_model);
        if (mode == StorageMode.Memory)
            return;
        harness.CloseClean();
        harness.Reopen();
        harness.ScanAll(Keyspaces, Partitions, 50).ShouldBe(_model);
    }

    long IKeyOwner.MsToLive(Unsigned128 version, ReadOnlySpan<byte> row) => 1 + (long)(version.Low % 1_000);

    /// <summary>Evicts the key, but occasionally refuses or leaves a tombstone, as a node may.</summary>
    bool IKeyOwner.TryEvict(in RecordKey key)
    {
        var name = new Name(key.Keyspace, key.Partition, StoreHarness.Text(key.Key));
        Row row = _model[name];
        (name.Keyspace, _rule.Order == EvictionOrder.Never, row.Flags == RecordFlags.Tombstone).ShouldBe(((byte)0, false, false));
        (row.Flags == RecordFlags.HasDeadline || !_rule.RequiresExpiry).ShouldBeTrue();
        bool leavesTombstone = _random.Chance(0.05);
        if (_random.Chance(0.05) || (leavesTombstone
            ? _harness.Store.Put(key, RecordFlags.Tombstone, row.Version, [])
            : _harness.Store.Forget(key)) != PutOutcome.Done)
            return false;
        if (leavesTombstone)
            _model[name] = new Row(RecordFlags.Tombstone, row.Version, "");
        else
            _model.Remove(name);
        _evicted++;
        return true;
    }

    private void ChangeRule(StorageMode mode)
    {
        _harness.ScanAll(Keyspaces, Partitions, 50).ShouldBe(_model);
        _rule = new EvictionRule((EvictionOrder)_random.Below(5), _random.Chance(0.3), EvictableKeyspaceCount: 1);
        _limit = mode == StorageMode.Log && _random.Chance(0.2) ? 0 : _random.Between(256 << 10, 512 << 10);
    }

    private void Tick()
    {
        _harness.Store.Cache.Configure(_limit, _rule, _harness.Now);
        _harness.Flush();
        _harness.Maintain(10);
        _harness.Advance(20);
    }

    private void Act(int step)
    {
        var name = new Name((byte)(_random.Chance(0.01) ? 1 : 0), (ushort)_random.Below(Partitions), $"key{(int)Math.Pow(3_000, _random.NextDouble())}");
        if (_random.Chance(0.0002) && _harness.Store.DropPartition(name.Keyspace, name.Partition) == PutOutcome.Done)
        {
            foreach (Name dropped in _model.Keys.Where(other => (other.Keyspace, other.Partition) == (name.Keyspace, name.Partition)).ToList())
                _model.Remove(dropped);
        }
        _harness.Get(name).ShouldBe(_model.GetValueOrDefault(name));
        _harness.Store.Cache.CountUse(StableHash.Hash64(StoreHarness.Bytes(name.Key)));
        var row = new Row(
            _random.Chance(0.8) ? RecordFlags.HasDeadline : RecordFlags.None, (UInt128)(step + 1),
            new string((char)('a' + (step % 3)), _random.Below(1_200)));
        if (_random.Chance(0.7) && _harness.TryPut(name, row) == PutOutcome.Done)
            _model[name] = row;
    }
}
