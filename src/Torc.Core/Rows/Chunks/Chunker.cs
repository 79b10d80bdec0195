namespace Torc.Core.Rows.Chunks;

/// <summary>
/// Content-defined chunking: splits bytes wherever a rolling (gear) hash of the last 64 bytes is below a threshold. An
/// insertion or deletion therefore changes only the nearby chunks, and replicas with similar values share most of their
/// chunks.
/// </summary>
/// <param name="meanBytes">The approximate mean chunk size. Every chunk but the last is at least half as large.</param>
public readonly struct Chunker(int meanBytes)
{
    private const int WindowBytes = 64;

    private static readonly ulong[] Gear = [.. Enumerable.Range(0, 256).Select(static value => StableHash.Combine(0, (ulong)value))];

    public int BytesMax => 2 * meanBytes;

    /// <summary>Returns the first chunk. Pass at least <see cref="BytesMax"/> bytes, or all remaining bytes.</summary>
    public ReadOnlySpan<byte> FirstChunk(ReadOnlySpan<byte> bytes)
    {
        int lengthMin = meanBytes / 2, end = Math.Min(bytes.Length, BytesMax);
        ulong hash = 0, bound = ulong.MaxValue / (ulong)lengthMin;
        for (int at = Math.Max(lengthMin - WindowBytes, 0); at < end; at++)
        {
            hash = (hash << 1) + Gear[bytes[at]];
            if (hash < bound && at >= lengthMin)
                return bytes[..at];
        }
        return bytes[..end];
    }

    /// <summary>
    /// Splits the concatenation of the pieces into chunks. Each chunk is valid only until the next is requested.
    /// </summary>
    public IEnumerable<ReadOnlyMemory<byte>> Split(IEnumerable<ReadOnlyMemory<byte>> pieces)
    {
        byte[] buffer = new byte[BytesMax];
        using IEnumerator<ReadOnlyMemory<byte>> next = pieces.GetEnumerator();
        ReadOnlyMemory<byte> piece = default;
        for (int filled = 0; ;)
        {
            while (filled < buffer.Length && (!piece.IsEmpty || next.MoveNext()))
            {
                piece = piece.IsEmpty ? next.Current : piece;
                int taken = Math.Min(piece.Length, buffer.Length - filled);
                piece[..taken].CopyTo(buffer.AsMemory(filled));
                (piece, filled) = (piece[taken..], filled + taken);
            }
            if (filled == 0)
                yield break;
            int length = FirstChunk(buffer.AsSpan(0, filled)).Length;
            yield return buffer.AsMemory(0, length);
            Array.Copy(buffer, length, buffer, 0, filled -= length);
        }
    }
}
