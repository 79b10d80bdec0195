using Torc.Core.Replication;
using Torc.Node.Replication.Rows;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>The keys of one or more transactions that have run, and are to be committed together.</summary>
/// <param name="Keys">Every key that was read or written.</param>
/// <param name="Level">The consistency level that each key must meet; at least a quorum.</param>
/// <param name="OnEnded">Is called once, and never during the call that starts the commit.</param>
internal sealed record BatchProposal(BatchKey[] Keys, ConsistencyLevel Level, Action<BatchResult> OnEnded)
{
    /// <summary>
    /// The age of the transactions, by which competing batches are ordered. See <see cref="PrepareMessage.Priority"/>.
    /// </summary>
    public Version Priority { get; init; }

    /// <summary>How often these transactions have been aborted.</summary>
    public int Attempt { get; init; }

    /// <summary>How many of those aborts were <see cref="BatchOutcome.TooSlow"/>.</summary>
    public int SlowAttempts { get; init; }

    /// <summary>
    /// Whether the replicas check the rows of a read-only batch for changes once instead of twice. The reader then
    /// still sees each transaction entirely or not at all, and each connection's writes in order, but the rows may not
    /// all have been current at one instant.
    /// </summary>
    public bool ValidatesOnce { get; init; }

    /// <summary>Whether the batch has only read-only commands, to which the read timeout applies.</summary>
    public bool IsClientRead { get; init; }

    /// <summary>
    /// The ID of the local client that wrote the batch, or 0. CLIENT TRACKING NOLOOP uses it to avoid notifying a
    /// client of its own writes (<see cref="LocalRows.WriterClientId"/>).
    /// </summary>
    public long WriterClientId { get; init; }
}

/// <summary>How a batch ended. Except in the first two cases, it changed nothing.</summary>
internal enum BatchOutcome
{
    Committed,

    /// <summary>
    /// Too few replicas answered to decide the outcome. The batch will be applied entirely or not at all.
    /// </summary>
    Unknown,

    /// <summary>A key was changed or in use, so running the transactions again may succeed.</summary>
    Conflict,

    /// <summary>The batch held its locks for so long that a waiting replica aborted it.</summary>
    TooSlow,

    /// <summary>Too few replicas are up and in sync.</summary>
    Unavailable,

    /// <summary>The replicas cannot store the batch.</summary>
    Rejected,
}

/// <summary>The result of a <see cref="BatchProposal"/>.</summary>
/// <param name="Outcome">How the batch ended.</param>
/// <param name="Refusals">The keys that some replica refused, and why.</param>
/// <param name="Error">The client's error, if the outcome is unknown or the batch was rejected.</param>
internal sealed record BatchResult(
    BatchOutcome Outcome, IReadOnlyList<(BatchKey Key, KeyVote Vote)> Refusals, string? Error = null)
{
    public static BatchResult Committed { get; } = new(BatchOutcome.Committed, []);

    public static BatchResult Unknown { get; } = new(
        BatchOutcome.Unknown,
        [],
        "TIMEOUT the outcome is not known: too few replicas answered, and either all or none of the keys were "
        + "changed; read them before you retry");
}
