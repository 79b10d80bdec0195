using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Whether a delta (a write, encoded as a partial row) was applied to the local replica, and if not, why.
/// </summary>
internal enum ApplyOutcome
{
    Applied,

    /// <summary>The old row has to be read from disk first.</summary>
    Cold,

    /// <summary>
    /// The write must be retried later, because it waits for log space, memory, a lock or a large value's chunks.
    /// </summary>
    Stalled,
    DiskFull,

    /// <summary>This node keeps its data in memory, and has no memory left for the write.</summary>
    MemoryFull,
    TooLarge,

    /// <summary>
    /// This replica has promised, as in Paxos, to reject writes of the key below a newer version.
    /// <see cref="ApplyResult.Winner"/> is that version.
    /// </summary>
    RejectedByPromise,

    /// <summary>
    /// The delta is a difference from a row that this replica lacks, or refers to chunks that are unavailable.
    /// </summary>
    LacksBase,
}

internal static class ApplyOutcomes
{
    public static ApplyOutcome Of(PutOutcome put) => put switch
    {
        PutOutcome.Done => ApplyOutcome.Applied,
        PutOutcome.Stalled => ApplyOutcome.Stalled,
        PutOutcome.DiskFull => ApplyOutcome.DiskFull,
        PutOutcome.MemoryFull => ApplyOutcome.MemoryFull,
        _ => ApplyOutcome.TooLarge,
    };
}

/// <summary>
/// The result of merging a delta into the local replica, which <see cref="LocalRows"/> returns to the coordinator's
/// operation or to <see cref="ReplicaRequests"/>.
/// </summary>
/// <param name="IncludesWrite">The merged row includes the delta. False means that a newer version supersedes it.</param>
/// <param name="Winner">
/// The merged row's greatest version. For a FLUSHDB, which deletes the rows older than its own version, it is the
/// database's greatest version in this partition, so that the coordinator can tell whether any rows survived.
/// </param>
/// <param name="WasDamaged">The old record was unreadable.</param>
/// <param name="Cold">The disk read to wait for, if the outcome is Cold.</param>
internal readonly record struct ApplyResult(
    ApplyOutcome Outcome, bool IncludesWrite, Version Winner, bool WasDamaged, ColdRead? Cold)
{
    public static ApplyResult Stalled => new(ApplyOutcome.Stalled, false, Version.None, false, null);
}
