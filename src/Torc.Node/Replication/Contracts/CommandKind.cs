namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Where a command runs, and what it needs from the cluster before its handler is called.
/// <see cref="Routing.Router"/> chooses the coordinator by this kind, and <see cref="Shards.RequestDispatcher"/>
/// chooses the operation. Nodes send these numbers to each other, so they must not change.
/// </summary>
public enum CommandKind
{
    /// <summary>Answered from the local state of the client's node: PING, CLIENT, COMMAND.</summary>
    Session = 0,

    /// <summary>A read of one key at the connection's read level.</summary>
    Read = 1,

    /// <summary>A write of one key that does not depend on its old value: a plain SET.</summary>
    Write = 2,

    /// <summary>
    /// A quorum read of one key, followed by a write that depends on it. Such commands run one at a time per key, at
    /// the key's first healthy replica.
    /// </summary>
    ReadModifyWrite = 3,

    /// <summary>Several requests, split and joined by a <c>CommandPlan</c>: MGET, DEL k1 k2, SCAN, FLUSHALL.</summary>
    Plan = 4,

    /// <summary>
    /// Run by the node's pub/sub broker, after the connection's earlier commands are answered: PUBLISH, SUBSCRIBE.
    /// </summary>
    Broker = 9,

    /// <summary>Internal: counts one replica's live keys in one partition of a database.</summary>
    PartitionCount = 5,

    /// <summary>Internal: lists a hash-ordered range of one partition's keys, merged from a read quorum.</summary>
    PartitionScan = 6,

    /// <summary>
    /// Internal: FLUSHDB for one partition. It records a version up to which all of the database's rows count as
    /// deleted.
    /// </summary>
    PartitionFlush = 7,

    /// <summary>
    /// Internal: takes or releases a transaction's hold on a key, which makes other requests queue at the key's
    /// coordinator (<see cref="Transactions.Holds.HoldCommands"/>).
    /// </summary>
    Lock = 8,

    /// <summary>
    /// Internal: a pause that is answered at the shard's next timer tick. It is never sent to another node.
    /// </summary>
    Tick = 10,

    /// <summary>Internal: stores or returns a chunk of a large value, regardless of the key's current row.</summary>
    Chunk = 11,

    /// <summary>
    /// Internal: one shard's task in a scatter-gather query, which runs on the node that the request names
    /// (<c>TaskRequest</c>).
    /// </summary>
    ShardTask = 12,
}
