using System.Text;
using Torc.Commands.Collections;
using Torc.Commands.Dumps;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>XCLAIM and XAUTOCLAIM, which transfer idle pending entries to another consumer.</summary>
internal static class ClaimCommands
{
    private const int IdsAt = 5;
    // CountMax is Redis's limit for COUNT.
    private const long CountDefault = 100, CountMax = long.MaxValue / 16;

    /// <summary>XAUTOCLAIM scans at most COUNT times this many pending entries.</summary>
    private const long ScanFactor = 10;

    public static IEnumerable<CommandSpec> Specs =>
    [
        EntryCommands.Family.Update("xclaim", -6, "5.0.0",
            "key group consumer min-idle-time id [id ...] [IDLE milliseconds] [TIME unix-time-milliseconds] "
                + "[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID last-id] [KEEPREF]",
            OnClaim, "RW update",
            "Reassigns the given pending entries to a consumer, if they have been idle for long enough. KEEPREF is for "
                + "`torc import`.",
            usesMemory: false, tips: CommandTips.Nondeterministic) with { ChangesOnlyGroups = true },
        EntryCommands.Family.Update("xautoclaim", -6, "6.2.0", "key group consumer min-idle-time start [COUNT count] [JUSTID]", OnAutoClaim, "RW delete",
            "Scans a group's pending entries from an ID, reassigns the idle ones to a consumer, and returns the ID to "
                + "continue from.",
            usesMemory: false, tips: CommandTips.Nondeterministic, check: CheckAutoClaim) with { ChangesOnlyGroups = true },
    ];

    private struct Options
    {
        public int IdsEnd; // the argument position after the last ID
        public long IdleMs;
        public long? DeliveredMs;
        public long Deliveries; // RETRYCOUNT, or -1 to increment the delivery count as usual
        public bool Forces, IdsOnly, KeepsDeleted;
        public StreamId LastId;
    }

    /// <summary>
    /// Returns the arguments of an XCLAIM that has the same effect at any later time as an XCLAIM or XAUTOCLAIM that
    /// has just succeeded.
    /// </summary>
    /// <param name="request">The command.</param>
    /// <param name="before">The stream before the command.</param>
    /// <param name="nowMs">The time at which the command ran.</param>
    public static List<byte[]> ArgumentsForReplay(Request request, in StreamView before, long nowMs)
    {
        CommandBuffer arguments = request.Arguments;
        using StreamGroup group = GroupAccess.Find(before, arguments[2])!;
        List<StreamId> ids = [];
        List<byte[]> rest = ["TIME"u8.ToArray(), DumpReader.ToDecimalBytes(nowMs)];
        if (request.Spec.Name == "xautoclaim")
        {
            TryParse(arguments, out AutoOptions scan);
            int consumer = group.FindConsumer(arguments[3]) is >= 0 and int known
                ? known
                : group.AddConsumer(arguments[3], nowMs);
            List<StreamId> deleted = [];
            Claim(before, group, consumer, scan, nowMs, ids, deleted);
            ids.AddRange(deleted);
            if (scan.IdsOnly)
                rest.Add("JUSTID"u8.ToArray());
        }
        else
        {
            TryParse(arguments, nowMs, out Options options);
            var finder = new StreamFinder(before);
            for (int at = IdsAt; at < options.IdsEnd; at++)
            {
                StreamId id = StreamIdText.Parse(arguments[at]);
                if (group.FindPending(id)?.IsIdleFor(options.IdleMs, nowMs) != false || !finder.TryFind(id, out _))
                    ids.Add(id);
            }
            for (int at = options.IdsEnd; at < arguments.Count; at++)
                rest.Add(arguments[at].ToArray());
        }
        // XCLAIM needs an ID even if it only creates the consumer, and no entry has the ID 0-0.
        return
        [
            arguments[1].ToArray(), arguments[2].ToArray(), arguments[3].ToArray(), "0"u8.ToArray(),
            .. ids.DefaultIfEmpty(StreamId.Zero).Select(static id => Encoding.ASCII.GetBytes(id.ToString())), .. rest,
        ];
    }

    private static string? TryParse(CommandBuffer arguments, long nowMs, out Options options)
    {
        options = new Options { IdsEnd = IdsAt, Deliveries = -1 };
        if (!ArgumentText.TryInteger(arguments[4], out options.IdleMs))
            return "ERR Invalid min-idle-time argument for XCLAIM";
        while (options.IdsEnd < arguments.Count && StreamIdText.TryParse(arguments[options.IdsEnd], 0, out _))
            options.IdsEnd++;
        for (int i = options.IdsEnd; i < arguments.Count; i++)
        {
            ReadOnlySpan<byte> word = arguments[i];
            bool hasMore = i + 1 < arguments.Count;
            if (word.Is("FORCE"u8))
                options.Forces = true;
            else if (word.Is("JUSTID"u8))
                options.IdsOnly = true;
            else if (word.Is("KEEPREF"u8))
                options.KeepsDeleted = true;
            else if (hasMore && word.Is("LASTID"u8))
            {
                if (!StreamIdText.TryParse(arguments[++i], 0, out options.LastId))
                    return StreamIdText.InvalidIdError.Text();
            }
            else if (hasMore && (word.Is("IDLE"u8) || word.Is("TIME"u8) || word.Is("RETRYCOUNT"u8)))
            {
                if (!ArgumentText.TryInteger(arguments[++i], out long number))
                    return $"ERR Invalid {word.Text().ToUpperInvariant()} option argument for XCLAIM";
                if (word.Is("RETRYCOUNT"u8))
                    options.Deliveries = number;
                else
                    options.DeliveredMs = word.Is("IDLE"u8) ? unchecked(nowMs - number) : number;
            }
            else
            {
                return $"ERR Unrecognized XCLAIM option '{GroupAccess.DisplayText(word)}'";
            }
        }
        return null;
    }

    private static void OnClaim(ref WriteContext context)
    {
        context.CountsHitOrMiss = true;
        if (!context.TryStream(out StreamView stream))
            return;
        CommandBuffer arguments = context.Arguments;
        if (GroupAccess.Find(stream, arguments[2]) is not { } group)
        {
            context.Reply.NoGroup(arguments[1], arguments[2]);
            return;
        }
        long nowMs = context.Now.WallMs;
        if (TryParse(arguments, nowMs, out Options options) is { } error)
        {
            context.Reply.Error(error);
        }
        else if (!RefusesTrimmed(context, stream, group, options))
        {
            bool isChanged = GroupAccess.TouchConsumer(ref context, group, arguments[3], nowMs, out int consumer);
            if (options.LastId > group.LastId)
            {
                group.LastId = options.LastId;
                isChanged = true;
            }
            long before = group.PendingCount;
            List<StreamId> claimed = Claim(arguments, stream, group, consumer, options, nowMs);
            bool replyFits = TryAnswer(context, stream, claimed, options.IdsOnly, context.Reply.Length);
            if (replyFits && (isChanged || claimed.Count > 0 || group.PendingCount != before))
                GroupAccess.Store(ref context, stream, arguments[2], group);
        }
        group.Dispose();
    }

    /// <summary>
    /// On a change feed's stream, writes an error and returns true if a claimed entry has been trimmed.
    /// </summary>
    private static bool RefusesTrimmed(
        in WriteContext context, in StreamView stream, StreamGroup group, in Options options)
    {
        FeedGapCheck gaps = FeedGapCheck.Of(context);
        for (int at = IdsAt; at < options.IdsEnd && stream.MaxDeletedId != StreamId.Zero; at++)
        {
            StreamId id = StreamIdText.Parse(context.Arguments[at]);
            if (gaps.RefusesTrimmedPending(group, id, id, stream))
                return true;
        }
        return false;
    }

    /// <summary>Also removes the pending entries that were deleted from the stream, unless KEEPREF is given.</summary>
    private static List<StreamId> Claim(CommandBuffer arguments, in StreamView stream, StreamGroup group, int consumer, in Options options, long nowMs)
    {
        var claimed = new List<StreamId>();
        var finder = new StreamFinder(stream);
        StreamId[] ids = new StreamId[options.IdsEnd - IdsAt];
        for (int i = 0; i < ids.Length; i++)
            ids[i] = StreamIdText.Parse(arguments[IdsAt + i]);
        if (options.Forces)
            group.ReserveSlots([.. ids]);
        long deliveredMs = options.DeliveredMs is { } given && given >= 0 && given <= nowMs ? given : nowMs;
        foreach (StreamId id in ids)
        {
            PendingEntry? pending = group.FindPending(id);
            if (!finder.TryFind(id, out _) && !(options.KeepsDeleted && pending is not null))
            {
                group.RemovePending(id);
                continue;
            }
            if (!(pending?.IsIdleFor(options.IdleMs, nowMs) ?? options.Forces))
                continue;
            PendingEntry entry = pending ?? new PendingEntry { Deliveries = 1 };
            long deliveries = options.IdsOnly ? entry.Deliveries : entry.NextDeliveryCount;
            group.Assign(id, consumer, deliveredMs, options.Deliveries >= 0 ? options.Deliveries : deliveries);
            group.Consumers[consumer].ActiveMs = nowMs;
            claimed.Add(id);
        }
        return claimed;
    }

    /// <summary>
    /// Writes the entries or their IDs. Returns false if the reply exceeded the size limit and became an error, in
    /// which case the caller must not store its changes.
    /// </summary>
    private static bool TryAnswer(
        in WriteContext context, in StreamView stream, List<StreamId> ids, bool idsOnly, int start)
    {
        ByteWriter reply = context.Reply;
        var finder = new StreamFinder(stream);
        reply.ArrayHeader(ids.Count);
        foreach (StreamId id in ids)
        {
            if (idsOnly)
                reply.Id(id);
            else if (finder.TryFind(id, out StreamEntries entry))
                reply.Entry(id, entry.Fields);
            else
                reply.Null(context.Request.Protocol);
            if (ReplyLimit.FailIfExceeded(reply, start))
                return false;
        }
        return true;
    }

    private static bool CheckAutoClaim(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = TryParse(request.Arguments, out _);
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty;
    }

    private struct AutoOptions
    {
        public long IdleMs, Count;
        public StreamId From;
        public bool IdsOnly;
    }

    private static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, out AutoOptions options)
    {
        options = new AutoOptions { Count = CountDefault };
        if (!ArgumentText.TryInteger(arguments[4], out options.IdleMs))
            return "ERR Invalid min-idle-time argument for XAUTOCLAIM"u8;
        ReadOnlySpan<byte> error = StreamIdText.TryParseBound(arguments[5], isStart: true, out options.From);
        for (int i = 6; i < arguments.Count && error.IsEmpty; i++)
        {
            if (arguments[i].Is("JUSTID"u8))
                options.IdsOnly = true;
            else if (i + 1 == arguments.Count || !arguments[i].Is("COUNT"u8))
                error = CommandErrors.Syntax;
            else if (!ArgumentText.TryInteger(arguments[++i], out options.Count) || options.Count is < 1 or > CountMax)
                error = "ERR COUNT must be > 0"u8;
        }
        return error;
    }

    private static void OnAutoClaim(ref WriteContext context)
    {
        context.CountsHitOrMiss = true;
        if (!context.TryStream(out StreamView stream))
            return;
        CommandBuffer arguments = context.Arguments;
        TryParse(arguments, out AutoOptions options);
        if (GroupAccess.Find(stream, arguments[2]) is not { } group)
        {
            context.Reply.NoGroup(arguments[1], arguments[2]);
            return;
        }
        if (FeedGapCheck.Of(context).RefusesTrimmedPending(group, options.From, StreamId.Max, stream))
        {
            group.Dispose();
            return;
        }
        bool isChanged = GroupAccess.TouchConsumer(ref context, group, arguments[3], context.Now.WallMs, out int consumer);
        List<StreamId> claimed = [], deleted = [];
        StreamId next = Claim(stream, group, consumer, options, context.Now.WallMs, claimed, deleted);
        int start = context.Reply.Length;
        context.Reply.ArrayHeader(3);
        context.Reply.Id(next);
        bool replyFits = TryAnswer(context, stream, claimed, options.IdsOnly, start)
            && TryAnswer(context, stream, deleted, idsOnly: true, start);
        if (replyFits && (isChanged || claimed.Count + deleted.Count > 0))
            GroupAccess.Store(ref context, stream, arguments[2], group);
        group.Dispose();
    }

    /// <returns>The ID at which the next scan continues, or 0-0 if the scan is complete.</returns>
    private static StreamId Claim(
        in StreamView stream, StreamGroup group, int consumer, in AutoOptions options, long nowMs,
        List<StreamId> claimed, List<StreamId> deleted)
    {
        var finder = new StreamFinder(stream);
        long attempts = options.Count * ScanFactor;
        foreach (PendingEntry entry in group.PendingFrom(options.From))
        {
            if (attempts-- == 0 || claimed.Count + deleted.Count == options.Count)
                return entry.Id;
            if (!finder.TryFind(entry.Id, out _))
            {
                deleted.Add(entry.Id);
                group.RemovePending(entry.Id);
                continue;
            }
            if (!entry.IsIdleFor(options.IdleMs, nowMs))
                continue;
            group.Assign(entry.Id, consumer, nowMs, options.IdsOnly ? entry.Deliveries : entry.NextDeliveryCount);
            group.Consumers[consumer].ActiveMs = nowMs;
            claimed.Add(entry.Id);
        }
        return StreamId.Zero;
    }
}
