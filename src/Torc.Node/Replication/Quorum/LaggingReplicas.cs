namespace Torc.Node.Replication.Quorum;

/// <summary>
/// The nodes that recently lacked the row that an edit was based on (<see cref="Cluster.Messages.EditMessage"/>). Their
/// answer may arrive after the write has finished, so <see cref="Quorum.WritePhase"/> sends them entire rows for a
/// while. Otherwise they would miss every edit of a key that changes constantly.
/// </summary>
internal sealed class LaggingReplicas
{
    private const long RememberedMicros = 1_000 * Instant.MicrosPerMs;

    private readonly SortedDictionary<ushort, long> _until = [];

    public void MarkLagging(ushort node, Instant now) => _until[node] = now.MonotonicMicros + RememberedMicros;

    public bool Has(ushort node, Instant now) => _until.Count > 0 && _until.TryGetValue(node, out long until) && now.MonotonicMicros < until;
}
