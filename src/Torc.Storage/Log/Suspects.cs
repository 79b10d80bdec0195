using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>
/// Tracks suspects: unreadable records that may belong to a key that has since been overwritten or removed. The key
/// directory stores only part of each hash, so such a record might belong to another key, and its entry has to stay. If
/// a later read succeeds because the device error was transient, the suspect is resolved: it is removed as obsolete if
/// it has that key, and otherwise becomes an ordinary record again.
/// </summary>
/// <remarks>
/// Invariant: scans, compaction and segment loading resolve each suspect that they read from disk before they trust its
/// directory entry. Otherwise a copy at the tail would override the newer record. No suspect is therefore ever in
/// memory, and in-memory lookups need no check. A lookup of the overwritten key skips its suspects.
/// The table is not persisted, because recovery uses the log order. It has one entry per unreadable record, which
/// almost always lists a single key.
/// </remarks>
internal sealed class Suspects(SegmentTable segments, PartitionTable partitions)
{
    private const int CleanupThresholdMin = 64;

    private readonly Dictionary<long, Suspect> _byAddress = [];
    private int _cleanupThreshold = CleanupThresholdMin;

    public bool IsEmpty => _byAddress.Count == 0;

    /// <summary>Records that the unreadable record at an address is obsolete if it belongs to this key.</summary>
    public void Add(long address, Segment segment, ReadOnlySpan<byte> key)
    {
        ref Suspect? suspect = ref CollectionsMarshal.GetValueRefOrAddDefault(_byAddress, address, out _);
        if (suspect?.Segment != segment)
            suspect = new Suspect(segment);
        if (!suspect.Has(key))
            suspect.Keys.Add(key.ToArray());
        if (_byAddress.Count >= _cleanupThreshold)
            RemoveStale();
    }

    /// <summary>Whether the record at an address cannot be the latest record of this key.</summary>
    public bool ShouldSkip(long address, Segment segment, ReadOnlySpan<byte> key) =>
        _byAddress.TryGetValue(address, out Suspect? suspect) && suspect.Segment == segment && suspect.Has(key);

    /// <summary>
    /// Resolves a record that was read intact. Returns true if it was obsolete and has now been removed from the
    /// directory.
    /// </summary>
    public bool Resolve(Segment segment, int offset, ReadOnlySpan<byte> record, in RecordHeader header)
    {
        long address = segments.AddressOf(segment, offset);
        ReadOnlySpan<byte> key = RecordCodec.Key(record);
        if (!_byAddress.Remove(address, out Suspect? suspect) || suspect.Segment != segment || !suspect.Has(key))
            return false;
        ulong hash = StableHash.Hash64(key);
        PartitionState? partition = partitions.Get(header.Keyspace, header.Partition);
        if (partition == null || !partition.Directory.Contains(hash, address))
            return false;
        partition.Directory.Remove(hash, address);
        partition.Remove(header.Flags, header.Size);
        segment.RemoveLive(header.Size);
        segment.MarkDead(offset);
        return true;
    }

    /// <summary>Resolves the suspects of a segment that has been verified and loaded into memory.</summary>
    public void OnLoaded(Segment segment)
    {
        foreach ((long address, Suspect suspect) in _byAddress)
        {
            if (suspect.Segment != segment)
                continue;
            int offset = segments.OffsetOf(address);
            Resolve(segment, offset, SegmentTable.RecordAt(segment, offset, out RecordHeader header), header);
        }
    }

    /// <summary>Removes the suspects whose segments no longer exist.</summary>
    private void RemoveStale()
    {
        foreach ((long address, Suspect suspect) in _byAddress)
        {
            if (segments.SegmentAt(address, out _) != suspect.Segment)
                _byAddress.Remove(address);
        }
        _cleanupThreshold = Math.Max(CleanupThresholdMin, _byAddress.Count * 2);
    }

    private sealed class Suspect(Segment segment)
    {
        public Segment Segment => segment;

        public List<byte[]> Keys { get; } = [];

        public bool Has(ReadOnlySpan<byte> key)
        {
            foreach (byte[] listed in Keys)
            {
                if (key.SequenceEqual(listed))
                    return true;
            }
            return false;
        }
    }
}
