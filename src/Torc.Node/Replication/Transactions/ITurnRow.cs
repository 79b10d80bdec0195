namespace Torc.Node.Replication.Transactions;

/// <summary>
/// The new state of one key after a transaction that ran within a single turn of its shard. <see cref="TurnLog"/>
/// writes it.
/// </summary>
internal interface ITurnRow
{
    byte Keyspace { get; }

    int Partition { get; }

    ReadOnlySpan<byte> Key { get; }

    /// <summary>Of the row that it is to have.</summary>
    Version Stamp { get; }

    /// <summary>The size of the new row, or of its patch.</summary>
    int Bytes { get; }

    /// <summary>The change is a patch for a large row.</summary>
    bool IsPatch { get; }

    /// <summary>What the row takes more than the one before, about.</summary>
    int BytesMore { get; }

    LockedValue ValueAt(long wallMs);
}
