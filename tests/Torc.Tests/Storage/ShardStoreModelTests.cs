using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Tests.Storage.Large;

namespace Torc.Tests.Storage;

/// <summary>
/// Compares the store with a dictionary under random operations and crashes. The recovered state must be the result of
/// some prefix of the operations that includes all durable operations.
/// </summary>
public class ShardStoreModelTests
{
    private const int Partitions = 3;

    [Theory]
    [InlineData(Durability.Always, StorageMode.Log)]
    [InlineData(Durability.EverySecond, StorageMode.Log)]
    [InlineData(Durability.OperatingSystem, StorageMode.Log)]
    [Trait("Category", "Long")]
    public void Behaves_like_a_dictionary_and_loses_only_writes_that_were_not_durable(Durability durability, StorageMode mode)
    {
        StoreStatistics sum = default;
        for (ulong seed = 1; seed <= 24; seed++)
        {
            var run = new Run(seed, durability, mode);
            try
            {
                run.Play(1500);
                sum = Add(sum, run.Sum);
            }
            catch (Exception error)
            {
                throw new InvalidOperationException($"seed {seed}, step {run.Step}: {error.Message}", error);
            }
        }
        // Check that the random runs exercised each mechanism, because the comparison proves nothing otherwise.
        sum.CompactedSegmentsTotal.ShouldBeGreaterThan(50);
        sum.EvictedSegmentsTotal.ShouldBeGreaterThan(50);
        sum.PromotedRecordsTotal.ShouldBeGreaterThan(10);
        sum.ColdReadsTotal.ShouldBeGreaterThan(50);
        sum.StalledPutsTotal.ShouldBeGreaterThan(50);
        sum.EditsTotal.ShouldBeGreaterThan(500);
    }

    private static StoreStatistics Add(StoreStatistics sum, StoreStatistics more) => sum with
    {
        CompactedSegmentsTotal = sum.CompactedSegmentsTotal + more.CompactedSegmentsTotal,
        EvictedSegmentsTotal = sum.EvictedSegmentsTotal + more.EvictedSegmentsTotal,
        PromotedRecordsTotal = sum.PromotedRecordsTotal + more.PromotedRecordsTotal,
        ColdReadsTotal = sum.ColdReadsTotal + more.ColdReadsTotal,
        StalledPutsTotal = sum.StalledPutsTotal + more.StalledPutsTotal,
        EditsTotal = sum.EditsTotal + more.EditsTotal,
    };

    private sealed class Run
    {
        private readonly SeededRandom _random;
        private readonly StoreHarness _harness;
        private readonly PrefixModel _model = new();
        private CrashableDisk _disk = new();
        private long _version;

        public Run(ulong seed, Durability durability, StorageMode mode)
        {
            _random = new SeededRandom(seed);
            int segmentBytes = 4096 << _random.Below(3);
            _harness = new StoreHarness(_disk, StoreHarness.Small(segmentBytes) with
            {
                Durability = durability,
                Mode = mode,
                ResidentBytesMax = segmentBytes * _random.Between(4, 12),
                MaintenanceStepBytes = 256 << _random.Below(4),
                ReservedSegments = _random.Below(3),
                UnflushedBytesMax = _random.Chance(0.5) ? 3000 : 1 << 20,
                CompactionLiveRatioMax = _random.NextDouble() * 0.8,
                EditedRowBytesMin = 64,
                EditedBytesMax = 1024 << _random.Below(3),
                LargeRows = seed % 3 == 0 ? null : new LargeText.Maker(),
            });
        }

        public int Step { get; private set; }

        public void Play(int steps)
        {
            for (Step = 0; Step < steps; Step++)
            {
                RandomOperation();
                MarkDurable();
            }
            CompareAll(Current());
            AccumulateStatistics();
            _harness.Dispose();
        }

        private void RandomOperation()
        {
            switch (_random.Below(100))
            {
                case < 62:
                    Put();
                    break;
                case < 65:
                    Forget();
                    break;
                case < 66:
                    if (_random.Chance(0.3))
                        Drop();
                    break;
                case < 75:
                    Name name = RandomKey();
                    _harness.Get(name).ShouldBe(Current().GetValueOrDefault(name));
                    break;
                case < 83:
                    _harness.Flush();
                    break;
                case < 93:
                    _harness.Maintain(_random.Below(8));
                    break;
                case < 95:
                    _harness.Advance(_random.Below(1500));
                    break;
                case < 96:
                    CompareAll(Current());
                    break;
                case < 97:
                    Crash();
                    break;
                case < 98:
                    if (_random.Chance(0.3))
                        StopAndStart();
                    else
                        RestartProcess();
                    break;
                default:
                    _harness.RunUntilIdle();
                    break;
            }
        }

        private Name RandomKey() =>
            new((byte)_random.Below(2), (ushort)_random.Below(Partitions), "key" + _random.Below(_random.Chance(0.5) ? 3 : 80));

        private void Put()
        {
            Name name = RandomKey();
            if (_random.Chance(0.3))
                _harness.Enlarge(name);
            int length = _random.Chance(0.05) ? _random.Below(1500) : _random.Below(400);
            var row = new Row((RecordFlags)_random.Below(8), (UInt128)(ulong)++_version, name.Key + ":" + _version + new string('x', length));
            _harness.Put(name, row);
            _model.Record(_harness.Store.AppendedOffset, model => model[name] = row);
        }

        private void Forget()
        {
            Name name = RandomKey();
            _harness.Forget(name);
            _model.Record(_harness.Store.AppendedOffset, model => model.Remove(name));
        }

        private void Drop()
        {
            Name name = RandomKey();
            _harness.Drop(name.Keyspace, name.Partition);
            _model.Record(_harness.Store.AppendedOffset, model => PrefixModel.Drop(model, name.Keyspace, name.Partition));
        }

        /// <summary>The store's statistics, summed over all restarts of this run.</summary>
        public StoreStatistics Sum { get; private set; }

        private void AccumulateStatistics() => Sum = Add(Sum, _harness.Store.Statistics);

        /// <summary>Marks the operations up to the store's durable offset as durable in the model.</summary>
        private void MarkDurable() => _model.BecameDurable(_harness.Store.DurableOffset);

        private SortedDictionary<Name, Row> Current() => _model.Current();

        private void Crash()
        {
            MarkDurable();
            AccumulateStatistics();
            _disk = _disk.CrashClone(_random, CrashOptions.Draw(_random));
            _harness.Reopen(_disk);
            _harness.Report.Damages.ShouldBeEmpty();
            _harness.Report.CleanStop.ShouldBeFalse();
            VerifyRecovery();
        }

        private void RestartProcess()
        {
            MarkDurable();
            AccumulateStatistics();
            _disk.Restart();
            _harness.Reopen();
            _harness.Report.Damages.ShouldBeEmpty();
            VerifyRecovery();
        }

        private void StopAndStart()
        {
            SortedDictionary<Name, Row> before = Current();
            AccumulateStatistics();
            _harness.CloseClean();
            _disk = _disk.CrashClone(_random, CrashOptions.Draw(_random));
            _harness.Reopen(_disk);
            _harness.Report.CleanStop.ShouldBeTrue();
            _harness.Report.LogProvedComplete.ShouldBeTrue();
            CompareAll(before);
            _model.ResetTo(before);
        }

        /// <summary>
        /// Checks that the recovered state matches a prefix of the operations, and resets the model to that state.
        /// </summary>
        private void VerifyRecovery()
        {
            SortedDictionary<Name, Row> found = ReadAll();
            _model.IsPossible(found).ShouldBeTrue("the recovered state matches no prefix of the operations");
            _model.ResetTo(found);
            CompareAll(found);
        }

        private SortedDictionary<Name, Row> ReadAll() => _harness.ScanAll(2, Partitions, 1 + _random.Below(30));

        private void CompareAll(SortedDictionary<Name, Row> model)
        {
            SortedDictionary<Name, Row> found = ReadAll();
            PrefixModel.IsSame(found, model).ShouldBeTrue($"{found.Count} found, {model.Count} expected");
            for (byte keyspace = 0; keyspace < 2; keyspace++)
            {
                for (ushort partition = 0; partition < Partitions; partition++)
                    CompareCounts(model, keyspace, partition);
            }
        }

        private void CompareCounts(SortedDictionary<Name, Row> model, byte keyspace, ushort partition)
        {
            Row[] rows = model.Where(pair => pair.Key.Keyspace == keyspace && pair.Key.Partition == partition).Select(pair => pair.Value).ToArray();
            PartitionCounts counts = _harness.Store.Counts(keyspace, partition);
            counts.Records.ShouldBe(rows.Length);
            counts.Live.ShouldBe(rows.Count(row => (row.Flags & RecordFlags.Tombstone) == 0));
            counts.WithExpiry.ShouldBe(rows.Count(row => (row.Flags & RecordFlags.HasDeadline) != 0));
            counts.WithFieldExpiry.ShouldBe(
                rows.Count(row => row.Flags.HasFlag(RecordFlags.HasDeadline | RecordFlags.HasFieldDeadlines)));
            foreach (Row row in rows)
                counts.VersionMax.ShouldBeGreaterThanOrEqualTo(row.Version);
        }
    }
}
