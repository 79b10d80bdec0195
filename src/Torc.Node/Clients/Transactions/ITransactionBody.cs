using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Transactions;

/// <summary>How far a transaction's body has run.</summary>
internal enum TransactionOutcome
{
    /// <summary>To its end: what it changed is to be written, unless a key was lacking.</summary>
    Done,

    /// <summary>It waits for something else; <see cref="Transaction.Continue"/> follows.</summary>
    Waits,
}

/// <summary>The commands or script that a <see cref="Transaction"/> runs on its locked rows.</summary>
internal interface ITransactionBody
{
    /// <summary>After the latest run, the command has more to do before the connection's next one may run.</summary>
    bool EndsSeries => false;

    /// <summary>Not null if the body is a plain command that only runs as a transaction to keep its order.</summary>
    KeyUsage? Usage => null;

    /// <summary>The body is a plain command that only reads. See <c>Workspace.IsReading</c>.</summary>
    bool IsRead => false;

    /// <summary>No group can commit the transaction. Returns true if the body then runs in another way.</summary>
    bool TryRunWithoutHolds(Transaction unit) => false;

    /// <summary>Another node can run it from its commands alone, and nothing but its reply has to come back.</summary>
    bool IsPortable => false;

    /// <summary>The replicas already have the chunks of any manifest that the body writes.</summary>
    bool HasStoredChunks => false;

    /// <summary>The commands between MULTI and EXEC, or null if the transaction is its call.</summary>
    IReadOnlyList<Request>? QueuedCommands => null;

    /// <summary>Where the replies of its commands begin within the reply to its call.</summary>
    int ReplyStart => 0;

    /// <summary>Runs all from the start.</summary>
    TransactionOutcome Run(Transaction unit);

    /// <summary>Continues the run that <see cref="Transaction.TryValidateReads"/> has suspended.</summary>
    void OnValidated(Transaction unit) => throw new InvariantException("this transaction makes no external changes");

    /// <summary>What was run counts, or nothing was changed.</summary>
    void OnDone(Transaction unit);

    /// <summary>Nothing of it counts, or nobody can say: an error, without its mark.</summary>
    void OnFailed(Transaction unit, ReadOnlySpan<byte> error);
}
