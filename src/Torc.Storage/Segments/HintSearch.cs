using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Storage.Disk;

namespace Torc.Storage.Segments;

/// <summary>
/// Finds the records of a sealed segment whose keys match a pattern, by reading its hint file (see
/// <see cref="SegmentIndex"/>) in pieces. It is created under the shard's lock, and runs outside it.
/// </summary>
/// <remarks>
/// The search has no result if the file is missing or corrupt, or if too many keys match. It then excludes nothing.
/// </remarks>
internal sealed class HintSearch(ulong logId, Segment segment, IKeyPattern pattern, int matchesMax)
{
    private const int PieceEntries = 1_024;
    private const int PieceKeyBytesMax = 1 << 20;

    private readonly long _sequence = segment.Sequence;
    private readonly int _end = segment.End;
    private volatile int[]? _offsets; // of the matching records, in ascending order

    /// <summary>Whether the search will not run, so that it has to be created again.</summary>
    public bool WasPostponed
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    public int MatchCount => _offsets?.Length ?? 0;

    /// <summary>Whether the record at an offset is known not to match.</summary>
    public bool Excludes(int offset) => _offsets is { } offsets && offsets.AsSpan().BinarySearch(offset) < 0;

    public void Run(IDisk disk)
    {
        try
        {
            using IDiskFile file = disk.Open(FileNames.Hint(_sequence));
            _offsets = Search(file);
        }
        catch (DiskFailedException)
        {
            // Compaction has deleted the file, or it cannot be opened. The scan reads the records instead.
        }
    }

    private int[]? Search(IDiskFile file)
    {
        using var entries = new ByteWriter();
        using var keys = new ByteWriter();
        if (!TryRead(file, 0, SegmentIndex.HeaderBytes, entries)
            || SegmentIndex.ReadHeader(entries.Written, file.Length, logId, _sequence) is not { } header
            || header.End != _end)
            return null;
        long keysStart = SegmentIndex.HeaderBytes + ((long)header.Entries * SegmentIndex.EntryBytes);
        List<int> offsets = [];
        uint entriesChecksum = 0, keysChecksum = 0;
        int keyBytes = 0;
        for (int first = 0; first < header.Entries; first += PieceEntries)
        {
            long position = SegmentIndex.HeaderBytes + ((long)first * SegmentIndex.EntryBytes);
            int count = Math.Min(PieceEntries, header.Entries - first);
            if (!TryRead(file, position, count * SegmentIndex.EntryBytes, entries))
                return null;
            ReadOnlySpan<IndexRecord> records = MemoryMarshal.Cast<byte, IndexRecord>(entries.Written);
            long pieceKeyBytes = KeyBytesOf(records);
            if (pieceKeyBytes > Math.Min(PieceKeyBytesMax, header.KeyBytes - keyBytes)
                || !TryRead(file, keysStart + keyBytes, (int)pieceKeyBytes, keys))
                return null;
            entriesChecksum = Crc32C.Compute(entries.Written, entriesChecksum);
            keysChecksum = Crc32C.Compute(keys.Written, keysChecksum);
            keyBytes += keys.Length;
            AddMatches(records, keys.Written, offsets);
            if (offsets.Count > matchesMax)
                return null;
        }
        bool isIntact = SegmentIndex.BodyChecksum(entriesChecksum, keysChecksum, keyBytes) == header.BodyChecksum;
        return isIntact ? [.. offsets] : null;
    }

    private void AddMatches(ReadOnlySpan<IndexRecord> records, ReadOnlySpan<byte> keys, List<int> offsets)
    {
        foreach (ref readonly IndexRecord record in records)
        {
            if (pattern.Matches(keys[..record.KeyLength]))
                offsets.Add(record.Offset);
            keys = keys[record.KeyLength..];
        }
    }

    private static long KeyBytesOf(ReadOnlySpan<IndexRecord> records)
    {
        long bytes = 0;
        foreach (ref readonly IndexRecord record in records)
            bytes += record.KeyLength;
        return bytes;
    }

    private static bool TryRead(IDiskFile file, long position, int bytes, ByteWriter into)
    {
        into.Clear();
        if (position + bytes > file.Length || file.Read(position, into.GetSpan(bytes)[..bytes]) != DiskOutcome.Done)
            return false;
        into.Advance(bytes);
        return true;
    }
}
