namespace Torc.Node.Cluster.Control;

/// <summary>Remembers that a data center which this side has fenced keeps running as a cluster of its own.</summary>
public sealed class SplitWatch
{
    /// <summary>Links between the two sides are silent, so they time out and are opened again.</summary>
    private const long RedialMicros = 10_000_000;

    private readonly HashSet<ushort> _links = [];
    private volatile string? _otherSide;
    private long _linkedMicros;

    /// <summary>The name of that data center, or null. Thread-safe.</summary>
    public string? OtherSide => _otherSide;

    internal void OnHeard(ushort link, string dataCentre, Instant now, Outbox outbox)
    {
        if (_otherSide is null)
            outbox.Events.Add(new NodeEvent(NodeEventKind.SplitBrain, Detail: dataCentre));
        _otherSide = dataCentre;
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
