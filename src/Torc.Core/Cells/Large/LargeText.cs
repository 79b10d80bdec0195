namespace Torc.Core.Cells.Large;

/// <summary>
/// The bytes of a long string in blocks of one size, for commands that change a part of it: SETBIT, SETRANGE, APPEND. Bytes are overwritten where they are, or come and go at the end. So a block
/// never moves, and the sum has one part for each.
/// </summary>
internal sealed class LargeText : LargeContent
{
    private const int BlockBytes = 4096;

    private readonly List<byte[]> _blocks = [];
    private readonly List<ulong> _sums = []; // by block, as far as it is not among the changed ones
    private readonly HashSet<int> _changed = [];
    private int _length;
    private ulong _sum;

    public LargeText(ReadOnlySpan<byte> text) => Append(text);

    public override RowKind Kind => RowKind.String;

    public override int Count => 0;

    public override int Length => _length;

    public override long MemoryBytes => _blocks.Count * (BlockBytes + 48L);

    public override ulong Sum
    {
        get
        {
            foreach (int block in _changed)
            {
                _sum -= _sums[block];
                _sums[block] = SumOf(block, BytesOf(block));
                _sum += _sums[block];
            }
            _changed.Clear();
            return _sum;
        }
    }

    /// <summary>The same of a string that lies in one piece.</summary>
    public static ulong SumOf(ReadOnlySpan<byte> text)
    {
        ulong sum = 0;
        for (int block = 0; !text.IsEmpty; block++)
        {
            ReadOnlySpan<byte> bytes = text[..Math.Min(text.Length, BlockBytes)];
            sum += SumOf(block, bytes);
            text = text[bytes.Length..];
        }
        return sum;
    }

    /// <summary>Where they lie, if that is in one block.</summary>
    public ReadOnlySpan<byte> Slice(int offset, int count)
    {
        if (count == 0)
            return default;
        (int block, int at) = Math.DivRem(offset, BlockBytes);
        if (at + count <= BlockBytes)
            return _blocks[block].AsSpan(at, count);
        var slice = new byte[count];
        CopyTo(offset, slice);
        return slice;
    }

    public override bool CanReplace(int offset, int removed, ReadOnlySpan<byte> added, out int gained)
    {
        gained = 0;
        return offset >= 0 && removed >= 0 && offset <= _length - removed && (removed == added.Length || offset + removed == _length);
    }

    public override void Replace(int offset, int removed, ReadOnlySpan<byte> added)
    {
        if (removed != added.Length)
        {
            Cut(offset);
            Append(added);
            return;
        }
        while (!added.IsEmpty)
        {
            (int block, int at) = Math.DivRem(offset, BlockBytes);
            int part = Math.Min(added.Length, BlockBytes - at);
            added[..part].CopyTo(_blocks[block].AsSpan(at));
            _changed.Add(block);
            offset += part;
            added = added[part..];
        }
    }

    public override ReadOnlySpan<byte> From(int offset) => BytesOf(offset / BlockBytes)[(offset % BlockBytes)..];

    private static ulong SumOf(int block, ReadOnlySpan<byte> bytes) => StableHash.Hash64(bytes, (ulong)block);

    private ReadOnlySpan<byte> BytesOf(int block) => _blocks[block].AsSpan(0, Math.Min(BlockBytes, _length - block * BlockBytes));

    private void Cut(int length)
    {
        int blocks = (length + BlockBytes - 1) / BlockBytes;
        for (int block = blocks; block < _blocks.Count; block++)
        {
            _sum -= _sums[block];
            _changed.Remove(block);
        }
        _blocks.RemoveRange(blocks, _blocks.Count - blocks);
        _sums.RemoveRange(blocks, _sums.Count - blocks);
        _length = length;
        if (length % BlockBytes != 0)
            _changed.Add(blocks - 1);
    }

    private void Append(ReadOnlySpan<byte> added)
    {
        while (!added.IsEmpty)
        {
            (int block, int at) = Math.DivRem(_length, BlockBytes);
            if (at == 0)
            {
                _blocks.Add(new byte[BlockBytes]);
                _sums.Add(0);
            }
            int part = Math.Min(added.Length, BlockBytes - at);
            added[..part].CopyTo(_blocks[block].AsSpan(at));
            _changed.Add(block);
            _length += part;
            added = added[part..];
        }
    }
}
