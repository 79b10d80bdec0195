using System.Runtime.CompilerServices;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>
/// A record and its location. If the record is unreadable, <see cref="Record"/> is empty and <see cref="Header"/> is
/// unreliable.
/// </summary>
internal ref struct LocatedRecord
{
    public long Address;
    public Segment? Segment;
    public int Offset;
    public ReadOnlySpan<byte> Record;
    public RecordHeader Header;
}

/// <summary>Finds the record of a key, either in memory or in the results of a finished disk read.</summary>
internal sealed class RecordLookup(SegmentTable segments, Suspects suspects)
{
    /// <summary>
    /// The fast path, which checks only the first directory entry whose tag (partial hash) matches, and finds almost
    /// all records that are in memory. A false result is conclusive only if <paramref name="isAbsent"/> is true.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryFindFast(
        PartitionState partition, scoped in RecordKey key, out long address, out Segment segment, out int offset,
        out ReadOnlySpan<byte> record, out bool isAbsent)
    {
        if (partition.Directory.TryFindFirst(key.Hash, out address, out isAbsent))
        {
            segment = segments.SegmentAt(address, out offset);
            if (segment.HasInMemory(offset))
            {
                ReadOnlySpan<byte> rest = segment.Bytes(offset, segment.End - offset);
                int keyLength = RecordCodec.KeyLength(rest);
                record = rest[..(int)RecordCodec.SizeOf(keyLength, RecordCodec.RowLength(rest))];
                return keyLength == key.Key.Length && record.Slice(RecordCodec.HeaderBytes, keyLength).SequenceEqual(key.Key);
            }
        }
        segment = null!;
        offset = 0;
        record = default;
        return false;
    }

    /// <summary>
    /// Compares the key with every record whose tag matches. Returns Cold if the record at <paramref name="missing"/>
    /// must first be read from disk. Returns Damaged if a candidate is unreadable and no other candidate has the key.
    /// In that case <paramref name="located"/> identifies the damaged record if its key is still readable and matches,
    /// and has no segment otherwise.
    /// </summary>
    public FindOutcome Find(PartitionState partition, scoped in RecordKey key, ColdRead? completedRead, out LocatedRecord located, out long missing)
    {
        located = default;
        missing = -1;
        bool sawDamage = false;
        foreach (long address in partition.Directory.Candidates(key.Hash))
        {
            Segment segment = segments.SegmentAt(address, out int offset);
            // Skip a once unreadable record (a suspect) if this key has since been overwritten or removed.
            if (!suspects.IsEmpty && suspects.ShouldSkip(address, segment, key.Key))
                continue;
            if (segment.HasInMemory(offset))
            {
                if (!HoldsKey(segment, offset, key.Key))
                    continue;
                located.Record = SegmentTable.RecordAt(segment, offset, out located.Header);
                Locate(ref located, address, segment, offset);
                return FindOutcome.Found;
            }
            if (completedRead?.Get(address, segment) is not { } cold)
            {
                missing = address;
                continue;
            }
            bool holdsKey = cold.HoldsKey(key.Key);
            if (cold.State == ColdState.Damaged)
            {
                sawDamage = true;
                if (!holdsKey)
                    continue;
                located.Header = cold.Header;
                Locate(ref located, address, segment, offset);
                continue;
            }
            if (!holdsKey)
                continue;
            located.Record = cold.Record;
            located.Header = cold.Header;
            Locate(ref located, address, segment, offset);
            return FindOutcome.Found;
        }
        if (missing >= 0)
            return FindOutcome.Cold;
        return sawDamage ? FindOutcome.Damaged : FindOutcome.NotFound;
    }

    private static void Locate(ref LocatedRecord located, long address, Segment segment, int offset)
    {
        located.Address = address;
        located.Segment = segment;
        located.Offset = offset;
    }

    private static bool HoldsKey(Segment segment, int offset, ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<byte> record = segment.Bytes(offset, segment.End - offset);
        return RecordCodec.KeyLength(record) == key.Length && record.Slice(RecordCodec.HeaderBytes, key.Length).SequenceEqual(key);
    }
}
