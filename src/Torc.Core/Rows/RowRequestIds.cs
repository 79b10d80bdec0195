using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Torc.Core.Rows;

/// <summary>
/// Identifies one update of a key across retries and coordinators. It consists of the node that received the command
/// and a number that is unique on that node.
/// </summary>
/// <param name="Node">The node's id, or <see cref="ClientSuppliedNode"/>, or <see cref="PlainWriteNode"/>.</param>
/// <param name="Number">
/// A timestamp from that node's clock, which also gives the request's age. For <see cref="ClientSuppliedNode"/>, it is a hash of
/// the ID that the client supplied.
/// </param>
public readonly record struct RequestId(ushort Node, ulong Number)
{
    /// <summary>A reserved node ID which means that the client supplied the request ID.</summary>
    public const ushort ClientSuppliedNode = ushort.MaxValue;

    /// <summary>
    /// A reserved node ID for a plain write (such as an unconditional SET), which is identified by its version.
    /// </summary>
    public const ushort PlainWriteNode = ushort.MaxValue - 1;

    public static RequestId None => default;

    /// <summary>
    /// Returns the ID under which an update records the plain write that it is based on. The number is a hash of the
    /// version, made odd because 0 means no ID.
    /// </summary>
    public static RequestId OfWrite(Version version) => new(PlainWriteNode, StableHash.Combine(version.Stamp, version.ActorValue) | 1);

    /// <summary>Whether the number is the timestamp at which the request started.</summary>
    public bool HasTime => Node < PlainWriteNode;

    /// <summary>False for the two reserved node IDs under which a row keeps its rewrite mark and its lineage.</summary>
    public bool IsRequest => Node is not (PlainWriteNode - 1 or PlainWriteNode - 2);

    public bool IsNone => Number == 0;
}

/// <summary>A request that has been applied to a row, with the reply for its client.</summary>
/// <param name="writtenMs">The wall-clock time of the write.</param>
public readonly ref struct RowRequestEntry(RequestId id, long writtenMs, ReadOnlySpan<byte> reply)
{
    public RequestId Id { get; } = id;

    public long WrittenMs { get; } = writtenMs;

    public ReadOnlySpan<byte> Reply { get; } = reply;
}

/// <summary>
/// Encodes the request IDs that a row records, each with its reply. When an update is retried because its coordinator
/// failed or was superseded, the retry finds its ID here and is not applied twice. The list belongs to the row's
/// version: a newer version replaces it, and lists are never merged.
/// </summary>
/// <remarks>
/// Each entry is <c>node u16 | number u64 | written ms u64, unless the number is a timestamp | varint length |
/// reply</c>.
/// </remarks>
public static class RowRequestIds
{
    private const int IdBytes = sizeof(ushort) + sizeof(ulong);

    /// <summary>
    /// Appends an entry. If an attempt is given, the reply is tagged with it (see <see cref="RecordedReply"/>).
    /// </summary>
    public static void Write(ByteWriter to, in RowRequestEntry entry, Version attempt = default)
    {
        to.WriteUInt16(entry.Id.Node);
        to.WriteUInt64(entry.Id.Number);
        if (!entry.Id.HasTime)
            to.WriteInt64(entry.WrittenMs);
        Varint.Write(to, (ulong)(entry.Reply.Length + (attempt.IsNone ? 0 : RecordedReply.TagBytes)));
        if (!attempt.IsNone)
            RecordedReply.WriteTag(to, attempt);
        to.Write(entry.Reply);
    }

    /// <summary>Consumes the first entry. Returns false at the end, or if the entry is malformed.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryRead(scoped ref ReadOnlySpan<byte> entries, out RowRequestEntry entry)
    {
        entry = default;
        if (entries.Length < IdBytes)
            return false;
        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(entries[sizeof(ushort)..]);
        var id = new RequestId(BinaryPrimitives.ReadUInt16LittleEndian(entries), number);
        ReadOnlySpan<byte> rest = entries[IdBytes..];
        // A hybrid logical clock timestamp holds Unix milliseconds above its counter bits.
        long writtenMs = (long)(number >> Version.CounterBits);
        if (!id.HasTime)
        {
            if (!BinaryPrimitives.TryReadInt64LittleEndian(rest, out writtenMs))
                return false;
            rest = rest[sizeof(long)..];
        }
        if (id.IsNone || !Varint.TryReadBytes(ref rest, out ReadOnlySpan<byte> reply))
            return false;
        entry = new RowRequestEntry(id, writtenMs, reply);
        entries = rest;
        return true;
    }

    /// <summary>Looks up a request ID, and returns its recorded reply.</summary>
    public static bool TryFind(ReadOnlySpan<byte> entries, RequestId id, out ReadOnlySpan<byte> reply)
    {
        while (TryRead(ref entries, out RowRequestEntry entry))
        {
            if (entry.Id != id)
                continue;
            reply = entry.Reply;
            return true;
        }
        reply = default;
        return false;
    }

    /// <summary>Whether the list has an ID that a client supplied with TORC.REQUEST.</summary>
    public static bool HasClientSupplied(ReadOnlySpan<byte> entries)
    {
        while (TryRead(ref entries, out RowRequestEntry entry))
        {
            if (entry.Id.Node == RequestId.ClientSuppliedNode)
                return true;
        }
        return false;
    }

    /// <summary>
    /// Returns false if the ID is certainly absent. For a long list, this is much faster than <see cref="TryFind"/>.
    /// </summary>
    public static bool MayContain(ReadOnlySpan<byte> entries, RequestId id)
    {
        Span<byte> bytes = stackalloc byte[IdBytes];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes, id.Node);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[sizeof(ushort)..], id.Number);
        // Search for the number alone first. IndexOf filters by the first and last byte of its pattern, and the
        // number's first byte varies the most between IDs.
        return entries.IndexOf(bytes[sizeof(ushort)..]) >= 0 && entries.IndexOf(bytes) >= 0;
    }

    /// <summary>
    /// Whether a plain write came between an older row and a newer one, so that the newer row cannot have taken over
    /// the older row's request IDs.
    /// </summary>
    /// <remarks>
    /// An update of a plainly written row starts a new list with the plain write's ID, and later updates append theirs.
    /// Only the first entry is therefore checked. A plain write's ID elsewhere in the list was added by a retry of that
    /// write, which kept the earlier entries.
    /// </remarks>
    public static bool FollowsPlainWrite(in RowView newer, ReadOnlySpan<byte> olderEntries)
    {
        if (!newer.HasRequestIds)
            return true;
        ReadOnlySpan<byte> entries = newer.RequestIds;
        return TryRead(ref entries, out RowRequestEntry first)
            && first.Id.Node == RequestId.PlainWriteNode
            && !TryFind(olderEntries, first.Id, out _);
    }

    /// <summary>
    /// Whether the row is, or is built on, a plain write that may be newer than an attempt of a request. Such a row
    /// may lack the request's ID even if the attempt was applied. Below cluster level 7, the write's timestamp is not
    /// recorded, so the row's own is used.
    /// </summary>
    /// <param name="since">The lowest timestamp that the attempt can have.</param>
    public static bool MayHaveDropped(in RowView row, ulong since)
    {
        if (row.MaxVersion.Stamp < since)
            return false;
        ReadOnlySpan<byte> entries = row.RequestIds;
        return !TryRead(ref entries, out RowRequestEntry first)
            || (first.Id.Node == RequestId.PlainWriteNode
                && (RecordedReply.StampOf(first.Reply) ?? row.MaxVersion.Stamp) >= since);
    }

    /// <summary>Whether a newer row proves that an attempt, which an older row recorded, was never committed.</summary>
    /// <remarks>
    /// If the attempt is newer than the plain write that the row is built on, only read-modify-writes came after it.
    /// Each of them read a quorum, so they would have found a committed attempt and kept its ID.
    /// </remarks>
    /// <param name="newer">A row that lacks the attempt's request ID.</param>
    /// <param name="recorded">The attempt's <see cref="RecordedReply"/>.</param>
    public static bool ProvesUncommitted(in RowView newer, ReadOnlySpan<byte> recorded)
    {
        ReadOnlySpan<byte> entries = newer.RequestIds;
        return TryRead(ref entries, out RowRequestEntry first)
            && first.Id.Node == RequestId.PlainWriteNode
            && RecordedReply.StampOf(recorded) > RecordedReply.StampOf(first.Reply);
    }

    internal static bool IsValid(ReadOnlySpan<byte> entries)
    {
        while (TryRead(ref entries, out _))
        {
        }
        return entries.IsEmpty;
    }
}
