using System.Buffers;

namespace Torc.Base;

/// <summary>
/// Bytes that wait in the order in which they came, in blocks from the shared pool. However many there are, none is moved to make room, and each
/// block goes back when it was taken. One owner.
/// </summary>
public sealed class ByteBlocks : IDisposable
{
    private const int FirstBlockBytes = 4 * 1024;
    private const int BlockBytes = 64 * 1024;
    private const int KeptBlocksMax = 64;

    /// <summary>Of blocks behind so many bytes. The pool keeps only some dozen arrays of one size: megabytes in short blocks would be garbage each time.</summary>
    private const int LongBlockBytes = 512 * 1024;

    private readonly Queue<ArraySegment<byte>> _full = new(); // in front of the last
    private byte[] _last = [];
    private int _start; // of what is left in the first
    private int _end; // of what is in the last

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

    /// <summary>Takes the first bytes, at most so many, and writes them elsewhere; how many there were.</summary>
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

    /// <summary>Forgets everything. It is usable then.</summary>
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
        _last = ArrayPool<byte>.Shared.Rent(_last.Length == 0 ? Math.Clamp(expected, FirstBlockBytes, BlockBytes) : Length < LongBlockBytes ? BlockBytes : LongBlockBytes);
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
