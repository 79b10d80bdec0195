using Torc.Base;

namespace Torc.Storage;

/// <summary>The record totals of one (keyspace, partition).</summary>
/// <param name="Records">The number of keys with a record, including tombstones.</param>
/// <param name="Live">The number of keys that are not deleted, including expired keys.</param>
/// <param name="WithExpiry">The number of records with an expiry time.</param>
/// <param name="Bytes">The total size of all records, including their headers.</param>
/// <param name="VersionMax">
/// An upper bound on the records' versions. It never decreases while the store is open, unless the partition is
/// dropped.
/// </param>
public readonly record struct PartitionCounts(long Records, long Live, long WithExpiry, long Bytes, Unsigned128 VersionMax)
{
    /// <summary>The number of records whose fields have their own expiry times.</summary>
    public long WithFieldExpiry { get; init; }
}
