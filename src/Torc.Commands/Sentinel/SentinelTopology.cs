// The cluster as Sentinel clients see it: a master for each name, replicas, and one Sentinel for each node.
//
// Every node accepts writes, so the master needs no election, and it is safe for nodes to disagree. They should agree
// nevertheless, because clients drop their connections whenever they hear of a different master. The master is
// therefore the node that has been running longest. All nodes derive that from the start times in their peer
// handshakes, and a node that restarts does not take its clients back, as it would if the lowest ID won.
//
// With sentinel-spread-masters, each name prefers the member at its own position instead. The positions include the
// members that are down, so that a failure moves only the clients of the failed node.
//
// Only nodes with a replica port are listed as replicas (see ReplicaRole).

using Torc.Core.Maps;
using Torc.Node.Clients.ClusterMode;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;

namespace Torc.Commands.Sentinel;

/// <summary>A master, a replica or a Sentinel.</summary>
/// <param name="Id">The node's ID, as in CLUSTER MYID.</param>
/// <param name="Host">Null for this node if it listens on all interfaces and advertises no host.</param>
/// <param name="Port">The node's client port, replica port or Sentinel port.</param>
internal sealed record SentinelInstance(string Id, string? Host, int Port)
{
    public string HostFor(Session session) => Host ?? HostOf(session.LocalAddress);

    /// <summary>The host and port, which also serve as the name of a replica.</summary>
    public string NameFor(Session session) => $"{HostFor(session)}:{Port}";

    public static SentinelInstance Of(ClusterView view, NodeInfo node, int port)
    {
        string? host = node.Host.Trim('[', ']');
        if (host is "0.0.0.0" or "::")
            host = node.Id == view.Self ? null : HostOf(node.PeerAddress);
        return new SentinelInstance(NodeNames.OfNode(view.Map!.ClusterId, node.Id), host, port);
    }

    public static string HostOf(string address)
    {
        const string mappedPrefix = "::ffff:";
        string host = address[..address.LastIndexOf(':')].Trim('[', ']');
        return host.StartsWith(mappedPrefix, StringComparison.Ordinal) ? host[mappedPrefix.Length..] : host;
    }
}

/// <summary>An immutable snapshot that covers this node's data center.</summary>
/// <param name="Masters">
/// The master of each name. Empty if this node reaches fewer nodes than the quorum. Clients then ask the next Sentinel,
/// instead of moving to a node that is cut off.
/// </param>
/// <param name="ReplicaPorts">The healthy nodes that have a replica port.</param>
/// <param name="OtherSentinels">The reachable peers that have a Sentinel port.</param>
/// <param name="Reachable">The number of reachable nodes, including this one.</param>
/// <param name="Quorum">Half of the nodes, rounded up, so that either of two nodes can continue alone.</param>
internal sealed record SentinelTopology(
    IReadOnlyDictionary<string, SentinelInstance> Masters, IReadOnlyList<SentinelInstance> ReplicaPorts,
    IReadOnlyList<SentinelInstance> OtherSentinels, int Reachable, int Quorum)
{
    public static SentinelTopology None { get; } = new(new Dictionary<string, SentinelInstance>(), [], [], 0, 1);

    public bool HasMasters => Masters.Count > 0;

    /// <summary>
    /// Lists the master's own replica port only if there is no other, so that clients that require a replica can still
    /// connect.
    /// </summary>
    public IReadOnlyList<SentinelInstance> ReplicasOf(string name)
    {
        if (!Masters.TryGetValue(name, out SentinelInstance? master))
            return [];
        SentinelInstance[] others = [.. ReplicaPorts.Where(replica => replica.Id != master.Id)];
        return others.Length > 0 ? others : ReplicaPorts;
    }

    public static SentinelTopology Of(
        ClusterView view, IReadOnlyList<string> names, bool spreadsMasters, Func<ushort, SentinelInfo?> infoOf)
    {
        if (view is not { Membership: MembershipState.Member, Map: { } map })
            return None;
        int dataCenter = map.DataCenterOf(view.Self);
        PeerState[] members = [.. view.Peers.Where(
            peer => peer.Node.State != NodeState.Gone && map.DataCenterOf(peer.Node.Id) == dataCenter)];
        PeerState[] reachable = [.. members.Where(peer => view.IsUp(peer.Node.Id))];
        int quorum = (members.Length + 1) / 2;

        var masters = new Dictionary<string, SentinelInstance>();
        for (int i = 0; i < names.Count && reachable.Length >= quorum; i++)
        {
            PeerState preferred = members[i % members.Length];
            NodeInfo master = (spreadsMasters && IsServing(preferred) ? preferred : reachable.MinBy(Rank)!).Node;
            masters[names[i]] = SentinelInstance.Of(view, master, master.RespPort);
        }
        var replicas = new List<SentinelInstance>();
        var sentinels = new List<SentinelInstance>();
        foreach (PeerState peer in reachable)
        {
            if (infoOf(peer.Node.Id) is not { } info)
                continue;
            if (peer.Node.Id != view.Self)
                sentinels.Add(SentinelInstance.Of(view, peer.Node, info.Port));
            if (info.ReplicaPort > 0 && IsServing(peer) && !peer.IsSick)
                replicas.Add(SentinelInstance.Of(view, peer.Node, info.ReplicaPort));
        }
        return new SentinelTopology(masters, replicas, sentinels, reachable.Length, quorum);

        bool IsServing(PeerState peer) =>
            view.IsUp(peer.Node.Id) && !peer.IsStopping && peer.Node.State == NodeState.Normal;

        (bool, bool, long, ushort) Rank(PeerState peer) => (
            peer.IsStopping,
            peer.Node.State != NodeState.Normal,
            infoOf(peer.Node.Id)?.StartedMs ?? long.MaxValue,
            peer.Node.Id);
    }
}
