using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Streams;

/// <summary>The header that precedes a stream's blocks. <see cref="StreamView"/> documents the format.</summary>
public readonly record struct StreamHeader
{
    /// <summary>The varints after the two leading fields: two counts, and two IDs with two parts each.</summary>
    private const int VarintCount = 6;

    /// <param name="packed">Bytes that start with a header, or no bytes for a missing key.</param>
    public StreamHeader(ReadOnlySpan<byte> packed)
    {
        if (packed.IsEmpty)
            return;
        ReadOnlySpan<byte> rest = packed;
        BlocksLength = WideNumber.Read(ref rest);
        LastBlockOffset = WideNumber.Read(ref rest);
        var parts = new PackedParts(packed, packed.Length - rest.Length);
        ulong count = parts.ReadNumber();
        EntriesAdded = (long)parts.ReadNumber();
        LastId = parts.ReadId();
        MaxDeletedId = parts.ReadId();
        (Count, EncodedLength) = ((int)count, parts.Position);
        if ((BlocksLength | LastBlockOffset) < 0 || count > (ulong)Math.Min(BlocksLength, int.MaxValue)
            || LastBlockOffset > Math.Max(BlocksLength - 1, 0))
            throw PackedParts.Malformed();
    }

    /// <summary>The greatest ID that was ever assigned.</summary>
    public StreamId LastId { get; init; }

    internal long BlocksLength { get; init; } // the total bytes of the blocks, each of which is a run of entries

    internal long LastBlockOffset { get; init; }

    public int Count { get; init; }

    internal long EntriesAdded { get; init; }

    internal StreamId MaxDeletedId { get; init; }

    /// <summary>The encoded length of the header that was read.</summary>
    internal int EncodedLength { get; }

    /// <summary>Whether the bytes are exactly one header.</summary>
    internal static bool IsExactHeader(ReadOnlySpan<byte> packed)
    {
        if (WideNumber.Read(ref packed) < 0 || WideNumber.Read(ref packed) < 0)
            return false;
        // The last byte of each varint is below 0x80.
        int numbers = 0;
        foreach (byte part in packed)
            numbers += part < 0x80 ? 1 : 0;
        return numbers == VarintCount && packed[^1] < 0x80;
    }

    internal void Write(ByteWriter to)
    {
        to.WriteWide(BlocksLength);
        to.WriteWide(LastBlockOffset);
        to.WriteNumber((ulong)Count);
        to.WriteNumber((ulong)EntriesAdded);
        to.WriteStreamId(LastId);
        to.WriteStreamId(MaxDeletedId);
    }
}
