using System.Runtime.InteropServices;

namespace Torc.Core.Rows.Large;

/// <summary>
/// A long string in fixed-size blocks, for commands that modify part of it: SETBIT, SETRANGE and APPEND. Bytes are only
/// overwritten in place, appended or truncated, so blocks never shift and the checksum can be a sum of per-block
/// hashes. All-zero blocks share one array.
/// </summary>
internal sealed class LargeText : LargeContent
{
    private const int BlockBytes = 4096;

    private static readonly byte[] Zeros = new byte[BlockBytes];

    private readonly List<byte[]> _blocks = [];
    private readonly List<bool> _isPrivate = []; // per block: not shared with a snapshot, and not the Zeros array
    private readonly List<ulong> _sums = []; // the hash of each block, which is stale for blocks in _changed
    private readonly HashSet<int> _changed = [];
    private int _length, _filledBlocks;
    private ulong _sum;

    public LargeText(ReadOnlySpan<byte> text) => Append(text, isLast: true);

    public override RowKind Kind => RowKind.String;

    public override int Count => 0;

    public override long Length => _length;

    /// <summary>The estimated memory use, with 48 bytes of bookkeeping for each block.</summary>
    public override long MemoryBytes => (_blocks.Count * 48L) + ((long)_filledBlocks * BlockBytes);

    public override ulong HashSum
    {
        get
        {
            foreach (int block in _changed)
            {
                _sum -= _sums[block];
                _sums[block] = HashSumOf(block, BytesOf(block));
                _sum += _sums[block];
            }
            _changed.Clear();
            return _sum;
        }
    }

    /// <summary>Computes the <see cref="HashSum"/> of a string that is stored contiguously.</summary>
    public static ulong HashSumOf(ReadOnlySpan<byte> text)
    {
        ulong sum = 0;
        for (int block = 0; !text.IsEmpty; block++)
        {
            ReadOnlySpan<byte> bytes = text[..Math.Min(text.Length, BlockBytes)];
            sum += HashSumOf(block, bytes);
            text = text[bytes.Length..];
        }
        return sum;
    }

    /// <summary>Returns a range of bytes, which is copied only if it spans several blocks.</summary>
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

    public override bool CanReplace(long offset, long removed, ReadOnlySpan<byte> added, out int gained) =>
        base.CanReplace(offset, removed, added, out gained) && (removed == added.Length || offset + removed == _length);

    public override void Replace(long offset, long removed, ReadOnlySpan<byte> added) =>
        ReplaceBytes((int)offset, (int)removed, added);

    private void ReplaceBytes(int offset, int removed, ReadOnlySpan<byte> added)
    {
        if (removed != added.Length)
        {
            Truncate(offset);
            Grow(offset + added.Length);
        }
        while (!added.IsEmpty)
        {
            (int block, int at) = Math.DivRem(offset, BlockBytes);
            ReadOnlySpan<byte> part = added[..Math.Min(added.Length, BlockBytes - at)];
            if (_blocks[block] != Zeros || part.ContainsAnyExcept((byte)0))
            {
                part.CopyTo(WritableBlock(block).AsSpan(at));
                _changed.Add(block);
            }
            offset += part.Length;
            added = added[part.Length..];
        }
    }

    public override int Append(ReadOnlySpan<byte> bytes, bool isLast)
    {
        Replace(_length, 0, bytes);
        _ = HashSum; // hash during the load, so that the first write does not have to hash everything
        return bytes.Length;
    }

    /// <summary>Adds zeros up to a length.</summary>
    public void Pad(int length)
    {
        if (length <= _length)
            return;
        Replace(_length, 0, Zeros.AsSpan(0, Math.Min(length - _length, BlockBytes)));
        Grow(length);
    }

    public override List<ReadOnlyMemory<byte>> Freeze()
    {
        CollectionsMarshal.AsSpan(_isPrivate).Clear();
        return [.. _blocks.Select((bytes, block) => (ReadOnlyMemory<byte>)bytes.AsMemory(0, BytesOf(block).Length))];
    }

    public override ReadOnlySpan<byte> BytesFrom(long offset) =>
        BytesOf((int)offset / BlockBytes)[((int)offset % BlockBytes)..];

    private static ulong HashSumOf(int block, ReadOnlySpan<byte> bytes) => bytes.ContainsAnyExcept((byte)0) ? StableHash.Hash64(bytes, (ulong)block) : 0;

    private ReadOnlySpan<byte> BytesOf(int block) => _blocks[block].AsSpan(0, Math.Min(BlockBytes, _length - block * BlockBytes));

    private void Truncate(int length)
    {
        int blocks = (length + BlockBytes - 1) / BlockBytes;
        for (int block = blocks; block < _blocks.Count; block++)
        {
            _sum -= _sums[block];
            _changed.Remove(block);
            _filledBlocks -= _blocks[block] == Zeros ? 0 : 1;
        }
        _blocks.RemoveRange(blocks, _blocks.Count - blocks);
        _isPrivate.RemoveRange(blocks, _isPrivate.Count - blocks);
        _sums.RemoveRange(blocks, _sums.Count - blocks);
        _length = length;
        if (length % BlockBytes != 0)
            _changed.Add(blocks - 1);
    }

    private void Grow(int length)
    {
        for (_length = length; (long)_blocks.Count * BlockBytes < length;)
        {
            _blocks.Add(Zeros);
            _isPrivate.Add(false);
            _sums.Add(0);
        }
    }

    /// <summary>Returns a block that may be modified, copying it first if it is shared.</summary>
    private byte[] WritableBlock(int block)
    {
        if (_isPrivate[block] || (OpenSnapshots == 0 && _blocks[block] != Zeros))
            return _blocks[block];
        _filledBlocks += _blocks[block] == Zeros ? 1 : 0;
        _isPrivate[block] = true;
        return _blocks[block] = [.. _blocks[block]];
    }
}
