using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.ConflictPolicies;

/// <summary>TORC.CONFLICTS: collects every node's <see cref="ConflictListing"/>, and merges them.</summary>
internal sealed class ConflictsPlan : CommandPlan
{
    private const int CountMax = 100_000;

    private readonly Dictionary<(ulong Id, string DataCenter), Conflict> _conflicts = [];
    private readonly List<ushort> _missing = [];
    private IReadOnlyList<NodeInfo> _nodes = []; // indexed by request number
    private long _count = 100;
    private bool _hasOverflowed;

    public static CommandSpec Spec => new()
    {
        Name = "torc.conflicts",
        Arity = -1,
        Kind = CommandKind.Plan,
        MakePlan = static () => new ConflictsPlan(),
        Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.NoMulti,
        MinClusterLevel = ClusterLevel.ActiveActive,
        Tips = CommandTips.Nondeterministic,
        Categories = CategoryNames.Administration,
        Group = "server",
        Syntax = "[COUNT count]",
        Complexity = "O(N) for N recorded conflicts",
        Summary = "Lists the keys of active-active databases that have lost writes to a concurrent write in another "
            + "data center, latest first. It also names any nodes that did not respond.",
    };

    public override void Start(PlanContext context)
    {
        if (!TryReadOptions(context.Arguments))
        {
            context.Reply.Error($"ERR syntax error: TORC.CONFLICTS accepts only COUNT (1 to {CountMax})");
            context.Finish();
            return;
        }
        _nodes = context.Session.View.Map!.Nodes;
        foreach (NodeInfo node in _nodes)
        {
            TaskCommand.Issue(context, new TaskRequest(TaskPurpose.Conflicts, node.Id, [0])
            {
                Argument = (ulong)_count + 1, // the limit, plus one to detect that there are more
                MsLeft = context.Session.Node.Options.OperationTimeoutMs,
            });
        }
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (ConflictListing.Read(reply) is { } listing)
            Merge(listing, _nodes[part].DataCenter);
        else
            _missing.Add(_nodes[part].Id);
        if (context.Outstanding == 0)
            Finish(context);
    }

    private bool TryReadOptions(CommandBuffer arguments) => arguments.Count == 1
        || (arguments.Count == 3 && arguments[1].Is("COUNT"u8) && ArgumentText.TryInteger(arguments[2], out _count)
            && _count is > 0 and <= CountMax);

    /// <summary>
    /// Merges one node's listing. The replicas in a data center report the same lost writes, so this takes the maximum
    /// of their counts instead of the sum.
    /// </summary>
    private void Merge(ConflictListing listing, string dataCenter)
    {
        _hasOverflowed |= listing.HasOverflowed;
        foreach (Conflict conflict in listing.Conflicts)
        {
            Conflict known = _conflicts.GetValueOrDefault((conflict.Id, dataCenter), conflict);
            _conflicts[(conflict.Id, dataCenter)] = conflict with
            {
                Writes = Math.Max(known.Writes, conflict.Writes),
                LastStamp = Math.Max(known.LastStamp, conflict.LastStamp),
            };
        }
    }

    private void Finish(PlanContext context)
    {
        ByteWriter reply = context.Reply;
        int count = (int)Math.Min(_count, _conflicts.Count);
        reply.MapHeader(4, context.Call.Protocol);
        reply.Bulk("keys");
        reply.ArrayHeader(count);
        foreach (((_, string dataCenter), Conflict conflict) in
            _conflicts.OrderByDescending(static pair => (pair.Value.LastStamp, pair.Key.Id)).Take(count))
            Write(context, conflict, dataCenter);
        reply.Bulk("more");
        reply.Integer(_conflicts.Count > count ? 1 : 0);
        reply.Bulk("overflowed");
        reply.Integer(_hasOverflowed ? 1 : 0);
        reply.Bulk("missing-nodes");
        reply.ArrayHeader(_missing.Count);
        foreach (ushort node in _missing.Order())
            reply.Integer(node);
        context.Finish();
    }

    private static void Write(PlanContext context, Conflict conflict, string dataCenter)
    {
        ByteWriter reply = context.Reply;
        reply.MapHeader(6, context.Call.Protocol);
        reply.Bulk("key");
        byte database = context.Databases.DatabaseOf(conflict.Keyspace);
        if (context.Session.Login.MaySeeKey(database, conflict.Name, conflict.IsTruncated))
            reply.Bulk(conflict.Name);
        else
            reply.Null(context.Call.Protocol);
        reply.Bulk("cut");
        reply.Integer(conflict.IsTruncated ? 1 : 0);
        reply.Bulk("db");
        reply.Integer(database);
        reply.Bulk("dc");
        reply.Bulk(dataCenter);
        reply.Bulk("lost-writes");
        reply.Integer(conflict.Writes);
        reply.Bulk("last-write-ms");
        reply.Integer(new Version(conflict.LastStamp, 0).WallMs);
    }
}
