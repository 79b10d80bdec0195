using Torc.Core.Cells;
using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// The Merkle trees of a shard, one for each database and partition that has rows. <see cref="LocalRows"/> updates a
/// tree in the same step that changes a row, <see cref="TreeBuilder"/> builds missing trees, and
/// <see cref="Repair.ExchangeOperation"/> compares them.
/// </summary>
/// <remarks>
/// A write finds its tree outside the CPU cache, so changes are collected and applied together, at the latest when a
/// tree is read. Their cache misses then overlap, and their hashes are computed with vector instructions.
/// <para>
/// A missing tree means an empty tree if there are no records. Otherwise it has not been built yet, and an exchange
/// lists the rows instead. A corrupt record or a new flush watermark discards the tree, because the old hashes of the
/// affected rows are unknown. Trees are switched off, and cost nothing, when each key has only one replica.
/// </para>
/// </remarks>
internal sealed class RowTrees(ShardStore store, FlushWatermarks floors, int partitions)
{
    /// <summary>
    /// A copy whose trees damage has dropped so often is caught up by listing, without waiting for them.
    /// </summary>
    private const int DropsMax = 2;

    private const int DeferredMax = 1024;

    private readonly DeferredChange[] _deferred = new DeferredChange[DeferredMax];
    private readonly ulong[] _differences = new ulong[DeferredMax]; // each change's old hash XOR its new hash
    private readonly PartitionTree?[]?[] _trees = new PartitionTree?[Keyspaces][];
    private readonly byte[] _drops = new byte[partitions];
    private int _deferredCount;

    private readonly record struct DeferredChange(ulong KeyHash, byte Keyspace, ushort Partition);

    private RowHashBatch Hashes => field ??= new RowHashBatch(_differences);

    /// <summary>Keyspaces whose rows are replicated: the databases, the outboxes and the system's.</summary>
    public const int Keyspaces = KeyspaceSettings.DataKeyspacesMax + 1;

    public static byte KeyspaceAt(int index) =>
        index == KeyspaceSettings.DataKeyspacesMax ? KeyspaceSettings.SystemId : (byte)index;

    /// <summary>One bit for each index of <see cref="KeyspaceAt"/> whose keyspace may have records.</summary>
    public static int UsedKeyspaces(ShardStore store)
    {
        int used = 0;
        for (int index = 0; index < Keyspaces; index++)
            used |= store.HasUsed(KeyspaceAt(index)) ? 1 << index : 0;
        return used;
    }

    public bool IsOn { get; private set; }

    public void Switch(bool isOn)
    {
        if (IsOn == isOn)
            return;
        ApplyDeferred();
        IsOn = isOn;
        Array.Clear(_trees);
    }

    /// <summary>Reads what a row adds to its tree, which is nothing while trees are off.</summary>
    public void ReadHash(in RecordKey key, in RowView row, out RowHashInput hash)
    {
        if (IsCompared(key.Keyspace))
            RowHashInput.Read(key.Hash, row, floors.Of(key.Keyspace, key.Partition).Version, out hash);
        else
            hash = default;
    }

    /// <summary>The record of a key was stored.</summary>
    public void Changed(in RecordKey key, in RowHashInput before, in RowHashInput after)
    {
        if (!IsCompared(key.Keyspace))
            return;
        if (HasTree(key))
        {
            Defer(key, before, after);
        }
        else if (store.Counts(key.Keyspace, key.Partition).Records == 1)
        {
            Add(key.Keyspace, key.Partition, isEmpty: true);
            Defer(key, default, after);
        }
    }

    /// <summary>The record of a key is gone; <paramref name="before"/> is what it added.</summary>
    public void Removed(in RecordKey key, in RowHashInput before)
    {
        if (IsCompared(key.Keyspace) && HasTree(key))
            Defer(key, before, default);
    }

    /// <summary>The tree with all changes so far. Find it again after any row has changed.</summary>
    public PartitionTree? Find(byte keyspace, ushort partition)
    {
        ApplyDeferred();
        return _trees[IndexOf(keyspace)]?[partition];
    }

    /// <summary>False: there are rows, and no tree of them now. A null tree: there are no rows.</summary>
    public bool TryGetTree(byte keyspace, ushort partition, out MerkleTree? tree)
    {
        PartitionTree? entry = Find(keyspace, partition);
        tree = entry?.Tree;
        return tree is not null || (entry is null && store.Counts(keyspace, partition).Records == 0);
    }

    /// <summary>
    /// Every keyspace of the partition can be compared by tree, or there is no use in waiting for that.
    /// </summary>
    public bool IsReady(ushort partition)
    {
        if (!IsOn || _drops[partition] > DropsMax)
            return true;
        for (int index = 0; index < _trees.Length; index++)
        {
            if (!TryGetTree(KeyspaceAt(index), partition, out _))
                return false;
        }
        return true;
    }

    /// <summary>Whether a scan has to make a tree, or a deeper one.</summary>
    public bool NeedsBuild(byte keyspace, ushort partition)
    {
        long rows = store.Counts(keyspace, partition).Records;
        return rows > 0 && (Find(keyspace, partition)?.IsShallow(rows) ?? true);
    }

    public PartitionTree BeginBuild(byte keyspace, ushort partition)
    {
        PartitionTree tree = Find(keyspace, partition) ?? Add(keyspace, partition, isEmpty: false);
        tree.BeginBuild(store.Counts(keyspace, partition).Records);
        return tree;
    }

    /// <summary>The floor rose, so that rows look different, or are gone, without having changed.</summary>
    public void OnFlushWatermarkRaised(byte keyspace, ushort partition) => Drop(keyspace, partition);

    /// <summary>The rows are gone from this node.</summary>
    public void OnDropped(byte keyspace, ushort partition) => Drop(keyspace, partition);

    /// <summary>A record cannot be read: what it added is not known.</summary>
    public void OnDamaged(byte keyspace, ushort partition)
    {
        if (!IsCompared(keyspace))
            return;
        if (Find(keyspace, partition) is not null && _drops[partition] < byte.MaxValue)
            _drops[partition]++;
        Drop(keyspace, partition);
    }

    /// <summary>A record that could not be read was read after all: whether the tree has it is not known.</summary>
    public void OnReadable(byte keyspace, ushort partition) => Drop(keyspace, partition);

    public void OnDamaged(ushort partition)
    {
        for (int index = 0; index < _trees.Length; index++)
            OnDamaged(KeyspaceAt(index), partition);
    }

    public void OnCaughtUp(ushort partition) => _drops[partition] = 0;

    /// <summary>Hints are this node's own: no other has the same.</summary>
    private bool IsCompared(byte keyspace) => IsOn && keyspace != KeyspaceSettings.HintsId;

    private static int IndexOf(byte keyspace) => Math.Min((int)keyspace, KeyspaceSettings.DataKeyspacesMax);

    private bool HasTree(in RecordKey key) => _trees[IndexOf(key.Keyspace)]?[key.Partition] is not null;

    private void Defer(in RecordKey key, in RowHashInput before, in RowHashInput after)
    {
        if (_deferredCount == DeferredMax)
            ApplyDeferred();
        int index = _deferredCount++;
        _deferred[index] = new DeferredChange(key.Hash, key.Keyspace, key.Partition);
        _differences[index] = 0;
        Hashes.Add(index, key.Hash, before);
        Hashes.Add(index, key.Hash, after);
    }

    private void ApplyDeferred()
    {
        if (_deferredCount == 0)
            return;
        Hashes.Flush();
        for (int index = 0; index < _deferredCount; index++)
        {
            DeferredChange change = _deferred[index];
            _trees[IndexOf(change.Keyspace)]![change.Partition]!.Change(change.KeyHash, _differences[index], 0);
        }
        _deferredCount = 0;
    }

    private PartitionTree Add(byte keyspace, ushort partition, bool isEmpty)
    {
        PartitionTree?[] trees = _trees[IndexOf(keyspace)] ??= new PartitionTree?[partitions];
        return trees[partition] = new PartitionTree(isEmpty);
    }

    private void Drop(byte keyspace, ushort partition)
    {
        ApplyDeferred();
        if (_trees[IndexOf(keyspace)] is { } trees)
            trees[partition] = null;
    }
}
