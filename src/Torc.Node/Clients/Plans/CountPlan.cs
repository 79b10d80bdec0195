using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;

namespace Torc.Node.Clients.Plans;

/// <summary>
/// Counts the keys of many partitions, normally with one request (part) each. If that would exceed the limit on
/// requests in flight, it groups the partitions by shard, and sends one request per group. If a shard refuses its
/// group, those partitions are then counted one by one.
/// </summary>
/// <param name="isDetailed">Count all databases, and their keys with a TTL.</param>
internal abstract class CountPlan(bool isDetailed) : PartsPlan
{
    private readonly List<ushort> _ungrouped = [];
    private List<ushort>[]? _groups; // null while single partitions are counted
    private IReadOnlyList<ushort> _singles = [];
    private ulong _epoch; // the version of the cluster map on which the groups are based

    protected void BeginCounting(PlanContext context, IReadOnlyList<ushort> partitions)
    {
        ClusterView view = context.Session.View;
        _singles = partitions;
        if (partitions.Count > PartsOutstandingMax && view.NotMemberError is null
            && view.Map is { Level: >= ClusterLevel.GroupedCounts } map)
        {
            _epoch = map.Epoch;
            _groups = Group(context.Session.Node, view, partitions, Levels.IsLocal(context.Call.ReadLevel));
        }
        Begin(context, _groups?.Length ?? partitions.Count);
    }

    /// <summary>Receives a count that covers the given number of partitions.</summary>
    protected abstract void OnCount(PlanContext context, int partitions, ReadOnlySpan<byte> reply);

    protected abstract void OnCounted(PlanContext context);

    protected sealed override void Issue(PlanContext context, int part)
    {
        ReadOnlySpan<ushort> partitions = _groups is null ? [_singles[part]] : CollectionsMarshal.AsSpan(_groups[part]);
        Request request = context.NewRequest(InternalCommands.Count);
        PartitionCount.AddArguments(request, isDetailed, _epoch, partitions);
        context.IssueToPartition(request, partitions[0]);
    }

    protected sealed override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_groups is not null && reply.SequenceEqual(PartitionCount.GroupRefused))
            _ungrouped.AddRange(_groups[part]);
        else
            OnCount(context, _groups?[part].Count ?? 1, reply);
    }

    protected sealed override void OnAllDone(PlanContext context)
    {
        if (_groups is null)
        {
            OnCounted(context);
            return;
        }
        _groups = null;
        _singles = _ungrouped;
        Begin(context, _singles.Count);
    }

    private List<ushort>[] Group(TorcNode node, ClusterView view, IReadOnlyList<ushort> partitions, bool isLocal)
    {
        Dictionary<int, List<ushort>> byShard = [];
        foreach (ushort partition in partitions)
        {
            int replica = Router.Coordinator(
                view, CommandKind.PartitionCount, partition, node.CanServeHere(partition, isLocal), isLocal);
            if (replica == Router.None)
            {
                _ungrouped.Add(partition);
                continue;
            }
            // TaskLayouts remembers how many shards the other nodes have.
            int shard = replica != view.Self && node.TaskLayouts.ShardCountOf((ushort)replica) is { } shards
                ? partition % shards
                : node.ShardOf(partition);
            // The dictionary key combines the node ID (high bits) and its shard (low 16 bits).
            (CollectionsMarshal.GetValueRefOrAddDefault(byShard, (replica << 16) | shard, out _) ??= []).Add(partition);
        }
        return [.. byShard.OrderBy(static group => group.Key).Select(static group => group.Value)];
    }
}
