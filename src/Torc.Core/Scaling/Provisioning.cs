using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;
using static Torc.Core.Scaling.ScalingWords;

namespace Torc.Core.Scaling;

/// <summary>
/// Carries out the autoscaler's current <see cref="ScalingTask"/>, which is stored in the cluster map. It asks the
/// provisioner to start nodes (an order) or to terminate them (a release), but only after the voters (the consensus
/// group) have committed a map that authorizes that specific call. Otherwise a controller that was partitioned or
/// suspended could terminate a node that its successor has since started.
/// </summary>
internal sealed class Provisioning(IProvisioner? provisioner)
{
    private const int AttemptsMax = 5;
    private const long RetryMicros = 5_000_000;

    /// <summary>A started node that has not asked to join within this time is released.</summary>
    private const long AwaitedMicrosMax = 600_000_000;

    /// <summary>
    /// How long nodes that ask to join wait for the rest of their order, because joining together moves less data.
    /// </summary>
    private const long StragglerMicros = 30_000_000;

    private (uint Number, long Micros)? _proposed; // the call that this node asked the voters to authorize, and when
    private ProvisionerCall? _call;
    private long? _failedMicros, _awaitsSinceMicros, _askedSinceMicros, _noProvisionerSinceMicros;
    private string _failure = "";

    /// <summary>
    /// When provisioning last gave up. The provisioner is not called for one cool-down period after that.
    /// </summary>
    public long? GaveUpMicros { get; private set; }

    /// <summary>Resets the local state when there is no task, or when another member is the controller.</summary>
    public void Reset()
    {
        _call?.Revoke();
        (_proposed, _call, _failedMicros, _awaitsSinceMicros, _askedSinceMicros, _noProvisionerSinceMicros, _failure) = (null, null, null, null, null, null, "");
    }

    /// <summary>
    /// Returns the map that starts an order for new nodes. An abandoned order is retried with the same ID and at least
    /// as many nodes, because the provisioner may already have started them. If that would exceed the maximum cluster
    /// size, a new order is started instead.
    /// </summary>
    public ClusterMap Order(ClusterSnapshot snapshot, ScalingState state, int count)
    {
        if (state.OrderedNodes > state.Policy.NodesMax - snapshot.Map.Nodes.Count)
            state = WithOrderClosed(state);
        if (state.OrderedNodes == 0)
            state = state with { FirstNodeIdAfterOrder = (ushort)snapshot.Map.NextNodeId() };
        return AllowCall(snapshot, state with { Task = ScalingTask.Ordering, OrderedNodes = Math.Max(count, state.OrderedNodes) });
    }

    public (ClusterMap? Next, string Reason) Continue(ClusterSnapshot snapshot, ScalingState state)
    {
        ClusterMap map = snapshot.Map;
        switch (state.Task)
        {
            case ScalingTask.Ordering or ScalingTask.Releasing or ScalingTask.ReleasingUnjoined:
                return Call(snapshot, state);
            case ScalingTask.AwaitingNodes:
                return Await(snapshot, state);
            case var _ when map.IsChanging:
                return (null, "Waiting for the cluster change to finish; see 'torc progress'.");
        }
        ScalingState next = state.Addresses.IsEmpty
            ? state.WithoutTask()
            : state with { Task = state.Task == ScalingTask.Joining ? ScalingTask.AwaitingNodes : ScalingTask.Releasing };
        return (ScalingSteps.NextMapWith(map, next), "The cluster change has finished.");
    }

    private ClusterMap AllowCall(ClusterSnapshot snapshot, ScalingState state)
    {
        if (_proposed?.Number != state.AuthorizedCalls + 1)
            _proposed = (state.AuthorizedCalls + 1, snapshot.Now.MonotonicMicros);
        return ScalingSteps.NextMapWith(snapshot.Map, state with { AuthorizedCalls = state.AuthorizedCalls + 1, Attempts = state.Attempts + 1 });
    }

    private (ClusterMap? Next, string Reason) Call(ClusterSnapshot snapshot, ScalingState state)
    {
        ClusterMap map = snapshot.Map;
        long now = snapshot.Now.MonotonicMicros;
        bool isOrder = state.Task == ScalingTask.Ordering;
        string[] members = [.. map.Nodes.Select(static node => node.PeerAddress)], released = [.. state.Addresses.Except(members)];
        string named = string.Join(", ", released);
        string status = isOrder ? $"Asking the provisioner for {NodeCountText(state.OrderedNodes)}." : $"Releasing {named}.";
        string gaveUp = isOrder
            ? $"Gave up asking for {NodeCountText(state.OrderedNodes)}."
            : $"Gave up releasing {named}: shut it down manually.";
        if (!isOrder && released.Length == 0)
            return (ScalingSteps.NextMapWith(map, state.WithoutTask()), "There are no nodes to release.");
        if (state.Task == ScalingTask.ReleasingUnjoined && AddedByOperator(map, state) is [_, ..] addedByOperator)
            return GiveUp(snapshot, state,
                $"Leaving {named} running: it may be {NodeListText(addedByOperator)}, which the operator added under another "
                    + "address. If it is not, shut it down manually.");
        if (provisioner is null)
            return now - (_noProvisionerSinceMicros ??= now) < AwaitedMicrosMax
                ? (null, $"{status} Waiting for a node that has a provisioner.")
                : GiveUp(snapshot, state, $"{gaveUp} No node has a provisioner.");
        if (_proposed is var (number, proposedMicros) && number == state.AuthorizedCalls)
        {
            (_proposed, _failedMicros) = (null, null);
            // After a longer delay, another controller may have taken over unnoticed, so a release must be authorized
            // by the voters again.
            if (isOrder || now - proposedMicros < ScalingController.TakeoverDelayMicros)
                provisioner.Begin(_call = new ProvisionerCall($"{map.ClusterId:x16}-{state.ClosedOrders + 1}", isOrder ? state.OrderedNodes : 0, released, members));
        }
        if (_call is not null)
        {
            if (snapshot.Members.Count(member => member.IsAlive && map.Voters.Contains(member.Id)) <= map.Voters.Count / 2)
                _call.Revoke();
            if (_call.Outcome is not { } outcome)
                return (null, status + _failure);
            if ((outcome.Failure ?? (isOrder ? FindFault(outcome.Started, state.OrderedNodes, members) : null)) is not { } failure)
                return (ScalingSteps.NextMapWith(map, isOrder
                    ? WithOrderFilled(state, outcome.Started)
                    : state.WithoutTask().WithNote(snapshot.Now.WallMs, $"Released {named}.")), status);
            _failure = $" The provisioner failed: {failure}";
            // With the same order ID, the provisioner would keep returning these existing members, so close the order.
            if (state.Attempts >= AttemptsMax && outcome.Started.Intersect(members).Any())
                return GiveUp(snapshot, WithOrderClosed(state), gaveUp);
            (_call, _failedMicros) = (null, now);
        }
        if (state.Attempts >= AttemptsMax)
            return GiveUp(snapshot, state, gaveUp);
        return (now - _failedMicros < RetryMicros ? null : AllowCall(snapshot, state), status + _failure);
    }

    private static ushort[] AddedByOperator(ClusterMap map, ScalingState state) =>
        [.. map.Nodes.Select(static node => node.Id).Where(id => id >= state.FirstNodeIdAfterOrder).Except(state.AddedNodes)];

    private static string? FindFault(IReadOnlyList<string> started, int wanted, string[] members) =>
        started.Count == 0 || started.Count > wanted
            ? $"it returned {NodeCountText(started.Count)}, but was asked for {wanted}."
        : started.FirstOrDefault(members.Contains) is { } member ? $"it returned {member}, which is already a member."
        : null;

    private static ScalingState WithOrderFilled(ScalingState state, IReadOnlyList<string> started) =>
        WithOrderClosed(state).WithoutTask() with { Task = ScalingTask.AwaitingNodes, Addresses = [.. started.Distinct()] };

    /// <summary>Closes the current order, so that the next order gets a new ID.</summary>
    private static ScalingState WithOrderClosed(ScalingState state) => state with { ClosedOrders = state.ClosedOrders + 1, OrderedNodes = 0 };

    private (ClusterMap? Next, string Reason) GiveUp(ClusterSnapshot snapshot, ScalingState state, string reason)
    {
        GaveUpMicros = snapshot.Now.MonotonicMicros;
        return (ScalingSteps.NextMapWith(snapshot.Map, state.WithoutTask().WithNote(snapshot.Now.WallMs, reason + _failure)), reason + _failure);
    }

    /// <summary>
    /// Waits for the started nodes and admits them. They join in the order in which the provisioner listed them, so
    /// that the newest member is also the provisioner's last node.
    /// </summary>
    private (ClusterMap? Next, string Reason) Await(ClusterSnapshot snapshot, ScalingState state)
    {
        ClusterMap map = snapshot.Map;
        long now = snapshot.Now.MonotonicMicros;
        (_call, _failure) = (null, "");
        _awaitsSinceMicros ??= now;
        NodeInfo[] admitted = [.. map.Nodes.Where(node => state.Addresses.Contains(node.PeerAddress))];
        if (admitted.Length > 0) // The operator has already added them.
        {
            ScalingState rest = Joined(state, admitted);
            ClusterMap next = ScalingSteps.NextMapWith(map, rest.Addresses.IsEmpty ? rest.WithoutTask() : rest);
            return (next, "The operator has added the new nodes.");
        }
        if (map.IsChanging)
            return (null, "Waiting for the operator's change to finish.");
        NodeInfo[] asking = [.. state.Addresses
            .Select(address => snapshot.Candidates.FirstOrDefault(node => node.PeerAddress == address))
            .TakeWhile(static node => node is not null)!];
        _askedSinceMicros = asking.Length > 0 ? _askedSinceMicros ?? now : null;
        string addresses = string.Join(", ", state.Addresses);
        if (asking.Length == state.Addresses.Length || now - _askedSinceMicros >= StragglerMicros)
        {
            PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Join(asking));
            return plan.FirstMap is { } first
                ? (ScalingSteps.AttachState(first,
                    Joined(state, [.. first.Nodes.TakeLast(asking.Length)]) with { Task = ScalingTask.Joining }),
                    "Adding the new nodes.")
                : Withdraw(snapshot, state, $"{addresses} cannot join: {plan.Refusal}");
        }
        return asking.Length > 0 || now - _awaitsSinceMicros < AwaitedMicrosMax
            ? (null, $"Waiting for {addresses} to ask to join.{OtherCandidateHint(snapshot, state)}")
            : Withdraw(snapshot, state,
                $"{addresses} did not ask to join within {AwaitedMicrosMax / 60_000_000} minutes: "
                    + "check its log, its seeds and its advertised address.");
    }

    private static string OtherCandidateHint(ClusterSnapshot snapshot, ScalingState state) =>
        snapshot.Candidates.Select(static node => node.PeerAddress).Except(state.Addresses).FirstOrDefault() is { } other
            ? $" {other} is asking to join: if that is the new node, make the provisioner return this address."
            : "";

    private static ScalingState Joined(ScalingState state, NodeInfo[] nodes) => state with
    {
        AddedNodes = state.AddedNodes.AddRange(nodes.Select(static node => node.Id)),
        Addresses = state.Addresses.RemoveAll(address => Array.Exists(nodes, node => node.PeerAddress == address)),
    };

    private (ClusterMap? Next, string Reason) Withdraw(ClusterSnapshot snapshot, ScalingState state, string reason)
    {
        GaveUpMicros = snapshot.Now.MonotonicMicros;
        return (ScalingSteps.NextMapWith(snapshot.Map, state.WithNote(snapshot.Now.WallMs, reason) with { Task = ScalingTask.ReleasingUnjoined }), reason);
    }
}
