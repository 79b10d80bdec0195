namespace Torc.Node.Replication.Quorum;

/// <summary>
/// The nodes that recently could not apply an edit (a write sent as a diff, <see cref="Cluster.Messages.EditMessage"/>)
/// because they lacked the previous row. Their request for the entire row may arrive after the write has finished, when
/// nobody answers it. So <see cref="Quorum.WritePhase"/> sends them entire rows for a while. Otherwise they would miss
/// every edit of a key that changes constantly.
/// </summary>
internal sealed class LaggingReplicas
{
    private const long RememberedMicros = 1_000 * Instant.MicrosPerMs;

    private readonly SortedDictionary<ushort, long> _until = [];

    public void MarkLagging(ushort node, Instant now) => _until[node] = now.MonotonicMicros + RememberedMicros;

    public bool Has(ushort node, Instant now) =>
        _until.Count > 0 && _until.TryGetValue(node, out long until) && now.MonotonicMicros < until;
}
