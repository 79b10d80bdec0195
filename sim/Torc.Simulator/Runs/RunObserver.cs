using Torc.Base;
using Torc.Core.Consensus;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Simulator.Batches;
using Torc.Simulator.Checkers;
using Torc.Simulator.Cluster;
using Torc.Simulator.Time;

namespace Torc.Simulator.Runs;

/// <summary>
/// Passes the nodes' events to the checkers, and adds them to the hash that verifies that a run is deterministic.
/// </summary>
/// <remarks>
/// Machine IDs differ from node IDs, because the cluster map assigns a node ID when a machine joins. Data losses are
/// tracked by machine ID, and quorums by node ID.
/// </remarks>
internal sealed class RunObserver(RunSettings settings, EventQueue queue, History history, PlacementLog placements, Func<int, bool> isCorrupted) : INodeObserver
{
    private readonly Dictionary<int, TorcNode> _nodes = [];
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly List<(long AtMicros, int Partition)> _hintedWrites = [];
    private readonly Dictionary<Unsigned128, long> _stampedMicros = [];
    private readonly SortedSet<int> _damaged = [];
    private readonly RouteCounts _routesBefore = new();
    private long _localReadsBefore;
    private CoalescingCounts _coalescedBefore;
    private EnvelopeCounts _envelopesBefore;

    public StampChecker Stamps { get; } = new();

    public MapChecker Maps { get; } = new();

    public FenceChecker Fences { get; } = new();

    public QueueChecker Queues { get; } = new();

    public ArrivalChecker Arrivals { get; } = new();

    public VoteChecker Votes { get; } = new();

    public QuorumChecker Quorums { get; } = new();

    /// <summary>All cluster maps of the run.</summary>
    public PlacementLog Placements => placements;

    public IReadOnlyDictionary<string, long> Counts => _counts;

    /// <summary>The counts of coalesced hot-key requests, summed over all nodes and their restarts.</summary>
    public CoalescingCounts Coalesced => _nodes.Values.Aggregate(_coalescedBefore, static (sum, node) => sum + node.HotKeys.Coalescing);

    /// <summary>
    /// The counts of envelopes (messages that forward transactions), summed over all nodes and their restarts.
    /// </summary>
    public EnvelopeCounts Envelopes => _nodes.Values.Aggregate(_envelopesBefore, AddEnvelopes);

    /// <summary>The quorum reads that were answered with a grant, summed over all nodes and their restarts.</summary>
    public long LocalReads => _localReadsBefore + _nodes.Values.Sum(LocalReadsOf);

    /// <summary>Adds up the write routes of all nodes and their restarts.</summary>
    public RouteCounts CountRoutes()
    {
        var routes = new RouteCounts();
        routes.Add(_routesBefore);
        foreach (TorcNode node in _nodes.Values)
            routes.Add(node);
        return routes;
    }

    /// <summary>Returns a partition's replicas in the newest cluster map.</summary>
    public IReadOnlyList<int> ReplicasOf(int partition) => Placements.SetsOf(Placements.Newest!.Epoch, partition).Present;

    public void OnNodeStarted(int node, TorcNode torc)
    {
        _coalescedBefore += _nodes.GetValueOrDefault(node)?.HotKeys.Coalescing ?? default;
        if (_nodes.TryGetValue(node, out TorcNode? earlier))
        {
            _envelopesBefore = AddEnvelopes(_envelopesBefore, earlier);
            _routesBefore.Add(earlier);
            _localReadsBefore += LocalReadsOf(earlier);
        }
        _nodes[node] = torc;
        _damaged.Remove(node);
        for (int partition = 0; partition < torc.PartitionCount; partition++)
        {
            Quorums.SetInSync(torc.Identity.Self.Id, partition, torc.IsInSyncHere(partition), queue.NowMicros);
            Quorums.SetInSync(torc.Identity.Self.Id, partition, false, queue.NowMicros, isLocal: true);
        }
        MarkRecovered(node);
    }

    public void OnMapDurable(int node, NodeIdentity identity, ClusterMap map)
    {
        Maps.Persisted(node, identity.Self.Birth, map);
        if (map.IsRemoved(identity.Self.Id))
            Fences.Learned(node, identity.Incarnation);
        if (!Placements.TryAdd(map, queue.NowMicros))
            return;
        Fences.Decided(map);
        foreach (int machine in _nodes.Keys)
        {
            // A former member has no replicas, so its data loss has ended. For sloppy quorums, see MarkRecovered.
            if (!Placements.WasSloppy && !IsMember(machine))
                history.Losses.Recovered(machine, queue.NowMicros);
        }
    }

    /// <summary>Returns whether the newest cluster map lists the machine.</summary>
    public bool IsMember(int machine) => Placements.Newest?.Nodes.Any(listed => listed.PeerAddress == SimulatedMachine.AddressOf(machine)) ?? false;

    public void OnWriteArrived(ushort node, Unsigned128 version, ulong epoch) => Arrivals.Arrived(node, version, epoch);

    public void OnView(int node, ClusterView view, Instant now)
    {
        long doubtMs = view.Clock.Basis == ClockBasis.Unknown ? int.MaxValue : view.Clock.Epoch.WidthMs;
        long lagMs = history.WallMsAt(queue.NowMicros) - view.Clock.Correct(now).EarliestMs;
        bool isAlone = !view.Peers.Any(peer => peer.IsUp && peer.Node.Id != view.Self);
        history.TimeDoubts.Record(node, queue.NowMicros, doubtMs, lagMs, isAlone);
    }

    public void OnVoteDurable(int node, AcceptorState vote) => Votes.Saved(node, vote);

    public void OnDiskFailed(int node)
    {
        if (settings.PowerLossLosesData && (Placements.Newest is null || IsMember(node)))
            history.Losses.Lost(node, queue.NowMicros);
    }

    public void OnNodeEvent(int node, in NodeEvent nodeEvent)
    {
        queue.Observe(((ulong)nodeEvent.Kind << 32) | ((ulong)node << 16) | nodeEvent.Partition);
        queue.Observe(nodeEvent.Version.Stamp);
        string name = nodeEvent.Kind.ToString();
        _counts[name] = _counts.GetValueOrDefault(name) + 1;
        NodeIdentity identity = _nodes[node].Identity;
        switch (nodeEvent.Kind)
        {
            case NodeEventKind.Stamped:
                Fences.Acted(queue.NowMicros, node, identity.Incarnation, "stamped a write");
                _stampedMicros.TryAdd(nodeEvent.Version.ToNumber(), queue.NowMicros);
                Stamps.Issued(new StampIssued(queue.NowMicros, node, nodeEvent.Partition, nodeEvent.Version.ToNumber()));
                break;
            case NodeEventKind.LevelMet:
                if (nodeEvent.Hinted != 0)
                    _hintedWrites.Add((queue.NowMicros, nodeEvent.Partition));
                Fences.Acted(queue.NowMicros, node, identity.Incarnation, "acknowledged a write");
                WriteDecided decided = Describe(identity.Self.Id, nodeEvent);
                Quorums.Decided(decided);
                Arrivals.Decided(decided, nodeEvent.Version.ToNumber(), placements.MapOf(nodeEvent.Epoch).EpochOf(nodeEvent.Partition));
                break;
            case NodeEventKind.DamagedRead:
                _damaged.Add(node);
                break;
            case NodeEventKind.PartitionComplete:
                Quorums.SetInSync(identity.Self.Id, nodeEvent.Partition, true, queue.NowMicros);
                MarkRecovered(node);
                break;
            case NodeEventKind.LocalSyncChanged:
                Quorums.SetInSync(
                    identity.Self.Id, nodeEvent.Partition, nodeEvent.Count == 1, queue.NowMicros, isLocal: true);
                break;
            case NodeEventKind.PartitionIncomplete:
                Quorums.SetInSync(identity.Self.Id, nodeEvent.Partition, false, queue.NowMicros);
                break;
            case NodeEventKind.Removed:
                Fences.Learned(node, identity.Incarnation);
                break;
        }
    }

    /// <summary>Checks the node's bounded queues against their limits.</summary>
    public void Sample(int node, NodeHost host)
    {
        foreach (ShardHost shard in host.Shards)
        {
            Queues.Sampled(new QueueSample(
                queue.NowMicros, node, "operations in progress", shard.Shard.OperationsInProgress, settings.Node.OperationsMax));
        }
    }

    /// <summary>
    /// Returns whether a node has found an unreadable record since it started. The checkers cannot know which rows such
    /// a node has excluded.
    /// </summary>
    public bool HasSeenCorruption(int node) => _damaged.Contains(node);

    /// <summary>Returns whether all of a node's replicas are in sync, including those that are moving to it.</summary>
    public static bool IsInSync(TorcNode torc)
    {
        if (torc.View.Map is not { } map)
            return false;
        foreach (ushort partition in map.PartitionsOf(torc.Identity.Self.Id))
        {
            if (!torc.IsInSyncHere(partition))
                return false;
        }
        return true;
    }

    /// <summary>
    /// Annotates each operation with the time at which its partition first moved. Also marks an acknowledged write as
    /// possibly hinted if hints counted for any write to its partition while it ran. All other writes must meet the
    /// guarantees of strict quorums.
    /// </summary>
    public void MarkOperations()
    {
        if (Placements.Newest is not { } map)
            return;
        ILookup<int, long> hinted = _hintedWrites.ToLookup(write => write.Partition, write => write.AtMicros);
        foreach (Operation operation in history.Operations)
        {
            int partition = map.PartitionOf(Slots.Of(System.Text.Encoding.UTF8.GetBytes(operation.Key)));
            operation.MovedMicros = Placements.MovedMicros(partition);
            operation.ReplicasMin = Placements.ReplicasMin(partition);
            if (operation.Kind == OperationKind.Write && operation.Outcome == OperationOutcome.Done)
                operation.MayBeHinted = hinted[partition].Any(at => at >= operation.InvokedMicros && at <= operation.CompletedMicros);
        }
    }

    /// <summary>
    /// Ends a node's data loss once it is in sync. With sloppy quorums, a loss lasts for the rest of the run, because
    /// it may include hints, which no peer can restore.
    /// </summary>
    private void MarkRecovered(int node)
    {
        if (!Placements.WasSloppy && !isCorrupted(node) && IsInSync(_nodes[node]))
            history.Losses.Recovered(node, queue.NowMicros);
    }

    private static EnvelopeCounts AddEnvelopes(EnvelopeCounts counts, TorcNode node) =>
        node.Shards.Aggregate(counts, static (sum, shard) => sum.Plus(shard.Homes.Counts));

    private WriteDecided Describe(int node, in NodeEvent nodeEvent)
    {
        PartitionReplicaSets sets = Placements.SetsOf(nodeEvent.Epoch, nodeEvent.Partition);
        var counted = new List<int>();
        var hinted = new List<int>();
        for (int index = 0; index < 64; index++)
        {
            int member = index < sets.Members.Count ? sets.Members[index] : -1;
            if ((nodeEvent.Replicas & (1UL << index)) != 0)
                counted.Add(member);
            if ((nodeEvent.Hinted & (1UL << index)) != 0)
                hinted.Add(member);
        }
        // Replicas are contacted after the write gets its timestamp, which may be long ago if the coordinator was
        // paused. For a write without a recorded timestamp, such as the removal of a TTL, use the age in the event.
        long started = _stampedMicros.GetValueOrDefault(
            nodeEvent.Version.ToNumber(),
            queue.NowMicros - Math.Max(nodeEvent.AgeMicros, 2L * settings.Node.OperationTimeoutMs * Instant.MicrosPerMs));
        return new WriteDecided(started, queue.NowMicros, node, nodeEvent.Partition, nodeEvent.Level, counted)
        {
            Sets = sets,
            HintedFor = hinted,
            MayCountHints = settings.Sloppy,
        };
    }

    private static long LocalReadsOf(TorcNode node) => node.Shards.Sum(static each => each.KeyStats.Current.LocalReads);
}
