namespace Torc.Node.Cluster.Messages;

/// <summary>
/// The reasons that a node gives for being much slower than its peers. The values are sent in heartbeats.
/// </summary>
[Flags]
public enum Sickness : byte
{
    None = 0,

    /// <summary>Its syncs have been slow for a while.</summary>
    SlowDisk = 1,

    /// <summary>A sync has not returned, now or a moment ago.</summary>
    HungDisk = 2,

    /// <summary>Its round trips to most nodes of its own data center are long.</summary>
    Distant = 4,
}
