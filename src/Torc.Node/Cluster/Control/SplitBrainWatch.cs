namespace Torc.Node.Cluster.Control;

/// <summary>
/// Tracks a split brain: a data center that this node's side has fenced (declared lost and expelled) in a failover
/// keeps running as a separate cluster.
/// </summary>
public sealed class SplitBrainWatch
{
    /// <summary>
    /// How long the split is remembered without a link. Links between the two sides carry no traffic, so they
    /// repeatedly time out and reopen.
    /// </summary>
    private const long RedialMicros = 10_000_000;

    private readonly HashSet<ushort> _links = [];
    private volatile string? _otherSide;
    private long _linkedMicros;

    /// <summary>The name of the fenced data center that is still running, or null. Thread-safe.</summary>
    public string? OtherSide => _otherSide;

    internal void OnHeard(ushort link, string dataCenter, Instant now, Outbox outbox)
    {
        if (_otherSide is null)
            outbox.Events.Add(new NodeEvent(NodeEventKind.SplitBrain, Detail: dataCenter));
        _otherSide = dataCenter;
        _linkedMicros = now.MonotonicMicros;
        _links.Add(link);
    }

    internal void OnLinkDown(ushort link) => _links.Remove(link);

    internal void Tick(Instant now)
    {
        if (_links.Count > 0)
            _linkedMicros = now.MonotonicMicros;
        else if (now.MonotonicMicros - _linkedMicros > RedialMicros)
            _otherSide = null;
    }
}
