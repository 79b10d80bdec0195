namespace Torc.Node.Clients.PubSub;

/// <summary>
/// A connection's CLIENT TRACKING options. They are immutable and the broker replaces them, so any thread may read
/// them.
/// </summary>
public sealed record Tracking
{
    /// <summary>
    /// BCAST: the client is notified of every change to keys that begin with one of the <see cref="Prefixes"/>, whether
    /// or not it has read them.
    /// </summary>
    public bool IsBroadcast { get; init; }

    /// <summary>OPTIN: only reads that follow CLIENT CACHING YES are tracked.</summary>
    public bool OptsIn { get; init; }

    /// <summary>OPTOUT: reads that follow CLIENT CACHING NO are not tracked.</summary>
    public bool OptsOut { get; init; }

    /// <summary>NOLOOP: the client is not notified of writes that are known to be its own.</summary>
    public bool NoLoop { get; init; }

    /// <summary>Whether the client is notified only when <see cref="ReplicaReports"/> has combined a change.</summary>
    internal bool AwaitsAllReplicas => IsBroadcast || NoLoop;

    /// <summary>REDIRECT: the ID of the connection that receives the invalidations, or 0 for this connection.</summary>
    public long Redirect { get; init; }

    /// <summary>Whether the <see cref="Redirect"/> connection has closed.</summary>
    public bool IsRedirectBroken { get; init; }

    /// <summary>
    /// The value of the node's counter of key changes when tracking began. The client has cached nothing older.
    /// </summary>
    internal long StartChangeNumber { get; init; }

    /// <summary>The BCAST prefixes in byte order. They do not overlap, except for the empty prefix.</summary>
    public IReadOnlyList<byte[]> Prefixes { get; init; } = [];
}

/// <summary>A node's CLIENT TRACKING statistics.</summary>
/// <param name="Clients">The number of connections with tracking enabled.</param>
/// <param name="Keys">The number of tracked keys.</param>
/// <param name="Items">The number of tracked (key, client) pairs.</param>
/// <param name="Prefixes">The number of distinct BCAST prefixes.</param>
public sealed record TrackingCounts(int Clients, int Keys, long Items, int Prefixes)
{
    public static TrackingCounts None { get; } = new(0, 0, 0, 0);
}
