using System.Collections.Immutable;
using System.Numerics;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>The state of one member, as this node currently sees it.</summary>
/// <param name="IsUp">
/// Whether the member can take requests: heartbeats arrive on its link, or a link can be opened on demand.
/// </param>
/// <param name="CatchingUp">
/// One flag per partition, set if the member reported that its replica may lack acknowledged writes.
/// </param>
/// <param name="LatencyMicros">Recent round trip; 0 for this node.</param>
public sealed record PeerState(NodeInfo Node, bool IsUp, ImmutableArray<bool> CatchingUp, long LatencyMicros)
{
    /// <summary>
    /// Whether the member is alive according to this node or any other. A live member may still be unreachable from
    /// here.
    /// </summary>
    public bool IsAlive { get; init; }

    /// <summary>
    /// Whether this peer's status is only relayed by the voters (the nodes that decide the cluster map), so that its
    /// latency is unknown and a request must wait for a link.
    /// </summary>
    public bool IsRelayed { get; init; }

    /// <summary>Whether the peer's status is relayed, and the peer is in this node's data center.</summary>
    public bool IsPresumedNear { get; init; }

    /// <summary>Why the member is much slower than the others, by its own report (<see cref="SickNodes"/>).</summary>
    public Sickness Sickness { get; init; }

    /// <summary>
    /// Set below cluster level 10, where a slow disk only affects the choice of coordinators. The oldest releases
    /// report slow disks, but cannot decode the messages that work around a stalled node.
    /// </summary>
    public bool IsSicknessAdvisory { get; init; }

    public bool IsSick => Sickness != Sickness.None && !IsSicknessAdvisory;

    /// <summary>Whether requests should not wait for the member, because it is silent, lagging or sick.</summary>
    public bool IsStalled => Responsiveness is Responsiveness.Stalled or Responsiveness.Lagging || IsSick;

    /// <summary>Whether the member should get no new work that another can do.</summary>
    public bool IsAvoided => Responsiveness != Responsiveness.Responsive || IsSick;

    /// <summary>
    /// Whether the member reported that it is out of disk space or memory, and so cannot store the writes that it would
    /// coordinate.
    /// </summary>
    public bool HasFullDisk { get; init; }

    /// <summary>
    /// Whether the member reported that it is shutting down. It is then used only if no other replica can serve a
    /// request.
    /// </summary>
    public bool IsStopping { get; init; }

    /// <summary>Whether the member stores hints (writes kept for nodes that were down).</summary>
    public bool HasHints { get; init; }

    /// <summary>
    /// A counter that changes when the peer has considered this node down, and so has sent it no writes.
    /// </summary>
    public int ReportedOutages { get; init; }

    /// <summary>The usual round trip to a peer in another data center, and 0 for any other peer.</summary>
    public int SiteRoundTripMs { get; init; }

    /// <summary>
    /// The rank for choosing replicas, lowest first. It is coarse, because small latency differences are noise.
    /// </summary>
    /// <remarks>Opening a link costs more than asking a near peer, but less than always asking a distant one.</remarks>
    public int Distance => this switch
    {
        { RoutingPenalty: > 0 } => int.MaxValue - PenaltyMax + RoutingPenalty,
        { IsRelayed: true } => IsPresumedNear ? 1 : int.MaxValue - PenaltyMax,
        { SiteRoundTripMs: >= DistantMs } => SiteRoundTripMs,
        _ => 2 * BitOperations.Log2((ulong)Math.Max(LatencyMicros, 0) / NearMicros | 1),
    };

    /// <summary>0 for a healthy member. The higher the value, the later the member is chosen for requests.</summary>
    public int RoutingPenalty => Responsiveness switch
    {
        Responsiveness.Stalled => PenaltyMax,
        _ when (Sickness & Sickness.HungDisk) != 0 => PenaltyMax,
        Responsiveness.Recovering or Responsiveness.Lagging => Math.Max(ReportedPenalty, 1),
        _ => ReportedPenalty,
    };

    /// <summary>
    /// The part of <see cref="RoutingPenalty"/> on which all nodes agree, and that lasts long enough to redirect
    /// cluster clients. A disk that stays hung is soon reported as slow too.
    /// </summary>
    public int ReportedPenalty => IsStopping ? 4
        : HasFullDisk ? 3
        : (Sickness & Sickness.Distant) != 0 ? 2
        : (Sickness & Sickness.SlowDisk) != 0 ? 1 : 0;

    public Responsiveness Responsiveness { get; init; }

    private const int PenaltyMax = 5;

    /// <summary>
    /// A peer in a site (data center) at least this far away is ranked by its exact round trip, because rounding to a
    /// power of two would hide large differences.
    /// </summary>
    private const int DistantMs = 10;

    /// <summary>All round trips below twice this value get the same rank.</summary>
    private const long NearMicros = 2_000;

    /// <summary>
    /// The epoch of the cluster map that the member uses, as it or a voter has reported, or 0 if unknown.
    /// </summary>
    public ulong MapEpoch { get; init; }

    /// <summary>
    /// One flag per partition, set if the replica is catching up but already counts toward the local consistency
    /// levels.
    /// </summary>
    public ImmutableArray<bool> LocallyInSync { get; init; } = [];

    public bool IsLocallyInSync(int partition) => partition < LocallyInSync.Length && LocallyInSync[partition];

    public bool IsInSync(int partition) => (uint)partition >= (uint)CatchingUp.Length || !CatchingUp[partition];
}

/// <summary>
/// An immutable snapshot of the cluster as this node sees it: its cluster map (null until the cluster is formed) and
/// its opinion of every member. <see cref="ControlPlane"/> replaces the snapshot when anything changes, so shards and
/// sessions read it without a lock.
/// </summary>
public sealed class ClusterView(
    ushort self, ClusterMap? map, ImmutableArray<PeerState> peers, bool clockIsTrusted, MembershipState membership)
{
    /// <summary>A longer round trip is a fault, and must not stretch the timeouts that handle faults.</summary>
    private const int SiteRoundTripMsMax = 300;

    public ushort Self { get; } = self;

    public ClusterMap? Map { get; } = map;

    /// <summary>
    /// The members, including this node, ordered by ID like <see cref="ClusterMap.Nodes"/>. Empty until the cluster is
    /// formed.
    /// </summary>
    public ImmutableArray<PeerState> Peers { get; } = peers;

    /// <summary>Whether any other member has reported that it is out of space.</summary>
    public bool HasFullPeer { get; } = peers.Any(peer => peer.HasFullDisk && peer.Node.Id != self);

    /// <summary>Whether any peer that is up is silent, lagging or sick.</summary>
    public bool HasStalledPeer { get; } =
        peers.Any(peer => peer is { IsUp: true, IsStalled: true } && peer.Node.Id != self);

    /// <summary>Whether this node is sick, and so hands its clients' commands to other nodes.</summary>
    internal bool IsSelfSick { get; } = peers.Any(peer => peer.Node.Id == self && peer.IsSick);

    /// <summary>The cluster's time, by which deadlines are set and judged.</summary>
    public AgreedClock Clock { get; init; }

    /// <summary>False if this node's clock differs from the cluster's time by more than the allowed skew.</summary>
    public bool ClockIsTrusted { get; } = clockIsTrusted;

    /// <summary>Whether other clocks confirm this node's, so that it may delete backups by their age.</summary>
    public bool IsClockConfirmed => ClockIsTrusted && Clock.IsPrecise;

    /// <summary>
    /// Whether this node may assign timestamps to client writes. A node that a majority contradicts leaves that to its
    /// peers. Without such a majority it writes with the agreed time, because a whole site could otherwise stop.
    /// </summary>
    internal bool MayAssignTimestamps => ClockIsTrusted || Clock.Basis != ClockBasis.Majority;

    /// <summary>The nodes that have asked this node to join the cluster. Their IDs are not assigned yet.</summary>
    public ImmutableArray<NodeInfo> Candidates { get; init; } = [];

    /// <summary>
    /// Whether this node has lost writes, because its log is shorter than it reported to a peer before a restart. If
    /// so, none of its replicas is in sync (<see cref="LogPositions"/>).
    /// </summary>
    public bool LogRolledBack { get; init; }

    /// <summary>
    /// Whether links to peers are opened only when needed, as in large clusters, so that a peer can be up without one.
    /// </summary>
    public bool UsesLinksOnDemand { get; init; }

    internal bool AreAllAlive { get; } = peers.All(static peer => peer.IsAlive);

    /// <summary>
    /// Whether the cluster has several data centers, and uses the protocols that need only one round trip between them.
    /// </summary>
    internal bool IsMultiSite { get; } = map is { Level: >= ClusterLevel.OneRoundCrossSiteCommits, DataCenterCount: > 1 };

    /// <summary>The round trip to the farthest data center that is up, or 0 if there is no other.</summary>
    internal int SiteRoundTripMs { get; } = Math.Min(
        SiteRoundTripMsMax,
        peers.Aggregate(0, static (longest, peer) => Math.Max(longest, peer.IsUp ? peer.SiteRoundTripMs : 0)));

    /// <summary>
    /// Extends a timeout that suits a single data center by some round trips to the farthest other one.
    /// </summary>
    internal int AddWanRoundTrips(int milliseconds, int roundTrips) => milliseconds + (roundTrips * SiteRoundTripMs);

    /// <summary>
    /// Whether two members are in the same remote data center. Messages that they send one after the other can arrive
    /// here in either order, because the delays of their links differ by more than the latency between the two.
    /// </summary>
    internal bool ShareRemoteSite(ushort one, ushort other) =>
        IsMultiSite && PeerOf(one)?.Node.DataCenter is { } site
        && site == PeerOf(other)?.Node.DataCenter && site != PeerOf(Self)?.Node.DataCenter;

    public bool IsFormed => Map is not null;

    /// <summary>Whether this node's clock is trusted, and it has no reason to avoid coordinating requests.</summary>
    internal bool IsSelfHealthy { get; } =
        clockIsTrusted && !peers.Any(peer => peer.Node.Id == self && peer.RoutingPenalty > 0);

    /// <summary>Whether this node is the only member, and so coordinates every request and waits for no peer.</summary>
    internal bool IsStandalone { get; } = map is { Nodes: [{ } only] } && only.Id == self;

    /// <summary>This node's membership state. A removed node keeps the last map in which it was a member.</summary>
    public MembershipState Membership { get; } = membership;

    /// <summary>The error that clients get while this node is not a member, or null if it accepts commands.</summary>
    public string? NotMemberError { get; } = membership switch
    {
        MembershipState.Member => null,
        MembershipState.Forming => MembershipErrors.Forming,
        MembershipState.Joining => MembershipErrors.Joining,
        _ => $"UNAVAILABLE {MembershipErrors.ForFormerMember(membership)}",
    };

    /// <summary>Whether the node is a former member, whose messages must be ignored.</summary>
    public bool IsFenced(ushort node) => Map is { } map && map.IsFenced(node);

    /// <summary>
    /// The advice to append to an UNAVAILABLE error while a data center outage prevents quorums, or null.
    /// </summary>
    internal string? OutageAdvice => (field ??= DataCenterOutage.Advice(this)).Length > 0 ? field : null;

    /// <summary>Returns a member's state, or null if no member has the ID.</summary>
    public PeerState? PeerOf(ushort node) => Map?.IndexOf(node) is >= 0 and int index ? Peers[index] : null;

    public bool IsUp(ushort node) => node == Self || PeerOf(node) is { IsUp: true };

    /// <summary>
    /// Whether a node is believed to be alive. <see cref="IsUp"/> returns whether this node can also send it requests.
    /// </summary>
    public bool IsAlive(ushort node) => node == Self || PeerOf(node) is { IsAlive: true };

    /// <summary>Whether a peer is silent, lagging or sick. It may still count as up.</summary>
    public bool IsStalled(ushort node) => node != Self && PeerOf(node) is { IsStalled: true };

    /// <summary>Whether a peer reports a sync that does not return, which holds back all its answers.</summary>
    internal bool HasHungDisk(ushort node) => PeerOf(node) is { } peer && peer.Sickness.HasFlag(Sickness.HungDisk);

    /// <summary>Whether a peer answers nothing at all. It may still count as up.</summary>
    public bool IsSilent(ushort node) => PeerOf(node) is { Responsiveness: Responsiveness.Stalled };

    public bool IsDistant(ushort node) => (PeerOf(node)?.Sickness & Sickness.Distant) > 0;

    public bool HasSlowDisk(ushort node) => (PeerOf(node)?.Sickness & (Sickness.SlowDisk | Sickness.HungDisk)) > 0;

    /// <summary>
    /// Returns the routing penalty of a node, which may be this one. A node with a penalty should be avoided if one
    /// with a lower penalty can serve the request.
    /// </summary>
    public int RoutingPenaltyOf(ushort node) => PeerOf(node)?.RoutingPenalty ?? 0;

    /// <summary>
    /// Whether a peer's replica of a partition is in sync, and so counts toward consistency levels. For this node's own
    /// replica, ask the shard.
    /// </summary>
    public bool IsPeerInSync(ushort node, int partition) => PeerOf(node) is { } peer && peer.IsInSync(partition);

    /// <summary>
    /// Like <see cref="IsPeerInSync"/>, but for a local consistency level it is enough to be in sync within the data
    /// center.
    /// </summary>
    public bool CanPeerServe(ushort node, int partition, bool isLocal) =>
        PeerOf(node) is { } peer && (peer.IsInSync(partition) || (isLocal && peer.IsLocallyInSync(partition)));

    /// <summary>
    /// Whether both views give every key the same coordinator for read-modify-writes and transactions.
    /// </summary>
    internal bool HasSameCoordinators(ClusterView other) =>
        Map == other.Map && MayAssignTimestamps == other.MayAssignTimestamps && Peers.Length == other.Peers.Length
        && Peers.Zip(other.Peers).All(static pair => pair.First.IsUp == pair.Second.IsUp
            && pair.First.LocallyInSync == pair.Second.LocallyInSync
            && pair.First.RoutingPenalty == pair.Second.RoutingPenalty && pair.First.CatchingUp == pair.Second.CatchingUp);

    /// <summary>
    /// Whether the views are equal in everything that affects decisions, so that no new view has to be published.
    /// </summary>
    internal bool IsSameForDecisions(ClusterView other)
    {
        if (Map != other.Map || Membership != other.Membership || Self != other.Self
            || ClockIsTrusted != other.ClockIsTrusted || !Clock.IsNear(other.Clock)
            || LogRolledBack != other.LogRolledBack || Peers.Length != other.Peers.Length
            || UsesLinksOnDemand != other.UsesLinksOnDemand || !Candidates.SequenceEqual(other.Candidates))
            return false;
        for (int i = 0; i < Peers.Length; i++)
        {
            if (!ReferenceEquals(Peers[i], other.Peers[i]) && !IsSameForDecisions(Peers[i], other.Peers[i]))
                return false;
        }
        return true;
    }

    internal static bool IsSameForDecisions(PeerState a, PeerState b) =>
        a.Responsiveness == b.Responsiveness && a.ReportedOutages == b.ReportedOutages && a.IsUp == b.IsUp
        && a.IsAlive == b.IsAlive && a.Sickness == b.Sickness && a.IsSick == b.IsSick && a.HasFullDisk == b.HasFullDisk
        && a.IsStopping == b.IsStopping && a.HasHints == b.HasHints && a.Node == b.Node && a.MapEpoch == b.MapEpoch
        && a.LocallyInSync == b.LocallyInSync
        && a.CatchingUp == b.CatchingUp && a.IsRelayed == b.IsRelayed && !HasLatencyChanged(a, b);

    /// <summary>
    /// Whether the latency has changed significantly. Latencies only rank replicas, so small changes do not justify a
    /// new view.
    /// </summary>
    private static bool HasLatencyChanged(PeerState a, PeerState b) =>
        Math.Abs(a.LatencyMicros - b.LatencyMicros) > Math.Max(200, a.LatencyMicros / 2)
        || Math.Abs(a.SiteRoundTripMs - b.SiteRoundTripMs) > Math.Max(2, a.SiteRoundTripMs / 8);
}
