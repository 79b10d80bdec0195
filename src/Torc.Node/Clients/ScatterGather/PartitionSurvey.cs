using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// Asks every shard of the cluster which partitions are empty (<see cref="ShardSurvey"/>), so that a scan or a flush of
/// a small database can skip them instead of spending a quorum request on each.
/// </summary>
/// <remarks>
/// A partition is skipped only if it is empty on all nodes, which satisfies every consistency level. If any shard
/// refuses or is slow, nothing is skipped, so a survey never causes an error. The calling command must have no other
/// request in flight while it waits for a survey.
/// </remarks>
internal sealed class PartitionSurvey
{
    /// <summary>With fewer partitions for each shard of the cluster, a survey saves too little.</summary>
    private const int PartitionsPerShardMin = 4;

    private readonly PlanContext _context;
    private readonly Dictionary<int, ushort> _awaited = []; // maps each pending request's number to its node
    private readonly ushort[] _occupied; // by partition: one bit for each keyspace
    private readonly long _deadlineMicros;
    private bool _hasFailed;

    private PartitionSurvey(PlanContext context, ClusterMap map, TaskPurpose purpose)
    {
        TorcNode self = context.Session.Node;
        _context = context;
        _occupied = new ushort[map.PartitionCount];
        _deadlineMicros = context.Session.Now.MonotonicMicros + (self.Options.OperationTimeoutMs * Instant.MicrosPerMs);
        foreach (NodeInfo node in map.Nodes)
        {
            int shards = ShardsOf(self, node.Id);
            for (ushort shard = 0; shard < shards; shard++)
            {
                var task = new TaskRequest(purpose, node.Id, [shard])
                {
                    KnownEpoch = map.Epoch,
                    Argument = (ulong)shards,
                    MsLeft = self.Options.SpeculativeReadMs, // the time after which a read considers a replica slow
                };
                _awaited.Add(TaskCommand.Issue(context, task), node.Id);
            }
        }
    }

    public bool IsDone => _awaited.Count == 0;

    /// <summary>Returns null if a survey is not possible, or is likely to take longer than it saves.</summary>
    public static PartitionSurvey? TryStart(PlanContext context, TaskPurpose purpose)
    {
        ClusterView view = context.Session.View;
        if (view.Map is not { Level: >= ClusterLevel.PartitionSurveys, DataCenterCount: 1 } map
            || map.PartitionCount <= PartsPlan.PartsOutstandingMax || view.NotMemberError is not null
            || context.EnclosingTransaction is not null)
            return null;
        bool areAllUp = map.Nodes.All(node => view.IsUp(node.Id) && !view.IsStalled(node.Id));
        int shards = map.Nodes.Sum(node => ShardsOf(context.Session.Node, node.Id));
        return areAllUp && shards * PartitionsPerShardMin <= context.Partitions.Count
            ? new PartitionSurvey(context, map, purpose)
            : null;
    }

    /// <summary>Takes a shard's reply, and returns whether it was the last.</summary>
    public bool AcceptReply(int part, ReadOnlySpan<byte> reply)
    {
        _awaited.Remove(part, out ushort node);
        var answer = TaskReply.Read(reply);
        if (answer.Status == GatherStatus.Misdirected) // the task assumed the wrong shard count
            _context.Session.Node.TaskLayouts.RecordShardCount(node, answer.Shards);
        _hasFailed |= answer.Status != GatherStatus.Done || _context.Session.Now.MonotonicMicros > _deadlineMicros;
        for (var payload = new ByteReader(answer.Payload.Span); !_hasFailed && payload.Remaining > 0;)
        {
            ushort partition = payload.ReadUInt16();
            ushort keyspaces = payload.ReadUInt16();
            _hasFailed = payload.Failed || partition >= _occupied.Length;
            if (!_hasFailed)
                _occupied[partition] |= keyspaces;
        }
        return IsDone;
    }

    /// <summary>Filters out the partitions in which the database is known to be empty, and keeps the order.</summary>
    public IReadOnlyList<ushort> NonEmptyPartitions(byte database, IEnumerable<ushort> partitions)
    {
        int keyspace = 1 << _context.Databases.StorageIdOf(database);
        return [.. partitions.Where(partition => _hasFailed || (_occupied[partition] & keyspace) != 0)];
    }

    private static int ShardsOf(TorcNode self, ushort node) => self.TaskLayouts.ShardCountOf(node) ?? self.Shards.Count;
}
