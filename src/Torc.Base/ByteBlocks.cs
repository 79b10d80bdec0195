using System.Buffers;

namespace Torc.Base;

/// <summary>
/// A FIFO queue of bytes, stored in blocks from the shared array pool. Growing never copies the queued bytes, and each
/// block returns to the pool once it has been consumed. This class is not thread-safe.
/// </summary>
public sealed class ByteBlocks : IDisposable
{
    private const int FirstBlockBytes = 4 * 1024;
    private const int BlockBytes = 64 * 1024;
    private const int KeptBlocksMax = 64;

    /// <summary>
    /// The block size once the queue holds at least this many bytes. The pool keeps only a few dozen arrays of each
    /// size, so megabytes of small blocks would mostly become garbage.
    /// </summary>
    private const int LongBlockBytes = 512 * 1024;

    private readonly Queue<ArraySegment<byte>> _full = new(); // the full blocks that precede _last
    private byte[] _last = [];
    private int _start; // the read offset in the first block
    private int _end; // the write offset in the last block

    public long Length { get; private set; }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (_end == _last.Length)
                AddBlock(bytes.Length);
            int count = Math.Min(bytes.Length, _last.Length - _end);
            bytes[..count].CopyTo(_last.AsSpan(_end));
            _end += count;
            Length += count;
            bytes = bytes[count..];
        }
    }

    /// <summary>Dequeues up to <paramref name="bytesMax"/> bytes into a writer, and returns the number moved.</summary>
    public int MoveTo(IBufferWriter<byte> to, int bytesMax)
    {
        int moved = 0;
        while (moved < bytesMax && Length > 0)
        {
            ArraySegment<byte> first = _full.Count > 0 ? _full.Peek() : new ArraySegment<byte>(_last, 0, _end);
            int count = Math.Min(first.Count - _start, bytesMax - moved);
            to.Write(first.AsSpan(_start, count));
            moved += count;
            Length -= count;
            _start += count;
            if (_start == first.Count)
                DropFirst();
        }
        return moved;
    }

    /// <summary>Discards the contents and returns all blocks to the pool. The queue remains usable.</summary>
    public void Dispose()
    {
        while (_last.Length > 0)
            DropFirst();
        Length = 0;
    }

    private void AddBlock(int expected)
    {
        if (_last.Length > 0)
            _full.Enqueue(new ArraySegment<byte>(_last, 0, _end));
        _last = ArrayPool<byte>.Shared.Rent(_last.Length == 0
            ? Math.Clamp(expected, FirstBlockBytes, BlockBytes)
            : Length < LongBlockBytes ? BlockBytes : LongBlockBytes);
        _end = 0;
    }

    private void DropFirst()
    {
        _start = 0;
        if (_full.TryDequeue(out ArraySegment<byte> first))
        {
            ArrayPool<byte>.Shared.Return(first.Array!);
            if (_full.Count == 0)
                _full.TrimExcess(KeptBlocksMax);
            return;
        }
        ArrayPool<byte>.Shared.Return(_last);
        _last = [];
        _end = 0;
    }
}
