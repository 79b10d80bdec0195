using Torc.Commands.Migration;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Hosting;
using Torc.Hosting.Shards;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Services.Migration;

/// <summary>
/// Reads this node's replica of the import note, the system record of an <see cref="UnfinishedImport"/>. The status report
/// reads the store directly instead of running a command, because it has to work without a quorum or a login, and must
/// not count as client traffic.
/// </summary>
internal static class LocalImportNote
{
    /// <summary>Returns false on a node that has no in-sync replica of the note. May read from the disk.</summary>
    internal static bool IsSet(NodeHost host)
    {
        if (host.View.Map is not { } map)
            return false;
        ushort partition = (ushort)map.PartitionOf(Slots.Of(ImportNote.Key));
        if (!map.IsReplica(partition, host.View.Self) || !host.Parts.Node.IsInSyncHere(partition))
            return false;
        ShardHost shard = host.Shards[host.Parts.Node.ShardOf(partition)];
        var key = new RecordKey(KeyspaceSettings.SystemId, partition, ImportNote.Key);
        // A record is cold if it is not in memory. Read it from disk outside the lock, and look it up again.
        for (ColdRead? cold = null; ; cold!.Run(shard.Disk))
        {
            lock (shard.Gate)
            {
                FindOutcome outcome = shard.Store.Find(key, cold, out RecordView record, out cold);
                if (outcome != FindOutcome.Cold)
                {
                    return outcome == FindOutcome.Found
                        && RowView.TryDecode(Version.FromNumber(record.Version), record.Row, out RowView row)
                        && row.HasValue && !row.Value.IsEmpty;
                }
            }
        }
    }
}
