using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Cluster;

/// <summary>
/// A command that asks the voters to decide a new cluster map. Nodes adopt the map at slightly different times, so the
/// reply waits until every running node has it. A client that sees the reply then finds the change on every node.
/// </summary>
/// <param name="subject">What changes, for errors: "the databases".</param>
/// <param name="how">In which way, behind the verb: " places".</param>
internal abstract class MapPlan(string subject, string how = "") : CommandPlan
{
    /// <summary>A node that is up and does not take the map over has a full disk, or is about to be found down.</summary>
    private const int WaitMsMax = 10_000;

    private long _request, _startedMicros;
    private bool _isDecided;
    private ulong _epoch;
    private MapAuthorization? _authorization;

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (TryAnswer(context, reply))
            Finish(context);
        else
            Wait(context);
    }

    protected void Ask(PlanContext context, OperatorRequest wish)
    {
        _startedMicros = context.Session.Now.MonotonicMicros;
        _authorization = new MapAuthorization(context.Session, context.Call, PrefixRights);
        _request = context.Session.Host.RequestChange(wish with { Authorize = _authorization.Check });
        Wait(context);
    }

    /// <summary>The users of the map that the change was to follow did not allow it.</summary>
    protected bool IsDenied => _authorization?.Error is not null;

    /// <summary>The rights on key prefixes that the command needs to change this map. Any thread may call it.</summary>
    protected virtual IEnumerable<PrefixRight> PrefixRights(ClusterMap map) => [];

    /// <summary>Writes the answer, now that all nodes go by the change.</summary>
    protected virtual void OnDone(PlanContext context) => context.Reply.Ok();

    /// <summary>Writes the answer when the change was not decided, or is not known to be.</summary>
    protected virtual void OnRefused(PlanContext context, string why) => context.Reply.Error($"TIMEOUT {subject} may not have changed{how}: {why}");

    protected virtual void Finish(PlanContext context) => context.Finish();

    /// <summary>False: there is something to wait for.</summary>
    private bool TryAnswer(PlanContext context, ReadOnlySpan<byte> tick)
    {
        ClusterView view = context.Session.View;
        ClusterRequestReport? report = _isDecided ? null : context.Session.Node.Control.Requests.FirstOrDefault(known => known.Number == _request);
        bool isLate = context.Session.Now.MonotonicMicros - _startedMicros > WaitMsMax * Instant.MicrosPerMs;
        if (_epoch == 0 && _isDecided)
            _epoch = view.Map!.Epoch; // reports of one turn are there before its map is
        _isDecided |= report is { State: ClusterRequestState.Decided };
        if (_authorization!.Error is { } denial)
            context.Reply.Error(denial);
        else if (report is { State: ClusterRequestState.Refused })
            OnRefused(context, report.Text);
        else if (_epoch > 0 && !IsAnyBehind(view, _epoch) && context.Session.Node.MapEpochInShards >= _epoch)
            OnDone(context);
        else if (ReplyReader.IsError(tick)) // this node takes no requests now: to ask it again and again would only add to that
            context.Reply.Error($"TIMEOUT {subject} may still change{how}: {ReplyReader.ErrorText(tick).Text()}");
        else if (isLate)
            context.Reply.Error(_isDecided
                ? $"TIMEOUT {subject} have changed{how}, but not all nodes have applied the change yet; check the "
                    + "nodes with torc status"
                : $"TIMEOUT {subject} may still change{how}: the voters have not decided yet");
        else
            return false;
        return true;
    }

    protected static bool IsAnyBehind(ClusterView view, ulong epoch)
    {
        foreach (PeerState peer in view.Peers)
        {
            if (peer.Node.Id != view.Self && peer.IsUp && peer.MapEpoch < epoch)
                return true;
        }
        return false;
    }

    protected static void Wait(PlanContext context) =>
        context.IssueToPartition(context.NewRequest(InternalCommands.Tick), 0);
}
