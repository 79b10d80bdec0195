using System.Buffers;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;

namespace Torc.Commands.BloomFilters;

/// <summary>
/// The blocks of a stored filter (<see cref="BloomLayout"/>) while a command reads or changes them. Changed blocks are
/// copies, which become a <see cref="ValuePatch"/>. An <see cref="ElementTable"/> is not used, because it would need an
/// entry for each of the millions of blocks in a new layer. The caller must call <see cref="Dispose"/>.
/// </summary>
internal ref struct BloomRow
{
    private const int BlockBytes = BloomLayer.BlockBytes;

    private readonly LargeRow? _large;
    private readonly ReadOnlySpan<byte> _packed;

    /// <summary>
    /// The start offset of each element, followed by the end of the last. Null for a large row, which is stored in
    /// pages.
    /// </summary>
    private readonly int[]? _starts;
    private readonly int _storedLayers, _storedBlocks;
    private Dictionary<int, byte[]>? _changed;

    public BloomRow(ReadOnlySpan<byte> packed)
        : this(new ElementReader(RowKind.Bloom, packed, 0), packed, null)
    {
    }

    public BloomRow(scoped in RowView row)
        : this(new ElementReader(row, 0), row.Large is LargeRow ? default : row.Value, row.Large as LargeRow)
    {
    }

    private BloomRow(ElementReader elements, ReadOnlySpan<byte> packed, LargeRow? large)
    {
        ElementReader front = elements;
        Layout = BloomLayout.Read(ref front) ?? throw new InvariantException("a Bloom filter cannot be decoded");
        _storedLayers = Layout.Layers.Count;
        _storedBlocks = Layout.Blocks;
        _packed = packed;
        _large = large;
        if (large is not null)
            return;
        _starts = ArrayPool<int>.Shared.Rent(elements.Remaining + 1);
        _starts[0] = elements.NextOffset;
        for (int rank = 1; elements.MoveNext(); rank++)
            _starts[rank] = elements.NextOffset;
    }

    /// <summary>The filter's layout. A command may change its last layer and append new layers.</summary>
    public BloomLayout Layout { get; }

    public readonly long ChangedBytes => (_changed?.Count ?? 0L) * BlockBytes;

    /// <summary>The bytes of a block, or none if they are all zero.</summary>
    public readonly ReadOnlySpan<byte> Block(int block) =>
        _changed is not null && _changed.TryGetValue(block, out byte[]? changed) ? changed : StoredBlock(block);

    public byte[] BlockToChange(int block)
    {
        _changed ??= [];
        if (!_changed.TryGetValue(block, out byte[]? bytes))
        {
            bytes = new byte[BlockBytes];
            StoredBlock(block).CopyTo(bytes);
            _changed.Add(block, bytes);
        }
        return bytes;
    }

    public readonly void CopyTo(BloomLayer layer, int offset, scoped Span<byte> to)
    {
        to.Clear();
        while (!to.IsEmpty)
        {
            int count = Math.Min(BlockBytes - (offset % BlockBytes), to.Length);
            ReadOnlySpan<byte> block = Block(layer.FirstBlock + (offset / BlockBytes));
            if (!block.IsEmpty)
                block.Slice(offset % BlockBytes, count).CopyTo(to);
            to = to[count..];
            offset += count;
        }
    }

    public void Overwrite(BloomLayer layer, int offset, scoped ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int count = Math.Min(BlockBytes - (offset % BlockBytes), bytes.Length);
            int block = layer.FirstBlock + (offset / BlockBytes);
            if (bytes[..count].ContainsAnyExcept((byte)0) || !Block(block).IsEmpty)
                bytes[..count].CopyTo(BlockToChange(block).AsSpan(offset % BlockBytes));
            bytes = bytes[count..];
            offset += count;
        }
    }

    public readonly void WritePatch(ByteWriter to)
    {
        var patch = new PatchWriter(to);
        bool hasGrown = Layout.Layers.Count > _storedLayers;
        if (hasGrown)
            Layout.PackSettings(patch.Splice(0, OffsetOf(1)));
        int lastLayer = OffsetOf(_storedLayers);
        Layout.PackLayers(patch.Splice(lastLayer, OffsetOf(_storedLayers + 1) - lastLayer), _storedLayers - 1);
        int[] blocks = _changed is null ? [] : [.. _changed.Keys];
        Array.Sort(blocks);
        int next = 0;
        for (; next < blocks.Length && blocks[next] < _storedBlocks; next++)
        {
            int block = blocks[next];
            BloomLayout.PackBlock(patch.Splice(OffsetOf(RankOf(block)), 1 + StoredBlock(block).Length), Block(block));
        }
        if (hasGrown)
            PackNewBlocks(patch.Splice(OffsetOf(RankOf(_storedBlocks)), 0), blocks.AsSpan(next));
        ElementWriter.WriteHeader(patch.Header(), Layout.Elements);
    }

    public readonly void Dispose()
    {
        if (_starts is not null)
            ArrayPool<int>.Shared.Return(_starts);
    }

    private readonly void PackNewBlocks(ByteWriter to, ReadOnlySpan<int> changed)
    {
        int packed = _storedBlocks;
        foreach (int block in changed)
        {
            BloomLayout.PackEmptyBlocks(to, block - packed);
            BloomLayout.PackBlock(to, Block(block));
            packed = block + 1;
        }
        BloomLayout.PackEmptyBlocks(to, Layout.Blocks - packed);
    }

    /// <summary>The index of a block among the row's elements, which begin with the settings and the layers.</summary>
    private readonly int RankOf(int block) => 1 + _storedLayers + block;

    private readonly int OffsetOf(int rank) => (int?)_large?.OffsetOf(rank) ?? (_starts![rank] - _starts[0]);

    /// <summary>Returns a block as stored, without its length prefix, which always takes one byte.</summary>
    private readonly ReadOnlySpan<byte> StoredBlock(int block)
    {
        if (block >= _storedBlocks)
            return [];
        int rank = RankOf(block);
        return _large is not null ? _large.ElementAt(rank) : _packed[(_starts![rank] + 1).._starts[rank + 1]];
    }
}
