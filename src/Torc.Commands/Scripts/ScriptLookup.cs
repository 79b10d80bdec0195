using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Scripts;

/// <summary>
/// One read of the <see cref="ScriptStore"/>, from a majority of all replicas. For a client at a local read level, it
/// first asks a local quorum, which has every change that was made while this data center could be reached
/// (<see cref="ScriptStore.PropagateToDataCenters"/>).
/// </summary>
internal sealed class ScriptLookup
{
    private readonly string _command;
    private readonly byte[] _key;
    private readonly byte[][] _arguments;
    private ConsistencyLevel _level;

    /// <summary>Issues the read.</summary>
    public ScriptLookup(PlanContext context, string command, ReadOnlySpan<byte> key, params byte[][] arguments)
    {
        _command = command;
        _key = key.ToArray();
        _arguments = arguments;
        bool isLocal = Levels.IsLocal(context.Call.ReadLevel) && ScriptStore.AllowsLocalQuorumReads(context)
            && !NeedsStalledReplica(context.Session.View, key);
        Issue(context, isLocal ? ConsistencyLevel.LocalQuorum : ConsistencyLevel.Quorum);
    }

    private bool IsLocal => _level == ConsistencyLevel.LocalQuorum;

    /// <summary>Returns true if the reply is an error and the read was issued again.</summary>
    public bool TryAgain(PlanContext context, ReadOnlySpan<byte> reply)
    {
        if (!IsLocal || !ReplyReader.IsError(reply))
            return false;
        Issue(context, ConsistencyLevel.Quorum);
        return true;
    }

    /// <summary>
    /// Returns whether a local quorum needs a stalled replica and would time out, as when one of two local replicas is
    /// frozen.
    /// </summary>
    private static bool NeedsStalledReplica(ClusterView view, ReadOnlySpan<byte> key)
    {
        if (!view.HasStalledPeer)
            return false;
        ClusterMap map = view.Map!;
        int partition = map.PartitionOf(Slots.Of(key));
        QuorumRule rule = LevelRules.Of(map, ConsistencyLevel.LocalQuorum, partition, view.Self);
        ReplicaSet responsive = rule.Members;
        foreach (int replica in rule.Members)
        {
            if (view.IsStalled(map.ReplicasOf(partition)[replica]))
                responsive = responsive.Without(replica);
        }
        return !rule.IsMetBy(responsive);
    }

    private void Issue(PlanContext context, ConsistencyLevel level)
    {
        _level = level;
        ScriptStore.Issue(context, level, _command, _key, _arguments);
    }
}
