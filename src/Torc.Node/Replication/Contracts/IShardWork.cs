using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Work that a connection hands to a shard of its own node by reference, instead of as a command. The connection must
/// not touch the work's state until the request is answered, because the shard may run on another thread.
/// </summary>
internal interface IShardWork
{
    /// <summary>Starts the work, which answers the request when it has ended.</summary>
    void Start(ShardForExecution shard, Request request);

    /// <summary>Called if the answer is replaced by an error, because the log that it waits for has hung.</summary>
    void OnLogTimedOut()
    {
    }
}
