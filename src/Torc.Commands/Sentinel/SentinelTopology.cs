// The cluster as Sentinel clients see it: one master without replicas, and one Sentinel for each node.
//
// Every node accepts writes, so the master needs no election, and it is safe for nodes to disagree. They should agree
// nevertheless, because clients drop their connections whenever they hear of a different master. The master is
// therefore the node that has been running longest. All nodes derive that from the start times in their peer
// handshakes, and a node that restarts does not take its clients back, as it would if the lowest ID won.
//
// The other nodes are not listed as replicas, because clients check that a replica reports the role "slave".

using Torc.Core.Maps;
using Torc.Node.Clients.ClusterMode;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;

namespace Torc.Commands.Sentinel;

/// <summary>A master or a Sentinel.</summary>
/// <param name="Id">The node's ID, as in CLUSTER MYID.</param>
/// <param name="Host">Null for this node if it listens on all interfaces and advertises no host.</param>
/// <param name="Port">The client port of a master, or the Sentinel port of a Sentinel.</param>
internal sealed record SentinelInstance(string Id, string? Host, int Port)
{
    public string HostFor(Session session) => Host ?? HostOf(session.LocalAddress);

    public static SentinelInstance Of(ClusterView view, NodeInfo node, int port)
    {
        string? host = node.Host.Trim('[', ']');
        if (host is "0.0.0.0" or "::")
            host = node.Id == view.Self ? null : HostOf(node.PeerAddress);
        return new SentinelInstance(NodeNames.OfNode(view.Map!.ClusterId, node.Id), host, port);
    }

    private static string HostOf(string address)
    {
        const string mappedPrefix = "::ffff:";
        string host = address[..address.LastIndexOf(':')].Trim('[', ']');
        return host.StartsWith(mappedPrefix, StringComparison.Ordinal) ? host[mappedPrefix.Length..] : host;
    }
}

/// <summary>An immutable snapshot that covers this node's data center.</summary>
/// <param name="Master">
/// Null if this node reaches fewer nodes than the quorum. Clients then ask the next Sentinel, instead of moving to a
/// node that is cut off.
/// </param>
/// <param name="OtherSentinels">The reachable peers that have a Sentinel port.</param>
/// <param name="Reachable">The number of reachable nodes, including this one.</param>
/// <param name="Quorum">Half of the nodes, rounded up, so that either of two nodes can continue alone.</param>
internal sealed record SentinelTopology(
    SentinelInstance? Master, IReadOnlyList<SentinelInstance> OtherSentinels, int Reachable, int Quorum)
{
    public static SentinelTopology None { get; } = new(null, [], 0, 1);

    public static SentinelTopology Of(ClusterView view, Func<ushort, SentinelInfo?> infoOf)
    {
        if (view is not { Membership: MembershipState.Member, Map: { } map })
            return None;
        int dataCenter = map.DataCenterOf(view.Self);
        PeerState[] members = [.. view.Peers.Where(
            peer => peer.Node.State != NodeState.Gone && map.DataCenterOf(peer.Node.Id) == dataCenter)];
        PeerState[] reachable = [.. members.Where(peer => view.IsUp(peer.Node.Id))];
        int quorum = (members.Length + 1) / 2;
        NodeInfo? master = reachable.Length < quorum ? null : reachable.MinBy(Rank)?.Node;

        var sentinels = new List<SentinelInstance>();
        foreach (PeerState peer in reachable)
        {
            if (peer.Node.Id != view.Self && infoOf(peer.Node.Id) is { } info)
                sentinels.Add(SentinelInstance.Of(view, peer.Node, info.Port));
        }
        SentinelInstance? listed = master is null ? null : SentinelInstance.Of(view, master, master.RespPort);
        return new SentinelTopology(listed, sentinels, reachable.Length, quorum);

        (bool, bool, long, ushort) Rank(PeerState peer) => (
            peer.IsStopping,
            peer.Node.State != NodeState.Normal,
            infoOf(peer.Node.Id)?.StartedMs ?? long.MaxValue,
            peer.Node.Id);
    }
}
