using System.Buffers.Binary;

namespace Torc.Core.Rows;

/// <summary>
/// The bytes that a row records with a request ID (<see cref="RowRequestEntry.Reply"/>). They hold the client's reply, and
/// identify the attempt that produced it: two records are of the same attempt if their bytes are equal.
/// </summary>
/// <remarks>
/// A first attempt records only its reply. From cluster level 7 on, any other attempt puts a tag in front, because two
/// attempts can have the same reply. The record of a plain write has a tag too, which shows how old that write is. No
/// RESP reply starts with a zero byte.
/// <code>0 u8 | timestamp of the attempt's version u64 | hash of that version u32 | reply</code>
/// </remarks>
public static class RecordedReply
{
    internal const int TagBytes = 1 + sizeof(ulong) + sizeof(uint);

    private const byte TagMarker = 0;

    internal static void WriteTag(ByteWriter to, Version attempt)
    {
        to.WriteByte(TagMarker);
        to.WriteUInt64(attempt.Stamp);
        to.WriteUInt32((uint)StableHash.Combine(attempt.Stamp, attempt.ActorValue));
    }

    /// <summary>The client's reply, which is empty if it was too long to be recorded.</summary>
    public static ReadOnlySpan<byte> ReplyOf(ReadOnlySpan<byte> recorded) =>
        HasTag(recorded) ? recorded[TagBytes..] : recorded;

    /// <summary>The timestamp of the attempt's version, or null if the record has no tag.</summary>
    internal static ulong? StampOf(ReadOnlySpan<byte> recorded) =>
        HasTag(recorded) ? BinaryPrimitives.ReadUInt64LittleEndian(recorded[1..]) : null;

    private static bool HasTag(ReadOnlySpan<byte> recorded) => recorded.Length >= TagBytes && recorded[0] == TagMarker;
}
