using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Simulator.Checkers;
using Torc.Simulator.Cluster;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;
using Torc.Simulator.Time;

namespace Torc.Simulator.Topology;

/// <summary>
/// A simulated operator who requests topology changes as TORC.CLUSTER does, regardless of the cluster's state: the node
/// that gets the request may be down, cut off or not a member, and another change may be in progress. Refused requests
/// are not retried, with one exception. The operator keeps trying to remove permanently dead machines, and first
/// cancels any change that waits for them, because the cluster cannot recover otherwise.
/// </summary>
internal sealed class Operator
{
    private const ulong OperatorLabel = 4UL << 60;
    private const long MaintenanceIntervalMicros = 1_000_000;
    private const long CandidatePollMicros = 250_000;
    private const int CandidatePollsMax = 60;
    private const double RemoveDeadChance = 0.3;
    private const double RetireChance = 0.1;
    private const double PerDataCenterFactorChance = 0.5;
    private readonly RunSettings _settings;
    private readonly EventQueue _queue;
    private readonly Machines _machines;
    private readonly PlacementLog _placements;
    private readonly DataLossLog _losses;
    private readonly SeededRandom _random;
    private long _requests;
    private bool _isHealed;

    public Operator(RunSettings settings, EventQueue queue, Machines machines, PlacementLog placements, DataLossLog losses, SeededRandom random)
    {
        _settings = settings;
        _queue = queue;
        _machines = machines;
        _placements = placements;
        _losses = losses;
        _random = random;
    }

    /// <summary>The number of requested changes of each kind.</summary>
    public SortedDictionary<ChangeKind, int> Counts { get; } = [];

    public void Schedule(IReadOnlyList<PlannedChange> changes)
    {
        if (!_settings.Changes.IsAny)
            return;
        foreach (PlannedChange change in changes)
            At(change.AtMicros, () => Begin(change, new SeededRandom(change.Seed)));
        At(MaintenanceIntervalMicros, Maintain);
    }

    /// <summary>Stops requesting changes, except for those that the cluster needs to become healthy again.</summary>
    public void Heal() => _isHealed = true;

    /// <summary>Whether all permanently dead machines have been removed, and no change is in progress.</summary>
    public bool IsDone => _placements.Newest is not { } map || (!map.IsChanging && !_machines.Members.Any(machine => machine.IsRetired));

    private void Begin(PlannedChange change, SeededRandom random)
    {
        if (_isHealed || _placements.Newest is not { } map)
            return;
        switch (change.Kind)
        {
            case ChangeKind.Join when map.Nodes.Count < _settings.Changes.NodesMax:
                SubmitForCandidate(random, ChangeKind.Join, candidate => new ChangeRequest.Join([candidate]));
                break;
            case ChangeKind.Replace:
                NodeInfo old = map.Nodes.FirstOrDefault(node => _machines.Of(node).IsRetired) ?? Pick(random, map);
                SubmitForCandidate(random, ChangeKind.Replace, candidate => new ChangeRequest.Replace(old.Id, candidate, _machines.Of(old).IsRetired));
                break;
            case ChangeKind.Leave when CanShrink(map):
                Submit(random, ChangeKind.Leave, _ => new OperatorRequest.Change(new ChangeRequest.Leave([Pick(random, map).Id])));
                break;
            case ChangeKind.Remove when CanShrink(map):
                KillPermanently(random, map);
                break;
            case ChangeKind.Weight:
                Submit(random, ChangeKind.Weight, _ => new OperatorRequest.Change(new ChangeRequest.Weight(Pick(random, map).Id, 1 + random.Below(4))));
                break;
            case ChangeKind.ReplicationFactor:
                Submit(random, ChangeKind.ReplicationFactor, _ => new OperatorRequest.Change(
                    new ChangeRequest.ReplicationFactor(DrawReplicationFactor(random, map))));
                break;
            case ChangeKind.ConsistencyLevels:
                Submit(random, ChangeKind.ConsistencyLevels, view => view.Map!.KeyspaceOf(0) is not { } keyspace ? null : new OperatorRequest.Change(
                    new ChangeRequest.Keyspaces([Redraw(keyspace, random)])));
                break;
            case ChangeKind.Rebalance:
                Submit(random, ChangeKind.Rebalance, _ => new OperatorRequest.Change(new ChangeRequest.Rebalance()));
                break;
            case ChangeKind.Cancel:
                Submit(random, ChangeKind.Cancel, _ => new OperatorRequest.Cancel());
                break;
        }
    }

    private static ConsistencyLevel DrawLevel(SeededRandom random) => (ConsistencyLevel)random.Below(Levels.Count);

    /// <summary>
    /// Picks a random replication factor. Runs that flip bits on disk keep at least two replicas, because undetected
    /// corruption in the only remaining replica could never be repaired.
    /// </summary>
    private ReplicationFactor DrawReplicationFactor(SeededRandom random, ClusterMap map)
    {
        ReplicationFactor drawn = map.DataCenterCount > 1 && random.Chance(PerDataCenterFactorChance)
            ? RunSettings.DrawReplicationFactor(random, [.. map.Nodes.CountBy(node => node.DataCenter).Select(center => (center.Key, center.Value))])
            : 1 + random.Below(Math.Min(5, map.Nodes.Count));
        return drawn.Total == 1 && _settings.Faults.Kinds.Contains(FaultKind.FlipBits) ? 2 : drawn;
    }

    private static NodeInfo Pick(SeededRandom random, ClusterMap map) => map.Nodes[random.Below(map.Nodes.Count)];

    private bool CanShrink(ClusterMap map) => map.Nodes.Count(node => !node.IsDeparting) > Math.Max(_settings.Changes.NodesMin, map.ReplicationFactor);

    /// <summary>
    /// Kills a random member permanently, unless the cluster cannot survive that or another machine is still missing
    /// data.
    /// </summary>
    private void KillPermanently(SeededRandom random, ClusterMap map)
    {
        SimulatedMachine machine = _machines.Of(Pick(random, map));
        if (machine.IsRetired || !_machines.CanLose(machine) || _machines.All.Any(other => _losses.IsLost(other.Id)))
            return;
        _losses.Lost(machine.Id, _queue.NowMicros);
        _machines.Retire(machine);
        Count(ChangeKind.Remove);
    }

    /// <summary>
    /// Starts a spare machine, unless a machine is already waiting to join. Then polls random nodes until one of them
    /// lists a join candidate, and submits the request to that node.
    /// </summary>
    private void SubmitForCandidate(SeededRandom random, ChangeKind kind, Func<NodeInfo, ChangeRequest> request)
    {
        bool isWaiting = _machines.InService.Any(machine => machine.Host?.Node.View.Membership == MembershipState.Joining);
        if (!isWaiting && _machines.Spare is { } spare)
            _machines.Install(spare);
        SubmitForCandidate(random, kind, request, CandidatePollsMax);
    }

    private void SubmitForCandidate(SeededRandom random, ChangeKind kind, Func<NodeInfo, ChangeRequest> request, int pollsLeft)
    {
        if (_isHealed || pollsLeft == 0)
            return;
        // Check the size limit again, because other nodes may have joined since the polling began.
        bool hasRoom = kind != ChangeKind.Join || _placements.Newest!.Nodes.Count < _settings.Changes.NodesMax;
        SimulatedMachine asked = PickMachine(random);
        if (hasRoom && asked.Host is { } host && !host.Node.View.Candidates.IsEmpty)
            Submit(asked, kind, view => view.Candidates.IsEmpty
                ? null
                : new OperatorRequest.Change(request(view.Candidates[random.Below(view.Candidates.Length)])));
        else
            At(_queue.NowMicros + CandidatePollMicros, () => SubmitForCandidate(random, kind, request, pollsLeft - 1));
    }

    private SimulatedMachine PickMachine(SeededRandom random) => _machines.InService[random.Below(_machines.InService.Count)];

    private void Submit(SeededRandom random, ChangeKind kind, Func<ClusterView, OperatorRequest?> makeRequest) => Submit(PickMachine(random), kind, makeRequest);

    /// <summary>Submits a request to a machine's node. Does nothing if the node is not running.</summary>
    private void Submit(SimulatedMachine machine, ChangeKind kind, Func<ClusterView, OperatorRequest?> makeRequest)
    {
        if (machine.Host is not { } host)
            return;
        host.WhenAwake(() =>
        {
            if (host.Node.View.Map is null || makeRequest(host.Node.View) is not { } wanted
                || WouldLoseVoters(host.Node.View, wanted))
                return;
            Count(kind);
            host.ControlTurn((control, outbox) => control.Submit(new ClusterRequest(++_requests, wanted), host.Now, outbox));
        });
    }

    /// <summary>
    /// Returns whether a change would hand the vote to machines whose loss the node has not noticed yet. That equals
    /// the loss of most voters, which no run causes (<see cref="Machines.CanLose"/>). The node itself must refuse the
    /// change if it knows that they are down.
    /// </summary>
    private bool WouldLoseVoters(ClusterView view, OperatorRequest request) =>
        request is OperatorRequest.Change { Request: ChangeRequest.Leave or ChangeRequest.Replace } change
        && ChangePlanner.Plan(view.Map!, change.Request).FirstMap is { } first
        && !_machines.HasVoterMajority(first) && first.Voters.Count(view.IsAlive) > first.Voters.Count / 2;

    /// <summary>Runs periodic housekeeping: eventually shuts down former members, and removes dead members.</summary>
    private void Maintain()
    {
        At(_queue.NowMicros + MaintenanceIntervalMicros, Maintain);
        if (_placements.Newest is not { } map)
            return;
        foreach (SimulatedMachine machine in _machines.InService)
        {
            if (!_isHealed && machine.Host is { } host && host.Node.View.Membership == MembershipState.Removed && _random.Chance(RetireChance))
                _machines.Retire(machine);
        }
        if (_settings.Changes.RestartsRemovedNodes && !_isHealed)
            RestartRemovedMachine();
        NodeInfo? dead = map.Nodes.FirstOrDefault(node => _machines.Of(node).IsRetired);
        if (_isHealed)
            UpgradeNodesBelow(dead is null ? map.Level : ClusterLevel.GoneNodes);
        if (dead is null || (!_isHealed && !_random.Chance(RemoveDeadChance)))
            return;
        if (!map.IsChanging)
            Submit(_random, ChangeKind.Remove, _ => new OperatorRequest.Change(new ChangeRequest.Remove([dead.Id])));
        else if (IsMoveTarget(map, dead.Id) || (_isHealed && dead.State != StateOfRemoved(map)))
            Submit(_random, ChangeKind.Cancel, _ => new OperatorRequest.Cancel());
    }

    /// <summary>
    /// Restarts a removed machine with its old data. Only one machine at a time may be unaware of its removal, because
    /// several could form a quorum among themselves. In production, the operator must rule that out.
    /// </summary>
    private void RestartRemovedMachine()
    {
        bool isUnaware = _machines.InService.Any(machine => !_machines.IsMember(machine)
            && machine.PersistedMap?.Nodes.Any(node => _machines.Of(node) == machine) == true);
        if (!isUnaware && _machines.All.FirstOrDefault(machine => machine.IsRetired && !_machines.IsMember(machine)) is { } machine)
            _machines.Return(machine);
    }

    /// <summary>
    /// Restarts the nodes that do not support a cluster level, which upgrades them. A leaving node that was cut off
    /// while the level rose is refused by its peers until it is upgraded. Also, the removal of a dead member keeps
    /// waiting for that member's data unless the cluster has reached <see cref="ClusterLevel.GoneNodes"/>.
    /// </summary>
    private void UpgradeNodesBelow(byte level)
    {
        foreach (SimulatedMachine machine in _machines.InService)
        {
            if (machine.Host is null || machine.LevelMax >= level)
                continue;
            machine.Kill();
            machine.Start();
        }
    }

    /// <summary>Returns the state that a dead member has while it is being removed.</summary>
    private static NodeState StateOfRemoved(ClusterMap map) => map.Level >= ClusterLevel.GoneNodes ? NodeState.Gone : NodeState.Leaving;

    /// <summary>
    /// Returns whether a partition move includes the node in its new replica set. If the node is dead, such a move
    /// never finishes.
    /// </summary>
    private static bool IsMoveTarget(ClusterMap map, ushort node)
    {
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            if (map.MoveOf(partition) is { } move && move.Replicas.Contains(node))
                return true;
        }
        return false;
    }

    private void Count(ChangeKind kind) => Counts[kind] = Counts.GetValueOrDefault(kind) + 1;

    private void At(long atMicros, Action action) => _queue.At(atMicros, OperatorLabel, action);

    private static KeyspaceSettings Redraw(KeyspaceSettings keyspace, SeededRandom random) => keyspace with
    {
        Read = DrawLevel(random),
        Write = DrawLevel(random),
        LocalReads = keyspace.LocalReads != LocalReadsState.Off && random.Chance(0.7)
            ? LocalReadsState.On
            : LocalReadsState.Off,
    };
}
