using Torc.Commands.Collections;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>
/// XREADGROUP on one key. Deliveries are recorded in the stream by the same atomic read-modify-write, so no entry is
/// delivered twice or skipped, whichever node runs the command.
/// </summary>
internal static class GroupReading
{
    /// <summary>The suffix of XREADGROUP's error for a missing group.</summary>
    public const string NoGroupSuffix = " in XREADGROUP with GROUP option";

    private const string MeaninglessIdText =
        " ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying "
        + "a proper ID, or use the > ID to get new messages. The ";

    public static void OnRead(ref WriteContext context)
    {
        context.CountsHitOrMiss = true;
        FeedGapCheck gaps = FeedGapCheck.Of(context);
        if (!context.TryStream(out StreamView stream) || gaps.RefusesDroppedFeed())
            return;
        CommandBuffer arguments = context.Arguments;
        ReadOptions.TryParse(arguments, out ReadOptions options);
        ReadOnlySpan<byte> name = arguments[options.GroupAt];
        if (GroupAccess.Find(stream, name) is not { } group)
        {
            context.Reply.NoGroup(arguments[options.KeysAt], name, NoGroupSuffix);
            return;
        }
        bool claims = options.ClaimIdleMs is not null;
        if (TryParseAfter(arguments[options.KeysAt + 1], context.Reply, out StreamId after)
            && !gaps.RefusesGroupRead(group, arguments[options.GroupAt + 1], after, claims, stream))
        {
            long nowMs = context.Now.WallMs;
            int consumersBefore = group.Consumers.Length;
            bool consumerChanged = GroupAccess.TouchConsumer(ref context, group, arguments[options.GroupAt + 1], nowMs, out int consumer);
            bool? delivered = after == StreamId.Max
                ? DeliverNew(context.Request, context.Reply, stream, group, consumer, options, nowMs)
                : Redeliver(context.Request, context.Reply, stream, group, consumer, options, after, nowMs);
            bool deliversNew = after == StreamId.Max && delivered is true;
            // As in Redis, INFO does not count a write that only updates times or delivery counts.
            context.IsBookkeeping = !deliversNew && group.Consumers.Length == consumersBefore;
            if (delivered is true || (consumerChanged && delivered is false))
                GroupAccess.Store(ref context, stream, name, group);
        }
        group.Dispose();
    }

    /// <summary>
    /// Parses the ID argument. <c>&gt;</c> asks for new entries, and becomes the highest possible ID. Any other ID asks
    /// for the consumer's pending entries after it.
    /// </summary>
    public static bool TryParseAfter(ReadOnlySpan<byte> text, ByteWriter reply, out StreamId after)
    {
        after = StreamId.Max;
        if (text.SequenceEqual(">"u8) || StreamIdText.TryParse(text, 0, out after))
            return true;
        if (text.Length == 1 && text[0] is (byte)'$' or (byte)'+')
            reply.Error($"ERR The {(char)text[0]}{MeaninglessIdText}{(char)text[0]} ID would just return an empty result set.");
        else
            reply.Error(StreamIdText.InvalidIdError);
        return false;
    }

    /// <returns>
    /// Whether any entry was delivered, or null if the reply exceeded the size limit and became an error.
    /// </returns>
    private static bool? DeliverNew(Request request, ByteWriter reply, in StreamView stream, StreamGroup group, int consumer, in ReadOptions options, long nowMs)
    {
        int countMax = StreamReplies.LimitOf(options.Count);
        PendingEntry[] idle = options.ClaimIdleMs is { } idleMs ? FindIdle(stream, group, idleMs, countMax, nowMs) : [];
        bool hasNew = stream.HasAfter(group.LastId);
        if (!hasNew && idle.Length == 0)
        {
            reply.NullArray(request.Protocol);
            return false;
        }
        int start = reply.Length;
        ReadCommands.BeginAnswer(request, reply, options);
        StreamEntries entries = stream.Entries(group.LastId.Next, StreamId.Max);
        int count = hasNew ? entries.CountUpTo(countMax - idle.Length) : 0;
        if (!options.IsNoAck)
            MakeRoom(group, entries, count);
        var progress = new StreamProgress(stream);
        reply.ArrayHeader(idle.Length + count);
        foreach (PendingEntry pending in idle)
        {
            StreamEntries entry = stream.Entries(pending.Id, pending.Id);
            entry.MoveNext();
            reply.Entry(entry.Id, entry.Fields, Math.Max(nowMs - pending.DeliveredMs, 0), pending.Deliveries);
            if (ReplyLimit.FailIfExceeded(reply, start))
                return null;
            group.Assign(pending.Id, consumer, nowMs, pending.NextDeliveryCount);
            group.Consumers[consumer].ActiveMs = nowMs;
        }
        while (count-- > 0 && entries.MoveNext())
        {
            if (options.ClaimIdleMs is null)
                reply.Entry(entries.Id, entries.Fields);
            else
                reply.Entry(entries.Id, entries.Fields, idleMs: 0, deliveries: 0);
            if (ReplyLimit.FailIfExceeded(reply, start))
                return null;
            progress.Advance(group, entries.Id);
            if (options.IsNoAck)
                continue;
            group.Assign(entries.Id, consumer, nowMs, deliveries: 1);
            group.Consumers[consumer].ActiveMs = nowMs;
        }
        return true;
    }

    /// <summary>
    /// Finds the entries that CLAIM takes over: first those released by XNACK, and then those that have been idle
    /// longest.
    /// </summary>
    private static PendingEntry[] FindIdle(
        in StreamView stream, StreamGroup group, long idleMs, int countMax, long nowMs)
    {
        var finder = new StreamFinder(stream);
        List<PendingEntry> found = [];
        foreach (PendingEntry entry in group.IdleEntries(idleMs, nowMs))
        {
            if (found.Count == countMax)
                break;
            if (finder.TryFind(entry.Id, out _))
                found.Add(entry);
        }
        return [.. found];
    }

    /// <summary>
    /// Reserves positions in the sorted pending list for the new entries. They can normally be appended, except after
    /// XGROUP SETID has moved the group back.
    /// </summary>
    private static void MakeRoom(StreamGroup group, StreamEntries entries, int count)
    {
        if (group.CanAppendAfter(group.LastId))
            return;
        StreamId[] ids = new StreamId[count];
        for (int i = 0; i < count && entries.MoveNext(); i++)
            ids[i] = entries.Id;
        group.ReserveSlots(ids);
    }

    /// <summary>
    /// Redelivers the consumer's unacknowledged entries, with only the ID for a deleted entry. Returns whether the
    /// group changed, or null if the reply became too long.
    /// </summary>
    private static bool? Redeliver(
        Request request, ByteWriter reply, in StreamView stream, StreamGroup group, int consumer,
        in ReadOptions options, StreamId after, long nowMs)
    {
        int start = reply.Length;
        ReadCommands.BeginAnswer(request, reply, options);
        IEnumerable<PendingEntry> history =
            group.PendingFrom(after.Next, consumer).Take(StreamReplies.LimitOf(options.Count));
        reply.ArrayHeader(history.Count());
        var finder = new StreamFinder(stream);
        bool isChanged = false;
        foreach (PendingEntry entry in history)
        {
            if (finder.TryFind(entry.Id, out StreamEntries found))
            {
                reply.Entry(found.Id, found.Fields);
                group.Assign(entry.Id, consumer, nowMs, entry.NextDeliveryCount);
                isChanged = true;
                if (ReplyLimit.FailIfExceeded(reply, start))
                    return null;
                continue;
            }
            reply.ArrayHeader(2);
            reply.Id(entry.Id);
            reply.NullArray(request.Protocol);
        }
        return isChanged;
    }
}
