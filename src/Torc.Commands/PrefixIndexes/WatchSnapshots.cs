namespace Torc.Commands.PrefixIndexes;

/// <summary>The result of the most recent poll of a watched prefix.</summary>
/// <param name="Name">A hash of the prefix, the database and the consistency level.</param>
/// <param name="State">A hash of the revision, which identifies the state of the watched keys.</param>
/// <param name="Micros">When the poll started.</param>
/// <param name="RemindedMicros">When all replicas were last asked to keep their prefix indexes alive.</param>
internal sealed record WatchSnapshot(ulong Name, ulong State, long Micros, long RemindedMicros);

/// <summary>
/// A thread-safe cache that lets this node's watchers of a prefix share their polls. A lost or overwritten entry only
/// causes an extra poll, or delays a poll by one interval.
/// </summary>
internal sealed class WatchSnapshots
{
    private readonly WatchSnapshot?[] _slots = new WatchSnapshot?[4 * ShardPrefixIndexes.RostersMax];

    public WatchSnapshot? Find(ulong name) => Volatile.Read(ref _slots[name % (ulong)_slots.Length]) is { } last && last.Name == name ? last : null;

    public void Note(WatchSnapshot sighting) => Volatile.Write(ref _slots[sighting.Name % (ulong)_slots.Length], sighting);
}
