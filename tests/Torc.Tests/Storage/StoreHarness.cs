using Torc.Base;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Tests.Storage;

/// <summary>The content of a record, with value equality for assertions.</summary>
internal sealed record Row(RecordFlags Flags, UInt128 Version, string Bytes);

/// <summary>The full key of a record, in a form that tests can sort and store.</summary>
internal readonly record struct Name(byte Keyspace, ushort Partition, string Key) : IComparable<Name>
{
    public int CompareTo(Name other) =>
        (Keyspace, Partition).CompareTo((other.Keyspace, other.Partition)) is not 0 and var order
            ? order
            : string.CompareOrdinal(Key, other.Key);
}

/// <summary>
/// Drives a <see cref="ShardStore"/> from a single thread, in place of the server. Flushes, maintenance and disk reads
/// run only when a test calls for them.
/// </summary>
internal sealed class StoreHarness : IDisposable
{
    private const int RetriesMax = 2_000;

    public StoreHarness(IDisk disk, StorageOptions options)
    {
        Disk = disk;
        Options = options;
        Open();
    }

    public IDisk Disk { get; private set; }

    public StorageOptions Options { get; set; }

    public ShardStore Store { get; private set; } = null!;

    public RecoveryReport Report { get; private set; } = null!;

    public Instant Now { get; private set; } = new(1_000_000, 1_700_000_000_000);

    public static StorageOptions Small(int segmentBytes = 4096) => new()
    {
        SegmentBytes = segmentBytes,
        ResidentBytesMax = 64L << 20,
        DirectoryBytesMax = 64L << 20,
        MaintenanceStepBytes = 1024,
    };

    public void Advance(long ms) => Now = new Instant(Now.MonotonicMicros + (ms * 1000), Now.WallMs + ms);

    public void Open()
    {
        ShardStore.Open(Disk, Options, Now, out ShardStore? store, out RecoveryReport report)
            .ShouldBe(OpenOutcome.Opened, report.Refusal);
        Store = store!;
        Report = report;
    }

    /// <summary>
    /// Closes the store without a clean shutdown, as if the process were killed, and reopens it on the given disk or
    /// the same disk.
    /// </summary>
    public void Reopen(IDisk? disk = null)
    {
        Store.Dispose();
        Disk = disk ?? Disk;
        Open();
    }

    public void CloseClean()
    {
        for (int attempt = 0; Store.CloseClean() != PutOutcome.Done; attempt++)
        {
            attempt.ShouldBeLessThan(RetriesMax);
            Flush();
            Maintain(1);
        }
        Flush();
        Store.DurableOffset.ShouldBe(Store.AppendedOffset);
        Store.Dispose();
    }

    public bool Flush()
    {
        FlushGroup? group = Store.BeginFlush(Now);
        if (group == null)
            return false;
        group.Run(Disk);
        Store.EndFlush(group);
        return true;
    }

    /// <summary>Runs up to <paramref name="stepsMax"/> maintenance steps, and returns the number that ran.</summary>
    public int Maintain(int stepsMax = RetriesMax)
    {
        for (int step = 0; step < stepsMax; step++)
        {
            MaintenanceTask? task = Store.BeginMaintenance(Now);
            if (task == null)
                return step;
            task.Run(Disk);
            Store.EndMaintenance(task, Now);
        }
        return stepsMax;
    }

    /// <summary>
    /// Flushes and runs maintenance until no work remains, or until the only work is retrying an allocation on a full
    /// disk.
    /// </summary>
    public void RunUntilIdle()
    {
        for (int round = 0; round < RetriesMax; round++)
        {
            Advance(1100);
            bool flushed = Flush();
            StoreStatistics before = Store.Statistics;
            int steps = Maintain();
            if (!flushed && (steps == 0 || (steps == 1 && before.IsDiskFull && Store.Statistics == before)))
                return;
        }
        throw new InvalidOperationException("The store never became idle.");
    }

    public FindOutcome Find(Name name, out Row? row) => Find(name, out row, out _);

    public FindOutcome Find(Name name, out Row? row, out RecordLocation place)
    {
        byte[] key = Bytes(name.Key);
        row = null;
        place = default;
        ColdRead? cold = null;
        for (int attempt = 0; attempt < RetriesMax; attempt++)
        {
            FindOutcome outcome = Store.Find(
                new RecordKey(name.Keyspace, name.Partition, key), cold, out RecordView view, out ColdRead? next);
            place = view.Location;
            if (outcome == FindOutcome.Found)
            {
                view.Key.SequenceEqual(key).ShouldBeTrue();
                row = new Row(view.Flags, (UInt128)view.Version, TextOf(view));
            }
            if (outcome != FindOutcome.Cold)
                return outcome;
            cold = next;
            cold!.Run(Disk);
        }
        throw new InvalidOperationException("A cold read never ends.");
    }

    public Row? Get(Name name)
    {
        FindOutcome outcome = Find(name, out Row? row);
        outcome.ShouldBeOneOf(FindOutcome.Found, FindOutcome.NotFound);
        return row;
    }

    public PutOutcome TryPut(Name name, Row row)
    {
        var key = new RecordKey(name.Keyspace, name.Partition, Bytes(name.Key));
        Find(name, out Row? old, out RecordLocation place);
        if (old is not null && row.Bytes.Length >= Store.LargeBytesMin && Store.LargeAt(key, place) is not null)
        {
            using var difference = new ByteWriter();
            Difference.TryWrite(Bytes(old.Bytes), Bytes(row.Bytes), int.MaxValue, difference).ShouldBeTrue();
            return Store.Edit(place, row.Flags, row.Version, difference.Written, WritePurpose.Ordinary);
        }
        return Store.Put(key, place, row.Flags, row.Version, Bytes(row.Bytes));
    }

    /// <summary>
    /// Converts a row that is long enough to a "large row": an in-memory object whose updates are logged as deltas.
    /// </summary>
    public void Enlarge(Name name)
    {
        var key = new RecordKey(name.Keyspace, name.Partition, Bytes(name.Key));
        if (Store.Find(key, null, out RecordView view, out _) == FindOutcome.Found)
            Store.TryConvertToLarge(key, view);
    }

    public void Put(Name name, Row row) => RetryWhileStalled(() => TryPut(name, row));

    public void Forget(Name name) => RetryWhileStalled(() =>
    {
        Find(name, out _);
        return Store.Forget(new RecordKey(name.Keyspace, name.Partition, Bytes(name.Key)));
    });

    public void Drop(byte keyspace, ushort partition) => RetryWhileStalled(() => Store.DropPartition(keyspace, partition));

    /// <summary>
    /// Returns all records of a partition. It scans in small hash ranges, and asserts that the records are in hash
    /// order and within each range.
    /// </summary>
    public SortedDictionary<Name, Row> Scan(byte keyspace, ushort partition, int budget, out bool sawDamage)
    {
        var visitor = new Collector(keyspace, partition);
        sawDamage = false;
        ulong from = 0;
        ColdRead? cold = null;
        for (int step = 0; step < 1_000_000; step++)
        {
            int before = visitor.Hashes.Count;
            ScanOutcome outcome = Store.Scan(keyspace, partition, from, budget, cold, visitor, out ulong end, out ColdRead? next);
            cold = next;
            if (outcome == ScanOutcome.Cold)
            {
                cold!.Run(Disk);
                continue;
            }
            sawDamage |= outcome == ScanOutcome.Damaged;
            for (int index = before; index < visitor.Hashes.Count; index++)
            {
                visitor.Hashes[index].ShouldBeGreaterThanOrEqualTo(index == before ? from : visitor.Hashes[index - 1]);
                if (end != 0)
                    visitor.Hashes[index].ShouldBeLessThan(end);
            }
            if (end == 0)
                return visitor.Rows;
            end.ShouldBeGreaterThan(from);
            from = end;
        }
        throw new InvalidOperationException("A scan never ends.");
    }

    /// <summary>
    /// Returns all records of the given number of keyspaces and partitions, and asserts that none is corrupt.
    /// </summary>
    public SortedDictionary<Name, Row> ScanAll(int keyspaces, int partitions, int budget)
    {
        var all = new SortedDictionary<Name, Row>();
        for (int index = 0; index < keyspaces * partitions; index++)
        {
            SortedDictionary<Name, Row> rows =
                Scan((byte)(index / partitions), (ushort)(index % partitions), budget, out bool sawDamage);
            sawDamage.ShouldBeFalse();
            foreach ((Name name, Row row) in rows)
                all.Add(name, row);
        }
        return all;
    }

    public static byte[] Bytes(string text) => System.Text.Encoding.Latin1.GetBytes(text);

    public static string Text(ReadOnlySpan<byte> bytes) => System.Text.Encoding.Latin1.GetString(bytes);

    private static string TextOf(in RecordView view)
    {
        if (view.Large is not { } large)
            return Text(view.Row);
        byte[] row = new byte[large.Length];
        large.CopyTo(row);
        view.Row.SequenceEqual(large.Summary).ShouldBeTrue();
        return Text(row);
    }

    public void Dispose() => Store.Dispose();

    private void RetryWhileStalled(Func<PutOutcome> attempt)
    {
        for (int retry = 0; retry < RetriesMax; retry++)
        {
            PutOutcome outcome = attempt();
            if (outcome == PutOutcome.Done)
                return;
            outcome.ShouldBe(PutOutcome.Stalled);
            Flush();
            Maintain(3);
            Advance(10);
        }
        throw new InvalidOperationException("A put stayed stalled after all retries.");
    }

    private sealed class Collector(byte keyspace, ushort partition) : IScanVisitor
    {
        public SortedDictionary<Name, Row> Rows { get; } = [];

        public List<ulong> Hashes { get; } = [];

        public void Visit(in RecordView record)
        {
            record.Hash.ShouldBe(StableHash.Hash64(record.Key));
            Hashes.Add(record.Hash);
            Rows.Add(new Name(keyspace, partition, Text(record.Key)),
                new Row(record.Flags, (UInt128)record.Version, TextOf(record)));
        }
    }
}
