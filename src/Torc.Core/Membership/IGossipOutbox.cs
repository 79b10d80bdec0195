namespace Torc.Core.Membership;

/// <summary>
/// The message types of <see cref="Gossip"/>. The numbers are sent to peers, so they must not change.
/// </summary>
public enum GossipKind : byte
{
    /// <summary>The sender's recent heartbeat counters. The receiver answers with any newer ones.</summary>
    Round = 4,
    Answer = 5,

    /// <summary>
    /// A liveness check. The receiver immediately answers the sender, which forwards the answer if the probe was
    /// indirect.
    /// </summary>
    Probe = 6,
    ProbeAnswer = 7,

    /// <summary>Asks the receiver to probe a silent node on the sender's behalf.</summary>
    ProbeRequest = 8,

    /// <summary>The newest cluster map, in full or as a delta from an older map.</summary>
    Map = 9,
}

/// <summary>Collects outgoing gossip messages. Write the body between Begin and End, one message at a time.</summary>
public interface IGossipOutbox
{
    ByteWriter Begin(ushort to, GossipKind kind);

    void End(ushort to);
}
