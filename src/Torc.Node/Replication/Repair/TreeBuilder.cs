using Torc.Core.Repair;
using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// Builds the Merkle trees (<see cref="RowTrees"/>) that are too shallow for their number of rows, or missing after a
/// restart, a FLUSHDB or corruption. It scans a bounded number of rows per tick, and starts with the partitions that
/// are waiting to catch up.
/// </summary>
/// <remarks>
/// When there is nothing to build, it slowly rebuilds the existing trees. That rereads every record, so flipped bits
/// are found before the other replicas of the row are corrupted too.
/// </remarks>
internal sealed class TreeBuilder(ShardForRepair shard) : IScanVisitor, IResumable
{
    /// <summary>
    /// The number of rows scanned per tick. The higher limit applies while a partition waits to catch up.
    /// </summary>
    private const int RowsPerTickMax = 2_048;
    private const int PriorityRowsPerTickMax = 8_192;

    /// <summary>
    /// The rows per tick when an existing tree is rebuilt. It is low because each may need a disk read.
    /// </summary>
    private const int RebuildRowsPerTick = 8;

    /// <summary>The number of rows that one scan step adds to the tree.</summary>
    private const int RowsPerStepMax = 512;

    /// <summary>
    /// The number of (partition, keyspace) pairs examined in a search for the next tree to build. It is low because the
    /// search runs on every tick and usually finds nothing.
    /// </summary>
    private const int PairsPerSearchMax = 32;

    // The FLUSHDB markers that the current step has found. Each deletes a database's rows up to its version.
    private readonly List<(byte Keyspace, Version Version)> _flushWatermarks = [];
    private PartitionTree? _tree;
    private byte _keyspace;
    private ushort _partition;
    private int _buildCursor, _rebuildCursor, _budget, _visited;
    private bool _isParked, _foundNewDamage, _isRebuild; // _isParked: waiting for a disk read

    /// <summary>The partition whose catch-up waits for its trees, if any. It is set on every tick.</summary>
    public ushort? PriorityPartition { get; set; }

    public void Run()
    {
        if (!shard.Trees.IsOn || _isParked)
            return;
        bool builds = (IsBuilding && !_isRebuild) || TryBeginNext();
        if (!builds && !IsBuilding && !TryBeginRebuild())
            return;
        _budget = _isRebuild ? RebuildRowsPerTick : PriorityPartition is null ? RowsPerTickMax : PriorityRowsPerTickMax;
        Work(null);
    }

    /// <summary>Continues the scan after a disk read.</summary>
    public void Resume(ColdRead? finished)
    {
        _isParked = false;
        if (shard.Trees.IsOn)
            Work(finished);
    }

    public void Visit(in RecordView record)
    {
        _visited++;
        if (!shard.Rows.TryDecodeScanned(_keyspace, _partition, record, out RowView row))
        {
            VisitUnreadable(record.Offset);
            return;
        }
        if (FlushWatermarks.IsWatermarkKey(_keyspace, record.Key))
            _flushWatermarks.Add((FlushWatermarks.KeyspaceOf(record.Key), row.BaseVersion));
        Version flushWatermark = shard.FlushWatermarks.Of(_keyspace, _partition).Version;
        if (row.MaxVersion <= flushWatermark)
            return;
        shard.Rows.ApplyFlushWatermark(_keyspace, _partition, ref row, shard.Outbox);
        _tree!.AddScannedRow(record.Hash, RowHash.Of(record.Hash, row, flushWatermark));
    }

    public void VisitUnreadable(long offset) => _foundNewDamage |= shard.Rows.OnUnreadable(offset);

    private void Work(ColdRead? finished)
    {
        while (_budget > 0)
        {
            if (!IsBuilding && (_isRebuild || !TryBeginNext()))
                return;
            if (!Step(finished))
                return;
            finished = null;
        }
    }

    private bool IsBuilding => _tree is { IsBuilding: true } && shard.Trees.Find(_keyspace, _partition) == _tree;

    private bool TryBeginNext()
    {
        for (int index = 0; PriorityPartition is { } awaited && index < RowTrees.KeyspaceCount; index++)
        {
            if (TryBegin(awaited, RowTrees.KeyspaceAt(index)))
                return true;
        }
        int pairs = shard.View.Map!.PartitionCount * RowTrees.KeyspaceCount;
        int examinedMax = Math.Min(pairs, PairsPerSearchMax * shard.View.Map.PartitionLimitMultiplier);
        for (int examined = 0; examined < examinedMax; examined++)
        {
            _buildCursor = (_buildCursor + 1) % pairs;
            if (TryBegin(
                (ushort)(_buildCursor / RowTrees.KeyspaceCount),
                RowTrees.KeyspaceAt(_buildCursor % RowTrees.KeyspaceCount)))
                return true;
        }
        return false;
    }

    private bool TryBegin(ushort partition, byte keyspace)
    {
        if (!shard.Trees.NeedsBuild(keyspace, partition) || !shard.IsMemberOf(partition))
            return false;
        Begin(partition, keyspace, isRebuild: false);
        return true;
    }

    /// <summary>Starts to rebuild the next existing tree. Returns false if it finds none.</summary>
    private bool TryBeginRebuild()
    {
        int pairs = shard.View.Map!.PartitionCount * RowTrees.KeyspaceCount;
        for (int examined = 0; examined < PairsPerSearchMax; examined++)
        {
            _rebuildCursor = (_rebuildCursor + 1) % pairs;
            var partition = (ushort)(_rebuildCursor / RowTrees.KeyspaceCount);
            byte keyspace = RowTrees.KeyspaceAt(_rebuildCursor % RowTrees.KeyspaceCount);
            if (!shard.IsMemberOf(partition) || shard.Trees.Find(keyspace, partition)?.Tree is null)
                continue;
            Begin(partition, keyspace, isRebuild: true);
            return true;
        }
        return false;
    }

    private void Begin(ushort partition, byte keyspace, bool isRebuild)
    {
        if (IsBuilding)
            _tree!.AbandonBuild();
        _partition = partition;
        _keyspace = keyspace;
        _isRebuild = isRebuild;
        _tree = shard.Trees.BeginBuild(keyspace, partition);
    }

    /// <summary>Scans one range into the tree. Returns false if it has to wait for the disk.</summary>
    private bool Step(ColdRead? finished)
    {
        _visited = 0;
        _flushWatermarks.Clear();
        _foundNewDamage = false;
        ScanOutcome outcome = shard.Store.Scan(
            _keyspace, _partition, _tree!.ScanPosition, _isRebuild ? RebuildRowsPerTick : RowsPerStepMax, finished,
            this, out ulong end, out ColdRead? cold);
        if (outcome == ScanOutcome.Cold)
        {
            _isParked = true;
            shard.Park(this, cold);
            return false;
        }
        _tree.OnRangeScanned(end);
        foreach ((byte keyspace, Version version) in _flushWatermarks)
            shard.Rows.RaiseFlushWatermark(keyspace, _partition, version);
        _budget -= Math.Max(_visited, 1);
        if (!_foundNewDamage)
            return true;
        // A first build leaves the damaged rows out of the tree, so the next comparison with a peer fetches them.
        // During a rebuild, the old tree still has their hashes and would hide the loss, so OnDamagedRecord discards
        // it.
        if (_isRebuild)
            shard.OnDamagedRecord(_partition);
        else
            shard.OnDamageFoundByScan(_partition);
        return true;
    }
}
