namespace Torc.Core.Membership;

/// <summary>This node's view of whether a peer is up. It is never sent to other nodes.</summary>
public enum PeerOpinion : byte
{
    /// <summary>There has been no sign of life from the peer yet.</summary>
    Unknown,
    Up,

    /// <summary>The peer is being probed, and counts as up until the probes time out.</summary>
    Suspected,
    Down,
}

/// <summary>The state that <see cref="Gossip"/> keeps for one peer.</summary>
internal sealed class GossipPeer(ushort node, int intervalsMax)
{
    public readonly PhiAccrual Intervals = new(intervalsMax);

    public ushort Node { get; } = node;

    /// <summary>The peer's highest heartbeat counter that any node has reported.</summary>
    public ulong Counter { get; set; }

    public ulong Incarnation { get; set; }

    /// <summary>
    /// When this node learned of the peer's latest restart (incarnation). Only recent incarnations are gossiped.
    /// </summary>
    public long IncarnationMicros { get; set; }

    /// <summary>When this node last saw the counter increase.</summary>
    public long IncreasedMicros { get; set; }

    /// <summary>The time of the last sign of life of any kind.</summary>
    public long HeardMicros { get; set; }

    public PeerOpinion Opinion { get; set; }

    public long SuspectedMicros { get; set; }

    public bool IsProbedByOthers { get; set; }

    /// <summary>The sequence number of the current probe. Replies with other numbers are ignored.</summary>
    public uint ProbeSequence { get; set; }

    public long MapSentMicros { get; set; } = long.MinValue / 2;

    public bool IsLive => Opinion is PeerOpinion.Up or PeerOpinion.Suspected;
}
