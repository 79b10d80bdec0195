using Torc.Storage.Disk;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>
/// Reads a record of known length synchronously under the shard's lock, with one system call and no allocation. This is
/// a fast path for immutable records. If it does not find an intact record, the caller falls back to
/// <see cref="ShardStore.Find"/>.
/// </summary>
internal sealed class ImmediateReader(SegmentTable segments, ulong logId)
{
    private const int RetainedBufferBytesMax = 64 << 10;

    private byte[] _buffer = [];

    /// <summary>
    /// Looks up a key. The record's bytes are valid until the next call. The outcome is Cold if the read would have to
    /// wait for the disk and may not block. A corrupt record is reported as NotFound, never as Damaged.
    /// </summary>
    public FindOutcome Find(
        PartitionState partition, scoped in RecordKey key, int rowLength, bool mayBlock, out LocatedRecord located)
    {
        int size = (int)RecordCodec.SizeOf(key.Key.Length, rowLength);
        FindOutcome outcome = FindOutcome.NotFound;
        located = default;
        foreach (long address in partition.Directory.Candidates(key.Hash))
        {
            Segment segment = segments.SegmentAt(address, out int offset);
            bool isResident = segment.HasInMemory(offset);
            if (size > segment.End - offset)
                continue;
            ReadOnlySpan<byte> record = isResident ? segment.Bytes(offset, size) : Read(segment, offset, size, mayBlock);
            if (record.IsEmpty && !mayBlock)
                outcome = FindOutcome.Cold;
            if (!RecordCodec.TryReadHeader(record, size, out RecordHeader header) || header.Size != size
                || !RecordCodec.Key(record).SequenceEqual(key.Key)
                || (!isResident && !RecordCodec.IsIntact(record, RecordCodec.ChecksumSeed(logId, segment.Sequence, offset))))
                continue;
            located =
                new LocatedRecord { Address = address, Segment = segment, Offset = offset, Record = record, Header = header };
            return FindOutcome.Found;
        }
        return outcome;
    }

    private ReadOnlySpan<byte> Read(Segment segment, int offset, int size, bool mayBlock)
    {
        if (!segment.TryEnterRead())
            return default;
        try
        {
            if (_buffer.Length < size && size <= RetainedBufferBytesMax)
                _buffer = new byte[Math.Min(2 * size, RetainedBufferBytesMax)];
            Span<byte> bytes = size <= _buffer.Length ? _buffer.AsSpan(0, size) : new byte[size];
            IDiskFile file = segment.File!;
            return (mayBlock ? file.Read(offset, bytes) == DiskOutcome.Done : file.TryReadCached(offset, bytes))
                ? bytes
                : default;
        }
        finally
        {
            segment.ExitRead();
        }
    }
}
