namespace Torc.Commands.BloomFilters;

internal enum BloomAddResult { Present, Added, Full, TooLarge }

/// <summary>
/// A scalable Bloom filter (Almeida et al. 2007). An item is looked up in every layer and added to the last one. Its
/// bits are at A + i × B for two hashes A and B, exactly as in RedisBloom, so that filters can be copied between Torc
/// and Redis.
/// </summary>
internal static class BloomFilter
{
    private const ulong Seed64 = 0xC6A4A7935BD1E995;
    private const uint Seed32 = 0x9747B28C;

    public static bool Contains(scoped in BloomRow row, scoped ReadOnlySpan<byte> item) =>
        Contains(row, Hash(row.Layout, item));

    public static BloomAddResult Add(scoped in BloomRow row, scoped ReadOnlySpan<byte> item)
    {
        BloomLayout layout = row.Layout;
        ItemHash hash = Hash(layout, item);
        if (Contains(row, hash))
            return BloomAddResult.Present;
        if (layout.Layers[^1].Items >= layout.Layers[^1].Capacity && !(layout.IsScaling && layout.TryGrow()))
            return layout.IsScaling ? BloomAddResult.TooLarge : BloomAddResult.Full;
        BloomLayer layer = layout.Layers[^1];
        for (uint index = 0; index < layer.Hashes; index++)
        {
            Bit bit = hash.BitIn(layer, index);
            if (!IsSet(row, bit))
                row.Blocks.BlockToChange(bit.Block)[bit.Offset] |= bit.Mask;
        }
        layout.Layers[^1] = layer with { Items = layer.Items + 1 };
        return BloomAddResult.Added;
    }

    private static bool Contains(scoped in BloomRow row, ItemHash hash)
    {
        for (int at = row.Layout.Layers.Count - 1; at >= 0; at--)
        {
            BloomLayer layer = row.Layout.Layers[at];
            uint found = 0;
            while (found < layer.Hashes && IsSet(row, hash.BitIn(layer, found)))
                found++;
            if (found == layer.Hashes)
                return true;
        }
        return false;
    }

    private static bool IsSet(scoped in BloomRow row, Bit bit) =>
        row.Blocks.Block(bit.Block) is { IsEmpty: false } block && (block[bit.Offset] & bit.Mask) != 0;

    private static ItemHash Hash(BloomLayout layout, ReadOnlySpan<byte> item)
    {
        bool isWide = layout.Options.HasFlag(BloomOptions.Hash64);
        ulong first = isWide ? MurmurHash.Hash64(item, Seed64) : MurmurHash.Hash32(item, Seed32);
        return new ItemHash(first, isWide ? MurmurHash.Hash64(item, first) : MurmurHash.Hash32(item, (uint)first));
    }

    private readonly record struct Bit(int Block, int Offset, byte Mask);

    private readonly record struct ItemHash(ulong First, ulong Step)
    {
        public Bit BitIn(in BloomLayer layer, uint index)
        {
            ulong bit = (First + (index * Step)) % layer.Modulus;
            (int block, int offset) = Math.DivRem((int)(bit / 8), BloomLayer.BlockBytes);
            return new Bit(layer.FirstBlock + block, offset, (byte)(1 << (int)(bit % 8)));
        }
    }
}
