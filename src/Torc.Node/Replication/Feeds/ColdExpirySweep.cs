using Torc.Core.Cells;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Feeds;

/// <summary>
/// Finds the expired keys of feeds in the partitions that <see cref="ExpirySweep"/> skips because they are partly on
/// disk. Other keys can wait there, because reads see them as expired anyway, but a consumer would never be told.
/// </summary>
internal sealed class ColdExpirySweep(Shard shard, ExpirySweep sweep) : IScanVisitor, IResumable
{
    private const int RecordsPerTickMax = 256;

    private readonly Queue<(byte Keyspace, ushort Partition)> _places = new();
    private readonly HashSet<(byte Keyspace, ushort Partition)> _queued = [];
    private ulong _from;
    private bool _isReading;

    public void Add(byte keyspace, ushort partition)
    {
        if (HasFeeds(keyspace) && _queued.Add((keyspace, partition)))
            _places.Enqueue((keyspace, partition));
    }

    public void OnTick()
    {
        if (!_isReading && _places.Count > 0 && sweep.Outstanding < shard.Options.ExpiriesOutstandingMax)
            Resume(null);
    }

    public void Resume(ColdRead? finished)
    {
        (byte keyspace, ushort partition) = _places.Peek();
        ulong end = 0;
        ColdRead? cold = null;
        _isReading = HasFeeds(keyspace) && ScanOutcome.Cold
            == shard.Store.Scan(keyspace, partition, _from, RecordsPerTickMax, finished, this, out end, out cold);
        if (_isReading)
        {
            shard.Park(this, cold);
            return;
        }
        _from = end;
        if (end == 0)
            _queued.Remove(_places.Dequeue());
    }

    public void Visit(in RecordView record)
    {
        byte keyspace = _places.Peek().Keyspace;
        if (shard.View.Map!.Feeds.Covers(keyspace, record.Key) && ExpirySweep.TryReadExpiring(record, out RowView row)
            && Expirations.Find(row, shard.Now.WallMs) is { IsNone: false } parts)
            sweep.DeleteCovered(keyspace, record.Key.ToArray(), parts);
    }

    private bool HasFeeds(byte keyspace) => !shard.View.Map!.Feeds.At(keyspace).IsEmpty;
}
