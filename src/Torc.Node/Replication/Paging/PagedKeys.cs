using Torc.Core.Cells;
using Torc.Core.Maps;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>Finds the paged rows of a partition by reading all of its records.</summary>
internal sealed class PagedKeys(PendingIo task, ushort partition) : IScanVisitor
{
    private const int RecordsPerStep = 128;

    private byte _keyspace;

    public List<(byte Keyspace, byte[] Name)> Found { get; } = [];

    public IEnumerable<PendingIoWait> Run()
    {
        ShardStore store = task.Shard.Store;
        for (_keyspace = 0; _keyspace < KeyspaceSettings.UserKeyspacesMax; _keyspace++)
        {
            for (ulong from = 0; store.Counts(_keyspace, partition).Records > 0;)
            {
                ulong end;
                while (store.Scan(
                    _keyspace, partition, from, RecordsPerStep, task.Finished, this, out end, out ColdRead? cold)
                    == ScanOutcome.Cold)
                    yield return new PendingIoWait(cold);
                yield return PendingIoWait.ForOthers;
                if ((from = end) == 0)
                    break;
            }
        }
    }

    public void Visit(in RecordView record)
    {
        if (LocalRows.TryDecode(record, out RowView row) && row.Large?.Parts?.Trees is not null)
            Found.Add((_keyspace, record.Key.ToArray()));
    }
}
