using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Checkers;
using Torc.Simulator.Disks;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Runs;

internal delegate void ReplicaRowVisitor(ReadOnlySpan<byte> key, in RowView row);

/// <summary>
/// Reads a node's rows, including tombstones, directly from its stores, so that replicas can be compared after the
/// faults are healed. If the node still has rows of a partition that it no longer replicates, the partition is added to
/// <paramref name="leftovers"/>.
/// </summary>
internal sealed class ReplicaContents(int node, List<ReplicaRow> into, List<ReplicaTree> trees, List<(int Node, int Partition)> leftovers) : IScanVisitor
{
    private const int RecordsPerScan = 1024;
    private int _partition;
    private byte _keyspace;
    private ulong _root;
    private bool _wasRead;
    private Version _flushWatermark;
    private readonly ByteWriter _merged = new();

    /// <summary>Called for each row of database 0 that is newer than the last FLUSHDB.</summary>
    public ReplicaRowVisitor? OnRow { get; init; }

    public void Visit(in RecordView record)
    {
        bool decodes = RowView.TryDecode(Version.FromNumber(record.Version), OnRow is null ? record.Row : FullRowOf(record), out RowView row);
        string key = $"{_keyspace}:{Encoding.UTF8.GetString(record.Key)}";
        _wasRead &= decodes;
        if (decodes && row.MaxVersion <= _flushWatermark)
            return; // The row was flushed, and is only waiting to be removed.
        ApplyFlushWatermark(ref row);
        if (decodes && _keyspace == 0)
            OnRow?.Invoke(record.Key, row);
        _root ^= decodes ? RowHash.Of(record.Hash, row, Version.None) : 0;
        into.Add(new ReplicaRow(node, _partition, key, decodes ? row.Digest : ulong.MaxValue));
    }

    /// <summary>Collects all rows of a shard. Rows that are not in memory are read from disk synchronously.</summary>
    public void Collect(Shard shard, CrashableDisk disk, TorcNode torc)
    {
        ClusterMap map = torc.View.Map!;
        for (_partition = 0; _partition < map.PartitionCount; _partition++)
        {
            bool isHere = torc.ShardOf(_partition) == shard.Index;
            bool owned = isHere && map.IsReplica(_partition, (ushort)node);
            if (isHere && !owned && HoldsRows(shard.Store))
                leftovers.Add((node, _partition));
            for (_keyspace = 0; owned && _keyspace < KeyspaceSettings.DataKeyspacesMax; _keyspace++)
            {
                _root = 0;
                _wasRead = true;
                _flushWatermark = shard.FlushWatermarkOf(_keyspace, _partition);
                CollectKeyspace(shard.Store, disk);
                bool isBuilt = shard.TryGetTreeRoot(_keyspace, _partition, out ulong root);
                trees.Add(new ReplicaTree(node, _partition, _keyspace, isBuilt, root, _root, _wasRead));
            }
        }
    }

    /// <summary>Returns the entire encoded row. For a large row, the record itself has only the beginning.</summary>
    private static ReadOnlySpan<byte> FullRowOf(scoped in RecordView record)
    {
        if (record.Large is not { } large)
            return record.Row;
        byte[] bytes = new byte[large.Length];
        large.CopyTo(bytes);
        return bytes;
    }

    /// <summary>Removes the parts of a row that are older than the last FLUSHDB.</summary>
    private void ApplyFlushWatermark(ref RowView row)
    {
        if (_flushWatermark.IsNone || row.IsAbsent)
            return;
        _merged.Clear();
        if (RowMerge.Merge(row, RowView.Tombstone(_flushWatermark), _merged, out Version max) == MergeOutcome.Combined)
            Check.That(RowView.TryDecode(max, _merged.Written, out row));
    }

    private bool HoldsRows(ShardStore store)
    {
        for (byte keyspace = 0; keyspace < KeyspaceSettings.DataKeyspacesMax; keyspace++)
        {
            if (store.Counts(keyspace, (ushort)_partition).Records > 0)
                return true;
        }
        return false;
    }

    private void CollectKeyspace(ShardStore store, CrashableDisk disk)
    {
        if (store.Counts(_keyspace, (ushort)_partition).Records == 0)
            return;
        ulong from = 0;
        ColdRead? finished = null;
        do
        {
            ScanOutcome outcome = store.Scan(_keyspace, (ushort)_partition, from, RecordsPerScan, finished, this, out ulong end, out ColdRead? cold);
            finished = null;
            if (outcome == ScanOutcome.Cold)
            {
                ColdRead read = cold!;
                disk.ReadUntracked(() => read.Run(disk));
                finished = cold;
                continue;
            }
            _wasRead &= outcome != ScanOutcome.Damaged;
            from = end;
        } while (from != 0 || finished is not null);
    }
}
