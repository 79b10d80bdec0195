using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Routing;

/// <summary>
/// The peer message in which <see cref="ForwardOperation"/> sends a client's request to its coordinator, where
/// <see cref="RequestRouting"/> decodes it.
/// </summary>
/// <remarks>
/// <code>
/// operation u64 | keyspace u8 | protocol u8 | kind u8 | key index u8 | read level u8 | write level u8 |
/// argument count u32 | argument blobs | [version] | [writer u64]
/// </code>
/// From <see cref="ClusterLevel.Dialects"/> on, the highest bit of the protocol selects <see cref="Dialect.Valkey"/>.
/// From <see cref="ClusterLevel.DirectReads"/> on, the next bit marks a <see cref="DirectRead"/>, for which the sender
/// itself confirms the reply with the rest of the quorum. From <see cref="ClusterLevel.StrictWrites"/> on, the third
/// bit is <see cref="Request.NeedsStrictQuorum"/>. From <see cref="ClusterLevel.ChangeAuthors"/> on, the body ends
/// with one of the <see cref="Writers"/> if the client uses NOLOOP. From <see cref="ClusterLevel.ResentSets"/> on, the
/// fourth bit says that the version of a SET is included (<see cref="ForwardedSets"/>). From
/// <see cref="ClusterLevel.StreamedReplies"/> on, the fifth bit accepts a <see cref="ReplyHandle"/> as the reply. A
/// cluster level is a feature version that all nodes support.
/// </remarks>
public static class ForwardMessage
{
    public const int ArgumentsMax = 1024 * 1024;

    private const byte ValkeyFlag = 0x80, DirectReadFlag = 0x40, StrictQuorumFlag = 0x20, VersionFlag = 0x10;
    private const byte StreamingFlag = 0x08;

    public static void Write(PeerBuffer to, ulong operation, Request request, bool isDirectRead = false)
    {
        WriteBody(to.Begin(PeerMessageKind.Forward, request.Partition), operation, request, isDirectRead);
        to.End();
    }

    /// <summary>Writes only the body, for embedding in another message.</summary>
    public static void WriteBody(ByteWriter body, ulong operation, Request request, bool isDirectRead = false)
    {
        body.WriteUInt64(operation);
        body.WriteByte(request.Keyspace);
        int flags = (SendsValkeyFlag(request) ? ValkeyFlag : 0) | (isDirectRead ? DirectReadFlag : 0)
            | (request.NeedsStrictQuorum ? StrictQuorumFlag : 0) | (request.SenderVersion.IsNone ? 0 : VersionFlag)
            | (request.Streaming == ReplyStreaming.Accepted ? StreamingFlag : 0);
        body.WriteByte((byte)((byte)request.Protocol | flags));
        body.WriteByte((byte)request.Kind);
        body.WriteByte((byte)request.KeyIndex);
        body.WriteByte((byte)request.ReadLevel);
        body.WriteByte((byte)request.WriteLevel);
        body.WriteUInt32((uint)request.Arguments.Count);
        for (int i = 0; i < request.Arguments.Count; i++)
            body.WriteBlob(request.Arguments[i]);
        if (!request.SenderVersion.IsNone)
            body.WriteVersion(request.SenderVersion);
        if (request.WriterToForward is not 0 and long writer)
            body.WriteInt64(writer);
    }

    /// <summary>Extracts the key without decoding the rest of the request.</summary>
    public static bool TryReadKey(ReadOnlySpan<byte> body, out byte keyspace, out ReadOnlySpan<byte> key)
    {
        var reader = new ByteReader(body);
        reader.ReadUInt64();
        keyspace = reader.ReadByte();
        reader.ReadUInt16(); // protocol and kind
        int keyIndex = reader.ReadByte();
        reader.ReadUInt16(); // levels
        uint count = reader.ReadUInt32();
        key = default;
        for (int at = 0; at <= keyIndex && !reader.Failed; at++)
            key = reader.ReadBlob();
        return keyIndex < count && !reader.Failed;
    }

    /// <summary>Returns the command kind of a body that <see cref="TryReadKey"/> has accepted.</summary>
    public static CommandKind KindOf(ReadOnlySpan<byte> body) => (CommandKind)body[sizeof(ulong) + 2];

    /// <summary>Decodes a request. Returns false if it is malformed or this node cannot run it.</summary>
    public static bool TryRead(in PeerMessage message, CommandTable table, ClusterMap map, Request into)
    {
        var reader = new ByteReader(message.Body);
        into.OriginOperation = reader.ReadUInt64();
        into.Keyspace = reader.ReadByte();
        byte protocol = reader.ReadByte();
        into.Protocol =
            (RespProtocol)(protocol & ~(ValkeyFlag | DirectReadFlag | StrictQuorumFlag | VersionFlag | StreamingFlag));
        into.Streaming = (protocol & StreamingFlag) != 0 ? ReplyStreaming.Accepted : ReplyStreaming.Never;
        into.NeedsStrictQuorum = (protocol & StrictQuorumFlag) != 0;
        into.DirectReadEpoch = (protocol & DirectReadFlag) != 0 ? message.Epoch : 0;
        into.IsForwardedAsValkey = (protocol & ValkeyFlag) != 0;
        into.Kind = (CommandKind)reader.ReadByte();
        int keyIndex = reader.ReadByte();
        into.ReadLevel = (ConsistencyLevel)reader.ReadByte();
        into.WriteLevel = (ConsistencyLevel)reader.ReadByte();
        uint count = reader.ReadUInt32();
        if (reader.Failed || count is 0 or > ArgumentsMax)
            return false;
        for (uint i = 0; i < count && !reader.Failed; i++)
            into.Arguments.Add(reader.ReadBlob());
        if ((protocol & VersionFlag) != 0)
            into.Attempt.SenderVersion = reader.ReadVersion();
        if (reader.Remaining == sizeof(long))
            into.ForwardedWriter = reader.ReadInt64();
        if (!reader.IsFullyRead || keyIndex >= into.Arguments.Count || table.Find(into.Arguments[0]) is not { } spec)
            return false;
        into.Spec = into.Arguments.Count > 1 ? spec.FindSubcommand(into.Arguments[1]) ?? spec : spec;
        if (into.IsPartitionRequest)
            into.RouteToPartition(message.Partition, keyIndex);
        else
            into.RouteByKey(keyIndex, map);
        return into.Partition == message.Partition && into.Partition < map.PartitionCount && IsRunnable(into);
    }

    /// <summary>
    /// Returns whether to ask for a reply in Valkey's dialect. The flag may be sent only if all nodes understand it. A
    /// request that is forwarded a second time keeps its flag, because the first sender has checked that.
    /// </summary>
    private static bool SendsValkeyFlag(Request request) => request.Session is { } session
        ? ReferenceEquals(request.Dialect, Dialect.Valkey) && session.View.Map?.Level >= ClusterLevel.Dialects
        : request.IsForwardedAsValkey;

    private static bool IsRunnable(Request request) => request.Kind switch
    {
        CommandKind.Read => request.Spec.OnRead is not null,
        CommandKind.Write or CommandKind.ReadModifyWrite => request.Spec.OnWrite is not null,
        CommandKind.Chunk => ChunkCommand.IsWellFormed(request) || PieceCommand.Is(request),
        _ => (request.IsPartitionRequest || request.Kind == CommandKind.Lock) && request.Spec.Kind == request.Kind,
    } && request.Protocol is RespProtocol.Resp2 or RespProtocol.Resp3
        && Levels.IsKnown((byte)request.ReadLevel) && Levels.IsKnown((byte)request.WriteLevel);
}

/// <summary>
/// The coordinator's reply to a forwarded request: <c>operation u64 | refused u8 | reply blob</c>. The refused byte is
/// 1 for a refusal, and 2 for a refusal of a request that an earlier attempt may have applied. The value 3 is not a
/// refusal: it marks the unconfirmed reply to a <see cref="DirectRead"/>, and <c>digest u64 | is live u8</c> follow the
/// reply. The value 4 refuses a SET whose version is too old, and the coordinator's <c>timestamp u64</c> follows.
/// </summary>
public readonly ref struct ForwardReply
{
    private const byte MayBeAppliedCode = 2, UnconfirmedCode = 3, OutdatedCode = 4;

    public ulong Operation { get; private init; }

    /// <summary>
    /// Whether the coordinator refused the request, so that another may be tried. The request was not applied, unless
    /// <see cref="MayBeApplied"/> is set.
    /// </summary>
    public bool Refused { get; internal init; }

    /// <summary>
    /// Whether an earlier attempt may have applied the refused request. The coordinator may have assigned the request
    /// ID itself, so a retry is safe only if the sender has that ID (<see cref="IdentifiedForwardMessage"/>).
    /// </summary>
    public bool MayBeApplied { get; internal init; }

    /// <summary>If a SET was refused for its version (<see cref="ForwardedSets"/>), a timestamp to exceed.</summary>
    public ulong? OutdatedBy { get; private init; }

    /// <summary>RESP bytes in the client's protocol version.</summary>
    public ReadOnlySpan<byte> Reply { get; internal init; }

    /// <summary>If set, the reply is valid only if the rest of a quorum has the same row.</summary>
    public UnconfirmedRow? Unconfirmed { get; private init; }

    public static void Write(
        PeerBuffer to, ushort partition, ulong operation, bool refused, ReadOnlySpan<byte> reply,
        bool mayBeApplied = false, UnconfirmedRow? unconfirmed = null, ulong? outdatedBy = null)
    {
        ByteWriter body = to.Begin(PeerMessageKind.ForwardReply, partition);
        body.WriteUInt64(operation);
        byte code = !refused ? (byte)0
            : mayBeApplied ? MayBeAppliedCode : outdatedBy is null ? (byte)1 : OutdatedCode;
        body.WriteByte(unconfirmed is null ? code : UnconfirmedCode);
        body.WriteBlob(reply);
        if (code == OutdatedCode)
            body.WriteUInt64(outdatedBy!.Value);
        if (unconfirmed is { } row)
        {
            body.WriteUInt64(row.Digest);
            body.WriteByte(row.IsLive ? (byte)1 : (byte)0);
        }
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ForwardReply message)
    {
        var reader = new ByteReader(body);
        ulong operation = reader.ReadUInt64();
        byte code = reader.ReadByte();
        message = new ForwardReply
        {
            Operation = operation,
            Refused = code is not (0 or UnconfirmedCode),
            MayBeApplied = code == MayBeAppliedCode,
            Reply = reader.ReadBlob(),
            OutdatedBy = code == OutdatedCode ? reader.ReadUInt64() : null,
            Unconfirmed = code == UnconfirmedCode ? new(reader.ReadUInt64(), reader.ReadByte() != 0) : null,
        };
        return reader.IsFullyRead;
    }
}
