using Torc.Base;
using Torc.Commands;
using Torc.Core.Feeds;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Feeds.Lifecycle;
using Torc.Node.Replication.Feeds.Relay;
using Torc.Protocols.Resp;
using Torc.Simulator.Feeds;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>Injects change feed defects by building a command table in which one command is wrong.</summary>
internal static class BrokenFeedCommands
{
    public static CommandTable CreateTable(Defect defect)
    {
        CommandTable table = CommandFamilies.CreateTable();
        return new CommandTable([.. table.Families.Select(family =>
            family with { Specs = [.. family.Specs.Select(spec => Break(defect, spec, table))] })]);
    }

    private static CommandSpec Break(Defect defect, CommandSpec spec, CommandTable table) => (defect, spec.Name) switch
    {
        (Defect.WriteNotCaptured, "append") => spec with { Traits = spec.Traits | CommandTraits.InvisibleToClients },
        (Defect.ExpiryNotCaptured, CaptureCommands.Expire) or (Defect.SnapshotSkipsKeys, CaptureCommands.Snapshot)
            or (Defect.DropLeavesOutboxes, DropTask.PurgeCommand) =>
            spec with { Kind = CommandKind.Plan, Keys = KeyPositions.None, MakePlan = static () => new NoEffect() },
        (Defect.RelayedEntryKept or Defect.OutboxReversed or Defect.TransactionIdNotShared, RelaySteps.Peek) =>
            spec with { OnRead = (in ReadContext context) => Peek(defect, spec, context) },
        (Defect.GapNotRecorded, RelaySteps.Trim) =>
            spec with { OnWrite = (ref WriteContext context) => Trim(spec, table.Find("xtrim")!, ref context) },
        _ => spec,
    };

    private static void Peek(Defect defect, CommandSpec peek, in ReadContext context)
    {
        int start = context.Reply.Length;
        peek.OnRead!(context);
        var peeked = new PeekedEntries(context.Reply.Written[start..]);
        List<byte[]> entries = [];
        for (var rest = new ByteReader(peeked.Entries); rest.Remaining > 0;)
            entries.Add(rest.ReadBlob().ToArray());
        if (defect == Defect.OutboxReversed)
            entries.Reverse();
        using var changed = new ByteWriter();
        entries.ForEach(entry => changed.WriteBlob(defect == Defect.TransactionIdNotShared ? WithOwnId(entry) : entry));
        int kept = defect == Defect.RelayedEntryKept && entries.Count > 1 ? 1 : 0;
        context.Reply.Truncate(start);
        context.Reply.ArrayHeader(3);
        context.Reply.Integer(entries.Count - kept);
        context.Reply.Integer(peeked.HasMore ? 1 : kept);
        context.Reply.Bulk(changed.Written);
    }

    private static byte[] WithOwnId(byte[] entry)
    {
        using var changed = new ByteWriter();
        for (var field = new FeedEntry(entry); field.MoveNext();)
        {
            if (field.Name.SequenceEqual("txn"u8))
                FeedEntry.WriteField(changed, field.Name, (long)StableHash.Hash64(entry));
            else
                FeedEntry.WriteField(changed, field.Name, field.Value);
        }
        return changed.Written.ToArray();
    }

    /// <summary>
    /// Trims the workload's short-retention feed with a plain XTRIM, which does not record that entries were removed.
    /// </summary>
    private static void Trim(CommandSpec trim, CommandSpec xtrim, ref WriteContext context)
    {
        byte[] key = FeedKeys.StreamKey(FeedWorkload.ShortFeed, 0);
        if (!context.Request.Key.SequenceEqual(key))
        {
            trim.OnWrite!(ref context);
            return;
        }
        context.Arguments.Clear();
        context.Arguments.Add(trim.NameBytes);
        context.Arguments.Add(key);
        context.Arguments.Add("MAXLEN"u8);
        context.Arguments.Add("5"u8);
        xtrim.OnWrite!(ref context);
    }

    private sealed class NoEffect : CommandPlan
    {
        public override void Start(PlanContext context)
        {
            context.Reply.Integer(0);
            context.Finish();
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
            throw new InvariantException("the plan has issued no request");
    }
}
