using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Transactions;

/// <summary>How far a transaction's body has run.</summary>
internal enum TransactionOutcome
{
    /// <summary>
    /// The body has finished. Its writes are to be committed, unless it used a key that was not loaded yet.
    /// </summary>
    Done,

    /// <summary>The body is suspended, and calls <see cref="Transaction.Continue"/> when it resumes.</summary>
    Suspended,
}

/// <summary>
/// The commands or script that a <see cref="Transaction"/> runs. A body may run several times before it commits.
/// </summary>
internal interface ITransactionBody
{
    /// <summary>
    /// Whether, after the latest run, the command has more to do (such as blocking) before the next pipelined command
    /// may run.
    /// </summary>
    bool StopsPipeline => false;

    /// <summary>
    /// The hit and miss counts of an ordinary command, such as GET, that runs as a transaction only to keep its order
    /// in a pipeline. Null for other bodies.
    /// </summary>
    KeyUsage? Usage => null;

    /// <summary>
    /// Whether the body is an ordinary read command, such as GET, which needs no exclusive access to its keys.
    /// </summary>
    bool IsRead => false;

    /// <summary>
    /// Called when the transaction cannot commit optimistically, and is about to hold (lock) its keys. Returns true if
    /// the body instead runs its command outside any transaction, as a pipelined single-key command can.
    /// </summary>
    bool TryRunWithoutHolds(Transaction transaction) => false;

    /// <summary>
    /// Whether another node can run the body from its commands alone, and only needs to return the reply.
    /// </summary>
    bool CanRunOnOtherNode => false;

    /// <summary>The commands between MULTI and EXEC, or null if the transaction consists of a single command.</summary>
    IReadOnlyList<Request>? QueuedCommands => null;

    /// <summary>The offset in the client's reply at which the replies of this transaction's commands begin.</summary>
    int ReplyStart => 0;

    /// <summary>
    /// What an error that fails the transaction calls it, such as "the script". Null for a single command, whose error
    /// needs no explanation.
    /// </summary>
    string? Description => null;

    /// <summary>Whether the latest run has ended before its first command, because a watched key has changed.</summary>
    bool IsAborted => false;

    /// <summary>Runs the body from the start.</summary>
    TransactionOutcome Run(Transaction transaction);

    /// <summary>
    /// Resumes a run that was paused before an irreversible command, such as FLUSHDB, until
    /// <see cref="Transaction.TryValidateReads"/> had confirmed that the keys it has read are unchanged.
    /// </summary>
    void OnValidated(Transaction transaction) => throw new InvariantException("this transaction makes no external changes");

    /// <summary>Called when the latest run has committed, or has ended without changes.</summary>
    void OnDone(Transaction transaction);

    /// <summary>
    /// Called when the transaction has failed or its outcome is unknown. The error text has no leading '-'.
    /// </summary>
    void OnFailed(Transaction transaction, ReadOnlySpan<byte> error);
}
