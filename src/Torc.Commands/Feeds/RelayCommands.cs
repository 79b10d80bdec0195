using Torc.Commands.Streams;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds.Relay;
using Torc.Protocols.Resp;

namespace Torc.Commands.Feeds;

/// <summary>
/// The handlers of <see cref="RelaySteps"/>. A write first records its change feed entry in the key's outbox, a hidden
/// list. The relay then uses these commands to move the entries to the feed's stream.
/// </summary>
internal static class RelayCommands
{
    private const string Since = "1.0.0";

    /// <summary>Keeps the number of entries in a paged stream below 2^31.</summary>
    private const long PagedBytesMax = 32L << 30;

    public static IEnumerable<CommandSpec> Specs => new[]
    {
        EntryCommands.Family.Read(RelaySteps.Peek, 3, Since, "", OnPeek, "Reads the oldest entries of an outbox."),
        EntryCommands.Family.Update(
            RelaySteps.Trim, 4, Since, "", OnTrim, "RW delete", "Applies a feed's retention limits.", usesMemory: false),
        EntryCommands.Family.Update(
            RelaySteps.Append, 4, Since, "", OnAppend, "RW insert", "Appends entries to a feed's stream."),
        EntryCommands.Family.Plan(
            RelaySteps.Move, -4, Since, "", static () => new RelayPlan(), KeyPositions.One, ["RW insert"],
            "Moves entries from outboxes to a feed's stream.", isWrite: true) with { IsTransaction = static _ => true },
        EntryCommands.Family.Read(
            FeedInfoPlan.StreamInfo, 2, Since, "", FeedInfoPlan.OnStreamInfo, "Describes a feed's stream."),
    }.Select(static spec => spec with { Flags = spec.Flags | CommandFlags.Internal, MinClusterLevel = ClusterLevel.Feeds });

    private static void OnPeek(in ReadContext context)
    {
        if (!context.TryElements(RowKind.List, out ElementReader outbox))
            return;
        long bytesMax = (long)NumberArgument.At(context.Arguments, 2);
        using ByteWriter entries = ByteWriter.Small();
        int count = 0;
        bool hasMore = outbox.MoveNext();
        for (; hasMore && (count == 0 || entries.Length + outbox.Name.Length <= bytesMax); count++)
        {
            entries.WriteBlob(outbox.Name);
            hasMore = outbox.MoveNext();
        }
        context.Reply.ArrayHeader(3);
        context.Reply.Integer(count);
        context.Reply.Integer(hasMore ? 1 : 0);
        context.Reply.Bulk(entries.Written);
    }

    private static void OnTrim(ref WriteContext context)
    {
        context.IsBookkeeping = true; // INFO does not count this write as a change
        if (FindFeed(context) is not { } feed || !context.TryStream(out StreamView stream))
            return;
        var edit = new StreamEdit(stream);
        long oldestMs = context.Now.EarliestMs - (feed.MaxAgeSeconds * 1_000);
        long bytesMax = BytesMaxOf(feed, context) - (long)NumberArgument.At(context.Arguments, 3);
        int removed = 0;
        if (!context.IsLive)
        {
            // All replicas have lost the stream. Mark all earlier IDs as deleted, so that consumers see the gap.
            edit.LastId = new StreamId((ulong)Math.Max(context.Now.WallMs, feed.StartMs + 1), 0);
            edit.MaxDeletedId = edit.LastId;
            context.Store(edit);
        }
        else if (FeedStream.FindLastToTrim(stream, oldestMs, bytesMax) is { } last)
        {
            removed = edit.Trim(new StreamTrim(null, last.Next, ByWholeBlocks: false, RemovedMax: 0));
            edit.MaxDeletedId = last;
            context.Store(edit);
        }
        context.Reply.Integer(removed);
    }

    /// <summary>
    /// Returns a stream's retention limit in bytes. It stays below the maximum row size, because a full row would block
    /// both the feed and its consumer groups.
    /// </summary>
    private static long BytesMaxOf(FeedDefinition feed, in WriteContext context) =>
        Math.Min(feed.MaxBytes / feed.Streams, context.IsPaged ? PagedBytesMax : context.RowBytesMax / 4L * 3);

    private static void OnAppend(ref WriteContext context)
    {
        context.IsBookkeeping = true;
        if (FindFeed(context) is null || !context.TryStream(out StreamView stream))
            return;
        if (!context.IsLive)
        {
            context.Reply.Error(CommandErrors.NoSuchKey);
            return;
        }
        using var patch = new ByteWriter(context.Arguments[3].Length);
        FeedStream.WriteAppend(stream, context.Arguments[3], context.Now.WallMs, patch);
        context.Patch(RowKind.Stream, expiryMs: 0, patch.Written);
        context.Reply.Ok();
    }

    /// <summary>
    /// Finds the feed by ID, so that a delayed command cannot affect a newer feed with the same name.
    /// </summary>
    private static FeedDefinition? FindFeed(in WriteContext context)
    {
        if (context.Feeds.Find(NumberArgument.At(context.Arguments, 2)) is { HasStreams: true } feed)
            return feed;
        context.Reply.Error("ERR no such feed"u8);
        return null;
    }
}
