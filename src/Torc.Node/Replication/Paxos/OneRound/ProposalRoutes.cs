using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Replication.Paxos.OneRound;

/// <summary>The replicas that take part in this node's one-round Paxos proposals on a partition.</summary>
/// <param name="Peers">The peers that are asked to accept the proposal. Empty if this node cannot propose.</param>
/// <param name="Local">This node's index among the replicas.</param>
/// <param name="Majority">The number of replicas that must promise, and that must store the row.</param>
/// <param name="Usable">The peers that are up, in sync and not stalled.</param>
/// <param name="Near">The usable peers that are in this node's site (data center).</param>
internal readonly record struct ProposalRoute(
    ReplicaSet Peers, byte Local, byte Majority, ReplicaSet Usable, ReplicaSet Near)
{
    /// <summary>
    /// The number of nodes at the ends of a proposal chain: the coordinator, and the acceptor that stores the row.
    /// </summary>
    public const int ChainEnds = 2;

    /// <summary>
    /// Whether a proposal must pass through a chain of further replicas to collect a majority of promises
    /// (<see cref="ChainedProposals"/>).
    /// </summary>
    public bool IsChained => Majority > ChainEnds;

    /// <summary>The peers that get the row as an ordinary write, as soon as another has accepted it.</summary>
    public ReplicaSet Followers => Usable.Except(Peers);

    /// <summary>
    /// Fills a chain of <see cref="Majority"/> nodes that leads from this node to the acceptor, using only replicas in
    /// the sites of those two. Returns false if there are too few.
    /// </summary>
    public bool TryGetChain(ClusterMap map, ushort partition, int acceptor, Span<ushort> chain)
    {
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        chain[0] = replicas[Local];
        chain[^1] = replicas[acceptor];
        int count = 1, site = map.DataCenterOf(replicas[acceptor]);
        foreach (int peer in Near.Without(acceptor))
        {
            if (count < chain.Length - 1)
                chain[count++] = replicas[peer];
        }
        foreach (int peer in Usable.Except(Near).Without(acceptor))
        {
            if (count < chain.Length - 1 && map.DataCenterOf(replicas[peer]) == site)
                chain[count++] = replicas[peer];
        }
        return count == chain.Length - 1;
    }
}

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

    /// <summary>
    /// Computes a route without the stalled (unresponsive) peers. If such a peer were asked and the others refused,
    /// this node could not tell whether the proposal had been accepted.
    /// </summary>
    private static ProposalRoute Compute(ClusterView view, ushort partition)
    {
        if (view.Map is not { } map || !map.IsReplica(partition, view.Self))
            return default;
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        ReplicaSet peers = ReplicaSet.Empty, near = ReplicaSet.Empty;
        for (int replica = 0; replica < replicas.Length; replica++)
        {
            ushort node = replicas[replica];
            bool counts = JointRules.CountsTowardQuorum(map, partition, node, view.IsPeerInSync(node, partition));
            if (node != view.Self && counts && view.IsUp(node) && !view.IsStalled(node))
                peers = peers.With(replica);
            if (map.DataCenterOf(node) == map.DataCenterOf(view.Self))
                near = near.With(replica);
        }
        int majority = view.IsMultiSite ? (replicas.Length / 2) + 1 : ProposalRoute.ChainEnds;
        var route = new ProposalRoute(peers, (byte)replicas.IndexOf(view.Self), (byte)majority, peers, near.And(peers));
        Span<ushort> chain = stackalloc ushort[majority];
        foreach (int peer in peers)
        {
            if (!route.TryGetChain(map, partition, peer, chain))
                route = route with { Peers = route.Peers.Without(peer) };
        }
        return route;
    }
}
