using Torc.Core.Changes;
using Torc.Core.Maps;
using Torc.Core.Placement;
using static Torc.Core.Scaling.ScalingWords;

namespace Torc.Core.Scaling;

/// <summary>
/// Carries out what the controller has decided, by the <see cref="ScalingTask"/> in the map. The provisioner is called only after the voters have decided a map that allows
/// this one call: a controller that was cut off, or has slept, must not end a node that its successor has started since.
/// </summary>
internal sealed class Provisioning(IProvisioner? provisioner)
{
    private const int AttemptsMax = 5;
    private const long RetryMicros = 5_000_000;

    /// <summary>Nodes that were started and have not asked to be let in after so long are given back.</summary>
    private const long AwaitedMicrosMax = 600_000_000;

    /// <summary>Nodes that ask wait for so long for the others of their order: joining together moves less.</summary>
    private const long StragglerMicros = 30_000_000;

    private uint? _proposedCall;
    private ProvisionerCall? _call;
    private long? _failedMicros, _awaitsSinceMicros, _askedSinceMicros;
    private string _failure = "";

    /// <summary>The provisioner is left alone until then.</summary>
    public long RestsUntilMicros { get; private set; }

    /// <summary>There is no task, or it is another member's.</summary>
    public void Forget() => (_proposedCall, _call, _failedMicros, _awaitsSinceMicros, _askedSinceMicros, _failure) = (null, null, null, null, null, "");

    public ClusterMap Order(ClusterMap map, ScalingState state, int count) => AllowCall(map, state with { Task = ScalingTask.Ordering, Wanted = count });

    public (ClusterMap? Next, string Reason) Continue(ClusterSight sight, ScalingState state)
    {
        ClusterMap map = sight.Map;
        switch (state.Task)
        {
            case ScalingTask.Ordering or ScalingTask.GivingBack:
                return Call(sight, state);
            case ScalingTask.Awaiting:
                return Await(sight, state);
            case var _ when map.IsChanging:
                return (null, "Waits for its change to end: 'torc progress' shows it.");
        }
        ScalingState next = state.Addresses.IsEmpty ? state.Idle() : state with { Task = state.Task == ScalingTask.Joining ? ScalingTask.Awaiting : ScalingTask.GivingBack };
        return (ScalingSteps.Set(map, next), "Its change has ended.");
    }

    private ClusterMap AllowCall(ClusterMap map, ScalingState state)
    {
        _proposedCall = state.Calls + 1;
        return ScalingSteps.Set(map, state with { Calls = state.Calls + 1, Attempts = state.Attempts + 1 });
    }

    private (ClusterMap? Next, string Reason) Call(ClusterSight sight, ScalingState state)
    {
        ClusterMap map = sight.Map;
        bool isOrder = state.Task == ScalingTask.Ordering;
        string[] members = [.. map.Nodes.Select(static node => node.PeerAddress)], givenBack = [.. state.Addresses.Except(members)];
        string asks = isOrder ? $"Asks the provisioner for {Count(state.Wanted)}." : $"Gives back {string.Join(", ", givenBack)}.";
        if (!isOrder && givenBack.Length == 0)
            return (ScalingSteps.Set(map, state.Idle()), "Has nothing to give back.");
        if (provisioner is null)
            return (null, $"{asks} That waits for a node with a provisioner.");
        if (_proposedCall == state.Calls)
        {
            (_proposedCall, _failedMicros) = (null, null);
            _call = new ProvisionerCall($"{map.ClusterId:x16}-{state.Orders + 1}", state.Wanted, givenBack, members);
            provisioner.Begin(_call);
        }
        if (_call is not null)
        {
            if (_call.Outcome is not { } outcome)
                return (null, asks + _failure);
            if ((outcome.Failure ?? (isOrder ? FindFault(outcome.Started, state.Wanted, members) : null)) is not { } failure)
                return (ScalingSteps.Set(map, isOrder ? Filled(state, outcome.Started) : state.Idle().Noting(sight.Now.WallMs, $"Gave back {string.Join(", ", givenBack)}.")), asks);
            (_call, _failedMicros, _failure) = (null, sight.Now.MonotonicMicros, $" The provisioner failed: {failure}");
        }
        if (state.Attempts >= AttemptsMax)
            return GiveUp(sight, state, isOrder ? $"Gave up asking for {Count(state.Wanted)}." : $"Gave up giving back {string.Join(", ", givenBack)}: end that by hand.");
        return (sight.Now.MonotonicMicros - _failedMicros < RetryMicros ? null : AllowCall(map, state), asks + _failure);
    }

    private static string? FindFault(IReadOnlyList<string> started, int wanted, string[] members) =>
        started.Count == 0 || started.Count > wanted ? $"it named {Count(started.Count)}, and was asked for {wanted}."
        : started.FirstOrDefault(members.Contains) is { } member ? $"it named {member}, which is a member."
        : null;

    private static ScalingState Filled(ScalingState state, IReadOnlyList<string> started) =>
        state.Idle() with { Task = ScalingTask.Awaiting, Orders = state.Orders + 1, Addresses = [.. started.Distinct()] };

    private (ClusterMap? Next, string Reason) GiveUp(ClusterSight sight, ScalingState state, string words)
    {
        RestsUntilMicros = sight.Now.MonotonicMicros + state.Policy.CoolDownMicros;
        return (ScalingSteps.Set(sight.Map, state.Idle().Noting(sight.Now.WallMs, words + _failure)), words + _failure);
    }

    /// <summary>Nodes join in the order in which they were named, so that the newest member is the provisioner's last.</summary>
    private (ClusterMap? Next, string Reason) Await(ClusterSight sight, ScalingState state)
    {
        ClusterMap map = sight.Map;
        long now = sight.Now.MonotonicMicros;
        (_call, _failure) = (null, "");
        _awaitsSinceMicros ??= now;
        NodeInfo[] letIn = [.. map.Nodes.Where(node => state.Addresses.Contains(node.PeerAddress))];
        if (letIn.Length > 0) // by the operator
            return (ScalingSteps.Set(map, Joined(state, letIn) is var rest && rest.Addresses.IsEmpty ? rest.Idle() : rest), "The operator has let the new nodes in.");
        if (map.IsChanging)
            return (null, "Waits for the operator's change to end.");
        NodeInfo[] asking = [.. state.Addresses.Select(address => sight.Candidates.FirstOrDefault(node => node.PeerAddress == address)).TakeWhile(static node => node is not null)!];
        _askedSinceMicros = asking.Length > 0 ? _askedSinceMicros ?? now : null;
        string addresses = string.Join(", ", state.Addresses);
        if (asking.Length == state.Addresses.Length || now - _askedSinceMicros >= StragglerMicros)
        {
            PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Join(asking));
            return plan.First is { } first
                ? (ScalingSteps.Into(first, Joined(state, [.. first.Nodes.TakeLast(asking.Length)]) with { Task = ScalingTask.Joining }), "Lets the new nodes in.")
                : Withdraw(sight, state, $"{addresses} cannot join: {plan.Refusal}");
        }
        return now - _awaitsSinceMicros < AwaitedMicrosMax
            ? (null, $"Waits for {addresses} to ask to be let in.")
            : Withdraw(sight, state, $"{addresses} did not ask to be let in within {AwaitedMicrosMax / 60_000_000} minutes: look at its log, its seeds and the address that it advertises.");
    }

    private static ScalingState Joined(ScalingState state, NodeInfo[] nodes) => state with
    {
        Added = state.Added.AddRange(nodes.Select(static node => node.Id)),
        Addresses = state.Addresses.RemoveAll(address => Array.Exists(nodes, node => node.PeerAddress == address)),
    };

    private (ClusterMap? Next, string Reason) Withdraw(ClusterSight sight, ScalingState state, string words)
    {
        RestsUntilMicros = sight.Now.MonotonicMicros + state.Policy.CoolDownMicros;
        return (ScalingSteps.Set(sight.Map, state.Noting(sight.Now.WallMs, words) with { Task = ScalingTask.GivingBack }), words);
    }
}
