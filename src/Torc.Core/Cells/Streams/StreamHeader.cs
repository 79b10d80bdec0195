namespace Torc.Core.Cells.Streams;

/// <summary>What a stream has in front of its blocks (<see cref="StreamView"/> draws it).</summary>
public readonly record struct StreamHeader
{
    private const int FixedBytes = 2 * sizeof(uint), Numbers = 6;

    /// <param name="packed">Begins with a header; empty for a key that is not there.</param>
    public StreamHeader(ReadOnlySpan<byte> packed)
    {
        if (packed.IsEmpty)
            return;
        var parts = new PackedParts(packed);
        BlocksLength = parts.FixedNumber();
        LastBlock = parts.FixedNumber();
        ulong count = parts.Number();
        Added = (long)parts.Number();
        LastId = parts.Id();
        RemovedId = parts.Id();
        (Count, Bytes) = ((int)count, parts.At);
        if (count > (ulong)BlocksLength || LastBlock > Math.Max(BlocksLength - 1, 0))
            throw PackedParts.Malformed();
    }

    /// <summary>The greatest id that was ever given.</summary>
    public StreamId LastId { get; init; }

    internal int BlocksLength { get; init; }

    internal int LastBlock { get; init; }

    internal int Count { get; init; }

    internal long Added { get; init; }

    internal StreamId RemovedId { get; init; }

    /// <summary>Of the header that was read.</summary>
    internal int Bytes { get; }

    /// <summary>Whether the bytes end where a header does.</summary>
    internal static bool IsAll(ReadOnlySpan<byte> packed)
    {
        int numbers = 0;
        for (int at = FixedBytes; at < packed.Length; at++)
            numbers += packed[at] < 0x80 ? 1 : 0;
        return numbers == Numbers && packed[^1] < 0x80;
    }

    internal void Write(ByteWriter to)
    {
        to.WriteUInt32((uint)BlocksLength);
        to.WriteUInt32((uint)LastBlock);
        to.Number((ulong)Count);
        to.Number((ulong)Added);
        to.Id(LastId);
        to.Id(RemovedId);
    }
}
