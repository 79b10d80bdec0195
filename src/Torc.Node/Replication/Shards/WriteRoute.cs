namespace Torc.Node.Replication.Shards;

/// <summary>
/// The ways in which a write or a transaction can take effect. docs/ARCHITECTURE.md has the conditions for each. The
/// names, in snake case, appear in INFO and in the metrics, so they must not change.
/// </summary>
internal enum WriteRoute
{
    /// <summary>A single-key write on the key's only replica.</summary>
    OnlyReplica,

    /// <summary>A write that does not depend on the old value (<see cref="Quorum.WriteOperation"/>).</summary>
    Plain,

    /// <summary>
    /// A plain write that was retried because a replica had a newer version
    /// (<see cref="Paxos.SupersededWriteOperation"/>).
    /// </summary>
    Superseded,

    /// <summary>An atomic update in one round trip (<see cref="Paxos.OneRound.OneRoundOperation"/>).</summary>
    OneRound,

    /// <summary>
    /// An atomic update with a quorum read and then a write
    /// (<see cref="Paxos.ReadModifyWriteOperation"/>).
    /// </summary>
    TwoRounds,

    /// <summary>
    /// An atomic update that skips the quorum read, because this node wrote the key last
    /// (<see cref="Paxos.LastWriter"/>).
    /// </summary>
    LastWriter,

    /// <summary>
    /// An update that shares the write of an earlier update of the key
    /// (<see cref="Paxos.BatchedUpdates"/>).
    /// </summary>
    Batched,

    /// <summary>
    /// A quorum read and a write without Paxos, as used within one data center
    /// (<see cref="Quorum.LocalUpdateOperation"/>).
    /// </summary>
    LocalUpdate,

    /// <summary>Merged into another write of a hot key (<see cref="HotKeys.Coalescing.CoalescedWrites"/>).</summary>
    Coalesced,

    /// <summary>
    /// A transaction that ran and committed in one step, on the only replica of its keys
    /// (<see cref="Transactions.Execution.TurnLog"/>).
    /// </summary>
    SingleTurn,

    /// <summary>An optimistic transaction in a group commit (<see cref="Transactions.Execution.TransactionGroups"/>).</summary>
    Group,

    /// <summary>A pessimistic transaction, which held (reserved) its keys before it ran.</summary>
    Holds,

    /// <summary>
    /// A pessimistic transaction below cluster level (feature version) 7, where each partition commits separately.
    /// </summary>
    Legacy,

    /// <summary>A single-key write that was sent to another coordinator, which counts it under its own route.</summary>
    Forwarded,

    /// <summary>
    /// A transaction that was sent to the node that runs all transactions on its keys (their home). That node counts it
    /// under its own route.
    /// </summary>
    Home,
}
