namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Where a command runs, and what it needs from the cluster before its handler is called.
/// <see cref="Operations.Router"/> chooses the coordinator by this kind, and <see cref="Operations.RequestDispatcher"/>
/// chooses the operation. Nodes send these numbers to each other, so they must not change.
/// </summary>
public enum CommandKind
{
    /// <summary>Answered by the node the client talks to, from what it knows: PING, CLIENT, COMMAND.</summary>
    Session = 0,

    /// <summary>A read of one key at the connection's read level.</summary>
    Read = 1,

    /// <summary>A write of one key that does not depend on its old value: a plain SET.</summary>
    Write = 2,

    /// <summary>
    /// A quorum read of one key, a change, a write; one at a time per key at the key's first healthy replica.
    /// </summary>
    ReadModifyWrite = 3,

    /// <summary>Several requests, split and joined by a <c>CommandPlan</c>: MGET, DEL k1 k2, SCAN, FLUSHALL.</summary>
    Plan = 4,

    /// <summary>Run by the node's broker, when the commands before it are answered: PUBLISH, SUBSCRIBE.</summary>
    Broker = 9,

    /// <summary>Internal: how many live keys one replica counts in one partition of a keyspace.</summary>
    PartitionCount = 5,

    /// <summary>Internal: a hash-ordered range of the keys of one partition, joined over a read quorum.</summary>
    PartitionScan = 6,

    /// <summary>Internal: raises the floor of one (keyspace, partition): everything older is deleted.</summary>
    PartitionFlush = 7,

    /// <summary>
    /// Internal: takes a key for a unit of commands, or lets it go
    /// (<see cref="Torc.Node.Replication.Transactions.LockCommands"/>).
    /// </summary>
    Lock = 8,

    /// <summary>Internal, and never sent to another node: answered with the next tick.</summary>
    Tick = 10,

    /// <summary>Internal: stores or answers a part of a long value, whatever row its key has.</summary>
    Chunk = 11,

    /// <summary>
    /// Internal: work on several partitions of one shard, at the node that it names (<c>TaskRequest</c>).
    /// </summary>
    ShardTask = 12,
}
