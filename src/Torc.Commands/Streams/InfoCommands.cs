using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>XINFO: describes a stream, its groups and their consumers.</summary>
internal static class InfoCommands
{
    private const int KeyAt = 2, GroupAt = 3;
    private const long CountDefault = 10;

    private static readonly string[] Help =
    [
        "CONSUMERS <key> <groupname>",
        "    List the group's consumers with their pending counts and idle times.", "GROUPS <key>",
        "    List the groups of <key> with their positions and pending counts.",
        "STREAM <key> [FULL [COUNT <count>]]", "    Describe <key>. FULL adds its entries, groups and consumers.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "xinfo", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "stream",
            Since = "5.0.0", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that describe streams, groups and consumers.",
            Subcommands =
            [
                Make("stream", -3, "key [FULL [COUNT count]]", OnStream,
                    "Describes a stream. FULL adds its first entries, its groups and their consumers.", []),
                Make("groups", 3, "key", OnGroups,
                    "Describes each consumer group of a stream, including its position and pending count.", []),
                Make("consumers", 4, "key group", OnConsumers,
                    "Describes each consumer in a group. For a consumer that polls without receiving entries, the "
                        + "last-seen time is updated only every ten seconds.",
                    CommandTips.Nondeterministic),
                HelpCommand.Make("xinfo", "5.0.0", ["stream", "slow"], Help, "stream"),
            ],
        },
    ];

    private static CommandSpec Make(string name, int arity, string syntax, ReadHandler handler, string summary, IReadOnlyList<string> tips) =>
        EntryCommands.Family.Read("xinfo|" + name, arity, "5.0.0", syntax, handler, summary, tips: tips) with { Keys = new KeyPositions(KeyAt, KeyAt, 1) };

    private static bool TryStream(in ReadContext context, out StreamView stream)
    {
        bool isStream = context.TryStream(out stream);
        if (isStream && !context.IsLive)
            context.Reply.Error(CommandErrors.NoSuchKey);
        return isStream && context.IsLive;
    }

    private static void OnStream(in ReadContext context)
    {
        if (!TryStream(context, out StreamView stream))
            return;
        CommandBuffer arguments = context.Arguments;
        long count = CountDefault;
        bool isFull = arguments.Count > 3;
        bool isKnown = !isFull || (arguments[3].Is("FULL"u8) && (arguments.Count == 4 || (arguments.Count == 6 && arguments[4].Is("COUNT"u8))));
        if (!isKnown)
        {
            context.Reply.Error(CommandErrors.WrongSubcommand(arguments));
            return;
        }
        if (arguments.Count == 6 && !ArgumentText.TryInteger(arguments[5], out count))
        {
            context.Reply.Error(CommandErrors.NotInteger);
            return;
        }
        int start = context.Reply.Length;
        AnswerStream(context, stream, isFull);
        if (isFull)
            FullStreamReply.Write(
                context.Reply, start, stream, StreamReplies.LimitOf(count < 0 ? CountDefault : count), context.Request);
        else
            AnswerFirstAndLast(context, stream);
    }

    private static void AnswerStream(in ReadContext context, in StreamView stream, bool isFull)
    {
        int blocks = stream.BlockCount;
        StreamProducers producers = stream.Producers(context.Now.WallMs);
        context.Reply.MapHeader((isFull ? 9 : 10) + (producers.IsStored ? 6 : 0), context.Request.Protocol);
        WriteField(context.Reply, "length"u8, stream.Count);
        WriteField(context.Reply, "radix-tree-keys"u8, blocks);
        WriteField(context.Reply, "radix-tree-nodes"u8, blocks + 1);
        WriteField(context.Reply, "last-generated-id"u8, stream.LastId);
        WriteField(context.Reply, "max-deleted-entry-id"u8, stream.MaxDeletedId);
        WriteField(context.Reply, "entries-added"u8, stream.EntriesAdded);
        WriteField(context.Reply, "recorded-first-entry-id"u8, stream.FirstId);
        // Clients for Redis 7 may reject unknown fields, so only streams that use features of Redis 8 have the rest.
        if (!producers.IsStored)
            return;
        (int producerCount, int idCount) = producers.Count();
        WriteField(context.Reply, "idmp-duration"u8, producers.Header.DurationSeconds);
        WriteField(context.Reply, "idmp-maxsize"u8, producers.Header.IdsMax);
        WriteField(context.Reply, "pids-tracked"u8, producerCount);
        WriteField(context.Reply, "iids-tracked"u8, idCount);
        WriteField(context.Reply, "iids-added"u8, producers.Header.Added);
        WriteField(context.Reply, "iids-duplicates"u8, producers.Header.Duplicates);
    }

    private static void AnswerFirstAndLast(in ReadContext context, in StreamView stream)
    {
        WriteField(context.Reply, "groups"u8, stream.GroupList.Count);
        StreamEntries first = stream.Entries(StreamId.Zero, StreamId.Max);
        StreamEntriesBackwards last = stream.Backwards(StreamId.Zero, StreamId.Max);
        context.Reply.Bulk("first-entry"u8);
        if (first.MoveNext())
            context.Reply.Entry(first.Id, first.Fields);
        else
            context.Reply.Null(context.Request.Protocol);
        context.Reply.Bulk("last-entry"u8);
        if (last.MoveNext())
            context.Reply.Entry(last.Id, last.Fields);
        else
            context.Reply.Null(context.Request.Protocol);
    }

    private static void OnGroups(in ReadContext context)
    {
        if (!TryStream(context, out StreamView stream))
            return;
        RespProtocol protocol = context.Request.Protocol;
        var progress = new StreamProgress(stream);
        StreamGroups groups = stream.GroupList;
        context.Reply.ArrayHeader(groups.Count);
        while (groups.MoveNext())
        {
            using StreamGroup group = groups.Open();
            context.Reply.MapHeader(6, protocol);
            context.Reply.Bulk("name"u8);
            context.Reply.Bulk(groups.Name);
            WriteField(context.Reply, "consumers"u8, group.Consumers.Length);
            WriteField(context.Reply, "pending"u8, group.PendingCount);
            WriteProgress(context.Reply, group, progress, context.Request);
        }
    }

    private static void OnConsumers(in ReadContext context)
    {
        if (!TryStream(context, out StreamView stream))
            return;
        if (GroupAccess.Find(stream, context.Arguments[GroupAt]) is not { } group)
        {
            context.Reply.NoGroupOfKey(context.Request.Key, context.Arguments[GroupAt]);
            return;
        }
        context.Reply.ArrayHeader(group.Consumers.Length);
        foreach (int index in group.ConsumersByName())
        {
            StreamConsumer consumer = group.Consumers[index];
            context.Reply.MapHeader(4, context.Request.Protocol);
            context.Reply.Bulk("name"u8);
            context.Reply.Bulk(group.NameOf(index));
            WriteField(context.Reply, "pending"u8, consumer.Pending);
            WriteField(context.Reply, "idle"u8, Math.Max(context.Now.WallMs - consumer.SeenMs, 0));
            WriteField(context.Reply, "inactive"u8, consumer.ActiveMs < 0 ? -1 : context.Now.WallMs - consumer.ActiveMs);
        }
        group.Dispose();
    }

    /// <summary>Writes a group's last delivered ID, its number of entries read, and its lag.</summary>
    internal static void WriteProgress(ByteWriter reply, StreamGroup group, in StreamProgress progress, Request request)
    {
        RespProtocol protocol = request.Protocol;
        WriteField(reply, "last-delivered-id"u8, group.LastId);
        reply.Bulk("entries-read"u8);
        if (group.EntriesRead == StreamGroup.EntriesReadUnknown)
            reply.Null(protocol);
        else
            reply.Integer(group.EntriesRead);
        reply.Bulk("lag"u8);
        if (progress.LagOf(group, request.Dialect.LagIncludesTrimmedEntries) is { } lag)
            reply.Integer(lag);
        else
            reply.Null(protocol);
    }

    internal static void WriteField(ByteWriter reply, ReadOnlySpan<byte> name, long number)
    {
        reply.Bulk(name);
        reply.Integer(number);
    }

    internal static void WriteField(ByteWriter reply, ReadOnlySpan<byte> name, StreamId id)
    {
        reply.Bulk(name);
        reply.Id(id);
    }
}
