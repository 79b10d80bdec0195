using Torc.Core.Maps;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>XNACK: hands pending entries back to their group, so that another consumer can claim them.</summary>
internal static class ReleaseCommand
{
    private const int GroupAt = 2, ModeAt = 3;

    public static CommandSpec Spec => EntryCommands.Family.Update("xnack", -7, "8.8.0",
        "key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]", OnRelease, "RW update",
        "Releases pending entries, so that any consumer can claim them at once. SILENT lowers their delivery count by "
            + "one, FAIL keeps it, and FATAL sets it to the maximum.",
        usesMemory: false) with
    {
        MinClusterLevel = ClusterLevel.Redis8,
        ChangesOnlyGroups = true,
    };

    private struct Options
    {
        public int IdsAt, IdCount;
        public long? Deliveries;
        public bool IsSilent, Forces;
    }

    private static string? TryParse(CommandBuffer arguments, out Options options)
    {
        ReadOnlySpan<byte> mode = arguments[ModeAt];
        options = new Options { IsSilent = mode.Is("SILENT"u8) };
        if (mode.Is("FATAL"u8))
            options.Deliveries = long.MaxValue;
        else if (!options.IsSilent && !mode.Is("FAIL"u8))
            return "ERR mode must be SILENT, FAIL, or FATAL";
        for (int at = ModeAt + 1; at < arguments.Count; at++)
        {
            ReadOnlySpan<byte> word = arguments[at];
            bool hasValue = at + 1 < arguments.Count;
            if (word.Is("FORCE"u8))
            {
                options.Forces = true;
            }
            else if (hasValue && word.Is("IDS"u8))
            {
                if (!ArgumentText.TryInteger(arguments[++at], out long count) || count is < 1 or > int.MaxValue)
                    return "ERR numids must be a positive integer";
                if (count >= arguments.Count - at)
                    return "ERR number of IDs doesn't match numids";
                options.IdsAt = at + 1;
                options.IdCount = (int)count;
                at += options.IdCount;
            }
            else if (hasValue && word.Is("RETRYCOUNT"u8))
            {
                if (!ArgumentText.TryInteger(arguments[++at], out long deliveries))
                    return CommandErrors.NotInteger.Text();
                if (deliveries < 0)
                    return "ERR Invalid RETRYCOUNT value, must be >= 0";
                options.Deliveries = deliveries;
            }
            else
            {
                return $"ERR Unrecognized XNACK option '{GroupAccess.DisplayText(word)}'";
            }
        }
        return options.IdsAt == 0 ? "ERR syntax error, expected IDS keyword" : null;
    }

    private static void OnRelease(ref WriteContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        CommandBuffer arguments = context.Arguments;
        using StreamGroup? group = GroupAccess.Find(stream, arguments[GroupAt]);
        if (group is null)
        {
            context.Reply.NoGroup(arguments[1], arguments[GroupAt]);
        }
        else if (TryParse(arguments, out Options options) is { } error)
        {
            context.Reply.Error(error);
        }
        else if (StreamIdText.ParseAll(arguments, options.IdsAt, options.IdCount, context.Reply) is { } ids)
        {
            int released = Release(stream, group, ids, options);
            if (released > 0)
                Store(ref context, stream, group);
            context.Reply.Integer(released);
        }
    }

    private static int Release(in StreamView stream, StreamGroup group, StreamId[] ids, in Options options)
    {
        if (options.Forces)
            group.ReserveSlots([.. ids]);
        var finder = new StreamFinder(stream);
        int released = 0;
        foreach (StreamId id in ids)
        {
            PendingEntry? pending = group.FindPending(id);
            if (pending is null && !(options.Forces && finder.TryFind(id, out _)))
                continue;
            long deliveries = pending?.Deliveries ?? 0;
            group.Release(id, options.Deliveries ?? (options.IsSilent ? Math.Max(deliveries - 1, 0) : deliveries));
            released++;
        }
        return released;
    }

    /// <summary>
    /// Stores the group. Also adds the stream's section for idempotent producers if it is missing, because its presence
    /// makes XINFO show the fields of Redis 8.
    /// </summary>
    private static void Store(ref WriteContext context, scoped in StreamView stream, StreamGroup group)
    {
        using ByteWriter section = ByteWriter.Small();
        context.Options.Commands.StreamIdempotency.Write(section);
        bool hasSection = stream.Producers(context.Now.WallMs).IsStored;
        GroupAccess.Store(ref context, stream, context.Arguments[GroupAt], group, hasSection ? null : section);
    }
}
