namespace Torc.Core.Cells;

/// <summary>
/// The bytes that a row records with a request ID (<see cref="RowChange.Answer"/>). They hold the client's reply, and
/// identify the attempt that produced it: two records are of the same attempt if their bytes are equal.
/// </summary>
/// <remarks>
/// A first attempt records only its reply. From cluster level 7 on, any other attempt puts a tag in front, because two
/// attempts can have the same reply. No RESP reply starts with a zero byte.
/// <code>0 u8 | hash of the attempt's version u64 | reply</code>
/// </remarks>
public static class RecordedReply
{
    internal const int TagBytes = 1 + sizeof(ulong);

    private const byte TagMarker = 0;

    internal static void WriteTag(ByteWriter to, Version attempt)
    {
        to.WriteByte(TagMarker);
        to.WriteUInt64(StableHash.Combine(attempt.Stamp, attempt.ActorValue));
    }

    /// <summary>The client's reply, which is empty if it was too long to be recorded.</summary>
    public static ReadOnlySpan<byte> ReplyOf(ReadOnlySpan<byte> recorded) =>
        recorded.Length >= TagBytes && recorded[0] == TagMarker ? recorded[TagBytes..] : recorded;
}
