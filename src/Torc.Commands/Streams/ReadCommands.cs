using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>
/// XREAD and XREADGROUP. With one key, they are a single read or read-modify-write. With several,
/// <see cref="ReadPlan"/> sends a request for each key, and XREADGROUP runs that plan as a transaction.
/// </summary>
internal static class ReadCommands
{
    /// <summary>
    /// <c>torc.group key group [consumer id claims]</c>: replies with OK, or with XREADGROUP's error for a missing
    /// group. The optional arguments are for the stream of a change feed. With them, the command also fails if the read
    /// would skip entries that the feed has lost.
    /// </summary>
    public const string HasGroup = "torc.group";

    private const string CommonOptions = "[COUNT count] [BLOCK milliseconds]", Keys = "STREAMS key [key ...] id [id ...]";

    public static IEnumerable<CommandSpec> Specs =>
    [
        EntryCommands.Family.Plan("xread", -4, "5.0.0", $"{CommonOptions} {Keys}", static () => new ReadPlan(), KeyPositions.AfterKeyword("STREAMS", 1), ["RO access"],
            "Reads the entries after a given ID from each stream. With BLOCK, it waits for new entries.",
            check: Check) with
        {
            Flags = CommandFlags.ReadOnly | CommandFlags.Blocking | CommandFlags.MovableKeys,
            Blocking = AwaitedEntries.BlockingWithStreamsFrom(1),
            Categories = ["read", "stream", "slow", "blocking"],
            KindFor = static arguments => KindOf(arguments, 1, CommandKind.Read),
            OnRead = OnRead,
            LongCommand = static (steps, parts) => steps.Output.Relay(parts, ReadPlan.OuterHeaderBytes),
        },
        EntryCommands.Family.Plan("xreadgroup", -7, "5.0.0",
            $"GROUP group consumer {CommonOptions} [CLAIM min-idle-time] [NOACK] {Keys}",
            static () => new ReadPlan(), KeyPositions.AfterKeyword("STREAMS", 4), ["RO access"],
            "Delivers new entries to a consumer in a group, or rereads that consumer's pending entries. Each new entry "
                + "goes to only one consumer, even if consumers use different nodes. CLAIM first takes over idle "
                + "pending entries.",
            check: Check) with
        {
            Flags = CommandFlags.Write | CommandFlags.Blocking | CommandFlags.MovableKeys,
            Traits = CommandTraits.AtomicAtQuorum,
            Blocking = AwaitedEntries.BlockingWithStreamsFrom(4),
            Categories = ["write", "stream", "slow", "blocking"],
            KindFor = static arguments => KindOf(arguments, 4, CommandKind.ReadModifyWrite),
            OnWrite = GroupReading.OnRead,
            ChangesOnlyGroups = true,
        },
        EntryCommands.Family.Read(HasGroup, -3, "5.0.0", "", OnHasGroup,
            "Checks whether a stream has a consumer group.") with { Flags = CommandFlags.Internal | CommandFlags.ReadOnly },
    ];

    /// <summary>
    /// Runs a nonblocking single-key call as a plain request, and any other call as a plan. A plain request stores its
    /// key's position in one byte, and finds the key after the first STREAMS argument. If that does not work, the plan
    /// rewrites the arguments in canonical order.
    /// </summary>
    private static CommandKind KindOf(CommandBuffer arguments, int keywordFrom, CommandKind singleKeyKind)
    {
        bool isSingleKey = ReadOptions.TryParse(arguments, out ReadOptions options).IsEmpty && options is { KeyCount: 1, KeysAt: <= byte.MaxValue, BlockMs: null };
        return isSingleKey && KeyPositions.AfterKeyword("STREAMS", keywordFrom).FirstIn(arguments) == options.KeysAt ? singleKeyKind : CommandKind.Plan;
    }

    private static bool Check(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = ReadOptions.TryParse(request.Arguments, out ReadOptions options);
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty && (options.ClaimIdleMs is null || Redis8Options.CheckClusterLevel(request, "CLAIM", reply));
    }

    private static void OnRead(in ReadContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        ReadOptions.TryParse(context.Arguments, out ReadOptions options);
        ReadOnlySpan<byte> position = context.Arguments[options.KeysAt + 1];
        ReadOnlySpan<byte> error = TryParseAfter(position, stream, out StreamId after);
        if (!error.IsEmpty)
        {
            context.Reply.Error(error);
            return;
        }
        FeedGapCheck gaps = FeedGapCheck.Of(context);
        if (gaps.RefusesReadAfter(after, stream) || (position.Contains((byte)'-') && gaps.RefusesUnknownId(after, stream)))
            return;
        if (!stream.HasAfter(after))
        {
            context.Reply.NullArray(context.Request.Protocol);
            return;
        }
        int start = context.Reply.Length;
        var range = new EntryRange(after.Next, StreamId.Max, StreamReplies.LimitOf(options.Count));
        if (range.IsLong(context, stream))
        {
            using var prefix = new ByteWriter();
            BeginAnswer(context.Request, prefix, options);
            range.Stream(context, stream, prefix.Written.ToArray());
            return;
        }
        BeginAnswer(context.Request, context.Reply, options);
        context.Reply.Entries(stream.Entries(range.From, range.To), range.CountMax, start);
    }

    /// <summary>
    /// Parses the ID after which XREAD begins. <c>$</c> stands for the last ID, and <c>+</c> returns the last entry.
    /// </summary>
    private static ReadOnlySpan<byte> TryParseAfter(ReadOnlySpan<byte> text, in StreamView stream, out StreamId after)
    {
        after = stream.LastId;
        if (text.SequenceEqual("$"u8))
            return default;
        if (text.SequenceEqual("+"u8))
        {
            StreamEntriesBackwards last = stream.Backwards(StreamId.Zero, StreamId.Max);
            if (last.MoveNext())
                after = last.Id.Previous;
            return default;
        }
        if (text.SequenceEqual(">"u8))
            return "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."u8;
        return StreamIdText.TryParse(text, 0, out after) ? default : StreamIdText.InvalidIdError;
    }

    /// <summary>
    /// Writes the reply header for one stream, after which the caller writes the entries. RESP3 clients get a map, and
    /// others a list of pairs.
    /// </summary>
    internal static void BeginAnswer(Request request, ByteWriter reply, in ReadOptions options)
    {
        if (request.Protocol == RespProtocol.Resp3)
        {
            reply.MapHeader(1, request.Protocol);
        }
        else
        {
            reply.ArrayHeader(1);
            reply.ArrayHeader(2);
        }
        reply.Bulk(request.Arguments[options.KeysAt]);
    }

    private static void OnHasGroup(in ReadContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        if (FeedGapCheck.Of(context).RefusesDroppedFeed())
            return;
        StreamGroups groups = stream.GroupList;
        if (!groups.MoveTo(context.Arguments[2]))
            context.Reply.NoGroup(context.Request.Key, context.Arguments[2], GroupReading.NoGroupSuffix);
        else if (context.Arguments.Count == 3 || !RefusesFeedRead(context, stream, groups))
            context.Reply.Ok();
    }

    private static bool RefusesFeedRead(in ReadContext context, in StreamView stream, in StreamGroups found)
    {
        using StreamGroup group = found.Open();
        CommandBuffer arguments = context.Arguments;
        bool claims = NumberArgument.At(arguments, 5) != 0;
        return !GroupReading.TryParseAfter(arguments[4], context.Reply, out StreamId after)
            || FeedGapCheck.Of(context).RefusesGroupRead(group, arguments[3], after, claims, stream);
    }
}
