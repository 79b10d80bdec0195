using Torc.Base;
using Torc.Storage.Directory;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>
/// Visits the records of a partition in hash order, one range at a time. The key directory is only ordered by bucket,
/// so each range is collected, hashed, filtered and sorted in reusable scratch arrays.
/// Cold records are only on disk. The scan returns a <see cref="ColdRead"/> for them, which the caller runs and passes
/// to its next call.
/// </summary>
internal sealed class HashScan(SegmentTable segments, ulong logId)
{
    /// <summary>
    /// The maximum number of entries requested for one range. The directory may return slightly more.
    /// </summary>
    public const int BudgetMax = 4096;

    /// <summary>
    /// A range that needs the disk is reduced to about this many records, to keep each batch of reads small.
    /// </summary>
    public const int ColdBudgetMax = 64;

    /// <summary>The prefetch distance. Records are stored in write order, so each access is a cache miss.</summary>
    private const int PrefetchDistance = 12;

    private readonly List<long> _collected = [];
    private long[] _addresses = new long[256];
    private ulong[] _hashes = new ulong[256];

    public ScanOutcome Scan(PartitionState partition, ulong fromHash, int budget, ColdRead? completedRead, IScanVisitor visitor, out ulong end, out ColdRead? cold)
    {
        cold = null;
        end = Collect(partition, fromHash, Math.Clamp(budget, 1, BudgetMax));
        if (budget > ColdBudgetMax && HasCold())
            end = Collect(partition, fromHash, ColdBudgetMax);
        cold = PrepareColdRead(completedRead);
        if (cold != null)
            return ScanOutcome.Cold;
        int count = 0;
        bool sawDamage = false, filtersKeys = visitor.FiltersKeys;
        ScannedTotal += _collected.Count;
        for (int next = 0; next < _collected.Count; next++)
        {
            if (next + PrefetchDistance < _collected.Count)
                segments.PrefetchKey(_collected[next + PrefetchDistance]);
            long address = _collected[next];
            ReadOnlySpan<byte> record = RecordAt(address, completedRead, out long logOffset);
            if (record.IsEmpty)
            {
                sawDamage = true;
                visitor.VisitUnreadable(logOffset);
                continue;
            }
            ReadOnlySpan<byte> key = RecordCodec.Key(record);
            if (filtersKeys && !visitor.Wants(key))
                continue;
            ulong hash = StableHash.Hash64(key);
            if (hash < fromHash || (end != 0 && hash >= end))
                continue;
            Remember(count++, hash, address);
        }
        Array.Sort(_hashes, _addresses, 0, count);
        for (int index = 0; index < count; index++)
        {
            ReadOnlySpan<byte> record = RecordAt(_addresses[index], completedRead, out long logOffset);
            visitor.Visit(new RecordView(_hashes[index], record, logOffset + record.Length, segments.SegmentAt(_addresses[index], out _)));
        }
        return sawDamage ? ScanOutcome.Damaged : ScanOutcome.Done;
    }

    /// <summary>The number of records examined since the store was opened.</summary>
    public long ScannedTotal { get; private set; }

    private ulong Collect(PartitionState partition, ulong fromHash, int budget)
    {
        _collected.Clear();
        var sink = new Sink(_collected);
        return partition.Directory.Scan(fromHash, budget, ref sink);
    }

    private bool HasCold()
    {
        foreach (long address in _collected)
        {
            if (!segments.SegmentAt(address, out int offset).HasInMemory(offset))
                return true;
        }
        return false;
    }

    private ColdRead? PrepareColdRead(ColdRead? completedRead)
    {
        ColdRead? missing = null;
        foreach (long address in _collected)
        {
            Segment segment = segments.SegmentAt(address, out int offset);
            if (segment.HasInMemory(offset) || completedRead?.Get(address, segment) != null)
                continue;
            missing ??= new ColdRead(logId, completedRead);
            missing.Add(address, segment, offset);
        }
        return missing;
    }

    /// <summary>Returns the record at an address, or an empty span if it is unreadable.</summary>
    private ReadOnlySpan<byte> RecordAt(long address, ColdRead? completedRead, out long logOffset)
    {
        Segment segment = segments.SegmentAt(address, out int offset);
        logOffset = segment.BaseOffset + offset;
        if (segment.HasInMemory(offset))
        {
            ReadOnlySpan<byte> record = SegmentTable.RecordAt(segment, offset, out _);
            logOffset = segment.LogEndOf(offset, record.Length) - record.Length;
            return record;
        }
        ColdRecord cold = completedRead!.Get(address, segment)!;
        return cold.State == ColdState.Intact ? cold.Record : default;
    }

    private void Remember(int index, ulong hash, long address)
    {
        if (index == _hashes.Length)
        {
            Array.Resize(ref _hashes, index * 2);
            Array.Resize(ref _addresses, index * 2);
        }
        _hashes[index] = hash;
        _addresses[index] = address;
    }

    private readonly struct Sink(List<long> addresses) : IAddressSink
    {
        public void Visit(long address) => addresses.Add(address);
    }
}
