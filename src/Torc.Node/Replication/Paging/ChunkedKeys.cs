using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Finds a partition's chunked and paged rows by reading all of its records, as a step of a background task. The record
/// of such a row is a manifest that lists its chunks and the roots of its trees.
/// </summary>
internal sealed class ChunkedKeys(PendingIo task, ushort partition) : IScanVisitor
{
    private const int RecordsPerStep = 128;

    private byte _keyspace;

    public List<(byte Keyspace, byte[] Name)> Found { get; } = [];

    public IEnumerable<PendingIoWait> Run()
    {
        for (_keyspace = 0; _keyspace < KeyspaceSettings.DataKeyspacesMax; _keyspace++)
        {
            foreach (PendingIoWait wait in task.Scan(_keyspace, partition, RecordsPerStep, this))
                yield return wait;
        }
    }

    public void Visit(in RecordView record)
    {
        if (LocalRows.TryDecode(record, out RowView row) && row.Large?.Manifest is not null)
            Found.Add((_keyspace, record.Key.ToArray()));
    }
}
