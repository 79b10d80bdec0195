using Torc.Core.Rows;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// Identifies a <see cref="LegacyBatch"/>. The ID alone does not, because two shards of a node can issue the same one,
/// and a replica with another number of shards may store both partitions in one.
/// </summary>
internal readonly record struct LegacyBatchKey(ushort Partition, RequestId Id);
