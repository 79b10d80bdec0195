using Torc.Core.Maps;

namespace Torc.Node.Cluster.Control;

/// <summary>Delays closing the link to a removed member, so that the member has time to learn of its removal.</summary>
internal sealed class LingeringLinks
{
    private const long LingerMs = 1_000;
    private readonly Dictionary<ushort, long> _dueMicros = [];

    /// <summary>Schedules the closing of the links to the nodes that a new map has removed.</summary>
    public void OnNewMap(ClusterMap map, IEnumerable<ushort> linked, Instant now)
    {
        foreach (ushort node in linked)
        {
            if (map.IsFenced(node)) // a former member
                _dueMicros.TryAdd(node, now.MonotonicMicros + LingerMs * Instant.MicrosPerMs);
        }
    }

    public void LinkDown(ushort node) => _dueMicros.Remove(node);

    public void Run(Instant now, Outbox outbox)
    {
        foreach ((ushort node, long dueMicros) in _dueMicros)
        {
            if (now.MonotonicMicros >= dueMicros)
                outbox.LinksToClose.Add(node);
        }
    }
}
