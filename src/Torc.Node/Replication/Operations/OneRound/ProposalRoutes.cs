using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Replication.Operations.OneRound;

/// <summary>Who takes part in this node's one-round commands on a partition.</summary>
/// <param name="Peers">The peers that get the proposal. Empty if this node cannot propose.</param>
/// <param name="Local">This node's index among the replicas.</param>
internal readonly record struct ProposalRoute(ReplicaSet Peers, int Local);

/// <summary>Caches each partition's <see cref="ProposalRoute"/>, which depends only on the cluster view.</summary>
internal sealed class ProposalRoutes(int partitions)
{
    private readonly ProposalRoute[] _routes = new ProposalRoute[partitions];
    private readonly bool[] _isKnown = new bool[partitions];
    private ClusterView? _view;

    public ProposalRoute Of(ClusterView view, ushort partition)
    {
        if (view != _view)
        {
            Array.Clear(_isKnown);
            _view = view;
        }
        if (!_isKnown[partition])
        {
            _routes[partition] = Compute(view, partition);
            _isKnown[partition] = true;
        }
        return _routes[partition];
    }

    /// <summary>A stalled peer is not asked, because its silence would leave a refused command in doubt.</summary>
    private static ProposalRoute Compute(ClusterView view, ushort partition)
    {
        if (view.Map is not { } map || !map.IsReplica(partition, view.Self))
            return default;
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        ReplicaSet peers = ReplicaSet.Empty;
        for (int replica = 0; replica < replicas.Length; replica++)
        {
            ushort node = replicas[replica];
            bool counts = JointRules.Counts(map, partition, node, view.IsPeerComplete(node, partition));
            if (node != view.Self && counts && view.IsUp(node) && !view.IsStalled(node))
                peers = peers.With(replica);
        }
        return new ProposalRoute(peers, replicas.IndexOf(view.Self));
    }
}
