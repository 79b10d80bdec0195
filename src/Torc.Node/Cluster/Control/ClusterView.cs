using System.Collections.Immutable;
using System.Numerics;
using Torc.Core.Maps;
using Torc.Core.Membership;

namespace Torc.Node.Cluster.Control;

/// <summary>This node's current opinion of one member.</summary>
/// <param name="IsUp">It takes requests: heartbeats arrive on its link, or a link can be opened on demand.</param>
/// <param name="Incomplete">One flag per partition: the node said that its copy may lack acknowledged writes.</param>
/// <param name="LatencyMicros">Recent round trip; 0 for this node.</param>
/// <param name="ClockOffsetMs">The peer's wall clock minus ours, as last measured.</param>
public sealed record PeerState(NodeInfo Node, bool IsUp, ImmutableArray<bool> Incomplete, long LatencyMicros, long ClockOffsetMs)
{
    /// <summary>It lives as far as this node can find out, by way of others too; one that lives may still be out of reach from here.</summary>
    public bool IsAlive { get; init; }

    /// <summary>Only the voters report this peer, so its latency is unknown and a request waits for a link.</summary>
    public bool IsRelayed { get; init; }

    /// <summary>The peer is relayed, and is in this node's data center.</summary>
    public bool IsPresumedNear { get; init; }

    /// <summary>It said that its disk is slow beside those of others: it is asked for what others cannot do.</summary>
    public bool HasSlowDisk { get; init; }

    /// <summary>It said that it has no space left, on its disk or in its memory: it cannot store what it would coordinate.</summary>
    public bool HasFullDisk { get; init; }

    /// <summary>It said that it is about to end: it is asked for what nobody else can do.</summary>
    public bool IsStopping { get; init; }

    /// <summary>It keeps writes for nodes that were down.</summary>
    public bool HasHints { get; init; }

    /// <summary>Changes when the peer has considered this node down, and so has sent it no writes.</summary>
    public int ReportedOutages { get; init; }

    /// <summary>The usual round trip to a peer in another data center, and 0 for any other peer.</summary>
    public int SiteRoundTripMs { get; init; }

    /// <summary>Classes of nearness, the lowest to be asked first: coarse, because small differences say nothing.</summary>
    /// <remarks>Opening a link costs more than asking a near peer, but less than always asking a distant one.</remarks>
    public int Distance => this switch
    {
        { Reluctance: > 0 } => int.MaxValue - ReluctanceMax + Reluctance,
        { IsRelayed: true } => IsPresumedNear ? 1 : int.MaxValue - ReluctanceMax,
        { SiteRoundTripMs: >= DistantMs } => SiteRoundTripMs,
        _ => 2 * BitOperations.Log2((ulong)Math.Max(LatencyMicros, 0) / NearMicros | 1),
    };

    /// <summary>0 for one that is asked as any other, otherwise the higher the later it is asked.</summary>
    public int Reluctance => Responsiveness switch
    {
        Responsiveness.Stalled => ReluctanceMax,
        Responsiveness.Recovering => Math.Max(ReportedReluctance, 1),
        _ => ReportedReluctance,
    };

    /// <summary>The part of <see cref="Reluctance"/> that the node reports itself, on which all nodes agree.</summary>
    public int ReportedReluctance => IsStopping ? 3 : HasFullDisk ? 2 : HasSlowDisk ? 1 : 0;

    public Responsiveness Responsiveness { get; init; }

    private const int ReluctanceMax = 4;

    /// <summary>Sites this far away are ranked by their round trips, because a factor of two matters there.</summary>
    private const int DistantMs = 10;

    /// <summary>Round trips below twice this are all near.</summary>
    private const long NearMicros = 2_000;

    /// <summary>The map by which it answers requests, as it or a voter has reported; 0 while unknown.</summary>
    public ulong MapEpoch { get; init; }

    /// <summary>By partition: the replica is incomplete, but counts toward the local consistency levels.</summary>
    public ImmutableArray<bool> LocallyInSync { get; init; } = [];

    public bool IsLocallyInSync(int partition) => partition < LocallyInSync.Length && LocallyInSync[partition];

    public bool IsComplete(int partition) => (uint)partition >= (uint)Incomplete.Length || !Incomplete[partition];
}

/// <summary>
/// An immutable snapshot of the cluster as this node sees it: its cluster map (null until the cluster is formed) and
/// its opinion of every member. <see cref="ControlPlane"/> replaces the snapshot when anything changes, so shards and
/// sessions read it without a lock.
/// </summary>
public sealed class ClusterView(ushort self, ClusterMap? map, ImmutableArray<PeerState> peers, bool clockIsTrusted, MembershipState standing)
{
    /// <summary>A longer round trip is a fault, and must not stretch the timeouts that handle faults.</summary>
    private const int SiteRoundTripMsMax = 300;

    public ushort Self { get; } = self;

    public ClusterMap? Map { get; } = map;

    /// <summary>The members in order of id, this node included: as in <see cref="ClusterMap.Nodes"/>. Empty until the cluster is formed.</summary>
    public ImmutableArray<PeerState> Peers { get; } = peers;

    /// <summary>Some other member said that it has no space left.</summary>
    public bool HasFullPeer { get; } = peers.Any(peer => peer.HasFullDisk && peer.Node.Id != self);

    /// <summary>Some peer is stalled, and does not count as down yet.</summary>
    public bool HasStalledPeer { get; } =
        peers.Any(static peer => peer is { IsUp: true, Responsiveness: Responsiveness.Stalled });

    /// <summary>What the clocks of most members say. Deadlines are judged, and made, by it when this node's own clock is wrong.</summary>
    public AgreedClock Clock { get; init; }

    /// <summary>False when this node's clock is further from its peers' than the allowed skew: it must not stamp client writes.</summary>
    public bool ClockIsTrusted { get; } = clockIsTrusted;

    /// <summary>Nodes that are no members and asked this one to be taken in, as they describe themselves; their ids mean nothing yet.</summary>
    public ImmutableArray<NodeInfo> Candidates { get; init; } = [];

    /// <summary>This node's log ends before the place that an earlier run told a peer. So no copy in the log counts (<see cref="LogPositions"/>).</summary>
    public bool LogRolledBack { get; init; }

    /// <summary>Whether a peer can be up without a link (<see cref="PartialMesh"/>).</summary>
    public bool UsesLinksOnDemand { get; init; }

    internal bool AreAllAlive { get; } = peers.All(static peer => peer.IsAlive);

    /// <summary>The cluster has several data centers, and uses the protocols that cross between them once.</summary>
    internal bool IsMultiSite { get; } = map is { Level: >= ClusterLevel.SiteRounds, DataCentreCount: > 1 };

    /// <summary>The round trip to the farthest data center that is up, or 0 if there is no other.</summary>
    internal int SiteRoundTripMs { get; } = Math.Min(
        SiteRoundTripMsMax,
        peers.Aggregate(0, static (longest, peer) => Math.Max(longest, peer.IsUp ? peer.SiteRoundTripMs : 0)));

    /// <summary>Extends a time that suits one data center by some round trips to the farthest other one.</summary>
    internal int WithRoundTrips(int milliseconds, int roundTrips) => milliseconds + (roundTrips * SiteRoundTripMs);

    /// <summary>
    /// Whether two members share a site other than this node's. What they do in sequence can arrive here in any order,
    /// because the delays of their links differ by more than the time that a message takes between them.
    /// </summary>
    internal bool ShareRemoteSite(ushort one, ushort other) =>
        IsMultiSite && PeerOf(one)?.Node.DataCentre is { } site
        && site == PeerOf(other)?.Node.DataCentre && site != PeerOf(Self)?.Node.DataCentre;

    public bool IsFormed => Map is not null;

    /// <summary>Whether this node's clock is trusted, and it has no reason to avoid coordinating requests.</summary>
    internal bool IsSelfFit { get; } =
        clockIsTrusted && !peers.Any(peer => peer.Node.Id == self && peer.Reluctance > 0);

    /// <summary>Whether this node is the only member, and so coordinates every request and waits for no peer.</summary>
    internal bool IsStandalone { get; } = map is { Nodes: [{ } only] } && only.Id == self;

    /// <summary>What this node is to its cluster. A removed one keeps the last map in which it was a member.</summary>
    public MembershipState Membership { get; } = standing;

    /// <summary>What clients are told instead of an answer; null when the node takes commands.</summary>
    public string? Refusal { get; } = standing switch
    {
        MembershipState.Member => null,
        MembershipState.Forming => MembershipErrors.Forming,
        MembershipState.Joining => MembershipErrors.Joining,
        _ => $"UNAVAILABLE {MembershipErrors.OfFormer(standing)}",
    };

    /// <summary>The node was a member, and nothing that it says counts any more.</summary>
    public bool IsFenced(ushort node) => Map is { } map && map.IsFenced(node);

    /// <summary>The end of an UNAVAILABLE error while a data center's absence prevents majorities, or null.</summary>
    internal string? OutageAdvice => (field ??= DataCentreOutage.Advice(this)).Length > 0 ? field : null;

    /// <summary>What is known of a member; null for an id that no member has.</summary>
    public PeerState? PeerOf(ushort node) => Map?.PlaceOf(node) is >= 0 and int place ? Peers[place] : null;

    public bool IsUp(ushort node) => node == Self || PeerOf(node) is { IsUp: true };

    /// <summary>Whether a node lives as far as this one can find out; <see cref="IsUp"/> says whether it can be asked.</summary>
    public bool IsAlive(ushort node) => node == Self || PeerOf(node) is { IsAlive: true };

    /// <summary>Whether a peer has stopped answering. It may still count as up.</summary>
    public bool IsStalled(ushort node) => PeerOf(node) is { Responsiveness: Responsiveness.Stalled };

    public bool HasSlowDisk(ushort node) => PeerOf(node) is { HasSlowDisk: true };

    /// <summary>Above 0 a node, this one included, should be passed over while others with less can do the same.</summary>
    public int ReluctanceOf(ushort node) => PeerOf(node)?.Reluctance ?? 0;

    /// <summary>Whether a peer's copy of a partition counts towards a level; for this node ask the shard.</summary>
    public bool IsPeerComplete(ushort node, int partition) => PeerOf(node) is { } peer && peer.IsComplete(partition);

    /// <summary>Like <see cref="IsPeerComplete"/>, but a local level also takes a locally in-sync replica.</summary>
    public bool CanPeerServe(ushort node, int partition, bool isLocal) =>
        PeerOf(node) is { } peer && (peer.IsComplete(partition) || (isLocal && peer.IsLocallyInSync(partition)));

    /// <summary>Whether both views give every key the same coordinator for read-modify-writes and locks.</summary>
    internal bool HasSameCoordinators(ClusterView other) =>
        Map == other.Map && ClockIsTrusted == other.ClockIsTrusted && Peers.Length == other.Peers.Length
        && Peers.Zip(other.Peers).All(static pair => pair.First.IsUp == pair.Second.IsUp
            && pair.First.LocallyInSync == pair.Second.LocallyInSync
            && pair.First.Reluctance == pair.Second.Reluctance && pair.First.Incomplete == pair.Second.Incomplete);

    /// <summary>Nothing that decisions hang on differs.</summary>
    internal bool IsSameForDecisions(ClusterView other)
    {
        if (Map != other.Map || Membership != other.Membership || Self != other.Self || ClockIsTrusted != other.ClockIsTrusted || !Clock.IsNear(other.Clock) || LogRolledBack != other.LogRolledBack || Peers.Length != other.Peers.Length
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
        && a.IsAlive == b.IsAlive && a.HasSlowDisk == b.HasSlowDisk && a.HasFullDisk == b.HasFullDisk
        && a.IsStopping == b.IsStopping && a.HasHints == b.HasHints && a.Node == b.Node && a.MapEpoch == b.MapEpoch
        && a.LocallyInSync == b.LocallyInSync
        && a.Incomplete == b.Incomplete && a.IsRelayed == b.IsRelayed && !IsOtherOffset(a, b) && !IsOtherLatency(a, b);

    /// <summary>Offsets are shown to people. One is the difference of two readings in whole milliseconds, and goes to and fro by one.</summary>
    private static bool IsOtherOffset(PeerState a, PeerState b) => Math.Abs(a.ClockOffsetMs - b.ClockOffsetMs) >= 5;

    /// <summary>Latencies only choose among replicas, so that small changes do not make a new view.</summary>
    private static bool IsOtherLatency(PeerState a, PeerState b) =>
        Math.Abs(a.LatencyMicros - b.LatencyMicros) > Math.Max(200, a.LatencyMicros / 2)
        || Math.Abs(a.SiteRoundTripMs - b.SiteRoundTripMs) > Math.Max(2, a.SiteRoundTripMs / 8);
}
