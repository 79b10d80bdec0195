namespace Torc.Core.Membership;

/// <summary>The intervals and limits of failure detection and gossip. The simulator randomizes them.</summary>
public sealed record PeerHealthTunables
{
    /// <summary>The interval between heartbeats to each peer.</summary>
    public int HeartbeatIntervalMs { get; init; } = 500;

    /// <summary>
    /// The silence after which a peer with regular heartbeats counts as down. It spans several heartbeats, so that one
    /// lost or late heartbeat is harmless. It also sets the failure detector's minimum standard deviation, which is
    /// (this value - heartbeat interval) / the number of deviations at <see cref="PhiMax"/>.
    /// </summary>
    public int DownAfterMs { get; init; } = 3_000;

    /// <summary>The suspicion threshold of the φ accrual failure detector.</summary>
    public double PhiMax { get; init; } = 8;

    /// <summary>The number of heartbeat intervals that the failure detector keeps for each peer.</summary>
    public int IntervalsMax { get; init; } = 64;

    /// <summary>
    /// Even a peer with irregular heartbeats is down after this multiple of <see cref="DownAfterMs"/>.
    /// </summary>
    public int SilenceFactorMax { get; init; } = 2;

    /// <summary>Time between two rounds of gossip.</summary>
    public int GossipIntervalMs { get; init; } = 1_000;

    /// <summary>The number of random live nodes to contact in each gossip round.</summary>
    public int GossipTargets { get; init; } = 2;

    /// <summary>
    /// The maximum number of gossip messages to answer per round, because many peers may pick the same node.
    /// </summary>
    public int GossipAnswersMax { get; init; } = 2;

    /// <summary>
    /// A heartbeat counter is gossiped for this long after it increases, by which time it has reached every node.
    /// </summary>
    public int GossipFreshMs { get; init; } = 10_000;

    /// <summary>How long a peer that is suspected has to answer a probe, direct or through others, before it is down.</summary>
    public int ProbeTimeoutMs { get; init; } = 500;

    /// <summary>The number of other nodes that are asked to probe a suspected peer.</summary>
    public int IndirectProbes { get; init; } = 3;

    /// <summary>
    /// The minimum interval between maps to the same peer, which needs time to persist a map before it reports the new
    /// epoch.
    /// </summary>
    public int MapRepeatMs { get; init; } = 1_000;

    /// <summary>
    /// The maximum number of full cluster maps to send per round. Deltas are small, and do not count.
    /// </summary>
    public int FullMapsPerRoundMax { get; init; } = 1;

    /// <summary>The weight of a new latency sample in the moving average, in sixteenths.</summary>
    public int LatencyWeightSixteenths { get; init; } = 3;
}
