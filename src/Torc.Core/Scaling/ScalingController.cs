// The controller: loads and the map in; the next map, calls of the provisioner and reasons in words out.
//
//   None ──► Ordering ──► Awaiting ◄──► Joining ──► None
//     │                      └── never came ──► Withdrawing ──► None
//     ├────► Draining ──► GivingBack ──► None
//     └────► Weighing or Rebalancing ──► None
//
// Every member runs one, and the map says whose counts. Each step is a map that the voters decide, so two that both think that they count
// cannot both take one, and the next one goes on where the last one died. What was begun is ended in every mode.

using Torc.Core.Changes;
using Torc.Core.Maps;
using static Torc.Core.Scaling.ScalingWords;

namespace Torc.Core.Scaling;

/// <summary>One member as the controller's node sees it.</summary>
/// <param name="Load">Null while it is down or has not told.</param>
/// <param name="IsAlive">As far as anybody can find out.</param>
/// <param name="IsWhole">All of its copies count.</param>
public sealed record MemberSnapshot(ushort Id, NodeLoad? Load, bool IsAlive, bool IsWhole, bool HasProvisioner)
{
    /// <summary>It is out of memory or disk space.</summary>
    public bool IsFull { get; init; }
}

/// <summary>What the controller goes by at one moment.</summary>
/// <param name="Members">Those of the map.</param>
/// <param name="Candidates">Nodes that ask to be let in.</param>
public sealed record ClusterSnapshot(
    ClusterMap Map, IReadOnlyList<MemberSnapshot> Members, IReadOnlyList<NodeInfo> Candidates, Instant Now)
{
    /// <summary>CPU usage is ignored without requests, because more nodes would not reduce background work.</summary>
    internal IEnumerable<KeyValuePair<ushort, NodeLoad>> Loads()
    {
        bool hasRequests = Members.Any(static member => member.Load is { RequestsPerSecond: > 0 });
        return Members.Where(static member => member.Load is not null).Select(member =>
            KeyValuePair.Create(member.Id, hasRequests ? member.Load! : member.Load! with { Processor = 0 }));
    }
}

/// <param name="self">The member that runs it.</param>
/// <param name="provisioner">Null: it moves weight, and only suggests nodes.</param>
public sealed class ScalingController(ushort self, IProvisioner? provisioner)
{
    /// <summary>A controller that restarts, or is suspected for a moment, keeps its place.</summary>
    internal const long SucceededAfterMicros = 5_000_000;

    private readonly LoadHistory _history = new();
    private readonly Provisioning _provisioning = new(provisioner);
    private readonly RebalanceRule _rebalance = new();
    private RebalanceMonitor? _monitor;
    private ScalingDecision? _decision;
    private ScalingPolicy? _decidedBy;
    private bool _mayMoveWeight = true;
    private int _members;
    private long? _vacantSinceMicros;
    private long? _operatedMicros;

    /// <summary>What it does or waits for, and why. Empty while another member is the controller.</summary>
    public string Reason { get; private set; } = "";

    /// <summary>To be called about twice a second, and when a new map is in use. Returns the map to propose, again and again until one is decided; or null.</summary>
    public ClusterMap? Step(ClusterSnapshot sight)
    {
        ScalingState state = ScalingState.Of(sight.Map);
        Watch(sight, state);
        bool canCancel = sight.Map is { IsChanging: true, IsFailingOver: false };
        _monitor = state.Task == ScalingTask.Rebalancing && canCancel ? _monitor ?? new() : null;
        string? reasonToCancel = _monitor?.Observe(sight, state.Policy);
        Reason = "";
        if (state.Controller != self)
            _provisioning.Forget();
        if (state is { Policy.Mode: ScalingMode.Off, Task: ScalingTask.None })
            return null;
        if (state.Controller != self)
            return TakesOver(sight, state) ? ScalingSteps.Set(sight.Map, state with { Controller = self }) : null;
        _vacantSinceMicros = null;
        if (reasonToCancel is not null)
        {
            Reason = $"Canceled the rebalance because {reasonToCancel}.";
            return ScalingSteps.Into(ChangeSteps.Cancel(sight.Map), state.Idle().Noting(sight.Now.WallMs, Reason));
        }
        (ClusterMap? next, Reason) = state.Task == ScalingTask.None ? Decide(sight, state) : _provisioning.Continue(sight, state);
        return next;
    }

    private void Watch(ClusterSnapshot sight, ScalingState state)
    {
        ClusterMap map = sight.Map;
        if (map.IsChanging && !state.OwnsChange)
            _operatedMicros = sight.Now.MonotonicMicros;
        if (map.IsChanging || map.Nodes.Count != _members || state.Task != ScalingTask.None || state.Policy.Mode == ScalingMode.Off)
        {
            _history.Clear();
            (_decision, _mayMoveWeight, _members) = (null, true, map.Nodes.Count);
            return;
        }
        IEnumerable<KeyValuePair<ushort, NodeLoad>> loads = sight.Loads();
        if (_history.Add(loads, !sight.Members.Any(IsUnwell), state.Policy.CoolDownMicros, sight.Now.MonotonicMicros) || state.Policy != _decidedBy)
            _decision = null;
    }

    private static bool IsUnwell(MemberSnapshot member) => member.Load is null || !member.IsWhole;

    /// <summary>The place goes to the first member that lives and stays, of those with a provisioner if there are any.</summary>
    private bool TakesOver(ClusterSnapshot sight, ScalingState state)
    {
        MemberSnapshot[] able = [.. sight.Members.Where(member => member.IsAlive && sight.Map.NodeOf(member.Id)!.State == NodeState.Normal)];
        MemberSnapshot? present = Array.Find(able, member => member.Id == state.Controller);
        bool isVacant = present is null || (provisioner is not null && present is { Load: not null, HasProvisioner: false });
        _vacantSinceMicros = isVacant ? _vacantSinceMicros ?? sight.Now.MonotonicMicros : null;
        bool isDue = state.Controller == NodeInfo.NoId || sight.Now.MonotonicMicros - _vacantSinceMicros >= SucceededAfterMicros;
        return isDue && (Array.Find(able, static member => member.HasProvisioner) ?? able.FirstOrDefault())?.Id == self;
    }

    private (ClusterMap? Next, string Reason) Decide(ClusterSnapshot sight, ScalingState state)
    {
        ClusterMap map = sight.Map;
        _provisioning.Forget();
        if (map.IsChanging)
            return (null, "Waiting for the operator's change to finish.");
        if (!_history.HasRecent)
            return (null, "Measuring the current load of the cluster.");
        ushort[] unwell = [.. sight.Members.Where(IsUnwell).Select(static member => member.Id)];
        if (_decision is null || (unwell.Length > 0 && _decision is not (ScalingDecision.Add or ScalingDecision.Hold)))
        {
            _decision = new ScalingRules(map, state, _history) { Unwell = unwell, MayMoveWeight = _mayMoveWeight, Provisioner = provisioner }.Decide();
            if (_decision is ScalingDecision.Hold hold && unwell.Length == 0)
                _decision = _rebalance.Decide(map, state.Policy, _history, hold);
        }
        _decidedBy = state.Policy;
        ScalingDecision decision = _decision;
        if (decision is ScalingDecision.Hold)
            return (null, decision.Why);
        if (Hindrance(sight, state.Policy, decision) is { } hindrance)
            return (null, $"{decision.Why} Would {decision.Deed}{hindrance}.");
        string words = $"{decision.Why} Decided to {decision.Deed}.";
        state = state.Noting(sight.Now.WallMs, words);
        return decision switch
        {
            ScalingDecision.Add add => (_provisioning.Order(sight, add.StrainedPercent == 0 ? state : state with { StrainedPercent = add.StrainedPercent, StrainedNodes = map.Nodes.Count }, add.Count), words),
            ScalingDecision.Drain drain => Drain(map, state, drain, words),
            ScalingDecision.Rebalance => (Rebalance(map, state), words),
            _ => (MoveWeight(map, state, ((ScalingDecision.MoveWeight)decision).Request), words),
        };
    }

    /// <summary>The end of a sentence that says why a decision is only told; null when it is carried out.</summary>
    private string? Hindrance(ClusterSnapshot sight, ScalingPolicy policy, ScalingDecision decision)
    {
        if (policy.IsPaused)
            return ", but autoscaling is paused";
        if (policy.Mode == ScalingMode.Suggest)
            return "";
        if (sight.Map.Failovers.AwaitingFailback.FirstOrDefault() is { } failover)
            return $", but autoscaling only makes suggestions until the failback of data center {failover.DataCentre}";
        if (sight.Map.DataCentreCount > 1)
            return ", but autoscaling only makes suggestions in a cluster with several data centers";
        if (sight.Now.MonotonicMicros - _operatedMicros < policy.CoolDownMicros)
            return ", but is cooling down after the operator's change";
        if (decision is ScalingDecision.MoveWeight or ScalingDecision.Rebalance)
            return null;
        if (provisioner is null)
            return ", but no node has a provisioner";
        return sight.Now.MonotonicMicros - _provisioning.GaveUpMicros < policy.CoolDownMicros
            ? ", but is cooling down after a provisioner failure"
            : null;
    }

    private (ClusterMap? Next, string Reason) Drain(ClusterMap map, ScalingState state, ScalingDecision.Drain drain, string words)
    {
        Placement.PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Leave(drain.Nodes));
        if (plan.First is { } first)
            return (ScalingSteps.Into(first, state with { Task = ScalingTask.Draining, Addresses = [.. drain.Nodes.Select(node => map.NodeOf(node)!.PeerAddress)] }), words);
        _decision = new ScalingDecision.Hold($"{drain.Why} Cannot drain {Named(drain.Nodes)}: {plan.Refusal}");
        return (null, _decision.Why);
    }

    private ClusterMap Rebalance(ClusterMap map, ScalingState state) =>
        ScalingSteps.Into(_rebalance.PlanFor(map).First!, state with { Task = ScalingTask.Rebalancing });

    private ClusterMap? MoveWeight(ClusterMap map, ScalingState state, ChangeRequest.MoveWeight move)
    {
        if (ChangePlanner.Plan(map, move) is not { First: { } first, Moves.Count: > 0 })
        {
            (_decision, _mayMoveWeight) = (null, false); // racks, or too few partitions
            return null;
        }
        IEnumerable<FirstWeight> before = ((ushort[])[move.From, move.To]).Select(node => new FirstWeight(node, map.NodeOf(node)!.Weight));
        return ScalingSteps.Into(first, state with { Task = ScalingTask.Weighing, Weights = [.. state.Weights.Concat(before).DistinctBy(static weight => weight.Node)] });
    }
}
