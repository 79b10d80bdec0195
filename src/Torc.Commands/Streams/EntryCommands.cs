using Torc.Commands.Collections;
using Torc.Core.Rows.Steps;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>
/// Commands that add and remove stream entries. A stream still exists after its last entry is removed.
/// </summary>
internal static class EntryCommands
{
    public static readonly CollectionFamily Family = new("stream", "stream") { ServesAsJobQueue = true };

    private const string Trimming = "<MAXLEN | MINID> [= | ~] threshold [LIMIT count]";
    private const string Idempotency = "[IDMPAUTO producer | IDMP producer idempotency-id]";

    private static readonly byte TrimEvent = KeyEvents.Find("xtrim");

    public static IEnumerable<CommandSpec> Specs =>
    [
        Family.Update("xadd", -5, "5.0.0",
            $"key [REPLAY] [NOMKSTREAM] {DeletionCommands.Policies} {Idempotency} [{Trimming}] <* | id> "
                + "field value [field value ...]",
            OnAdd, "RW update",
            "Adds an entry to a stream and returns its ID. A generated ID comes from the clock of the node that runs "
                + "the command, and is greater than every ID that the stream has had. IDMP and IDMPAUTO discard a "
                + "repeated entry. REPLAY is for `torc import`.",
            tips: CommandTips.Nondeterministic, check: CheckAdd),
        Family.Update("xtrim", -4, "5.0.0", $"key [REPLAY] {Trimming} {DeletionCommands.Policies}", OnTrim, "RW delete",
            "Removes a stream's oldest entries, down to a maximum length or up to a minimum ID.",
            isFast: false, usesMemory: false, tips: CommandTips.Nondeterministic, check: CheckTrim),
        Family.Update("xdel", -3, "5.0.0", "key id [id ...]", OnDelete, "RW delete",
            "Deletes stream entries by ID and returns how many existed.", usesMemory: false),
        Family.Update("xsetid", -3, "5.0.0", "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]", OnSetId, "RW update",
            "Sets a stream's last ID, which the next entry's ID must exceed.", check: CheckSetId),
        Family.Read("xlen", 2, "5.0.0", "key", OnLength, "Counts a stream's entries.", isFast: true, keyFlags: "RO"),
        .. DeletionCommands.Specs,
        .. IdempotencyCommands.Specs,
    ];

    private static bool CheckAdd(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        ReadOnlySpan<byte> error = TrimOptions.TryParse(arguments, isAdd: true, out TrimOptions options);
        int words = arguments.Count - options.IdAt - 1;
        if (!error.IsEmpty)
            reply.Error(error);
        else if (words < 2 || words % 2 != 0)
            reply.Error(CommandErrors.WrongArgumentCount(request.Spec));
        else if (NewStreamId.TryParse(arguments[options.IdAt], out NewStreamId id) && id is { HasSequence: true, Given: { } given } && given == StreamId.Zero)
            reply.Error("ERR The ID specified in XADD must be greater than 0-0"u8);
        else
            return CheckLevel(request, options, reply);
        return false;
    }

    private static bool CheckLevel(Request request, in TrimOptions options, ByteWriter reply) =>
        options.Redis8OptionAt == 0
        || Redis8Options.CheckClusterLevel(request, request.Arguments[options.Redis8OptionAt].Text(), reply);

    private static void OnAdd(ref WriteContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        CommandBuffer arguments = context.Arguments;
        TrimOptions.TryParse(arguments, isAdd: true, out TrimOptions options);
        Check.That(NewStreamId.TryParse(arguments[options.IdAt], out NewStreamId wanted));
        if (options.ProducerAt > 0 && IdempotencyCommands.TryAnswerDuplicate(ref context, stream, options))
            return;
        if (!context.IsLive && options.RequiresStream)
            context.Reply.Null(context.Request.Protocol);
        else if (stream.LastId == StreamId.Max)
            context.Reply.Error("ERR The stream has exhausted the last possible ID, unable to add more items"u8);
        else if (wanted.ResolveAfter(stream.LastId, context.Now.WallMs) is not { } id)
            context.Reply.Error("ERR The ID specified in XADD is equal or smaller than the target stream top item"u8);
        else
            Add(ref context, stream, id, options);
    }

    private static void Add(ref WriteContext context, in StreamView stream, StreamId id, in TrimOptions options)
    {
        CommandBuffer arguments = context.Arguments;
        NewStreamFields fields = FreeList<NewStreamFields>.Rent();
        int first = options.IdAt + 1;
        fields.Begin((arguments.Count - first) / 2);
        for (int i = first; i < arguments.Count; i += 2)
            fields.Add(arguments[i], arguments[i + 1]);
        ByteWriter? producers =
            options.ProducerAt > 0 ? IdempotencyCommands.EncodeProducersAfterAdd(context, stream, options, id) : null;
        var edit = new StreamEdit(stream) { Producers = producers };
        int blockEntriesMax = context.Options.Commands.StreamBlockEntriesMax;
        edit.Add(id, fields, blockEntriesMax);
        if (Trim(context, stream, ref edit, options, out CommandProgress progress) > 0)
            context.NextEvent = TrimEvent;
        context.Store(edit);
        if (progress.TryForget())
            edit.References?.Dispose();
        producers?.Dispose();
        FreeList<NewStreamFields>.Return(fields);
        context.Reply.Id(id);
    }

    private static bool CheckTrim(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = TrimOptions.TryParse(request.Arguments, isAdd: false, out TrimOptions options);
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty && CheckLevel(request, options, reply);
    }

    private static void OnTrim(ref WriteContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        TrimOptions.TryParse(context.Arguments, isAdd: false, out TrimOptions options);
        var edit = new StreamEdit(stream);
        int removed = Trim(context, stream, ref edit, options, out CommandProgress progress);
        if (removed > 0)
            context.Store(edit);
        if (progress.TryForget())
            edit.References?.Dispose();
        context.Reply.Integer(removed);
    }

    /// <summary>Applies the trimming options, if any, and returns the number of removed entries.</summary>
    private static int Trim(
        scoped in WriteContext context, scoped in StreamView stream, scoped ref StreamEdit edit,
        scoped in TrimOptions options, out CommandProgress progress)
    {
        progress = CommandProgress.None;
        if (options.TrimFor(context.Options.Commands.StreamBlockEntriesMax) is not { } trim)
            return 0;
        if (options.Policy is not { } policy || policy == ReferencePolicy.Keep)
            return edit.Trim(trim);
        progress = context.IsLive ? CommandProgress.Of(context.Row) : progress;
        return edit.Trim(trim, stream, policy, progress);
    }

    private static void OnDelete(ref WriteContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        if (context.IsLive && !StreamIdText.AreIds(context.Arguments, 2, context.Reply))
            return;
        StreamId[] ids = new StreamId[context.IsLive ? context.Arguments.Count - 2 : 0];
        for (int i = 0; i < ids.Length; i++)
            ids[i] = StreamIdText.Parse(context.Arguments[i + 2]);
        var edit = new StreamEdit(stream);
        int removed = edit.Remove(ids);
        if (removed > 0)
            context.Store(edit);
        context.Reply.Integer(removed);
    }

    private static void OnLength(in ReadContext context)
    {
        if (context.TryStream(out StreamView stream))
            context.Reply.Integer(stream.Count);
    }

    private struct LastIdOptions
    {
        public StreamId LastId, RemovedId;
        public long Added; // ENTRIESADDED, or -1 to keep the current value
    }

    private static bool CheckSetId(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = TryParse(request.Arguments, out _);
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty;
    }

    private static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, out LastIdOptions options)
    {
        options = new LastIdOptions { Added = -1 };
        if (!StreamIdText.TryParse(arguments[2], 0, out options.LastId))
            return StreamIdText.InvalidIdError;
        for (int i = 3; i < arguments.Count; i += 2)
        {
            bool isAdded = arguments[i].Is("ENTRIESADDED"u8);
            if (i + 1 == arguments.Count || !(isAdded || arguments[i].Is("MAXDELETEDID"u8)))
                return CommandErrors.Syntax;
            if (isAdded && !ArgumentText.TryInteger(arguments[i + 1], out options.Added))
                return CommandErrors.NotInteger;
            if (isAdded && options.Added < 0)
                return "ERR entries_added must be positive"u8;
            if (!isAdded && !StreamIdText.TryParse(arguments[i + 1], 0, out options.RemovedId))
                return StreamIdText.InvalidIdError;
            if (!isAdded && options.LastId < options.RemovedId)
                return "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"u8;
        }
        return default;
    }

    private static void OnSetId(ref WriteContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        TryParse(context.Arguments, out LastIdOptions options);
        if (!context.IsLive)
            context.Reply.Error(CommandErrors.NoSuchKey);
        else if (options.LastId < stream.MaxDeletedId)
            context.Reply.Error("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id"u8);
        else if (stream.HasAfter(options.LastId))
            context.Reply.Error("ERR The ID specified in XSETID is smaller than the target stream top item"u8);
        else if (options.Added >= 0 && stream.Count > options.Added)
            context.Reply.Error("ERR The entries_added specified in XSETID is smaller than the target stream length"u8);
        else
        {
            var edit = new StreamEdit(stream) { LastId = options.LastId };
            if (options.Added >= 0)
                edit.EntriesAdded = options.Added;
            if (options.RemovedId != StreamId.Zero)
                edit.MaxDeletedId = options.RemovedId;
            context.Store(edit);
            context.Reply.Ok();
        }
    }
}
