namespace Torc.Commands.PrefixIndexes;

/// <summary>The result of the most recent poll of a watched prefix.</summary>
/// <param name="WatchId">A hash of the prefix, the database and the consistency level.</param>
/// <param name="State">A hash of the revision, which identifies the state of the watched keys.</param>
/// <param name="Micros">When the poll started.</param>
/// <param name="KeepAliveMicros">When all replicas were last asked to keep their prefix indexes alive.</param>
internal sealed record WatchSnapshot(ulong WatchId, ulong State, long Micros, long KeepAliveMicros);

/// <summary>
/// A thread-safe cache that lets this node's watchers of a prefix share their polls. A lost or overwritten entry only
/// causes an extra poll, or delays a poll by one interval.
/// </summary>
internal sealed class WatchSnapshots
{
    private readonly WatchSnapshot?[] _slots = new WatchSnapshot?[4 * ShardPrefixIndexes.IndexesMax];

    public WatchSnapshot? Find(ulong watchId) => Volatile.Read(ref _slots[watchId % (ulong)_slots.Length]) is { } last && last.WatchId == watchId ? last : null;

    public void Store(WatchSnapshot snapshot) => Volatile.Write(ref _slots[snapshot.WatchId % (ulong)_slots.Length], snapshot);
}
