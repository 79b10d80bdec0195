using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Transactions;

/// <summary>
/// Transactions that must take effect in order, such as the scripts in one connection's pipeline.
/// <see cref="TransactionGroups"/> commits as many of them as it can, from the first on, and the owner runs the rest
/// in another way. A transaction may run several times, and only its last run takes effect.
/// </summary>
internal abstract class TransactionSeries
{
    /// <summary>The number of transactions. <see cref="TryRun"/> may lower it to end the series early.</summary>
    public int Count { get; protected set; }

    /// <summary>The number of leading transactions that are committed.</summary>
    public int Committed { get; set; }

    /// <summary>The first transaction could not run on the only replica, because another one holds this key.</summary>
    public byte[]? HeldKey { get; set; }

    /// <summary>Nobody waits for the replies any more, so retrying is pointless.</summary>
    public virtual bool IsAbandoned => false;

    /// <summary>
    /// Offers to run the next transaction on another shard, which has a large or busy key. If this returns true, the
    /// series ends here.
    /// </summary>
    public virtual bool TryMoveTo(int shard) => false;

    /// <summary>Calls <see cref="Workspace.Declare"/> for the keys that are known before a transaction runs.</summary>
    public abstract void DeclareKeys(int index, Workspace workspace);

    /// <summary>Prefetches for transactions after the first one, and returns the index where it stopped.</summary>
    public virtual int Prefetch(int index, Prefetcher prefetcher) => Count;

    /// <summary>Runs a transaction. Returns false if it cannot finish within a turn of the shard.</summary>
    public abstract bool TryRun(int index, Workspace workspace);

    /// <summary>Called once, when the series is complete or cannot continue.</summary>
    /// <param name="unknown">How many transactions after the committed ones have an unknown outcome.</param>
    public abstract void OnEnded(int unknown);
}
