using Torc.Storage.Partitions;
using Torc.Storage.Segments;

namespace Torc.Storage;

/// <summary>
/// The location at which <see cref="ShardStore.Find"/> found a key's record, or the fact that there is none. Passing it
/// to a put of the same key saves a second directory lookup. It is only a hint: the store repeats the lookup if the
/// location is stale, belongs to another key, or is the default value.
/// </summary>
public struct RecordLocation
{
    /// <summary>
    /// The store's change counter at the time of the lookup. It is never 0, so a default value is stale.
    /// </summary>
    internal long ChangeCount;
    internal ulong Hash;
    internal PartitionState? Partition;

    /// <summary>The record's segment, or null if the key has no record.</summary>
    internal Segment? Segment;
    internal long Address;
    internal int Size;
    internal RecordFlags Flags;
}
