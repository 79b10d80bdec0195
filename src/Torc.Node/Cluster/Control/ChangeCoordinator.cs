using System.Collections.Immutable;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Scaling;
using Torc.Core.Topology;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Chooses which cluster map (the shared configuration) this node proposes next, and submits one proposal at a time to
/// <see cref="MapRegister"/>, which runs consensus among a subset of the nodes, the voters.
/// </summary>
/// <remarks>
/// Operators' requests come first, in order. Next comes a correction of this node's address, if the map has a different
/// one. Then, if this node is the driver (the first live voter), comes the next step of the change in progress
/// (<see cref="ChangeDriver"/>). The proposals of self-healing and of the autoscaler follow, and a removal that may
/// already be decided comes last.
/// </remarks>
public sealed class ChangeCoordinator
{
    /// <summary>A request is refused after losing this many consecutive times to other proposals.</summary>
    private const int LostMax = 16;

    /// <summary>The maximum number of waiting requests.</summary>
    private const int RequestsMax = 16;

    /// <summary>
    /// The maximum number of retained reports. It is far above <see cref="RequestsMax"/>, so that after a burst of
    /// requests each client can still read its outcome.
    /// </summary>
    private const int ReportsMax = 256;

    /// <summary>
    /// Partition moves that have been stuck for this long are postponed. The delay ignores nodes that only briefly
    /// appear to be down, as they do right after this node starts.
    /// </summary>
    private const int PostponeAfterMs = 5_000;

    /// <summary>
    /// How long requests wait while a newer map is being saved, which is quick unless the disk is full.
    /// </summary>
    private const int MapSaveMsMax = 5_000;

    private readonly ushort _self;
    private readonly MapRegister _register;
    private readonly ChangeDriver.IReports _reports;
    private readonly int _movesPerNodeMax;
    private readonly Func<ClusterMap, ClusterMap?> _correct;
    private readonly Func<ClusterMap, Instant, ClusterMap?> _automate;
    private readonly Queue<ClusterRequest> _waiting = new();
    private readonly AbandonedFences _fences = new(); // unblocks databases whose policy change never finished
    private ClusterRequest? _proposed;
    private ClusterRequest? _savedRequest; // counts as decided once its map is durable on this node
    private int _lost;
    private long? _stuckSinceMicros;
    private long? _savingSinceMicros;

    /// <param name="self">This node's ID.</param>
    /// <param name="register">The consensus instance that decides proposals.</param>
    /// <param name="reports">The status that the nodes have reported.</param>
    /// <param name="movesPerNodeMax">The maximum number of partitions that one node receives at a time.</param>
    /// <param name="correct">
    /// Returns a corrected map if the current one is wrong about this node, or null
    /// (<see cref="Torc.Core.Membership.AddressCorrection"/>).
    /// </param>
    /// <param name="automate">Returns the next map that self-healing or the autoscaler proposes, or null.</param>
    internal ChangeCoordinator(
        ushort self, MapRegister register, ChangeDriver.IReports reports, int movesPerNodeMax,
        Func<ClusterMap, ClusterMap?> correct, Func<ClusterMap, Instant, ClusterMap?> automate)
    {
        _self = self;
        _register = register;
        _reports = reports;
        _movesPerNodeMax = movesPerNodeMax;
        _correct = correct;
        _automate = automate;
    }

    /// <summary>
    /// The status of the most recent requests, with the latest update last. The array is immutable, so any thread may
    /// read it.
    /// </summary>
    public ImmutableArray<ClusterRequestReport> Reports { get; private set; } = [];

    /// <summary>Accepts an operator's request. Its outcome appears in <see cref="Reports"/>.</summary>
    /// <param name="request">The requested change.</param>
    /// <param name="map">The map in use, or null if the cluster is not formed.</param>
    /// <param name="isSavingMap">Whether a newer map is being saved.</param>
    /// <param name="refusalReason">The reason why this node can no longer propose changes, or empty if it can.</param>
    /// <param name="outbox">Receives log events.</param>
    /// <returns>
    /// A map that the operator forces without a vote and that must be adopted immediately, or usually null.
    /// </returns>
    public ClusterMap? RequestChange(
        ClusterRequest request, ClusterMap? map, bool isSavingMap, string refusalReason, Outbox outbox)
    {
        Report(request, ClusterRequestState.Deciding, "being decided");
        if (map is null || refusalReason.Length > 0)
            Report(request, ClusterRequestState.Refused, refusalReason.Length > 0 ? refusalReason : MembershipErrors.NoCluster);
        else if (request.Operation is OperatorRequest.RecoverVoters or OperatorRequest.FailOver && isSavingMap)
            // A forced change is validated against the map in use and replaces it immediately, so that map must be
            // current.
            Report(request, ClusterRequestState.Refused, MembershipErrors.SavingMap);
        else if (request.Operation is OperatorRequest.RecoverVoters recovery)
            return RefuseIfUnauthorized(request, map) ? null : RecoverVoters(request, map, recovery.Lost, outbox);
        // A voted map has the next epoch (version). A failover plan that skips epochs is forced without a vote.
        else if (request.Operation is OperatorRequest.FailOver failover
            && failover.PlanFor(map).FirstMap is { } first && first.Epoch > map.Epoch + 1)
            return RefuseIfUnauthorized(request, map) ? null : DecideWithoutVoters(request, first);
        else if (_waiting.Count < RequestsMax)
            _waiting.Enqueue(request);
        else
            Report(request, ClusterRequestState.Refused,
                $"{RequestsMax} requests are already waiting. Check that the voters are up (torc status).");
        return null;
    }

    /// <summary>Checks the current proposal and makes the next one. Call this periodically.</summary>
    /// <param name="map">The map in use.</param>
    /// <param name="isSavingMap">Whether a newer map is being saved, in which case nothing is proposed.</param>
    /// <param name="now">The current time.</param>
    public void Step(ClusterMap map, bool isSavingMap, Instant now)
    {
        _savingSinceMicros = isSavingMap ? _savingSinceMicros ?? now.MonotonicMicros : null;
        if (isSavingMap)
        {
            if (now.MonotonicMicros - _savingSinceMicros >= MapSaveMsMax * Instant.MicrosPerMs)
                RefuseWaiting(MembershipErrors.SavingMap);
            return;
        }
        if (_savedRequest is not null)
            Report(_savedRequest, ClusterRequestState.Decided, "forced by the operator, without a vote");
        _savedRequest = null;
        bool isStuck = map.Voters.Contains(_self) && ChangeDriver.IsStuck(map, _reports);
        _stuckSinceMicros = isStuck ? _stuckSinceMicros ?? now.MonotonicMicros : null;
        bool mayPostpone = now.MonotonicMicros - _stuckSinceMicros >= PostponeAfterMs * Instant.MicrosPerMs;
        if (_proposed is not null)
            Settle(_proposed, map);
        ClusterMap? automatic = _automate(map, now), unfenced = _fences.Next(map, now);
        if (!_register.CanPropose)
            return;
        while (_register.CanPropose && _waiting.TryDequeue(out ClusterRequest? request))
            Propose(request, map, now);
        if (!_register.CanPropose)
            return;
        if ((_correct(map) ?? Drive(map, unfenced, mayPostpone) ?? automatic ?? FindUnfinishedRemoval(map)) is { } next)
            _register.Propose(next, now);
    }

    /// <summary>
    /// Returns the map that this node has voted for, if it removes a node that is now down. That node may have proposed
    /// the map and be the only one that knows of the decision, because a removed node stops communicating.
    /// </summary>
    private ClusterMap? FindUnfinishedRemoval(ClusterMap map) =>
        _register.FindAccepted() is { } accepted && map.Voters.Count(_reports.IsAlive) > map.Voters.Count / 2
        && map.Nodes.Any(node => accepted.NodeOf(node.Id) is null && !_reports.IsAlive(node.Id))
            ? accepted
            : null;

    private ClusterMap? Drive(ClusterMap map, ClusterMap? unfenced, bool mayPostpone) =>
        ChangeDriver.IsDriver(map, _self, _reports)
            ? unfenced ?? ChangeDriver.Next(map, _reports, _movesPerNodeMax * map.PartitionLimitMultiplier, mayPostpone)
            : null;

    /// <summary>
    /// Ends all pending requests because this node is no longer a member, so that no operator is left waiting.
    /// </summary>
    /// <param name="why">The explanation for the operator.</param>
    public void End(string why)
    {
        if (_savedRequest is not null)
            End(_savedRequest, isDecided: false, why);
        if (_proposed is not null)
            End(_proposed, _register.Proposal == ProposalState.Won, why);
        while (_waiting.TryDequeue(out ClusterRequest? request))
            End(request, isDecided: false, why);
        _proposed = null;
    }

    private void RefuseWaiting(string why)
    {
        while (_waiting.TryDequeue(out ClusterRequest? request))
            Report(request, ClusterRequestState.Refused, why);
    }

    private void End(ClusterRequest request, bool isDecided, string why)
    {
        // A request to remove this node has evidently succeeded, even if the node saw only the last map of that change.
        isDecided |= request.Operation is OperatorRequest.Change { Request: ChangeRequest.Leave leave }
                && leave.Nodes.Contains(_self)
            || request.Operation is OperatorRequest.Change { Request: ChangeRequest.Replace replace }
                && replace.Old == _self;
        if (isDecided)
            Report(request, ClusterRequestState.Decided, "decided");
        else
            Report(request, ClusterRequestState.Refused,
                $"The change may have been committed, so check on another node: {why}");
    }

    private bool RefuseIfUnauthorized(ClusterRequest request, ClusterMap map)
    {
        if (request.Operation.Authorize?.Invoke(map) is not { } error)
            return false;
        Report(request, ClusterRequestState.Refused, error);
        return true;
    }

    /// <summary>
    /// Refuses a request that conflicts with a change feed. The commands check this too, but a feed may have been
    /// created since.
    /// </summary>
    private bool RefuseBecauseOfFeed(ClusterRequest request, ClusterMap map)
    {
        string? refusalReason = request.Operation switch
        {
            OperatorRequest.SwapKeyspaces swap => swap.FindFeedObstacle(map),
            OperatorRequest.FenceKeyspace fence => map.Feeds.FindRefusalReason(fence.Keyspace, "change its policy"),
            _ => null,
        };
        if (refusalReason is not null)
            Report(request, ClusterRequestState.Refused, refusalReason);
        return refusalReason is not null;
    }

    private void Propose(ClusterRequest request, ClusterMap map, Instant now)
    {
        if (RefuseIfUnauthorized(request, map) || RefuseBecauseOfFeed(request, map))
            return;
        switch (request.Operation)
        {
            case OperatorRequest.Change change when change.PlanFor(map) is var plan:
                ProposeChange(request, plan, map, now);
                break;
            case OperatorRequest.FailOver failover:
                ProposeFailover(request, failover.PlanFor(map), map, now);
                break;
            case OperatorRequest.SetPolicy or OperatorRequest.FenceKeyspace when map.IsChanging:
                Report(request, ClusterRequestState.Refused,
                    "A cluster change is in progress. Wait until it finishes (torc progress).");
                break;
            case OperatorRequest.FenceKeyspace fence:
                Submit(request, ChangeSteps.Fence(map, fence.Keyspace), now);
                break;
            case OperatorRequest.LiftFence lift when map.Keyspaces[lift.Keyspace].FenceEpoch == lift.FenceEpoch:
                Submit(request, ChangeSteps.LiftFence(map, lift.Keyspace), now);
                break;
            case OperatorRequest.LiftFence:
                Report(request, ClusterRequestState.Decided, "decided");
                break;
            case OperatorRequest.SetPolicy set when !IsStillEmpty(set, map):
                Report(request, ClusterRequestState.Refused, "The database may not be empty any more. Try again.");
                break;
            case OperatorRequest.SwapKeyspaces swap when IsFenced(map, swap.One) || IsFenced(map, swap.Other):
                Report(request, ClusterRequestState.Refused,
                    "The conflict policy of one of the databases is being changed. Try again.");
                break;
            case OperatorRequest.SetPolicy set:
                Submit(request, ChangeSteps.SetPolicy(map, set.Keyspace, set.Policy), now);
                break;
            case OperatorRequest.SwapKeyspaces swap when map.Keyspaces[swap.One].Policy != map.Keyspaces[swap.Other].Policy:
                Report(request, ClusterRequestState.Refused, "The databases have different conflict policies.");
                break;
            case OperatorRequest.SwapKeyspaces swap:
                Submit(request, ChangeSteps.SwapKeyspaces(map, swap.One, swap.Other), now);
                break;
            case OperatorRequest.ChangeUsers change when change.Apply(map) is { } users:
                Submit(request, ChangeSteps.SetUsers(map, users), now);
                break;
            case OperatorRequest.ChangeUsers:
                Report(request, ClusterRequestState.Refused,
                    "The rules cannot be applied to the current users (see ACL LIST).");
                break;
            case OperatorRequest.ChangeIndexes change when change.Apply(map) is { } indexes:
                Submit(request, ChangeSteps.SetIndexes(map, indexes), now);
                break;
            case OperatorRequest.ChangeIndexes:
                Report(request, ClusterRequestState.Refused,
                    "The command cannot be applied to the current indexes (see FT._LIST).");
                break;
            case OperatorRequest.ChangeFeeds change:
                ProposeFeeds(request, change.Apply(map), now);
                break;
            case OperatorRequest.ChangeScaling change:
                Submit(request, ScalingSteps.SetPolicy(map, change.Apply(ScalingState.Of(map).Policy), change.Note), now);
                break;
            case OperatorRequest.Cancel when map.IsFailingOver:
                Report(request, ClusterRequestState.Refused,
                    "A failover cannot be canceled. When it has finished, use torc failback.");
                break;
            case OperatorRequest.Cancel when map.IsChanging:
                Submit(request, ScalingSteps.Cancel(map, now.WallMs), now);
                break;
            case OperatorRequest.Cancel:
                Report(request, ClusterRequestState.Refused, "No cluster change is in progress.");
                break;
        }
    }

    private void ProposeChange(ClusterRequest request, PlacementPlan plan, ClusterMap map, Instant now)
    {
        if (plan.Refusal is not null)
            Report(request, ClusterRequestState.Refused, plan.Refusal);
        else if (!ChangeDriver.CanHandOver(map, plan.FirstMap!, _reports))
            Report(request, ClusterRequestState.Refused,
                $"Too many of the new voters (nodes {string.Join(", ", plan.FirstMap!.Voters)}) are down. "
                + "Start or remove the nodes that are down first (torc status).");
        else
            Submit(request, plan.FirstMap!, now);
    }

    private void ProposeFeeds(ClusterRequest request, ClusterMap? next, Instant now)
    {
        if (next is null)
            Report(request, ClusterRequestState.Refused, "The feeds have changed (see TORC.FEED LIST).");
        else
            Submit(request, next, now);
    }

    private void ProposeFailover(ClusterRequest request, PlacementPlan plan, ClusterMap map, Instant now)
    {
        if (plan.FirstMap?.Epoch == map.Epoch + 1)
            Submit(request, plan.FirstMap, now);
        else
            Report(request, ClusterRequestState.Refused, plan.Refusal ?? "The voters have just changed. Try again.");
    }

    private ClusterMap DecideWithoutVoters(ClusterRequest request, ClusterMap next)
    {
        _savedRequest = request;
        return next;
    }

    /// <summary>Whether the database's requests are being delayed while its conflict policy changes.</summary>
    private static bool IsFenced(ClusterMap map, byte keyspace) => map.Keyspaces[keyspace].FenceEpoch != 0;

    /// <summary>Whether no key can have entered the database since it was found empty.</summary>
    private static bool IsStillEmpty(OperatorRequest.SetPolicy set, ClusterMap map) =>
        map.StorageIds.StorageIdOf(set.Keyspace) == set.StorageKeyspace
        && map.Keyspaces[set.Keyspace].FenceEpoch == set.FenceEpoch
        && (set.FenceEpoch != 0 || map.Level < ClusterLevel.KeyspaceFences);

    /// <summary>
    /// Returns the map with which the cluster continues after losing a majority of its voters, or null if the request
    /// is refused. The operator asserts that the named voters are permanently lost, and this node's own observations
    /// must not contradict that.
    /// </summary>
    private ClusterMap? RecoverVoters(ClusterRequest request, ClusterMap map, IReadOnlyList<ushort> lost, Outbox outbox)
    {
        string? objection = null;
        foreach (ushort voter in lost)
        {
            if (!map.Voters.Contains(voter))
                objection ??= $"Node {voter} is not a voter; the voters are nodes {string.Join(", ", map.Voters)}.";
            else if ((voter == _self || _reports.IsAlive(voter)) && _reports.BirthOf(voter) == map.NodeOf(voter)!.Birth)
                // A voter that is up with a new data directory (another birth) may be declared lost, because it cannot
                // vote until it is readmitted.
                objection ??= $"Node {voter} is up.";
        }
        if (map.Voters.Count(voter => !lost.Contains(voter)) > map.Voters.Count / 2)
            objection ??=
                "The remaining voters are a majority, so no recovery is needed. "
                + "Remove the lost nodes with torc remove.";
        Report(request, objection is null ? ClusterRequestState.Decided : ClusterRequestState.Refused,
            objection ?? "forced by the operator, without a vote");
        if (objection is not null)
            return null;
        ClusterMap recovered = ChangeSteps.RecoverVoters(map, lost);
        outbox.Events.Add(new NodeEvent(
            NodeEventKind.VotersRecovered,
            Detail: $"epoch {recovered.Epoch}: without nodes {string.Join(", ", lost)}"));
        return recovered;
    }

    private void Submit(ClusterRequest request, ClusterMap next, Instant now)
    {
        _proposed = request;
        _register.Propose(next, now);
    }

    private void Settle(ClusterRequest request, ClusterMap map)
    {
        switch (_register.Proposal)
        {
            case ProposalState.Running:
            case ProposalState.Won when !_register.CanPropose:
                return; // In the second case the map is decided, and is being made durable here.
            case ProposalState.Won:
                Report(request, ClusterRequestState.Decided, "decided");
                break;
            case ProposalState.Lost when ++_lost < LostMax:
                // Plan the request again on the winning map, which may not be in use yet.
                _waiting.Enqueue(request);
                _proposed = null;
                return;
            case ProposalState.Lost:
                Report(request, ClusterRequestState.Refused,
                    "Other cluster changes repeatedly took precedence. Check torc progress, then try again.");
                break;
            default:
                Report(request, ClusterRequestState.Refused,
                    $"No majority of the voters (nodes {string.Join(", ", map.Voters)}) answered. "
                    + "The change may still take effect when they are back, so check before you try again.");
                break;
        }
        _proposed = null;
        _lost = 0;
    }

    private void Report(ClusterRequest request, ClusterRequestState state, string text)
    {
        ImmutableArray<ClusterRequestReport> kept = Reports.RemoveAll(report => report.Number == request.Number);
        if (kept.Length == ReportsMax)
            kept = kept.Remove(kept.FirstOrDefault(IsFinished) ?? kept[0]);
        Reports = kept.Add(new ClusterRequestReport(request.Number, state, text));

        static bool IsFinished(ClusterRequestReport report) => report.State != ClusterRequestState.Deciding;
    }
}
