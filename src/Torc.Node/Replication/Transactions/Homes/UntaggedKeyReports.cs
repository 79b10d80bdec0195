using System.Collections.Concurrent;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// The latest report of each shard in the cluster that has found <see cref="UntaggedKeys"/>: contended keys that
/// transactions use together, and that a common hash tag would speed up. Any thread may use it.
/// </summary>
public sealed class UntaggedKeyReports
{
    /// <summary>
    /// A shard repeats its report once per detection window while the keys stay contended. A report lives for more than
    /// two windows, so that one quiet window does not remove the keys from the cluster's status.
    /// </summary>
    internal const int LifetimeMs = 5 * UntaggedKeyDetector.WindowMs / 2;

    private readonly ConcurrentDictionary<(ushort Node, ushort Shard), Report> _bySource = new();

    /// <summary>
    /// The keys in all current reports, possibly with duplicates. Show a name only to users who may read the key.
    /// </summary>
    public IReadOnlyList<UntaggedKeys> Current =>
        [.. _bySource.ToArray().OrderBy(static entry => entry.Key).SelectMany(static entry => entry.Value.Keys)];

    internal void Replace(ushort node, ushort shard, List<UntaggedKeys> keys, Instant now) =>
        _bySource[(node, shard)] = new Report(keys, now.MonotonicMicros + (LifetimeMs * Instant.MicrosPerMs));

    internal void RemoveExpired(Instant now)
    {
        if (_bySource.IsEmpty)
            return;
        foreach (KeyValuePair<(ushort, ushort), Report> entry in _bySource)
        {
            if (entry.Value.ExpiresMicros < now.MonotonicMicros)
                _bySource.TryRemove(entry);
        }
    }

    private sealed record Report(List<UntaggedKeys> Keys, long ExpiresMicros);
}
