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

    private (uint Number, long Micros)? _proposed;
    private ProvisionerCall? _call;
    private long? _failedMicros, _awaitsSinceMicros, _askedSinceMicros, _lacksSinceMicros;
    private string _failure = "";

    /// <summary>The provisioner is left alone for a cool-down from then on.</summary>
    public long? GaveUpMicros { get; private set; }

    /// <summary>There is no task, or it is another member's.</summary>
    public void Forget()
    {
        _call?.Revoke();
        (_proposed, _call, _failedMicros, _awaitsSinceMicros, _askedSinceMicros, _lacksSinceMicros, _failure) = (null, null, null, null, null, null, "");
    }

    /// <summary>An order that was given up is made again, and for no fewer nodes, since the provisioner may have started them. Where the bound forbids that, it is another order.</summary>
    public ClusterMap Order(ClusterSight sight, ScalingState state, int count)
    {
        if (state.Wanted > state.Policy.NodesMax - sight.Map.Nodes.Count)
            state = Closed(state);
        if (state.Wanted == 0)
            state = state with { FirstIdOfOrder = (ushort)sight.Map.NextNodeId() };
        return AllowCall(sight, state with { Task = ScalingTask.Ordering, Wanted = Math.Max(count, state.Wanted) });
    }

    public (ClusterMap? Next, string Reason) Continue(ClusterSight sight, ScalingState state)
    {
        ClusterMap map = sight.Map;
        switch (state.Task)
        {
            case ScalingTask.Ordering or ScalingTask.GivingBack or ScalingTask.Withdrawing:
                return Call(sight, state);
            case ScalingTask.Awaiting:
                return Await(sight, state);
            case var _ when map.IsChanging:
                return (null, "Waits for its change to end: 'torc progress' shows it.");
        }
        ScalingState next = state.Addresses.IsEmpty ? state.Idle() : state with { Task = state.Task == ScalingTask.Joining ? ScalingTask.Awaiting : ScalingTask.GivingBack };
        return (ScalingSteps.Set(map, next), "Its change has ended.");
    }

    private ClusterMap AllowCall(ClusterSight sight, ScalingState state)
    {
        if (_proposed?.Number != state.Calls + 1)
            _proposed = (state.Calls + 1, sight.Now.MonotonicMicros);
        return ScalingSteps.Set(sight.Map, state with { Calls = state.Calls + 1, Attempts = state.Attempts + 1 });
    }

    private (ClusterMap? Next, string Reason) Call(ClusterSight sight, ScalingState state)
    {
        ClusterMap map = sight.Map;
        long now = sight.Now.MonotonicMicros;
        bool isOrder = state.Task == ScalingTask.Ordering;
        string[] members = [.. map.Nodes.Select(static node => node.PeerAddress)], givenBack = [.. state.Addresses.Except(members)];
        string named = string.Join(", ", givenBack), asks = isOrder ? $"Asks the provisioner for {Count(state.Wanted)}." : $"Gives back {named}.";
        string gaveUp = isOrder ? $"Gave up asking for {Count(state.Wanted)}." : $"Gave up giving back {named}: end that by hand.";
        if (!isOrder && givenBack.Length == 0)
            return (ScalingSteps.Set(map, state.Idle()), "Has nothing to give back.");
        if (state.Task == ScalingTask.Withdrawing && LetInByOperator(map, state) is [_, ..] strangers)
            return GiveUp(sight, state, $"Leaves {named} running: it may be {Named(strangers)}, which the operator let in under another address. If not, end it by hand.");
        if (provisioner is null)
            return now - (_lacksSinceMicros ??= now) < AwaitedMicrosMax ? (null, $"{asks} That waits for a node with a provisioner.") : GiveUp(sight, state, $"{gaveUp} No node has a provisioner.");
        if (_proposed is var (number, proposedMicros) && number == state.Calls)
        {
            (_proposed, _failedMicros) = (null, null);
            if (isOrder || now - proposedMicros < ScalingController.SucceededAfterMicros) // Who has slept for longer may not know of a successor yet, and asks the voters again.
                provisioner.Begin(_call = new ProvisionerCall($"{map.ClusterId:x16}-{state.Orders + 1}", isOrder ? state.Wanted : 0, givenBack, members));
        }
        if (_call is not null)
        {
            if (sight.Members.Count(member => member.IsAlive && map.Voters.Contains(member.Id)) <= map.Voters.Count / 2)
                _call.Revoke();
            if (_call.Outcome is not { } outcome)
                return (null, asks + _failure);
            if ((outcome.Failure ?? (isOrder ? FindFault(outcome.Started, state.Wanted, members) : null)) is not { } failure)
                return (ScalingSteps.Set(map, isOrder ? Filled(state, outcome.Started) : state.Idle().Noting(sight.Now.WallMs, $"Gave back {named}.")), asks);
            _failure = $" The provisioner failed: {failure}";
            if (state.Attempts >= AttemptsMax && outcome.Started.Intersect(members).Any()) // Under this number it would name them for ever.
                return GiveUp(sight, Closed(state), gaveUp);
            (_call, _failedMicros) = (null, now);
        }
        if (state.Attempts >= AttemptsMax)
            return GiveUp(sight, state, gaveUp);
        return (now - _failedMicros < RetryMicros ? null : AllowCall(sight, state), asks + _failure);
    }

    private static ushort[] LetInByOperator(ClusterMap map, ScalingState state) => [.. map.Nodes.Select(static node => node.Id).Where(id => id >= state.FirstIdOfOrder).Except(state.Added)];

    private static string? FindFault(IReadOnlyList<string> started, int wanted, string[] members) =>
        started.Count == 0 || started.Count > wanted ? $"it named {Count(started.Count)}, and was asked for {wanted}."
        : started.FirstOrDefault(members.Contains) is { } member ? $"it named {member}, which is a member."
        : null;

    private static ScalingState Filled(ScalingState state, IReadOnlyList<string> started) =>
        Closed(state).Idle() with { Task = ScalingTask.Awaiting, Addresses = [.. started.Distinct()] };

    /// <summary>The next order has another number.</summary>
    private static ScalingState Closed(ScalingState state) => state with { Orders = state.Orders + 1, Wanted = 0 };

    private (ClusterMap? Next, string Reason) GiveUp(ClusterSight sight, ScalingState state, string words)
    {
        GaveUpMicros = sight.Now.MonotonicMicros;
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
        return asking.Length > 0 || now - _awaitsSinceMicros < AwaitedMicrosMax
            ? (null, $"Waits for {addresses} to ask to be let in.{Others(sight, state)}")
            : Withdraw(sight, state, $"{addresses} did not ask to be let in within {AwaitedMicrosMax / 60_000_000} minutes: look at its log, its seeds and the address that it advertises.");
    }

    private static string Others(ClusterSight sight, ScalingState state) => sight.Candidates.Select(static node => node.PeerAddress).Except(state.Addresses).FirstOrDefault() is { } other
        ? $" {other} asks: if that is meant, have the provisioner name it so."
        : "";

    private static ScalingState Joined(ScalingState state, NodeInfo[] nodes) => state with
    {
        Added = state.Added.AddRange(nodes.Select(static node => node.Id)),
        Addresses = state.Addresses.RemoveAll(address => Array.Exists(nodes, node => node.PeerAddress == address)),
    };

    private (ClusterMap? Next, string Reason) Withdraw(ClusterSight sight, ScalingState state, string words)
    {
        GaveUpMicros = sight.Now.MonotonicMicros;
        return (ScalingSteps.Set(sight.Map, state.Noting(sight.Now.WallMs, words) with { Task = ScalingTask.Withdrawing }), words);
    }
}
