using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Torc.Core.Cells;

/// <summary>What names one change of a key, whoever runs it and how often: the node that took it from its client, and a number that is new there.</summary>
/// <param name="Node">The node's id, or <see cref="ByClient"/>, or <see cref="ByVersion"/>.</param>
/// <param name="Number">A stamp of that node's clock, so that its age shows; a hash of the client's own name for <see cref="ByClient"/>.</param>
public readonly record struct RequestId(ushort Node, ulong Number)
{
    /// <summary>In the place of a node: a client named the change.</summary>
    public const ushort ByClient = ushort.MaxValue;

    /// <summary>In the place of a node: a plain write, which has no name but its version.</summary>
    public const ushort ByVersion = ushort.MaxValue - 1;

    public static RequestId None => default;

    /// <summary>A plain write on top of which a change was made.</summary>
    public static RequestId OfWrite(Version version) => new(ByVersion, StableHash.Combine(version.Stamp, version.ActorValue) | 1);

    /// <summary>The number says when the change began.</summary>
    public bool HasTime => Node < ByVersion;

    public bool IsNone => Number == 0;
}

/// <summary>One change that is in a row, and what its client is told.</summary>
/// <param name="writtenMs">Wall clock when it was written.</param>
public readonly ref struct RowChange(RequestId name, long writtenMs, ReadOnlySpan<byte> answer)
{
    public RequestId Name { get; } = name;

    public long WrittenMs { get; } = writtenMs;

    public ReadOnlySpan<byte> Answer { get; } = answer;
}

/// <summary>
/// The changes that a row names, each with its answer: whoever runs one again, after its first coordinator died or was outranked, learns here that it counts. They belong to
/// the row's version, are replaced with it and never merged.
/// </summary>
/// <remarks><c>node u16 | number u64 | unless the number tells: written ms u64 | varint length | answer</c>, one behind the other.</remarks>
public static class RowChanges
{
    private const int IdBytes = sizeof(ushort) + sizeof(ulong);

    /// <summary>Appends a change. The answer gets the tag of the attempt, if one is given.</summary>
    public static void Write(ByteWriter to, in RowChange change, Version attempt = default)
    {
        to.WriteUInt16(change.Name.Node);
        to.WriteUInt64(change.Name.Number);
        if (!change.Name.HasTime)
            to.WriteInt64(change.WrittenMs);
        Varint.Write(to, (ulong)(change.Answer.Length + (attempt.IsNone ? 0 : RecordedReply.TagBytes)));
        if (!attempt.IsNone)
            RecordedReply.WriteTag(to, attempt);
        to.Write(change.Answer);
    }

    /// <summary>Takes the first change off; false at the end, or when what is left is none.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryRead(scoped ref ReadOnlySpan<byte> changes, out RowChange change)
    {
        change = default;
        if (changes.Length < IdBytes)
            return false;
        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(changes[sizeof(ushort)..]);
        var name = new RequestId(BinaryPrimitives.ReadUInt16LittleEndian(changes), number);
        ReadOnlySpan<byte> rest = changes[IdBytes..];
        long writtenMs = (long)(number >> Version.CounterBits);
        if (!name.HasTime)
        {
            if (!BinaryPrimitives.TryReadInt64LittleEndian(rest, out writtenMs))
                return false;
            rest = rest[sizeof(long)..];
        }
        if (name.IsNone || !Varint.TryReadBytes(ref rest, out ReadOnlySpan<byte> answer))
            return false;
        change = new RowChange(name, writtenMs, answer);
        changes = rest;
        return true;
    }

    /// <summary>Whether a change is in the row, and its answer.</summary>
    public static bool TryFind(ReadOnlySpan<byte> changes, RequestId name, out ReadOnlySpan<byte> answer)
    {
        while (TryRead(ref changes, out RowChange change))
        {
            if (change.Name != name)
                continue;
            answer = change.Answer;
            return true;
        }
        answer = default;
        return false;
    }

    /// <summary>False: the change is not in the row. Far quicker than <see cref="TryFind"/> among many.</summary>
    public static bool MayName(ReadOnlySpan<byte> changes, RequestId name)
    {
        Span<byte> bytes = stackalloc byte[IdBytes];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes, name.Node);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[sizeof(ushort)..], name.Number);
        // The search goes by the first and the last byte, and the first byte of the number differs most between names.
        return changes.IndexOf(bytes[sizeof(ushort)..]) >= 0 && changes.IndexOf(bytes) >= 0;
    }

    /// <summary>
    /// Whether a plain write came between an older row and a newer one, so that the newer row cannot have taken over
    /// the older row's request IDs.
    /// </summary>
    /// <remarks>
    /// A row that is built on a plain write starts a new list with that write's ID, and later IDs are appended. So only
    /// the first ID counts. The ID of a plain write further on belongs to a retry, which kept the IDs before it.
    /// </remarks>
    public static bool FollowsPlainWrite(in RowView newer, ReadOnlySpan<byte> olderChanges)
    {
        if (!newer.NamesChanges)
            return true;
        ReadOnlySpan<byte> changes = newer.Changes;
        return TryRead(ref changes, out RowChange first)
            && first.Name.Node == RequestId.ByVersion
            && !TryFind(olderChanges, first.Name, out _);
    }

    /// <summary>Whether a newer row proves that an attempt, which an older row recorded, was never committed.</summary>
    /// <remarks>
    /// If the attempt is newer than the plain write that the row is built on, only read-modify-writes came after it.
    /// Each of them read a quorum, so they would have found a committed attempt and kept its ID.
    /// </remarks>
    /// <param name="newer">A row that lacks the attempt's request ID.</param>
    /// <param name="recorded">The attempt's <see cref="RecordedReply"/>.</param>
    public static bool RulesOut(in RowView newer, ReadOnlySpan<byte> recorded)
    {
        ReadOnlySpan<byte> changes = newer.Changes;
        return TryRead(ref changes, out RowChange first)
            && first.Name.Node == RequestId.ByVersion
            && RecordedReply.StampOf(recorded) > RecordedReply.StampOf(first.Answer);
    }

    internal static bool IsValid(ReadOnlySpan<byte> changes)
    {
        while (TryRead(ref changes, out _))
        {
        }
        return changes.IsEmpty;
    }
}
