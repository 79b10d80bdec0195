using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Streams;

/// <summary>The header that precedes a stream's blocks. <see cref="StreamView"/> documents the format.</summary>
public readonly record struct StreamHeader
{
    /// <summary>The varints after the two leading fields: two counts, and two IDs with two parts each.</summary>
    private const int VarintCount = 6;

    /// <summary>Added to the entry count if the header ends with <see cref="PendingLength"/>.</summary>
    private const ulong PendingFlag = 1UL << 32;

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
        if (count >= PendingFlag)
        {
            count -= PendingFlag;
            PendingLength = (long)parts.ReadNumber() is > 0 and long length ? length : throw PackedParts.Malformed();
        }
        (Count, EncodedLength) = ((int)count, parts.Position);
        if ((BlocksLength | LastBlockOffset | EntriesLength) < 0 || count > (ulong)Math.Min(EntriesLength, int.MaxValue)
            || LastBlockOffset > Math.Max(EntriesLength - 1, 0))
            throw PackedParts.Malformed();
    }

    /// <summary>The greatest ID that was ever assigned.</summary>
    public StreamId LastId { get; init; }

    /// <summary>Whether a group has pending blocks, which nodes below cluster level 10 cannot read.</summary>
    public bool HasPendingBlocks => PendingLength > 0;

    internal long BlocksLength { get; init; } // the total bytes of the entry blocks and the pending blocks

    internal long PendingLength { get; init; }

    internal long EntriesLength => BlocksLength - PendingLength;

    internal long LastBlockOffset { get; init; } // of the last entry block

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
        bool hasPendingLength = Varint.TryRead(ref packed, out ulong count) && count >= PendingFlag;
        return numbers == VarintCount + (hasPendingLength ? 1 : 0) && packed is [.., < 0x80];
    }

    internal void Write(ByteWriter to)
    {
        to.WriteWide(BlocksLength);
        to.WriteWide(LastBlockOffset);
        to.WriteNumber((ulong)Count + (HasPendingBlocks ? PendingFlag : 0));
        to.WriteNumber((ulong)EntriesAdded);
        to.WriteStreamId(LastId);
        to.WriteStreamId(MaxDeletedId);
        if (HasPendingBlocks)
            to.WriteNumber((ulong)PendingLength);
    }
}
