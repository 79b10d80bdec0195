using System.Buffers.Binary;
using System.Globalization;
using Torc.Core.Cells;
using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Transactions;

/// <summary>
/// The internal commands that a transaction or script sends to the coordinators of its keys
/// (<see cref="Operations.LockOperation"/>). Each key is locked while the transaction runs, so that no other command
/// reads or writes it. A lock is identified by a number, and ends with the commit, a release, the failure of its node,
/// or a timeout.
/// </summary>
internal static class LockCommands
{
    /// <summary>
    /// <c>torc.hold key hold [[now] [novalue] | awaited]</c>: waits for the key, holds it, and answers its row: length,
    /// <see cref="LockedValue"/>, version, the version that its change will have, and whether a quorum is known to have
    /// it. The value of a large row is a patch that changes nothing. With an <see cref="AwaitedRow"/> the key is held
    /// when there is one, and the answer is <see cref="Nothing"/> when there was none in time. With
    /// <see cref="NoWait"/> it is refused when another unit holds the key or waits for it.
    /// </summary>
    public const string Lock = "torc.hold";

    /// <summary><c>torc.release key hold</c>: lets a key go that stays as it is, or ends the wait for it.</summary>
    public const string Release = "torc.release";

    /// <summary>
    /// <c>torc.extend key hold</c>: a held key stays so for as long again, and a quorum is asked whether it is as it
    /// was. Null: others may have changed it.
    /// </summary>
    public const string Extend = "torc.extend";

    /// <summary><c>torc.logged</c>: answers when the log has all that it was given before.</summary>
    public const string Logged = "torc.logged";

    /// <summary><c>torc.turn</c>: carries an <see cref="IShardWork"/>, and never leaves its node.</summary>
    public const string Turn = "torc.turn";

    /// <summary>
    /// <c>torc.rewrite key 0</c>, from cluster level 7: brings a quorum up to date by writing the row again.
    /// </summary>
    public const string Rewrite = "torc.rewrite";

    /// <summary>What was awaited did not come yet.</summary>
    public static ReadOnlySpan<byte> Nothing => "+NOTHING\r\n"u8;

    /// <summary>The unit holds keys that others may wait for: it must not wait for them.</summary>
    public static ReadOnlySpan<byte> NoWait => "now"u8;

    /// <summary>
    /// From cluster level 9: the transaction will not look at the value, so the reply may have only its header
    /// (<see cref="LockedValue.HeaderOf"/>).
    /// </summary>
    public static ReadOnlySpan<byte> NoValue => "novalue"u8;

    private const int LockIdAt = 2;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = Lock, Arity = -3, Kind = CommandKind.Lock, Flags = CommandFlags.Internal | CommandFlags.ReadOnly, Keys = KeyPositions.One,
            Summary = "Holds a key for a unit of commands.",
        },
        new()
        {
            Name = Release, Arity = 3, Kind = CommandKind.Lock, Flags = CommandFlags.Internal | CommandFlags.ReadOnly, Keys = KeyPositions.One,
            Summary = "Lets a held key go.",
        },
        new()
        {
            Name = Extend, Arity = 3, Kind = CommandKind.Lock, Flags = CommandFlags.Internal | CommandFlags.ReadOnly, Keys = KeyPositions.One,
            Summary = "Tells whether a held key is as it was, and holds it for longer.",
        },
        new()
        {
            Name = Turn, Arity = 1, Kind = CommandKind.Lock, Flags = CommandFlags.Internal | CommandFlags.ReadOnly, Summary = "Runs a unit of commands at once.",
        },
        new()
        {
            Name = Logged, Arity = 1, Kind = CommandKind.Lock, Flags = CommandFlags.Internal | CommandFlags.ReadOnly, Summary = "Waits for the log.",
        },
        RemoteRunCommand.Spec,
        new()
        {
            Name = Rewrite, Arity = 3, Kind = CommandKind.ReadModifyWrite, Keys = KeyPositions.One,
            Flags = CommandFlags.Internal | CommandFlags.Write,
            Traits = CommandTraits.MetadataOnly | CommandTraits.KeepsValue,
            Summary = "Writes a row again under a new version.",
            OnWrite = static (ref context) =>
            {
                if (context.IsLive)
                    context.SetDeadline(context.Row.DeadlineMs);
                context.Reply.Ok();
            },
        },
    ];

    public static bool IsLock(CommandSpec spec) => ReferenceEquals(spec.Name, Lock);

    public static bool IsRelease(CommandSpec spec) => ReferenceEquals(spec.Name, Release);

    public static bool IsExtend(CommandSpec spec) => ReferenceEquals(spec.Name, Extend);

    /// <summary>It is about a key that is held already, and never waits for it.</summary>
    public static bool IsForLockedKey(CommandSpec spec) =>
        IsRelease(spec) || IsExtend(spec) || RemoteRunCommand.Is(spec);

    public static bool IsNoWait(Request request) => HasOption(request, NoWait);

    public static bool IsNoValue(Request request) => HasOption(request, NoValue);

    /// <summary>
    /// From cluster level 9, in place of <see cref="NoValue"/>: the base in the reply must include a client's request
    /// ID if any replica of the quorum remembers it. The option is the ID's eight bytes.
    /// </summary>
    public static void AddSoughtRequest(Request hold, RequestId id)
    {
        Span<byte> number = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(number, id.Number);
        hold.Arguments.Add(number);
    }

    public static RequestId SoughtRequestOf(Request hold) =>
        hold.Arguments.Count is LockIdAt + 2 or LockIdAt + 3
        && hold.Arguments[hold.Arguments.Count - 1] is { Length: sizeof(ulong) } number
            ? new RequestId(RequestId.ByClient, BinaryPrimitives.ReadUInt64LittleEndian(number))
            : RequestId.None;

    /// <summary>The number that names the hold.</summary>
    public static ulong LockIdOf(Request request) => NumberArgument.At(request.Arguments, LockIdAt);

    /// <summary>A request for one of these commands.</summary>
    public static Request NewRequest(PlanContext context, string command, byte keyspace, ReadOnlySpan<byte> key, ulong hold)
    {
        Request request = context.NewRequest(command);
        request.Keyspace = keyspace;
        request.ReadLevel = ConsistencyLevel.Quorum;
        request.WriteLevel = Levels.AtLeastQuorumOfAll(request.WriteLevel);
        request.Arguments.Add(key);
        NumberArgument.Add(request.Arguments, hold);
        return request;
    }

    /// <summary>
    /// The reply to a hold. From cluster level 7 it ends with the encoded <see cref="RowBase"/>. If a feed covers the
    /// key and it has expired, a <see cref="Feeds.CapturedChange"/> follows.
    /// </summary>
    public static void Answer(
        ByteWriter reply, in RowView row, in LockedValue value, Version change, bool isAgreed, byte[]? rowBase,
        byte[]? expired)
    {
        reply.ArrayHeader(rowBase is null ? 8 : expired is null ? 9 : 10);
        reply.BulkInteger(row.Length);
        value.Answer(reply);
        Answer(reply, value.Kind == RowKind.None ? Version.None : row.MaxVersion);
        Answer(reply, change);
        reply.BulkInteger(isAgreed ? 1 : 0);
        if (rowBase is not null)
            reply.Bulk(rowBase);
        if (expired is not null)
            reply.Bulk(expired);
    }

    private static bool HasOption(Request request, ReadOnlySpan<byte> option)
    {
        CommandBuffer arguments = request.Arguments;
        return arguments.Count is LockIdAt + 2 or LockIdAt + 3
            && (arguments[LockIdAt + 1].SequenceEqual(option) || arguments[arguments.Count - 1].SequenceEqual(option));
    }

    private static void Answer(ByteWriter reply, Version version)
    {
        reply.Bulk(version.Stamp.ToString(CultureInfo.InvariantCulture));
        reply.Bulk(version.ActorValue.ToString(CultureInfo.InvariantCulture));
    }
}
