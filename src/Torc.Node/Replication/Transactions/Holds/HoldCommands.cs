using System.Buffers.Binary;
using System.Globalization;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Transactions.Holds;

/// <summary>
/// The internal commands that a transaction or script sends to the coordinators of its keys
/// (<see cref="HoldOperation"/>). Each key is held while the transaction runs, which makes other commands on
/// it queue at its coordinator. A hold has a numeric ID, and ends with the commit, a release, the failure of its node,
/// or a timeout.
/// </summary>
internal static class HoldCommands
{
    /// <summary>
    /// <c>torc.hold key hold-id [[now] [novalue] | awaited]</c>: waits for the key and holds it. The reply has the
    /// row's length, its value, its version, the version that the transaction's write will get, and whether a quorum is
    /// known to have the row. A large value is not sent, and an empty patch (diff) takes its place.
    /// A blocking command such as BLPOP passes an <see cref="AwaitedRow"/>. The key is then held once a matching row
    /// exists, and the reply is <see cref="WaitTimedOutReply"/> on a timeout. With <see cref="NoWait"/>, the request is
    /// refused if another transaction holds the key or waits for it.
    /// </summary>
    public const string Hold = "torc.hold";

    /// <summary>
    /// <c>torc.release key hold-id</c>: releases a key without changing it, or cancels the wait for it.
    /// </summary>
    public const string Release = "torc.release";

    /// <summary>
    /// <c>torc.extend key hold-id</c>: restarts the hold's timeout, and checks with a quorum that the key is unchanged.
    /// The reply is null if another client may have changed it.
    /// </summary>
    public const string Extend = "torc.extend";

    /// <summary><c>torc.logged</c>: replies once all earlier writes are in the log.</summary>
    public const string WaitUntilLogged = "torc.logged";

    /// <summary>
    /// <c>torc.turn</c>: passes an <see cref="IShardWork"/> to a shard, which runs it under its lock. It is never sent
    /// to another node.
    /// </summary>
    public const string RunOnShard = "torc.turn";

    /// <summary>
    /// <c>torc.rewrite key 0</c>, from cluster level (feature version) 7: brings a quorum up to date by writing the row
    /// again.
    /// </summary>
    public const string Rewrite = "torc.rewrite";

    /// <summary>The reply when the awaited row did not appear in time.</summary>
    public static ReadOnlySpan<byte> WaitTimedOutReply => "+NOTHING\r\n"u8;

    /// <summary>
    /// The option that refuses instead of waiting. It prevents a deadlock when the transaction already holds keys that
    /// others may be waiting for.
    /// </summary>
    public static ReadOnlySpan<byte> NoWait => "now"u8;

    /// <summary>
    /// The option, from cluster level 9, for a transaction that will not read the value. The reply may then have only
    /// the value's header (<see cref="TransactionValue.HeaderOf"/>).
    /// </summary>
    public static ReadOnlySpan<byte> NoValue => "novalue"u8;

    private const int HoldIdIndex = 2;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = Hold, Arity = -3, Kind = CommandKind.Lock, Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Keys = KeyPositions.One,
            Summary = "Holds a key for a transaction.",
        },
        new()
        {
            Name = Release, Arity = 3, Kind = CommandKind.Lock, Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Keys = KeyPositions.One,
            Summary = "Releases a held key.",
        },
        new()
        {
            Name = Extend, Arity = 3, Kind = CommandKind.Lock, Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Keys = KeyPositions.One,
            Summary = "Checks that a held key is unchanged, and extends the hold.",
        },
        new()
        {
            Name = RunOnShard, Arity = 1, Kind = CommandKind.Lock, Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Summary = "Runs a transaction directly on a shard.",
        },
        new()
        {
            Name = WaitUntilLogged, Arity = 1, Kind = CommandKind.Lock,
            Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Summary = "Waits for the log.",
        },
        RemoteRunCommand.Spec,
        new()
        {
            Name = Rewrite, Arity = 3, Kind = CommandKind.ReadModifyWrite, Keys = KeyPositions.One,
            Flags = CommandFlags.Internal | CommandFlags.Write,
            Traits = CommandTraits.MetadataOnly | CommandTraits.InvisibleToClients,
            Summary = "Writes a row again under a new version.",
            OnWrite = static (ref context) =>
            {
                if (context.IsLive)
                    context.SetExpiry(context.Row.ExpiryMs);
                context.Reply.Ok();
            },
        },
    ];

    public static bool IsHold(CommandSpec spec) => ReferenceEquals(spec.Name, Hold);

    /// <summary>
    /// Whether a hold goes ahead without loading a chunked row, because the transaction may only move or replace it.
    /// The request of a granted hold has no ID, and only compares versions.
    /// </summary>
    public static bool DefersLoad(Request request, ClusterMap map) => IsHold(request.Spec)
        && (request.Arguments.Count <= HoldIdIndex
            || (map.Level >= ClusterLevel.Handovers && (HoldIdOf(request) & HoldClaim.DefersLoad) != 0
                && !map.Feeds.Covers(request.Keyspace, request.Key)));

    public static bool IsRelease(CommandSpec spec) => ReferenceEquals(spec.Name, Release);

    public static bool IsExtend(CommandSpec spec) => ReferenceEquals(spec.Name, Extend);

    /// <summary>Whether the command applies to a key that is already held, and so never waits for the key.</summary>
    public static bool IsForHeldKey(CommandSpec spec) =>
        IsRelease(spec) || IsExtend(spec) || RemoteRunCommand.Is(spec);

    public static bool IsNoWait(Request request) => HasOption(request, NoWait);

    public static bool IsNoValue(Request request) => HasOption(request, NoValue);

    /// <summary>
    /// Asks the coordinator to look for a client's request ID, to detect a retry. The reply must include the ID if any
    /// replica of the quorum remembers it. The option consists of the ID's eight bytes, takes the place of
    /// <see cref="NoValue"/>, and needs cluster level 9.
    /// </summary>
    public static void AddRequestIdToCheck(Request hold, RequestId id)
    {
        Span<byte> number = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(number, id.Number);
        hold.Arguments.Add(number);
    }

    public static RequestId RequestIdToCheckOf(Request hold) =>
        hold.Arguments.Count is HoldIdIndex + 2 or HoldIdIndex + 3
        && hold.Arguments[hold.Arguments.Count - 1] is { Length: sizeof(ulong) } number
            ? new RequestId(RequestId.ClientSuppliedNode, BinaryPrimitives.ReadUInt64LittleEndian(number))
            : RequestId.None;

    public static ulong HoldIdOf(Request request) => NumberArgument.At(request.Arguments, HoldIdIndex);

    /// <summary>Creates a request for one of these commands.</summary>
    public static Request NewRequest(PlanContext context, string command, byte keyspace, ReadOnlySpan<byte> key, ulong holdId)
    {
        Request request = context.NewRequest(command);
        request.Keyspace = keyspace;
        request.ReadLevel = ConsistencyLevel.Quorum;
        request.WriteLevel = Levels.AtLeastGlobalQuorum(request.WriteLevel);
        request.Arguments.Add(key);
        NumberArgument.Add(request.Arguments, holdId);
        return request;
    }

    /// <summary>
    /// Writes the reply to a hold request. From cluster level 7 it ends with the encoded <see cref="RowReadState"/>, by
    /// which the commit checks that the row is unchanged. If a change feed covers the key and the key has expired, a
    /// description of that expiry for the feed follows.
    /// </summary>
    public static void WriteReply(
        ByteWriter reply, in RowView row, in TransactionValue value, Version newVersion, bool isOnQuorum, byte[]? rowBase,
        byte[]? expired)
    {
        // Eight strings are always present: the length, two each for the value and both versions, and the quorum flag.
        reply.ArrayHeader(rowBase is null ? 8 : expired is null ? 9 : 10);
        reply.BulkInteger(row.Length);
        value.WriteReply(reply);
        WriteVersion(reply, value.Kind == RowKind.None ? Version.None : row.MaxVersion);
        WriteVersion(reply, newVersion);
        reply.BulkInteger(isOnQuorum ? 1 : 0);
        if (rowBase is not null)
            reply.Bulk(rowBase);
        if (expired is not null)
            reply.Bulk(expired);
    }

    private static bool HasOption(Request request, ReadOnlySpan<byte> option)
    {
        CommandBuffer arguments = request.Arguments;
        return arguments.Count is HoldIdIndex + 2 or HoldIdIndex + 3
            && (arguments[HoldIdIndex + 1].SequenceEqual(option) || arguments[arguments.Count - 1].SequenceEqual(option));
    }

    private static void WriteVersion(ByteWriter reply, Version version)
    {
        reply.Bulk(version.Stamp.ToString(CultureInfo.InvariantCulture));
        reply.Bulk(version.ActorValue.ToString(CultureInfo.InvariantCulture));
    }
}
