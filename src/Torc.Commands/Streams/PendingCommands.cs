using Torc.Commands.Collections;
using Torc.Core.Rows.Steps;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>XACK and XPENDING, which work on entries that were delivered but not yet acknowledged.</summary>
internal static class PendingCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        EntryCommands.Family.Update("xack", -4, "5.0.0", "key group id [id ...]", OnAcknowledge, "RW update",
            "Marks pending entries of a group as processed, and returns how many were pending.",
            usesMemory: false) with { ChangesOnlyGroups = true },
        EntryCommands.Family.Read("xpending", -3, "5.0.0", "key group [[IDLE min-idle-time] start end count [consumer]]", OnPending,
            "Summarizes or lists the entries that a group has delivered but that are not yet acknowledged.",
            tips: CommandTips.Nondeterministic, check: Check),
        ReleaseCommand.Spec,
    ];

    private struct Options
    {
        public StreamId From, To;
        public long IdleMs;
        public long Count; // -1 requests the summary form
        public int ConsumerAt;
    }

    private static void OnAcknowledge(ref WriteContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        CommandBuffer arguments = context.Arguments;
        if (GroupAccess.Find(stream, arguments[2]) is not { } group)
        {
            context.Reply.Integer(0);
            return;
        }
        if (StreamIdText.AreIds(arguments, 3, context.Reply))
        {
            int acknowledged = 0;
            for (int i = 3; i < arguments.Count; i++)
                acknowledged += group.RemovePending(StreamIdText.Parse(arguments[i])) ? 1 : 0;
            if (acknowledged > 0)
                GroupAccess.Store(ref context, stream, arguments[2], group);
            context.Reply.Integer(acknowledged);
        }
        group.Dispose();
    }

    private static bool Check(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = TryParse(request.Arguments, out _);
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty;
    }

    private static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, out Options options)
    {
        options = new Options { Count = -1 };
        if (arguments.Count == 3)
            return default;
        if (arguments.Count is < 6 or > 9)
            return CommandErrors.Syntax;
        int at = 3;
        if (arguments[3].Is("IDLE"u8))
        {
            if (!ArgumentText.TryInteger(arguments[4], out options.IdleMs))
                return CommandErrors.NotInteger;
            if (arguments.Count < 8)
                return CommandErrors.Syntax;
            at += 2;
        }
        if (!ArgumentText.TryInteger(arguments[at + 2], out long count))
            return CommandErrors.NotInteger;
        options.Count = Math.Max(count, 0);
        options.ConsumerAt = at + 3 < arguments.Count ? at + 3 : 0;
        ReadOnlySpan<byte> error = StreamIdText.TryParseBound(arguments[at], isStart: true, out options.From);
        return error.IsEmpty ? StreamIdText.TryParseBound(arguments[at + 1], isStart: false, out options.To) : error;
    }

    private static void OnPending(in ReadContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        TryParse(context.Arguments, out Options options);
        if (GroupAccess.Find(stream, context.Arguments[2]) is not { } group)
        {
            context.Reply.NoGroup(context.Request.Key, context.Arguments[2]);
            return;
        }
        if (options.Count < 0)
            AnswerSummary(context, group);
        else
            AnswerRange(context, group, options);
        group.Dispose();
    }

    private static void AnswerSummary(in ReadContext context, StreamGroup group)
    {
        context.Reply.ArrayHeader(4);
        context.Reply.Integer(group.PendingCount);
        if (group.PendingCount == 0)
        {
            context.Reply.Null(context.Request.Protocol);
            context.Reply.Null(context.Request.Protocol);
            context.Reply.NullArray(context.Request.Protocol);
            return;
        }
        context.Reply.Id(group.FirstPending!.Value.Id);
        context.Reply.Id(group.LastPending!.Value.Id);
        int consumersWithPending = 0;
        foreach (ref readonly StreamConsumer consumer in group.Consumers)
            consumersWithPending += consumer.Pending > 0 ? 1 : 0;
        context.Reply.ArrayHeader(consumersWithPending);
        foreach (int index in group.ConsumersByName())
        {
            if (group.Consumers[index].Pending == 0)
                continue;
            context.Reply.ArrayHeader(2);
            context.Reply.Bulk(group.NameOf(index));
            context.Reply.BulkInteger(group.Consumers[index].Pending);
        }
    }

    private static void AnswerRange(in ReadContext context, StreamGroup group, in Options options)
    {
        int? consumer = options.ConsumerAt == 0 ? null : group.FindConsumer(context.Arguments[options.ConsumerAt]);
        long nowMs = context.Now.WallMs;
        IEnumerable<PendingEntry> found = consumer < 0 ? [] : IdleSearch.Find(
            group, (options.From, options.To), consumer, (options.IdleMs, nowMs),
            (int)Math.Min(options.Count, int.MaxValue),
            options.IdleMs > 0 ? CommandProgress.Of(context.Row) : CommandProgress.None);
        int start = context.Reply.Length, count = found.Count();
        context.Reply.ArrayHeader(count);
        foreach (PendingEntry entry in found.Take(count))
        {
            context.Reply.ArrayHeader(4);
            context.Reply.Id(entry.Id);
            context.Reply.Bulk(group.OwnerOf(entry));
            context.Reply.Integer(entry.IdleMs(nowMs));
            context.Reply.Integer(entry.Deliveries);
            if (ReplyLimit.FailIfExceeded(context.Reply, start))
                return;
        }
    }
}
