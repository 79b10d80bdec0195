// Turns the measured load into an autoscaling decision. The rules are pure: the same map, state and history always give
// the same decision and explanation.
//
// The first rule that applies wins:
//   the cluster size is out of bounds                 add or drain nodes to reach the bound
//   mean usage exceeds a limit                        add enough nodes to get below it (moving weight cannot help)
//   one node's usage is far above the mean            move placement weight from it to the least loaded node
//   one node is too full                              add one node
//   nodes are busy and p99 latency nears its goal     add one node
//   fewer nodes would have sufficed for a cool-down   drain nodes
//
// The size does not oscillate, because nodes are drained only if the remaining nodes would stay well below every limit
// that adds nodes.

using Torc.Core.Maps;
using Torc.Core.Topology;
using static Torc.Core.Scaling.ScalingWords;

namespace Torc.Core.Scaling;

internal sealed class ScalingRules
{
    /// <summary>After a drain, the remaining nodes must stay below this fraction of each limit.</summary>
    internal const double AfterDrainFraction = 0.87;

    /// <summary>
    /// Above this fraction of a limit, load may be the cause of slow replies, and is worth spreading.
    /// </summary>
    private const double BusyFraction = 2.0 / 3;

    /// <summary>
    /// A busy cluster is scaled once its p99 latency exceeds this fraction of the goal. The margin is needed because
    /// scaling takes time, and because a node cannot measure the time that requests wait in its sockets.
    /// </summary>
    internal const double NearGoalFraction = 2.0 / 3;

    /// <summary>
    /// After a drain, the projected latency must stay below this fraction of the latency that triggers scaling. The
    /// margin is small because latency rises more slowly than load.
    /// </summary>
    private const double AfterDrainLatencyFraction = 0.92;

    /// <summary>A node counts as far above the others if its usage is at least this multiple of the mean.</summary>
    private const double UnevenFactor = 1.15;

    /// <summary>
    /// At this mean usage the nodes are saturated and the real demand cannot be measured, so the cluster grows by at
    /// least half.
    /// </summary>
    private const double SaturatedShare = 0.95;

    /// <summary>Limits one step to a quarter of a node's weight, or to draining a quarter of the nodes.</summary>
    private const int StepDivisor = 4;

    /// <summary>
    /// A node's weight stays within this factor of its original weight, because moving partitions cannot fix an
    /// imbalance that has another cause, such as all clients connecting to one node.
    /// </summary>
    private const int WeightFactorMax = 2;

    private readonly ClusterMap _map;
    private readonly ScalingState _state;
    private readonly ScalingPolicy _policy;
    private readonly LoadHistory _history;
    private readonly LoadSlice _recent; // each node's mean load over the history's last few time slices
    private readonly Resource _processor;
    private readonly Resource[] _resources;

    /// <param name="map">A cluster map without a change in progress.</param>
    /// <param name="state">The autoscaling state in that map.</param>
    /// <param name="history">The load history, for which <see cref="LoadHistory.HasRecent"/> must be true.</param>
    public ScalingRules(ClusterMap map, ScalingState state, LoadHistory history)
    {
        (_map, _state, _policy, _history) = (map, state, state.Policy, history);
        _recent = LoadSlice.Mean(history.Recent);
        _processor = Resource.Cpu(_policy);
        _resources = [_processor, Resource.Memory, Resource.Disk];
    }

    /// <summary>The members that are down or catching up.</summary>
    public IReadOnlyList<ushort> Unhealthy { get; init; } = [];

    /// <summary>False if an earlier attempt found that moving weight would not move any partition.</summary>
    public bool MayMoveWeight { get; init; } = true;

    public IProvisioner? Provisioner { get; init; } // starts and terminates nodes

    private int Nodes => _map.Nodes.Count;

    private int NodesMin => Math.Max(_policy.NodesMin, _map.ReplicationFactor);

    private long GoalMicros => _policy.P99GoalMs * Instant.MicrosPerMs;

    private bool IsNearGoal => _history.IsSustained(slice => slice.P99Micros > GoalMicros * NearGoalFraction) || HasSlowNode;

    private bool HasSlowNode =>
        _recent.Slowest.Key is var slowest && _history.IsSustained(slice => slice.Nodes.Any(node => node.Key == slowest && node.Value.P99Micros > GoalMicros));

    private string Latency => _recent.P99Micros > GoalMicros * NearGoalFraction
        ? $"p99 is {MillisecondsText((long)Math.Round(_recent.P99Micros))}, and the goal is {_policy.P99GoalMs} ms"
        : $"p99 is {MillisecondsText(_recent.Slowest.Value.P99Micros)} at node {_recent.Slowest.Key}, and the goal is "
            + $"{_policy.P99GoalMs} ms";

    public ScalingDecision Decide()
    {
        if (Nodes < _policy.NodesMin)
            return new ScalingDecision.Add($"The cluster has {NodeCountText(Nodes)}, and the lower bound is {_policy.NodesMin}.", _policy.NodesMin - Nodes);
        if (Nodes > _policy.NodesMax && Nodes > NodesMin)
        {
            ScalingDecision decision = DownToBound();
            return decision is ScalingDecision.Hold ? ForUneven() ?? decision : decision;
        }
        return ForAverage() ?? ForUneven() ?? ForFullNode() ?? ForLatency() ?? ForIdle();
    }

    private ScalingDecision? ForAverage()
    {
        IReadOnlyList<LoadSlice> slices = _history.Recent;
        foreach (Resource resource in _resources)
        {
            if (!_history.IsSustained(slice => resource.Mean(slice) > resource.Limit))
                continue;
            int up = _recent.Nodes.Count;
            // Extrapolate the recent growth, because new nodes take time to start.
            double expected = resource.Total(_recent) + Math.Max(0, resource.Total(slices[^1]) - resource.Total(slices[0]));
            int lacking = Math.Max((int)Math.Ceiling(expected / resource.Limit) - up, resource.Mean(_recent) >= SaturatedShare ? (up + 1) / 2 : 1);
            return Adding($"Nodes are {resource.Describe(resource.Mean(_recent))} on average, and the limit is {Percent(resource.Limit)}.", Math.Min(lacking, up));
        }
        return null;
    }

    private ScalingDecision.MoveWeight? ForUneven()
    {
        if (!MayMoveWeight || Nodes <= _map.ReplicationFactor || Unhealthy.Count > 0)
            return null;
        foreach (Resource resource in _resources)
        {
            bool isUrgent = resource.UsageOf(resource.MostLoadedNode(_recent).Value) > resource.Limit || (resource == _processor && IsNearGoal);
            if (!isUrgent && !_history.CoversCoolDown)
                continue;
            IReadOnlyList<LoadSlice> slices = isUrgent ? _history.Recent : _history.Slices;
            LoadSlice mean = LoadSlice.Mean(slices);
            ushort busy = resource.MostLoadedNode(mean).Key;
            if (mean.WasHealthy && slices.All(slice => IsFarAbove(resource, slice, busy)) && MoveFrom(resource, mean) is { } move)
                return move;
        }
        return null;
    }

    private static bool IsFarAbove(Resource resource, LoadSlice slice, ushort node) =>
        slice.Nodes.Any(other => other.Key == node
            && resource.UsageOf(other.Value) >= Math.Max(resource.Limit * BusyFraction, resource.Mean(slice) * UnevenFactor));

    /// <summary>
    /// Moves weight from the busiest node to an idle node until either would reach the mean, assuming that load is
    /// proportional to weight.
    /// </summary>
    private ScalingDecision.MoveWeight? MoveFrom(Resource resource, LoadSlice slice)
    {
        (ushort busy, NodeLoad high) = resource.MostLoadedNode(slice);
        double mean = resource.Mean(slice);
        int weight = WeightOf(busy);
        // A weight that the operator has set is pinned, and cannot be reduced.
        int spare = OriginalWeightOf(busy) == OriginalWeight.Pinned ? 0 : weight - (OriginalWeightOf(busy) + WeightFactorMax - 1) / WeightFactorMax;
        int excess = Math.Min(Math.Min(spare, weight / StepDivisor), (int)(weight * (1 - mean / resource.UsageOf(high))));
        foreach ((ushort idle, NodeLoad low) in slice.Nodes.OrderBy(node => resource.UsageOf(node.Value)))
        {
            // Limit the receiver's growth in every resource, so that it does not have to give the weight back later.
            double growth = _resources.Min(other =>
                (other == resource ? mean : Math.Max(other.Limit * BusyFraction, other.Mean(slice)))
                / Math.Max(other.UsageOf(low), double.Epsilon)) - 1;
            int room = Math.Min(OriginalWeightOf(idle) * WeightFactorMax, NodeInfo.WeightMax) - WeightOf(idle);
            int amount = (int)Math.Min(Math.Min(excess, room), WeightOf(idle) * growth);
            if (amount > 0)
                return new($"Node {busy} is {resource.Describe(resource.UsageOf(high))}, and node {idle} is at "
                    + $"{Percent(resource.UsageOf(low))}.", new ChangeRequest.MoveWeight(busy, idle, amount));
        }
        return null;
    }

    private int WeightOf(ushort node) => _map.NodeOf(node)!.Weight;

    private int OriginalWeightOf(ushort node) => _state.OriginalWeights.FirstOrDefault(first => first.Node == node)?.Weight ?? WeightOf(node);

    private ScalingDecision? ForFullNode()
    {
        foreach (Resource resource in (Resource[])[Resource.Memory, Resource.Disk])
        {
            (ushort node, NodeLoad load) = resource.MostLoadedNode(_recent);
            if (_recent.WasHealthy && _history.Recent.All(slice => resource.UsageOf(resource.MostLoadedNode(slice).Value) > resource.Limit))
                return Adding(
                    $"Node {node} is {resource.Describe(resource.UsageOf(load))}, the limit is {Percent(resource.Limit)}, "
                    + "and no weight can be moved.", 1);
        }
        return null;
    }

    private ScalingDecision? ForLatency()
    {
        double busy = _processor.Mean(_recent);
        return IsNearGoal && busy >= _processor.Limit * BusyFraction
            ? Adding($"{Latency}; nodes are {_processor.Describe(busy)} on average.", 1, _recent.WasHealthy ? (int)(busy * 100) : 0)
            : null;
    }

    private ScalingDecision Adding(string why, int count, int cpuPercentAtHighLatency = 0) => Nodes < _policy.NodesMax
        ? new ScalingDecision.Add(why, Math.Min(count, _policy.NodesMax - Nodes), cpuPercentAtHighLatency)
        : new ScalingDecision.Hold($"{why} More nodes are needed, but the upper bound is {_policy.NodesMax}.");

    private ScalingDecision ForIdle()
    {
        (ushort busiest, NodeLoad high) = _processor.MostLoadedNode(_recent);
        string load = HasRequests(_recent)
            ? $"Nodes are {_processor.Describe(_processor.Mean(_recent))} on average"
            : "There are no requests";
        load += high.CpuUsage > _processor.Limit && IsFarAbove(_processor, _recent, busiest)
            ? $", but node {busiest} is {_processor.Describe(high.CpuUsage)}: "
                + "check whether it has most of the clients or a hot key."
            : ".";
        if (HasSlowNode)
            load += $" {Latency}; more nodes would not help.";
        if (Nodes <= NodesMin)
            return new ScalingDecision.Hold(Nodes <= _policy.NodesMin
                ? $"{load} The lower bound is {_policy.NodesMin}."
                : $"{load} {_map.ReplicationFactor} replicas need {_map.ReplicationFactor} nodes.");
        LoadSlice[] windows = [.. Enumerable.Range(0, _history.Slices.Count - LoadHistory.RecentSlices + 1)
            .Select(first => LoadSlice.Mean([.. _history.Slices.Skip(first).Take(LoadHistory.RecentSlices)]))];
        LoadSlice mean = LoadSlice.Mean(_history.Slices);
        int staying = Nodes;
        while (staying > Math.Max(NodesMin, Nodes - Math.Max(1, Nodes / StepDivisor)) && WouldSuffice(staying - 1, mean, windows))
            staying--;
        if (staying == Nodes)
            return new ScalingDecision.Hold($"{load} All {Nodes} are needed.");
        if (Unhealthy.Count == 0 && (!_history.CoversCoolDown || !_history.Slices.All(static slice => slice.WasHealthy)))
            return new ScalingDecision.Hold(
                $"{load} Fewer nodes would be enough if this lasts for the cool-down of {_policy.CoolDownSeconds} s "
                    + "with all nodes up.");
        string past = windows.Any(HasRequests)
            ? $"Nodes were at most {_processor.Describe(windows.Max(_processor.Mean))} on average"
            : "There were no requests";
        return Draining($"{past} for {_policy.CoolDownSeconds} s.", Nodes - staying);
    }

    private static bool HasRequests(LoadSlice slice) => slice.Nodes.Any(static node => node.Value.RequestsPerSecond > 0);

    /// <summary>
    /// Whether the given number of nodes could carry the load. Cluster totals are judged by their peak. A single node's
    /// load is too noisy for that, and is judged by its mean.
    /// </summary>
    private bool WouldSuffice(int nodes, LoadSlice mean, LoadSlice[] windows)
    {
        double peak = windows.Max(_processor.Total);
        // Do not shrink to a size at which latency was too high, unless the load is now clearly lower than it was then.
        if (nodes <= _state.NodesAtHighLatency && peak * 100 >= _state.NodesAtHighLatency * _state.CpuPercentAtHighLatency * AfterDrainFraction)
            return false;
        double latency = Math.Max(mean.P99Micros / NearGoalFraction, mean.Slowest.Value.P99Micros) * mean.Nodes.Count / nodes;
        if (peak / nodes >= _processor.Limit * BusyFraction * AfterDrainFraction && latency > GoalMicros * AfterDrainLatencyFraction)
            return false;
        return _resources.All(resource => HasRoom(resource, nodes, mean) && windows.Max(resource.Total) / nodes < resource.Limit * AfterDrainFraction);
    }

    private static bool HasRoom(Resource resource, int nodes, LoadSlice slice) =>
        resource.Total(slice) / nodes < resource.Limit * AfterDrainFraction
            && resource.UsageOf(resource.MostLoadedNode(slice).Value) * slice.Nodes.Count / nodes < resource.Limit;

    /// <summary>
    /// Drains nodes toward the maximum cluster size, even at the cost of performance, but only while the data still
    /// fits.
    /// </summary>
    private ScalingDecision DownToBound()
    {
        string why = $"The cluster has {NodeCountText(Nodes)}, and the upper bound is {_policy.NodesMax}.";
        int staying = Nodes;
        while (staying > Math.Max(_policy.NodesMax, NodesMin) && HasRoom(Resource.Memory, staying - 1, _recent) && HasRoom(Resource.Disk, staying - 1, _recent))
            staying--;
        return staying < Nodes
            ? Draining(why, Nodes - staying)
            : new ScalingDecision.Hold($"{why} The data would not fit on fewer nodes.");
    }

    /// <summary>
    /// Chooses the nodes to drain, newest first. Without a provisioner the decision is only a suggestion, so it may
    /// name nodes that the autoscaler did not add.
    /// </summary>
    private ScalingDecision Draining(string why, int count)
    {
        if (Unhealthy.Count > 0)
            return new ScalingDecision.Hold(
                $"{why} No node is drained while one is down or catching up: {NodeListText(Unhealthy)}.");
        List<NodeInfo> staying = [.. _map.Nodes];
        var leaving = new List<ushort>();
        foreach (NodeInfo node in _map.Nodes.Reverse())
        {
            if (leaving.Count == count
                || (Provisioner is not null && !(_state.AddedNodes.Contains(node.Id)
                && Provisioner.CanRelease(node.PeerAddress, [.. staying.Where(other => other != node)]))))
                continue;
            leaving.Add(node.Id);
            staying.Remove(node);
        }
        return leaving.Count > 0
            ? new ScalingDecision.Drain(why, leaving)
            : new ScalingDecision.Hold(
                $"{why} Fewer nodes would be enough, but the next node to drain was not added by the autoscaler: "
                    + "remove it with 'torc leave'.");
    }
}
