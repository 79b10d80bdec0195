namespace Torc.Node.Cluster.Control;

/// <summary>Whether a peer answers promptly, according to <see cref="StallDetector"/>.</summary>
public enum Responsiveness
{
    Responsive,

    /// <summary>The peer has not answered a ping in time. Requests that wait for it go to other nodes.</summary>
    Stalled,

    /// <summary>The peer answers again, but gets no new work until it has worked off its backlog.</summary>
    Recovering,

    /// <summary>
    /// The peer answers again, but late. Requests still do not wait for it, because it may have become distant, which
    /// it needs over a second to find out and report.
    /// </summary>
    Lagging,
}
