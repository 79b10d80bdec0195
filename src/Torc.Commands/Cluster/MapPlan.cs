using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Cluster;

/// <summary>
/// A command that asks the voters (the nodes that run consensus) to decide a new cluster map. Nodes adopt the map at
/// slightly different times, so the reply waits until every running node has it. A client that sees the reply then
/// finds the change on every node.
/// </summary>
/// <param name="subject">The subject of error messages, such as "the users".</param>
internal abstract class MapPlan(string subject) : CommandPlan
{
    /// <summary>
    /// The time limit for the change. A running node that takes longer to adopt the map either has a full disk or is
    /// about to be marked as down.
    /// </summary>
    private const int WaitMsMax = 10_000;

    private long _requestNumber, _startedMicros;
    private bool _isDecided;
    private ulong _epoch;
    private MapAuthorization? _authorization;

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (TryAnswer(context, reply))
            Finish(context);
        else
            WaitForTick(context);
    }

    protected void Submit(PlanContext context, OperatorRequest request)
    {
        _startedMicros = context.Session.Now.MonotonicMicros;
        _authorization = new MapAuthorization(context.Session, context.Call, PrefixRights);
        _requestNumber = context.Session.Host.RequestChange(request with { Authorize = _authorization.Check });
        WaitForTick(context);
    }

    /// <summary>Whether the change was denied by the ACL users of the map that it was proposed on.</summary>
    protected bool IsDenied => _authorization?.Error is not null;

    /// <summary>The rights on key prefixes that the command needs to change this map. Any thread may call it.</summary>
    protected virtual IEnumerable<PrefixRight> PrefixRights(ClusterMap map) => [];

    /// <summary>Writes the reply once all running nodes have applied the change.</summary>
    protected virtual void OnDone(PlanContext context) => context.Reply.Ok();

    /// <summary>Writes the reply if the change was refused or its outcome is unknown.</summary>
    protected virtual void OnRefused(PlanContext context, string reason) => context.Reply.Error($"TIMEOUT {subject} may not have changed: {reason}");

    protected virtual void Finish(PlanContext context) => context.Finish();

    /// <summary>
    /// Writes the reply if the change has finished, failed or timed out. Returns false to keep waiting.
    /// </summary>
    private bool TryAnswer(PlanContext context, ReadOnlySpan<byte> tickReply)
    {
        ClusterView view = context.Session.View;
        ClusterRequestReport? report = _isDecided ? null : context.Session.Node.Control.Requests.FirstOrDefault(known => known.Number == _requestNumber);
        bool isLate = context.Session.Now.MonotonicMicros - _startedMicros > WaitMsMax * Instant.MicrosPerMs;
        if (_epoch == 0 && _isDecided)
            // Read the epoch one tick after the decision, because the report is published before the new map.
            _epoch = view.Map!.Epoch;
        _isDecided |= report is { State: ClusterRequestState.Decided };
        if (_authorization!.Error is { } denial)
            context.Reply.Error(denial);
        else if (report is { State: ClusterRequestState.Refused })
            OnRefused(context, report.Text);
        else if (_epoch > 0 && !IsAnyPeerBehind(view, _epoch) && context.Session.Node.MapEpochInShards >= _epoch)
            OnDone(context);
        else if (ReplyReader.IsError(tickReply)) // this node is rejecting requests, so polling would only add load
            context.Reply.Error($"TIMEOUT {subject} may still change: {ReplyReader.ErrorText(tickReply).Text()}");
        else if (isLate)
            context.Reply.Error(_isDecided
                ? $"TIMEOUT {subject} have changed, but not all nodes have applied the change yet; check the "
                    + "nodes with torc status"
                : $"TIMEOUT {subject} may still change: the voters have not decided yet");
        else
            return false;
        return true;
    }

    protected static bool IsAnyPeerBehind(ClusterView view, ulong epoch)
    {
        foreach (PeerState peer in view.Peers)
        {
            if (peer.Node.Id != view.Self && peer.IsUp && peer.MapEpoch < epoch)
                return true;
        }
        return false;
    }

    protected static void WaitForTick(PlanContext context) =>
        context.IssueToPartition(context.NewRequest(InternalCommands.AwaitTick), 0);
}
