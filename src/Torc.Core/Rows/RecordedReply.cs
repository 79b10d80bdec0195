using System.Buffers.Binary;

namespace Torc.Core.Rows;

/// <summary>
/// The reply that a row stores with the ID of a request (<see cref="RowRequestEntry.Reply"/>), so that a retry can
/// return it without running again. The bytes also identify the attempt that ran: equal bytes mean the same attempt.
/// </summary>
/// <remarks>
/// A first attempt records only its reply. From cluster level (feature version) 7 on, a retry puts a tag in front,
/// because two attempts can have the same reply. The record of an unconditional write such as SET has a tag too, which
/// shows how old that write is. The tag is unambiguous, because no RESP reply starts with a zero byte.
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

    /// <summary>Returns a record with a tag.</summary>
    public static byte[] Encode(Version attempt, ReadOnlySpan<byte> reply)
    {
        using var record = new ByteWriter();
        WriteTag(record, attempt);
        record.Write(reply);
        return record.Written.ToArray();
    }

    /// <summary>Whether a record has the tag of an attempt.</summary>
    public static bool IsOf(ReadOnlySpan<byte> recorded, Version attempt) => recorded.StartsWith(Encode(attempt, []));

    /// <summary>The timestamp of the attempt's version, or null if the record has no tag.</summary>
    public static ulong? StampOf(ReadOnlySpan<byte> recorded) =>
        HasTag(recorded) ? BinaryPrimitives.ReadUInt64LittleEndian(recorded[1..]) : null;

    private static bool HasTag(ReadOnlySpan<byte> recorded) => recorded.Length >= TagBytes && recorded[0] == TagMarker;
}
