using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// The new state of one key after a transaction that ran and committed within a single turn of its shard, that is,
/// without releasing the shard's lock. <see cref="TurnLog"/> writes it.
/// </summary>
internal interface ITurnRow
{
    byte Keyspace { get; }

    int Partition { get; }

    ReadOnlySpan<byte> Key { get; }

    /// <summary>The timestamp of the new row.</summary>
    Version Stamp { get; }

    /// <summary>The request IDs that the new row takes over from the old one. Usually there are none.</summary>
    ReadOnlySpan<byte> RequestIds { get; }

    /// <summary>The size of the new row, or of its patch, including the request IDs.</summary>
    int Bytes { get; }

    /// <summary>Whether the write is a patch to a large row, and not a full row.</summary>
    bool IsPatch { get; }

    /// <summary>The approximate number of bytes by which the row grows.</summary>
    int GrowthBytes { get; }

    TransactionValue ValueAt(long wallMs); // the value to write, without data that has expired by this time
}
