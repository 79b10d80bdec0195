using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>Helpers that open a stream's consumer group and store the changes to it.</summary>
internal static class GroupAccess
{
    private static readonly byte ConsumerCreated = KeyEvents.Find("xgroup-createconsumer");

    /// <summary>
    /// The seen time of a consumer that polls without getting entries is stored only at this interval, because each
    /// update is a replicated write.
    /// </summary>
    private const long SeenUpdateIntervalMs = 10_000;

    /// <summary>The maximum length of a name that is quoted in an error.</summary>
    private const int ShownBytesMax = 1024;

    /// <summary>How many of the entries that were already inline one command moves into blocks.</summary>
    private const int BacklogStepEntries = 16_384;

    /// <summary>Each consumer's records may be in another page, and a command can change only so many pages.</summary>
    private const int ScatteredStepEntries = 512;

    /// <summary>Twice the most bytes that an entry takes in blocks, because an edit may fill half a record.</summary>
    private const int RecordBytesPerMovedEntry = 256;

    /// <summary>Opens a group by name. Returns null if it does not exist.</summary>
    public static StreamGroup? Find(in StreamView stream, ReadOnlySpan<byte> name)
    {
        StreamGroups groups = stream.GroupList;
        return groups.MoveTo(name) ? groups.Open() : null;
    }

    /// <summary>
    /// Finds or creates a consumer, and updates its seen time. Returns true if the group must be stored, because the
    /// consumer is new or its stored seen time is outdated.
    /// </summary>
    public static bool TouchConsumer(ref WriteContext context, StreamGroup group, ReadOnlySpan<byte> name, long nowMs, out int consumer)
    {
        consumer = group.FindConsumer(name);
        if (consumer < 0)
        {
            consumer = group.AddConsumer(name, nowMs);
            context.Event = ConsumerCreated;
            return true;
        }
        ref StreamConsumer found = ref group.Consumers[consumer];
        bool isOutdated = Math.Abs(nowMs - found.SeenMs) >= SeenUpdateIntervalMs;
        found.SeenMs = nowMs;
        return isOutdated;
    }

    /// <summary>Stores a group in the stream, or deletes the named group if <paramref name="group"/> is null.</summary>
    public static void Store(
        ref WriteContext context, scoped in StreamView stream, scoped ReadOnlySpan<byte> name, StreamGroup? group,
        ByteWriter? producers = null)
    {
        var edit = new StreamEdit(stream) { Producers = producers };
        edit.SetGroup(name, group);
        // A group that nobody writes to any more would keep its long inline list, which slows down the other groups.
        bool mayMoveOther = context.MayWritePendingBlocks && (group is null || !MoveToBlocks(context, group))
            && !context.IsInTransaction;
        StreamGroups others = stream.GroupList;
        int inlineMax = context.Options.Commands.InlinePendingMax;
        using StreamGroup? other = mayMoveOther && MoveToLongList(ref others, name, inlineMax) ? others.Open() : null;
        if (other is not null && MoveToBlocks(context, other))
            edit.SetGroup(others.Name, other);
        context.Store(edit);
    }

    public static void NoGroup(this ByteWriter reply, ReadOnlySpan<byte> key, ReadOnlySpan<byte> group, string context = "") =>
        reply.Error($"NOGROUP No such key '{DisplayText(key)}' or consumer group '{DisplayText(group)}'{context}");

    /// <summary>Writes the NOGROUP error as XGROUP and XINFO word it, for a key that exists.</summary>
    public static void NoGroupOfKey(this ByteWriter reply, ReadOnlySpan<byte> key, ReadOnlySpan<byte> group) =>
        reply.Error($"NOGROUP No such consumer group '{DisplayText(group)}' for key name '{DisplayText(key)}'");

    /// <summary>Converts a client's argument to text for an error message, truncating it if it is very long.</summary>
    public static string DisplayText(ReadOnlySpan<byte> word) => word[..Math.Min(word.Length, ShownBytesMax)].Text();

    private static bool MoveToBlocks(scoped in WriteContext context, StreamGroup group)
    {
        int inlineMax = context.Options.Commands.InlinePendingMax;
        bool isScattered = context.IsPaged && group.Consumers.Length > ScatteredStepEntries;
        int stepMax = isScattered ? ScatteredStepEntries : BacklogStepEntries;
        // All commands of a transaction share one edit, so each of them moves little.
        int backlogMax = context.IsInTransaction ? inlineMax + 1 : stepMax;
        return group.MoveToBlocks(inlineMax, backlogMax, context.ValueBytesMax / RecordBytesPerMovedEntry);
    }

    private static bool MoveToLongList(ref StreamGroups groups, scoped ReadOnlySpan<byte> except, int inlineMax)
    {
        while (groups.MoveNext())
        {
            if (!groups.Name.SequenceEqual(except) && groups.HasInlinePendingAbove(inlineMax))
                return true;
        }
        return false;
    }
}
