using System.Collections.Immutable;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Cluster.Links;

/// <summary>
/// An immutable snapshot of the state that decides which peers this node accepts. <see cref="ControlPlane"/> publishes
/// it, and each <see cref="LinkHandshake"/> uses the one that was current when the handshake began.
/// </summary>
/// <param name="Self">This node.</param>
/// <param name="Membership">This node's membership state.</param>
/// <param name="Map">This node's cluster map, or null if it has none yet.</param>
/// <param name="FirstNodes">
/// The number of nodes that create the cluster, or 0 if this node joins an existing one.
/// </param>
public sealed record LinkPolicy(NodeInfo Self, MembershipState Membership, ClusterMap? Map, int FirstNodes)
{
    /// <summary>
    /// The highest <see cref="ClusterLevel"/> (cluster-wide feature version) that this node agrees to upgrade to. If
    /// the cluster is already at a higher level, the node uses that level anyway.
    /// </summary>
    public byte LevelMax { get; init; } = ClusterLevel.Newest;

    /// <summary>The last log position that each peer reported (<see cref="LogPositions"/>).</summary>
    public ImmutableDictionary<ushort, LogPosition> Logs { get; init; } = ImmutableDictionary<ushort, LogPosition>.Empty;

    /// <summary>The runs (process starts) of each peer that this node has heard from.</summary>
    public ImmutableDictionary<ushort, KnownRuns> Runs { get; init; } = ImmutableDictionary<ushort, KnownRuns>.Empty;

    /// <summary>Whether another process with a copy of the peer's data directory has replaced the peer.</summary>
    public bool IsReplaced(PeerGreeting peer) =>
        Runs.GetValueOrDefault(peer.Node)?.HasReplaced(peer.Birth, peer.Incarnation) == true;

    /// <summary>Builds this node's greeting for a new connection.</summary>
    public PeerGreeting Greet(int processId, ulong settingsDigest, ulong incarnation, UInt128 nonce) =>
        new(Self.Id, processId, settingsDigest, incarnation, nonce)
        {
            ClusterId = Map?.ClusterId ?? 0,
            Birth = Self.Birth,
            FailoverId = Map?.Failovers.Id ?? 0,
            NewestLevel = Math.Max(LevelMax, Map?.Level ?? 0),
            LevelOfCluster = Map?.Level ?? 0,
        };

    /// <summary>Returns a short reason for refusing the peer, or null if it is acceptable.</summary>
    public string? FindProblem(PeerGreeting own, PeerGreeting peer)
    {
        if (Membership == MembershipState.Removed)
            return "this node was removed from its cluster";
        if (Membership == MembershipState.Lost)
            return "this node was declared lost in a failover";
        if (Membership == MembershipState.Replaced)
            return "another process with a copy of this node's data directory has taken its place";
        if (own.ClusterId != 0 && peer.ClusterId != 0 && own.ClusterId != peer.ClusterId)
            return $"node {peer.Node} belongs to a different cluster than this node's data. "
                + "Start each node with its own cluster's data directory and addresses";
        if (FindLevelProblem(own, peer) is { } levels)
            return levels;
        bool areMembers = own.ClusterId != 0 && peer.ClusterId != 0;
        if (!areMembers && own.SettingsDigest != 0 && peer.SettingsDigest != 0 && own.SettingsDigest != peer.SettingsDigest)
        {
            return $"{peer.Name} was started with different {FormationSettings.ComparedSettings}"
                + (peer.ClusterId == 0 ? ""
                    : ", and is a member of a cluster. If this node has lost its data, "
                    + "start it with its previous settings, or with --seeds instead of --first-nodes");
        }
        if (Membership == MembershipState.Joining)
            return peer.ClusterId == 0
                ? "the peer is not a member of a cluster; list members of the cluster in --seeds"
                : null;
        if (peer.Node == NodeInfo.NoId)
            return Map is null ? "the peer wants to join this cluster, which has not formed yet" : null;
        // A first node that was declared lost comes back empty under its old ID, and needs the map to give that up.
        bool isPlausible = peer.Node != own.Node
            && (peer.ClusterId != 0 || peer.Node < FirstNodes || Map?.IndexOf(peer.Node) >= 0
                || Map?.Failovers.LostNodes.Any(lost => lost.Id == peer.Node) == true);
        return isPlausible
            ? null
            : $"the peer claims to be node {peer.Node}, which is this node or an unknown ID; "
                + "check --first-nodes for a duplicate address";
    }

    /// <summary>
    /// Checks that the two nodes support a common cluster level, as consecutive releases do, and that both support the
    /// level that the cluster already uses.
    /// </summary>
    private static string? FindLevelProblem(PeerGreeting own, PeerGreeting peer)
    {
        string other = peer.Name;
        if (own.OldestLevel > peer.NewestLevel || peer.OldestLevel > own.NewestLevel)
            return $"{other} supports cluster levels {peer.OldestLevel} to {peer.NewestLevel} and this node "
                + $"{own.OldestLevel} to {own.NewestLevel}; their versions are too far apart, "
                + "so upgrade to an intermediate version first";
        if (own.LevelOfCluster > peer.NewestLevel)
            return $"the cluster is at level {own.LevelOfCluster} but {other} supports at most "
                + $"level {peer.NewestLevel}; upgrade it or raise its --level-max";
        return peer.LevelOfCluster > own.NewestLevel
            ? $"the cluster is at level {peer.LevelOfCluster} but this node supports at most level {own.NewestLevel}; "
                + "upgrade it or raise its --cluster-level-max"
            : null;
    }

    /// <summary>
    /// Whether the peer is not a member, and so receives only cluster maps: it has no ID yet, was removed, or belongs
    /// to the other side of a failover.
    /// </summary>
    public bool IsGuest(PeerGreeting peer) =>
        peer.Node == NodeInfo.NoId || IsFenced(peer.Node, peer.Birth) || IsOfOtherSide(peer);

    /// <summary>
    /// Whether the node ID or the birth (the random ID of a data directory) belongs to a removed node. Both are refused
    /// permanently.
    /// </summary>
    public bool IsFenced(ushort node, ulong birth) => Map is { } map
        && (map.IsLost(node) || map.Removed.Any(removed => removed.Id == node || removed.Birth == birth));

    /// <summary>
    /// Whether the peer is on the other side of a data center failover that split the cluster. Both sides can admit
    /// nodes, even under the same ID. Such a peer has a known ID but an unknown birth, and must not be taken for a
    /// member that has lost its disk.
    /// </summary>
    private bool IsOfOtherSide(PeerGreeting peer) => Map is { } map && peer.ClusterId != 0
        && peer.FailoverId != map.Failovers.Id && !map.HasMember(peer.Node, peer.Birth);
}
