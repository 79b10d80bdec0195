using System.Runtime.InteropServices;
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
/// to its next call. For an <see cref="IKeyScanVisitor"/>, the first read fetches only their starts, and a
/// <see cref="PatternFilter"/> may avoid even that.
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

    private const int FiltersMax = 4;

    private readonly List<PatternFilter> _filters = []; // the most recently used comes last
    private readonly List<long> _collected = [];
    private int _collectedCount; // including the records that a filter has dropped
    private long[] _addresses = new long[256];
    private ulong[] _hashes = new ulong[256];

    /// <param name="partition">The partition to scan.</param>
    /// <param name="fromHash">The first hash of the range.</param>
    /// <param name="budget">The approximate number of records to examine.</param>
    /// <param name="completedRead">The read that the previous call for this range returned, if any.</param>
    /// <param name="visitor">Receives the records.</param>
    /// <param name="starts">The same visitor, if it may be given the starts of records instead.</param>
    /// <param name="end">The exclusive end of the range, or 0 at the end of the hash space.</param>
    /// <param name="cold">The read to run if the outcome is Cold.</param>
    public ScanOutcome Scan(
        PartitionState partition, ulong fromHash, int budget, ColdRead? completedRead, IScanVisitor visitor,
        IKeyScanVisitor? starts, out ulong end, out ColdRead? cold)
    {
        end = Collect(partition, fromHash, Math.Clamp(budget, 1, BudgetMax));
        bool hasCold = HasCold();
        PatternFilter? filter = hasCold && starts?.KeyPattern is { } pattern ? FilterOf(pattern) : null;
        if (hasCold && !TryNarrow(filter) && budget > ColdBudgetMax)
        {
            end = Collect(partition, fromHash, ColdBudgetMax);
            TryNarrow(filter);
        }
        cold = hasCold ? PrepareColdRead(partition, completedRead, starts, filter) : null;
        if (cold != null)
            return ScanOutcome.Cold;
        ScannedTotal += _collectedCount;
        int count = SelectWanted(fromHash, end, completedRead, visitor, out bool sawDamage);
        Array.Sort(_hashes, _addresses, 0, count);
        for (int index = 0; index < count; index++)
        {
            Segment segment = segments.SegmentAt(_addresses[index], out int offset);
            if (!segment.HasInMemory(offset) && completedRead!.GetStart(_addresses[index], segment) is { } start)
            {
                starts!.VisitStart(StartOf(start, _hashes[index]));
                continue;
            }
            ReadOnlySpan<byte> record = RecordAt(_addresses[index], completedRead, out long logOffset);
            visitor.Visit(new RecordView(_hashes[index], record, logOffset + record.Length, segment));
        }
        return sawDamage ? ScanOutcome.Damaged : ScanOutcome.Done;
    }

    /// <summary>The number of records examined since the store was opened.</summary>
    public long ScannedTotal { get; private set; }

    private ulong Collect(PartitionState partition, ulong fromHash, int budget)
    {
        _collected.Clear();
        var sink = new Sink(_collected);
        ulong end = partition.Directory.Scan(fromHash, budget, ref sink);
        _collectedCount = _collected.Count;
        return end;
    }

    private bool HasCold()
    {
        foreach (long address in _collected)
        {
            if (IsCold(address))
                return true;
        }
        return false;
    }

    private bool IsCold(long address) => !segments.SegmentAt(address, out int offset).HasInMemory(offset);

    private PatternFilter FilterOf(IKeyPattern pattern)
    {
        PatternFilter filter = _filters.Find(each => each.Pattern.IsSameAs(pattern)) ?? new(segments, logId, pattern);
        if (!_filters.Remove(filter) && _filters.Count == FiltersMax)
            _filters.RemoveAt(0);
        _filters.Add(filter);
        return filter;
    }

    /// <summary>Drops the records that the filter excludes. Returns whether few enough cold ones remain.</summary>
    private bool TryNarrow(PatternFilter? filter)
    {
        if (filter is null)
            return false;
        _collected.RemoveAll(filter.Excludes);
        return _collected.Count(IsCold) <= ColdBudgetMax;
    }

    private ColdRead? PrepareColdRead(
        PartitionState partition, ColdRead? completedRead, IKeyScanVisitor? starts, PatternFilter? filter)
    {
        ColdRead? missing = null;
        foreach (long address in _collected)
        {
            Segment segment = segments.SegmentAt(address, out int offset);
            if (segment.HasInMemory(offset) || completedRead?.Get(address, segment) != null)
                continue;
            ColdRecord? start = completedRead?.GetStart(address, segment);
            if (start != null && starts != null && IsEnough(start, address, partition, starts))
                continue;
            missing ??= new ColdRead(logId, completedRead);
            missing.Add(address, segment, offset, wantsOnlyStart: starts != null && start == null);
            filter?.OnReading(segment, missing);
        }
        return missing;
    }

    /// <summary>Whether the key in the start of a record is intact, and the visitor needs no more.</summary>
    private static bool IsEnough(ColdRecord start, long address, PartitionState partition, IKeyScanVisitor starts)
    {
        ReadOnlySpan<byte> key = RecordCodec.Key(start.Bytes);
        ulong hash = StableHash.Hash64(key);
        return partition.Directory.Contains(hash, address)
            && (!starts.Wants(key) || starts.CanUse(StartOf(start, hash)));
    }

    private static RecordStart StartOf(ColdRecord start, ulong hash) =>
        new(hash, start.Bytes, start.Segment.BaseOffset + start.Offset + start.Header.Size);

    /// <summary>Remembers the records in the range that the visitor wants, and returns their number.</summary>
    private int SelectWanted(
        ulong fromHash, ulong end, ColdRead? completedRead, IScanVisitor visitor, out bool sawDamage)
    {
        ReadOnlySpan<long> collected = CollectionsMarshal.AsSpan(_collected);
        bool filtersKeys = visitor.FiltersKeys;
        int count = 0;
        sawDamage = false;
        foreach (long address in collected[..Math.Min(collected.Length, PrefetchDistance)])
            segments.PrefetchKey(address);
        for (int next = 0; next < collected.Length; next++)
        {
            if (next + PrefetchDistance < collected.Length)
                segments.PrefetchKey(collected[next + PrefetchDistance]);
            long address = collected[next];
            Segment segment = segments.SegmentAt(address, out int offset);
            ReadOnlySpan<byte> start = segment.HasInMemory(offset)
                ? segment.Bytes(offset, segment.End - offset)
                : ColdBytesAt(address, segment, completedRead!);
            if (start.IsEmpty)
            {
                sawDamage = true;
                visitor.VisitUnreadable(segment.BaseOffset + offset);
                continue;
            }
            ReadOnlySpan<byte> key = RecordCodec.Key(start);
            if (filtersKeys && !visitor.Wants(key))
                continue;
            ulong hash = StableHash.Hash64(key);
            if (hash >= fromHash && (end == 0 || hash < end))
                Remember(count++, hash, address);
        }
        return count;
    }

    /// <summary>Returns a record or its start, or an empty span if it is unreadable.</summary>
    private static ReadOnlySpan<byte> ColdBytesAt(long address, Segment segment, ColdRead completedRead)
    {
        ColdRecord cold = completedRead.Get(address, segment) ?? completedRead.GetStart(address, segment)!;
        return cold.State == ColdState.Damaged ? default : cold.Record;
    }

    private ReadOnlySpan<byte> RecordAt(long address, ColdRead? completedRead, out long logOffset)
    {
        Segment segment = segments.SegmentAt(address, out int offset);
        logOffset = segment.BaseOffset + offset;
        if (!segment.HasInMemory(offset))
            return completedRead!.Get(address, segment)!.Record;
        ReadOnlySpan<byte> record = SegmentTable.RecordAt(segment, offset, out _);
        logOffset = segment.LogEndOf(offset, record.Length) - record.Length;
        return record;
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
