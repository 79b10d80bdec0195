using Torc.Core.Maps;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Decides which of a transaction's moved values the replicas hand over to their new keys (<see cref="MoveOrigin"/>).
/// The chunks of all others are copied (<see cref="TransactionChunks"/>).
/// </summary>
/// <remarks>
/// A handover takes all chunks of the old key. So it can go to only one new key, and the old key's own new value must
/// need no chunks, unless it gets them by a handover too.
/// </remarks>
internal static class Handovers
{
    /// <summary>Sets <see cref="TransactionRow.IsHandedOver"/> after the run has ended.</summary>
    public static void Choose(IEnumerable<TransactionRow> held, ClusterMap map, ShardCore anyShard)
    {
        List<TransactionRow> chosen = [.. held.Where(row => IsPossible(row, map)).DistinctBy(static row => row.Origin)];
        foreach (TransactionRow row in chosen)
            row.IsHandedOver = true;
        while (chosen.Find(row => row.IsHandedOver && KeepsChunks(row.Origin!, anyShard)) is { } copied)
            copied.IsHandedOver = false;
    }

    /// <summary>Whether a batch was rejected for a reason that copying the values may avoid.</summary>
    public static bool HaveFailed(BatchResult? result, IEnumerable<TransactionRow> held) =>
        result is { Outcome: BatchOutcome.Rejected } && held.Any(static row => row.IsHandedOver)
        && result.Refusals.Any(static refusal => refusal.Vote is KeyVote.MissingChunks or KeyVote.TooLarge);

    /// <summary>In an active-active database, the replicas of other data centers may have another value.</summary>
    private static bool IsPossible(TransactionRow row, ClusterMap map) =>
        row is { HasMovedManifest: true, Origin: { IsHeld: true, IsChanged: true } origin }
        && origin.Partition == row.Partition && map.Level >= ClusterLevel.Handovers
        && !ActiveActiveRules.AppliesTo(map, row.StorageKeyspace)
        && !ActiveActiveRules.AppliesTo(map, origin.StorageKeyspace);

    private static bool KeepsChunks(TransactionRow origin, ShardCore anyShard) =>
        !origin.IsHandedOver && (!origin.IsSmall || origin.NeedsChunks(anyShard));
}
