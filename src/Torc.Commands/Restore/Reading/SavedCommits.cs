// Decides the outcome of the write batches (transactions) that were prepared but unresolved at the end of a backup's
// logs.
//
// As in crash recovery, the highest accepted proposal in the batch's replicated commit record decides, and a batch
// without a proposal is dropped. Logs end at different times, which adds two cases. If the commit record's logs end
// early, a row of the batch in any log proves the commit. If they end late, a later batch may have reused the record,
// so its earlier versions in those logs decide.

using Torc.Core.Maps;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Commands.Restore.Reading;

/// <summary>
/// A committed write that a log has not applied. If the write is a patch, that log has the row to apply it to.
/// </summary>
internal readonly record struct UnappliedWrite(SavedLog Log, BatchKey Key);

internal static class SavedCommits
{
    public static ILookup<ushort, UnappliedWrite> WritesByPartition(ClusterMap map, IReadOnlyList<SavedLog> logs)
    {
        ILookup<BatchId, UnappliedWrite> prepared = (
            from log in logs
            from part in log.PreparedBatches
            from key in part.Keys
            where key.IsWrite
            select (part.Batch, Write: new UnappliedWrite(log, key)))
            .ToLookup(static entry => entry.Batch, static entry => entry.Write);
        SavedProposals[] proposals =
            [.. logs.Select(log => new SavedProposals(log, prepared.Select(static batch => batch.Key)))];
        return prepared
            .Where(batch => IsCommitted(batch.Key, map, proposals) || batch.Any(write => IsApplied(write.Key, logs)))
            .SelectMany(static batch => batch)
            .Concat(logs.SelectMany(static log => log.InterruptedWrites.Select(key => new UnappliedWrite(log, key))))
            .ToLookup(static write => write.Key.Partition);
    }

    private static bool IsCommitted(BatchId batch, ClusterMap map, SavedProposals[] proposals)
    {
        ulong?[] accepted = Array.ConvertAll(proposals, log => log.Of(batch));
        // Null means that compaction may have removed a replica's proposal. If that is true of a majority, they may
        // have chosen an abort that no log shows any more.
        return 2 * accepted.Count(static proposal => proposal is null) <= map.ReplicasOf(batch.RecordPartition).Length
            && Proposals.Commits(accepted.Max() ?? 0);
    }

    private static bool IsApplied(BatchKey key, IReadOnlyList<SavedLog> logs) =>
        logs.Any(log => log.CoversPartition(key.Partition) && log.Find(key.RecordKey)?.Version == key.Entry.Stamp);
}
