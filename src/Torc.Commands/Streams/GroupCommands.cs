using Torc.Core.Rows.Steps;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>XGROUP: manages consumer groups and their consumers.</summary>
internal static class GroupCommands
{
    private const int KeyAt = 2, GroupAt = 3, IdOrConsumerAt = 4;

    private static readonly string[] Help =
    [
        "CREATE <key> <groupname> <id|$> [option]",
        "    Add a group that reads the entries after <id> ($ is the newest entry). Options:",
        "    * MKSTREAM", "      If <key> is missing, start a new stream instead of failing.",
        "    * ENTRIESREAD entries_read", "      Record how many entries the group has read, for computing its lag.",
        "CREATECONSUMER <key> <groupname> <consumer>", "    Add <consumer> to the group without reading any entries.",
        "DELCONSUMER <key> <groupname> <consumer>", "    Delete <consumer> and drop its pending entries.",
        "DESTROY <key> <groupname>", "    Delete the group with its consumers and pending entries.",
        "SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]", "    Make the group continue reading after <id>.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "xgroup", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "stream",
            Since = "5.0.0", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that manage a stream's consumer groups.",
            Subcommands =
            [
                Make("create", -5, "5.0.0", "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]", OnCreate, "RW insert",
                    "Adds a consumer group, whose consumers share the entries that come after an ID.",
                    mayGrow: true, CheckOptions),
                Make("setid", -5, "5.0.0", "key group <id | $> [ENTRIESREAD entries-read]", OnSetId, "RW update",
                    "Makes a consumer group continue reading after the given ID.", mayGrow: false, CheckOptions),
                Make("destroy", 4, "5.0.0", "key group", OnDestroy, "RW delete",
                    "Deletes a group with its consumers and its list of pending entries.", mayGrow: false),
                Make("createconsumer", 5, "6.2.0", "key group consumer", OnCreateConsumer, "RW insert",
                    "Adds a consumer to a group. XREADGROUP also does this on first use.", mayGrow: true),
                Make("delconsumer", 5, "5.0.0", "key group consumer", OnDeleteConsumer, "RW delete",
                    "Removes a consumer and returns how many pending entries it had. Those entries are not delivered "
                        + "again.",
                    mayGrow: false),
                HelpCommand.Make("xgroup", "5.0.0", ["stream", "slow"], Help, "stream"),
            ],
        },
    ];

    private struct Options
    {
        public bool MakesStream;
        public long EntriesRead;
    }

    private static CommandSpec Make(
        string name, int arity, string since, string syntax, WriteHandler handler, string keyFlags, string summary,
        bool mayGrow, ArgumentCheck? check = null) =>
        EntryCommands.Family.Update(
            "xgroup|" + name, arity, since, syntax, handler, keyFlags, summary, isFast: false, usesMemory: mayGrow,
            check: check) with
        {
            Keys = new KeyPositions(KeyAt, KeyAt, 1),
            ChangesOnlyGroups = true,
        };

    private static bool CheckOptions(Request request, ByteWriter reply)
    {
        string? error = TryParse(request, out _);
        if (error is not null)
            reply.Error(error);
        return error is null;
    }

    private static string? TryParse(Request request, out Options options)
    {
        CommandBuffer arguments = request.Arguments;
        options = new Options { EntriesRead = StreamGroup.EntriesReadUnknown };
        for (int i = IdOrConsumerAt + 1; i < arguments.Count; i++)
        {
            if (request.Spec.Name == "xgroup|create" && arguments[i].Is("MKSTREAM"u8))
            {
                options.MakesStream = true;
                continue;
            }
            if (i + 1 == arguments.Count || !arguments[i].Is("ENTRIESREAD"u8))
                return CommandErrors.WrongSubcommand(arguments);
            if (!ArgumentText.TryInteger(arguments[++i], out options.EntriesRead))
                return CommandErrors.NotInteger.Text();
            if (options.EntriesRead < StreamGroup.EntriesReadUnknown)
                return "ERR value for ENTRIESREAD must be positive or -1";
        }
        return null;
    }

    /// <summary>
    /// Opens the key's stream. Writes an error and returns false if the key has another type, or is missing and may not
    /// be created.
    /// </summary>
    private static bool TryStream(scoped ref WriteContext context, bool makesStream, out StreamView stream)
    {
        if (!context.TryStream(out stream))
            return false;
        if (FeedGapCheck.Of(context).RefusesMissingStream())
            return false;
        if (context.IsLive || makesStream)
            return true;
        context.Reply.Error(
            "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically."u8);
        return false;
    }

    /// <summary>
    /// Opens the key's stream and the named group. Writes an error and returns null if either is missing.
    /// </summary>
    private static StreamGroup? FindGroup(scoped ref WriteContext context, out StreamView stream)
    {
        if (!TryStream(ref context, makesStream: false, out stream))
            return null;
        StreamGroup? group = GroupAccess.Find(stream, context.Arguments[GroupAt]);
        if (group is null)
            context.Reply.NoGroupOfKey(context.Arguments[KeyAt], context.Arguments[GroupAt]);
        return group;
    }

    private static bool TryParseLastId(ReadOnlySpan<byte> text, StreamId last, ByteWriter reply, out StreamId id)
    {
        id = last;
        if (text.SequenceEqual("$"u8) || StreamIdText.TryParse(text, 0, out id))
            return true;
        reply.Error(StreamIdText.InvalidIdError);
        return false;
    }

    private static void OnCreate(ref WriteContext context)
    {
        TryParse(context.Request, out Options options);
        if (!TryStream(ref context, options.MakesStream, out StreamView stream))
            return;
        ReadOnlySpan<byte> name = context.Arguments[GroupAt];
        if (!TryParseLastId(context.Arguments[IdOrConsumerAt], stream.LastId, context.Reply, out StreamId last))
            return;
        if (stream.GroupList.MoveTo(name))
        {
            context.Reply.Error("BUSYGROUP Consumer Group name already exists"u8);
            return;
        }
        last = FeedGapCheck.Of(context).GroupPosition(last, stream);
        using StreamGroup group = StreamGroup.Create(last, Math.Min(options.EntriesRead, stream.EntriesAdded));
        GroupAccess.Store(ref context, stream, name, group);
        context.Reply.Ok();
    }

    private static void OnSetId(ref WriteContext context)
    {
        TryParse(context.Request, out Options options);
        if (FindGroup(ref context, out StreamView stream) is not { } group)
            return;
        ReadOnlySpan<byte> text = context.Arguments[IdOrConsumerAt];
        bool isMinOrMax = text.Length == 1 && text[0] is (byte)'-' or (byte)'+';
        StreamId last = text is [(byte)'+'] ? StreamId.Max : StreamId.Zero;
        if (isMinOrMax || TryParseLastId(text, stream.LastId, context.Reply, out last))
        {
            group.LastId = FeedGapCheck.Of(context).GroupPosition(last, stream);
            group.EntriesRead = Math.Min(options.EntriesRead, stream.EntriesAdded);
            GroupAccess.Store(ref context, stream, context.Arguments[GroupAt], group);
            context.Reply.Ok();
        }
        group.Dispose();
    }

    private static void OnDestroy(ref WriteContext context)
    {
        if (!TryStream(ref context, makesStream: false, out StreamView stream))
            return;
        bool exists = stream.GroupList.MoveTo(context.Arguments[GroupAt]);
        if (exists)
            GroupAccess.Store(ref context, stream, context.Arguments[GroupAt], null);
        context.Reply.Integer(exists ? 1 : 0);
    }

    private static void OnCreateConsumer(ref WriteContext context)
    {
        if (FindGroup(ref context, out StreamView stream) is not { } group)
            return;
        ReadOnlySpan<byte> name = context.Arguments[IdOrConsumerAt];
        bool isNew = group.FindConsumer(name) < 0;
        if (isNew)
        {
            group.AddConsumer(name, context.Now.WallMs);
            GroupAccess.Store(ref context, stream, context.Arguments[GroupAt], group);
        }
        group.Dispose();
        context.Reply.Integer(isNew ? 1 : 0);
    }

    private static void OnDeleteConsumer(ref WriteContext context)
    {
        if (FindGroup(ref context, out StreamView stream) is not { } group)
            return;
        int consumer = group.FindConsumer(context.Arguments[IdOrConsumerAt]);
        context.Reply.Integer(consumer < 0 ? 0 : group.Consumers[consumer].Pending);
        if (consumer < 0)
        {
            group.Dispose();
            return;
        }
        var progress = CommandProgress.Of(context.Row);
        group = ConsumerRemoval.Run(group, consumer, progress);
        var edit = new StreamEdit(stream);
        edit.SetGroup(context.Arguments[GroupAt], group);
        context.Store(edit);
        if (progress.TryForget())
            group.Dispose();
    }
}
