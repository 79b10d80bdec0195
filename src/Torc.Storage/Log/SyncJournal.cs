// Makes the flush groups of several logs durable with one sync. Each group is written to its segment file as usual, but
// only a copy in this file is synced. After a power failure, Replay writes the copies to the segments again, before any
// log is opened, so recovery sees the same files as if each had been synced.
//
//   file:  TORCJRNL | format u32 | salt u32 | CRC32C u32 | zeros up to 4,096 | entries
//   entry: CRC32C u32 | length u32 | shard u32 | offset in the segment u32 | segment sequence i64 | tag u32 | bytes
//
// An entry's checksum covers the rest of it, and starts from the salt and the entry's position, so that a stored value
// cannot pass for an entry. The bytes are those of the file, so they are encrypted if the segment is. The tag is a
// checksum of the segment's header, which keeps the entry out of another log that is copied into the directory.
//
// Invariants:
//
//   - Each byte of a segment is written once, so replaying an old entry changes nothing. The journal therefore starts
//     again at its beginning without erasing anything, as soon as every log has synced its own file.
//   - Only a log's active segment has bytes that are durable through the journal alone, because a group that seals a
//     segment is never shared. Files are therefore complete before they are indexed, linked or removed.
//
// One log for all shards would avoid the second write, but would tie their compaction and recovery together.

using System.Buffers.Binary;
using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>Use it from one thread.</summary>
public sealed class SyncJournal : IDisposable
{
    public const string FileName = "JOURNAL";

    /// <summary>A longer group gains little from a shared sync, and would be written twice.</summary>
    public const int GroupBytesMax = 64 << 10;

    private const ulong Magic = 0x4C4E_524A_4352_4F54; // "TORCJRNL"
    private const uint Format = 1;
    private const int HeaderBytes = 20, SaltOffset = 12, FirstEntryOffset = 4096, EntryHeaderBytes = 28;

    /// <summary>The last eighth of the file is a reserve, so that a round rarely runs out of room.</summary>
    private const int ReserveDivisor = 8;

    private readonly IDiskFile _file;
    private readonly uint _salt;
    private readonly ByteWriter _entries = new();
    private readonly List<FlushGroup> _added = [];
    private int _end = FirstEntryOffset;

    private SyncJournal(IDiskFile file, uint salt)
    {
        _file = file;
        _salt = salt;
    }

    /// <summary>Whether little space is left, so that <see cref="Restart"/> is due.</summary>
    public bool IsFull { get; private set; }

    /// <summary>Creates the file, which must not exist. Returns null if the disk is full.</summary>
    public static SyncJournal? TryCreate(IDisk directory, int bytes, uint salt)
    {
        if (directory.Create(FileName, bytes, out IDiskFile? file) != DiskOutcome.Done)
            return null;
        if (file!.Write(0, HeaderOf(salt)) != DiskOutcome.Done)
        {
            file.Dispose();
            directory.Delete(FileName);
            return null;
        }
        file.Sync();
        directory.SyncDirectory();
        return new SyncJournal(file, salt);
    }

    /// <summary>Completes the segments from the journal of an earlier run, if there is one, and deletes it.</summary>
    /// <param name="directory">The directory of the journal.</param>
    /// <param name="logOf">Returns a shard's directory, without decryption, or null if it does not exist.</param>
    public static void Replay(IDisk directory, Func<int, IDisk?> logOf)
    {
        if (!directory.List().Any(static file => file.Name == FileName))
            return;
        foreach (IGrouping<(int Shard, long Sequence), Entry> segment in
            ReadEntries(directory).GroupBy(static entry => (entry.Shard, entry.Sequence)))
        {
            if (logOf(segment.Key.Shard) is { } log)
                Rewrite(log, segment.Key.Sequence, segment);
        }
        Delete(directory);
    }

    /// <summary>Deletes the file. No log may have <see cref="ShardStore.HasUnsyncedFiles"/>.</summary>
    public static void Delete(IDisk directory)
    {
        directory.Delete(FileName);
        directory.SyncDirectory();
    }

    /// <summary>
    /// Takes a group instead of <see cref="FlushGroup.Run"/>, if it qualifies. It is done after <see cref="Commit"/>.
    /// </summary>
    public bool TryAdd(int shard, FlushGroup group)
    {
        if (!group.CanShareSync || group.Bytes > GroupBytesMax)
            return false;
        int position = _end + _entries.Length;
        IsFull |= position + EntryHeaderBytes + group.Bytes > _file.Length;
        (Segment segment, int from, int to) = group.Ranges[0];
        if (IsFull || (segment.JournalTag ??= TagOf(segment.File!)) is not { } tag)
            return false;
        Span<byte> entry = _entries.GetSpan(EntryHeaderBytes + to - from)[..(EntryHeaderBytes + to - from)];
        segment.Bytes(from, to - from).CopyTo(entry[EntryHeaderBytes..]);
        if (segment.File!.Write(from, entry[EntryHeaderBytes..]) != DiskOutcome.Done)
            return false;
        segment.File.Encode(from, entry[EntryHeaderBytes..]);
        BinaryPrimitives.WriteInt32LittleEndian(entry[4..], to - from);
        BinaryPrimitives.WriteInt32LittleEndian(entry[8..], shard);
        BinaryPrimitives.WriteInt32LittleEndian(entry[12..], from);
        BinaryPrimitives.WriteInt64LittleEndian(entry[16..], segment.Sequence);
        BinaryPrimitives.WriteUInt32LittleEndian(entry[24..], tag);
        BinaryPrimitives.WriteUInt32LittleEndian(entry, Checksum(entry, _salt, position));
        _entries.Advance(entry.Length);
        _added.Add(group);
        return true;
    }

    /// <summary>
    /// Makes the added groups durable. If the disk is full, they are not done, and the caller has to run them.
    /// </summary>
    public void Commit()
    {
        if (_added.Count > 0 && _file.Write(_end, _entries.Written) == DiskOutcome.Done)
        {
            _file.Sync();
            _end += _entries.Length;
            IsFull |= _file.Length - _end < _file.Length / ReserveDivisor;
            foreach (FlushGroup group in _added)
                group.OnJournaled(isFirst: group == _added[0]);
        }
        _entries.Clear();
        _added.Clear();
    }

    /// <summary>Reuses the space. No log may have <see cref="ShardStore.HasUnsyncedFiles"/>.</summary>
    public void Restart()
    {
        _end = FirstEntryOffset;
        IsFull = false;
    }

    public void Dispose()
    {
        _file.Dispose();
        _entries.Dispose();
    }

    private static uint Checksum(ReadOnlySpan<byte> entry, uint salt, int position) =>
        Crc32C.Compute(entry[sizeof(uint)..], salt ^ (uint)position);

    /// <summary>Identifies a segment file, because every log has the same sequence numbers.</summary>
    private static uint? TagOf(IDiskFile segment)
    {
        Span<byte> header = stackalloc byte[SegmentHeader.Bytes];
        if (segment.Length < header.Length || segment.Read(0, header) != DiskOutcome.Done)
            return null;
        segment.Encode(0, header);
        return Crc32C.Compute(header[SegmentHeader.PrefixBytes..]);
    }

    private static byte[] HeaderOf(uint salt)
    {
        using var header = new ByteWriter();
        header.WriteUInt64(Magic);
        header.WriteUInt32(Format);
        header.WriteUInt32(salt);
        header.WriteUInt32(Crc32C.Compute(header.Written));
        return header.Written.ToArray();
    }

    /// <summary>Returns the entries before the first one that is torn or belongs to an earlier pass.</summary>
    private static List<Entry> ReadEntries(IDisk directory)
    {
        using IDiskFile file = directory.Open(FileName);
        List<Entry> entries = [];
        if (file.Length < FirstEntryOffset + EntryHeaderBytes
            || !Read(file, FirstEntryOffset, EntryHeaderBytes).AsSpan().ContainsAnyExcept((byte)0))
            return entries; // it was never used, and a crash may have interrupted its creation
        byte[] header = Read(file, 0, HeaderBytes);
        uint salt = BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(SaltOffset));
        if (!header.AsSpan().SequenceEqual(HeaderOf(salt)))
            throw Unusable("is damaged, or was written by a later version of Torc");
        for (int position = FirstEntryOffset; position + EntryHeaderBytes < file.Length;)
        {
            var from = new ByteReader(Read(file, position, EntryHeaderBytes));
            (uint checksum, uint length) = (from.ReadUInt32(), from.ReadUInt32());
            (uint shard, uint offset) = (from.ReadUInt32(), from.ReadUInt32());
            (ulong sequence, uint tag) = (from.ReadUInt64(), from.ReadUInt32());
            if (length is 0 or > GroupBytesMax || position + EntryHeaderBytes + length > file.Length)
                break;
            byte[] entry = Read(file, position, EntryHeaderBytes + (int)length);
            if (checksum != Checksum(entry, salt, position))
                break;
            entries.Add(new Entry((int)shard, (long)sequence, tag, offset, entry.AsMemory(EntryHeaderBytes)));
            position += entry.Length;
        }
        return entries;
    }

    private static byte[] Read(IDiskFile file, int position, int length)
    {
        byte[] bytes = new byte[length];
        return file.Read(position, bytes) == DiskOutcome.Done ? bytes : throw Unusable("cannot be read");
    }

    private static DiskFailedException Unusable(string problem) => new(
        $"{FileName} {problem}. After a power failure, it may have the only local copy of the last writes. Wipe the "
        + "node if its data has other replicas. Otherwise, delete the file to start without those writes.");

    /// <summary>A segment that is missing has been compacted. Recovery detects if it was lost or truncated.</summary>
    private static void Rewrite(IDisk log, long sequence, IEnumerable<Entry> entries)
    {
        IEnumerable<string> names = log.List().Select(static file => file.Name);
        if (names.FirstOrDefault(stored => FileNames.IsStoredSegment(stored, sequence)) is not { } name)
            return;
        using IDiskFile file = log.Open(name);
        uint? tag = TagOf(file);
        foreach (Entry entry in entries.Where(entry => entry.Tag == tag && entry.End <= file.Length))
        {
            // On a copy-on-write file system, even an unchanged byte would need free space.
            byte[] stored = new byte[entry.Bytes.Length];
            if (file.Read(entry.Offset, stored) == DiskOutcome.Done && entry.Bytes.Span.SequenceEqual(stored))
                continue;
            if (file.Write(entry.Offset, entry.Bytes.Span) != DiskOutcome.Done)
                throw new DiskFailedException($"The disk is too full to complete {name}. Free some space.");
        }
        file.Sync();
    }

    private readonly record struct Entry(int Shard, long Sequence, uint Tag, long Offset, ReadOnlyMemory<byte> Bytes)
    {
        public long End => Offset + Bytes.Length;
    }
}
