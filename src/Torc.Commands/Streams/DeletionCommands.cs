using Torc.Core.Maps;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>XDELEX and XACKDEL, which delete stream entries under a <see cref="ReferencePolicy"/>.</summary>
internal static class DeletionCommands
{
    public const string Policies = "[KEEPREF | DELREF | ACKED]";

    private const int GroupAt = 2;
    private const int NotFound = -1, Deleted = 1, StillReferenced = 2;

    private static readonly byte DeletedEvent = KeyEvents.Find("xdel");

    public static IEnumerable<CommandSpec> Specs =>
    [
        EntryCommands.Family.Update("xdelex", -5, "8.2.0", $"key {Policies} IDS numids id [id ...]",
            static (ref WriteContext context) => OnDelete(ref context, acknowledges: false), "RW delete",
            "Deletes stream entries. DELREF also removes them from every group's pending entries, and ACKED deletes "
                + "only entries that every group has acknowledged.",
            usesMemory: false) with { MinClusterLevel = ClusterLevel.Redis8 },
        EntryCommands.Family.Update("xackdel", -6, "8.2.0", $"key group {Policies} IDS numids id [id ...]",
            static (ref WriteContext context) => OnDelete(ref context, acknowledges: true), "RW update delete",
            "Acknowledges pending entries of a group, and then deletes them as XDELEX does.",
            usesMemory: false) with { MinClusterLevel = ClusterLevel.Redis8 },
    ];

    private struct Options
    {
        public ReferencePolicy? Policy;
        public int IdsAt, IdCount;
    }

    public static ReferencePolicy? PolicyOf(ReadOnlySpan<byte> word) =>
        word.Is("KEEPREF"u8) ? ReferencePolicy.Keep
        : word.Is("DELREF"u8) ? ReferencePolicy.Delete
        : word.Is("ACKED"u8) ? ReferencePolicy.OnlyAcknowledged
        : null;

    private static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, int first, out Options options)
    {
        options = default;
        for (int at = first; at < arguments.Count; at++)
        {
            if (options.Policy is null && PolicyOf(arguments[at]) is { } policy)
            {
                options.Policy = policy;
                continue;
            }
            if (!arguments[at].Is("IDS"u8) || ++at == arguments.Count)
                return CommandErrors.Syntax;
            if (!ArgumentText.TryInteger(arguments[at], out long count) || count < 1)
                return "ERR Number of IDs must be a positive integer"u8;
            if (count >= arguments.Count - at)
                return "ERR The `numids` parameter must match the number of arguments"u8;
            options.IdsAt = at + 1;
            options.IdCount = (int)count;
            at += options.IdCount;
        }
        return options.IdsAt == 0 ? "ERR IDS option is required"u8 : default;
    }

    private static void OnDelete(ref WriteContext context, bool acknowledges)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        CommandBuffer arguments = context.Arguments;
        ReadOnlySpan<byte> error = TryParse(arguments, acknowledges ? GroupAt + 1 : GroupAt, out Options options);
        if (!error.IsEmpty)
        {
            context.Reply.Error(error);
        }
        else if (!context.IsLive || (acknowledges && !stream.GroupList.MoveTo(arguments[GroupAt])))
        {
            context.Reply.ArrayHeader(options.IdCount);
            for (int i = 0; i < options.IdCount; i++)
                context.Reply.Integer(NotFound);
        }
        else if (StreamIdText.ParseAll(arguments, options.IdsAt, options.IdCount, context.Reply) is { } ids)
        {
            Delete(ref context, stream, ids, options.Policy ?? ReferencePolicy.Keep, acknowledges);
        }
    }

    private static void Delete(
        ref WriteContext context, in StreamView stream, StreamId[] ids, ReferencePolicy policy, bool acknowledges)
    {
        using var references = new GroupReferences(stream, policy);
        var finder = new StreamFinder(stream);
        var deleted = new SortedSet<StreamId>();
        context.Reply.ArrayHeader(ids.Length);
        foreach (StreamId id in ids)
        {
            if (acknowledges && !references.Acknowledge(context.Arguments[GroupAt], id))
                context.Reply.Integer(NotFound);
            else if (!references.PrepareDeletion(id))
                context.Reply.Integer(StillReferenced);
            else if (finder.TryFind(id, out _) && deleted.Add(id))
                context.Reply.Integer(Deleted);
            else
                context.Reply.Integer(acknowledges ? Deleted : NotFound);
        }
        var edit = new StreamEdit(stream) { References = references };
        if (edit.Remove([.. deleted]) > 0)
            context.Event = DeletedEvent;
        if (deleted.Count > 0 || references.IsChanged)
            context.Store(edit);
    }
}
