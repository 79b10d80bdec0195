using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// Transactions that must take effect in order, such as the scripts in one connection's pipeline.
/// <see cref="TransactionGroups"/> commits as many of them as it can, starting with the first, and the owner runs the
/// rest in another way. A transaction may run several times, and only its last run takes effect.
/// Busy (contended) keys have a home, the shard that runs all transactions on them. Other nodes send their transactions
/// there in a message called an envelope.
/// </summary>
internal abstract class TransactionSeries
{
    /// <summary>The number of transactions. <see cref="TryRun"/> may lower it to end the series early.</summary>
    public int Count { get; protected set; }

    /// <summary>The number of leading transactions that are committed.</summary>
    public int CommittedCount { get; set; }

    /// <summary>
    /// The series' place in the queue for contended keys, as a timestamp; older goes first. It is set if the
    /// connection's WATCH has already claimed (reserved) the keys. None means the time of arrival.
    /// </summary>
    public Version Priority { get; protected init; }

    /// <summary>
    /// Whether all commands are declared read-only, so that the series need not wait for keys that WATCH has claimed.
    /// </summary>
    public bool IsReadOnly { get; protected init; }

    /// <summary>
    /// The key whose lock, held by another transaction, kept the first transaction from running, or null. It is set
    /// only when the series runs directly on the sole replica of its keys.
    /// </summary>
    public byte[]? HeldKey { get; set; }

    /// <summary>Whether the client has stopped waiting for the replies, so that retrying is pointless.</summary>
    public virtual bool IsAbandoned => false;

    /// <summary>The route to the home of the series' keys, if they have one.</summary>
    public HomeRoute? Route { get; protected set; }

    /// <summary>The partition whose home should run the series, or null if any shard will do.</summary>
    public ushort? HomePartition { get; protected set; }

    /// <summary>Whether the client's node was sick already, so that the series runs there only if it must.</summary>
    public bool WasPlacedWhileSick { get; protected init; }

    /// <summary>The number of connections that wait for the series if its keys are busy, and otherwise 0.</summary>
    public virtual int ClientsOnBusyKeys => Route is { IsBusy: true } ? 1 : 0;

    /// <summary>The request of the one local client that all of its transactions belong to, if there is one.</summary>
    public virtual Request? Client => null;

    /// <summary>
    /// Whether the replies must wait for this shard's log, because the local replica is part of the write quorum.
    /// </summary>
    public bool AwaitsLog { get; set; }

    /// <summary>The node that sent the series in an envelope, or null if it belongs to this node's clients.</summary>
    public virtual ushort? OriginNode => null;

    /// <summary>
    /// Called when the next transaction needs a row that is too large to copy to this shard. Returns true if the series
    /// will continue at the route's home, in which case this shard stops running it.
    /// </summary>
    public virtual bool TryReroute(HomeRoute route) => false;

    /// <summary>
    /// Serializes a transaction (a call) for an envelope. Returns false if only this node can run it.
    /// </summary>
    /// <param name="index">The transaction.</param>
    /// <param name="traits">The flags that depend on the transaction's position in the envelope.</param>
    /// <param name="withScripts">Whether to send the source text of scripts instead of their hashes.</param>
    /// <param name="to">The envelope.</param>
    public virtual bool TryWriteCall(int index, CallTraits traits, bool withScripts, ByteWriter to) => false;

    /// <summary>Takes the result of a transaction that its home has committed, in place of a run.</summary>
    public virtual void TakeResult(int index, CallResult result) =>
        throw new InvariantException("a series that sends no calls got a result");

    /// <summary>
    /// Returns the request record (a replicated row with an envelope's results) that must be committed with the first
    /// <paramref name="count"/> transactions, so that their sender can recover the results. Returns null if none is
    /// needed.
    /// </summary>
    public virtual BatchKey? RequestRecordFor(int count) => null;

    /// <summary>Called when a batch with some of the series' transactions is aborted by a conflict.</summary>
    public virtual void OnConflict(BatchResult result)
    {
    }

    /// <summary>Calls <see cref="Workspace.Declare"/> for the keys that are known before a transaction runs.</summary>
    public abstract void DeclareKeys(int index, Workspace workspace);

    /// <summary>
    /// Loads the rows of upcoming transactions into the CPU cache, starting at the given index. Returns the index of
    /// the first transaction that was not prefetched.
    /// </summary>
    public virtual int Prefetch(int index, Prefetcher prefetcher) => Count;

    /// <summary>Runs a transaction. Returns false if it cannot finish synchronously on this shard.</summary>
    public abstract bool TryRun(int index, Workspace workspace);

    /// <summary>Called once, when the series is complete or cannot continue.</summary>
    /// <param name="unknown">How many transactions after the committed ones have an unknown outcome.</param>
    public abstract void OnEnded(int unknown);
}
