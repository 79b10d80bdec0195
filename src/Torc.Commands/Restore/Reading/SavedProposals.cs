using Torc.Core.Maps;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;
using Torc.Storage.Inspection;

namespace Torc.Commands.Restore.Reading;

/// <summary>
/// Finds the commit or abort proposals that one replica's log has accepted for the given write batches. If a later
/// batch has reused a commit record, the log is searched for the record's older versions.
/// </summary>
internal sealed class SavedProposals : IInspectionVisitor
{
    private readonly Dictionary<BatchId, ulong?> _accepted = [];
    private readonly List<(BatchId Batch, byte[] Name)> _reused = [];

    public SavedProposals(SavedLog log, IEnumerable<BatchId> batches)
    {
        foreach (BatchId batch in batches.Where(batch => log.CoversPartition(batch.RecordPartition)))
        {
            byte[] name = CommitRecords.AcceptedNameOf(batch);
            SavedRow? row = log.Find(new RecordKey(KeyspaceSettings.SystemId, batch.RecordPartition, name));
            _accepted[batch] = ProposalIn(row?.Version ?? Version.None, batch);
            if (_accepted[batch] is null)
                _reused.Add((batch, name));
        }
        if (!log.Files.InspectNewestFirst(this, () => _accepted.ContainsValue(null)))
            return;
        foreach ((BatchId batch, _) in _reused)
            _accepted[batch] ??= 0;
    }

    /// <summary>The highest proposal, 0 if there is none, or null if compaction may have removed it.</summary>
    public ulong? Of(BatchId batch) => _accepted.GetValueOrDefault(batch, 0UL);

    public void Visit(in InspectedRecord record)
    {
        if (record.Keyspace != KeyspaceSettings.SystemId || record.Row.IsEmpty)
            return;
        foreach ((BatchId batch, byte[] name) in _reused)
        {
            if (record.Key.SequenceEqual(name) && ProposalIn(Version.FromNumber(record.Version), batch) is { } found)
                _accepted[batch] = Math.Max(_accepted[batch] ?? 0, found);
        }
    }

    /// <summary>
    /// Decodes a commit record's version, whose timestamp field holds the batch's sequence number and whose actor field
    /// holds the proposal. Returns null if a later batch has reused the record.
    /// </summary>
    private static ulong? ProposalIn(Version accepted, BatchId batch) =>
        accepted.Stamp > batch.Sequence ? null : accepted.Stamp == batch.Sequence ? accepted.ActorValue : 0;
}
