using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;

namespace Torc.Node.Replication.Transactions.Holds;

/// <summary>
/// Remembers which node has each hold of this node's clients. A hold is a transaction's lock on a key at the key's
/// coordinator. The coordinator changes whenever a node stalls or recovers, and a release that went to the new
/// coordinator would leave the key locked at the old one until the lock timed out.
/// </summary>
internal sealed class HoldLocations(ShardForHolds shard)
{
    /// <summary>
    /// The size of each of the table's two generations. Not every lock ends with a release, so the older generation is
    /// dropped when the newer one is full.
    /// </summary>
    private const int GenerationLocksMax = 16_384;

    private Dictionary<(ulong Key, ulong Lock), ushort> _recent = [], _older = [];

    /// <summary>Notes the coordinator of a request, if it is a request for a lock.</summary>
    public void OnRouted(Request request, ushort node)
    {
        if (request.Kind != CommandKind.Lock || !HoldCommands.IsHold(request.Spec) || request.Session is null
            || shard.View.Map is not { Level: >= ClusterLevel.StallDetection, Nodes.Count: > 1 })
            return;
        if (_recent.Count >= GenerationLocksMax)
        {
            (_recent, _older) = (_older, _recent);
            _recent.Clear();
        }
        _recent[IdOf(request)] = node;
    }

    /// <summary>
    /// Returns the node that has the lock to which a request refers, or <see cref="Router.None"/>. A lock on a stalled
    /// node is released instead, and the usual coordinator then reports it as lost.
    /// </summary>
    public int Locate(Request request)
    {
        CommandSpec spec = request.Spec;
        bool endsLock = HoldCommands.IsRelease(spec);
        if (!(endsLock || HoldCommands.IsExtend(spec) || RemoteRunCommand.Is(spec)) || request.Session is null)
            return Router.None;
        (ulong, ulong) id = IdOf(request);
        if (!_recent.Remove(id, out ushort node) && !_older.Remove(id, out node))
            return Router.None;
        if (!shard.View.IsUp(node) || (shard.View.IsStalled(node) && shard.StalledForwards.CanAvoidStalls(request)))
        {
            Release(request, node);
            return Router.None;
        }
        if (endsLock)
            ReleaseIfPassedOn(request, node);
        else
            _recent[id] = node;
        bool canServe = shard.View.Map!.IsReplica(request.Partition, node)
            && (node != shard.View.Self || shard.IsInSync(request.Partition));
        return canServe ? node : Router.None;
    }

    /// <summary>
    /// Called when this node stops waiting for another node's reply. If the request was for a lock, that node may still
    /// grant it, so a release is sent. This applies even if that node seems down, because after a pause of its own
    /// process, this node briefly considers all its peers down.
    /// </summary>
    public void OnAbandoned(Request request, ushort node)
    {
        if (HoldCommands.IsHold(request.Spec) && shard.View.Map!.Level >= ClusterLevel.StallDetection)
            Release(request, node);
    }

    /// <summary>Called for a request from a node whose map is not newer, so that nothing can circle.</summary>
    public void OnForwarded(Request request)
    {
        if (HoldCommands.IsRelease(request.Spec))
            ReleaseIfPassedOn(request, shard.View.Self);
    }

    /// <summary>
    /// A node from which the partition has moved away passes requests on, so any of the replicas may have the hold that
    /// was sent to it.
    /// </summary>
    private void ReleaseIfPassedOn(Request request, ushort asked)
    {
        ClusterMap map = shard.View.Map!;
        if (map.IsReplica(request.Partition, asked) || map.Level < ClusterLevel.StallDetection)
            return;
        foreach (ushort node in map.ReplicasOf(request.Partition))
        {
            if (shard.View.IsUp(node))
                Release(request, node);
        }
    }

    /// <summary>Sends a release, which the stalled node handles when it resumes. Nothing waits for the reply.</summary>
    private void Release(Request request, ushort node)
    {
        var release = new Request { Kind = CommandKind.Lock, Keyspace = request.Keyspace };
        release.Arguments.Add(System.Text.Encoding.ASCII.GetBytes(HoldCommands.Release));
        release.Arguments.Add(request.Key);
        NumberArgument.Add(release.Arguments, HoldCommands.HoldIdOf(request));
        release.RouteByKey(1, shard.View.Map!);
        ForwardMessage.Write(shard.Outbox.Immediate(node), HintMessage.NoReplyWanted, release);
        release.Arguments.Dispose();
    }

    /// <summary>Identifies a hold by the hash of its database and key, and by its ID.</summary>
    private static (ulong, ulong) IdOf(Request request) => (request.DbKeyHash, HoldCommands.HoldIdOf(request));
}
