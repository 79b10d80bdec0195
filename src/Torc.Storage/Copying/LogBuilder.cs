using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Copying;

/// <summary>
/// Writes a new log into an empty directory. Unlike a store, it has no key directory and keeps no segment in memory,
/// so many logs can be built at once. The files are a valid log only after <see cref="Finish"/>.
/// </summary>
/// <remarks>Methods throw <see cref="CopyRefusedException"/> if the disk is full or a record is too large.</remarks>
public sealed class LogBuilder(IDisk disk, StorageOptions options, ulong logId, long firstSequence) : IDisposable
{
    private const int BufferBytes = 64 << 10;

    private readonly ByteWriter _buffer = new();
    private readonly List<long> _sequences = [];
    private IDiskFile? _file;
    private int _end;
    private long _durableOffset;

    public long Records { get; private set; }

    /// <summary>
    /// Adds a node metadata record, which always has version 1, as <see cref="ShardStore.PutMetadata"/> would.
    /// </summary>
    public void AddMetadata(in RecordKey key, ReadOnlySpan<byte> row) => Add(
        new(RecordKind.Put, RecordFlags.None, key.Keyspace, key.Partition, Unsigned128.One, key.Key.Length, row.Length),
        key.Key, row);

    /// <summary>Makes the log durable. It must have at least one record.</summary>
    public void Finish()
    {
        Seal();
        Require(SegmentManifest.Write(disk, logId, [.. _sequences]));
        Span<byte> offsetFile = stackalloc byte[DurableOffsetFile.Bytes];
        DurableOffsetFile.Encode(offsetFile, logId, _durableOffset);
        Require(ReplacedFile.Write(disk, DurableOffsetFile.FileName, offsetFile));
    }

    public void Dispose()
    {
        _file?.Dispose();
        _buffer.Dispose();
    }

    /// <summary>Each key may be added only once.</summary>
    internal void Add(in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        if (header.Size > options.RecordBytesMax)
            throw new CopyRefusedException($"a record of {header.Size} bytes does not fit into a segment");
        if (_file is not null && header.Size > options.SegmentBytes - RecordCodec.HeaderBytes - _end)
            Seal();
        if (_file is null)
            StartSegment();
        Append(header, key, row);
        Records++;
        if (_buffer.Length >= BufferBytes)
            Flush();
    }

    private static void Require(DiskOutcome outcome)
    {
        if (outcome != DiskOutcome.Done)
            throw new CopyRefusedException("the disk became full; free some space");
    }

    private void StartSegment()
    {
        long sequence = firstSequence + _sequences.Count;
        _sequences.Add(sequence);
        Require(disk.Create(FileNames.Segment(sequence), 0, out _file));
        var header = new SegmentHeader(
            sequence, options.SegmentBytes, options.ShardIndex, firstSequence, Durability.Always, _durableOffset, logId,
            // Edit records, which log only the changed part of a row, need the newer format.
            options.SupportsEditRecords ? SegmentHeader.FormatMax : SegmentHeader.FormatWithoutEdits);
        header.Write(_buffer.GetSpan(SegmentHeader.Bytes));
        _buffer.Advance(SegmentHeader.Bytes);
        _end = SegmentHeader.Bytes;
    }

    private void Append(in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        Span<byte> record = _buffer.GetSpan(header.Size)[..header.Size];
        RecordCodec.Write(record, header, key, row);
        RecordCodec.WriteChecksum(record, RecordCodec.ChecksumSeed(logId, _sequences[^1], _end));
        _buffer.Advance(record.Length);
        _end += record.Length;
    }

    private void Flush()
    {
        Require(_file!.Write(_end - _buffer.Length, _buffer.Written));
        _buffer.ClearAndTrim(2 * BufferBytes);
    }

    /// <summary>Ends the segment with a seal record, whose version field holds the log's durable offset.</summary>
    private void Seal()
    {
        long sequence = _sequences[^1];
        Append(new RecordHeader(RecordKind.Seal, RecordFlags.None, 0, 0, (ulong)_durableOffset, 0, 0), [], []);
        Flush();
        using IDiskFile file = _file!;
        _file = null;
        file.Sync();
        _durableOffset = (sequence * options.SegmentBytes) + _end;

        // A hint file (the segment's index) only speeds up recovery, which scans the whole segment if it is missing.
        using var hint = new HintWriter(visit => FileWalker.TryVisitAll(file, _end, logId, sequence, visit));
        hint.Write(disk, logId, sequence, _end);
    }
}
