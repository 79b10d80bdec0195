using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Torc.Node.Replication.Repair;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// The Merkle trees of a shard, one for each database and partition that has rows. <see cref="LocalRows"/> updates a
/// tree in the same step that changes a row, <see cref="TreeBuilder"/> builds missing trees, and
/// <see cref="Repair.ExchangeOperation"/> compares them.
/// </summary>
/// <remarks>
/// A tree is rarely in the CPU cache when a row is written, so changes are collected and applied together, at the
/// latest when a tree is read. Their cache misses then overlap, and their hashes are computed with vector instructions.
/// <para>
/// A missing tree means an empty tree if there are no records. Otherwise it has not been built yet, and an exchange
/// lists the rows instead. A corrupt record or a new flush watermark discards the tree, because the old hashes of the
/// affected rows are unknown. Trees are switched off, and cost nothing, when each key has only one replica. A flush
/// watermark is the version up to which FLUSHDB has deleted data.
/// </para>
/// </remarks>
internal sealed class RowTrees(ShardStore store, FlushWatermarks flushWatermarks, int partitions)
{
    /// <summary>
    /// After damage has discarded a partition's trees more than this many times, the replica catches up by listing rows
    /// instead of waiting for new trees.
    /// </summary>
    private const int DropsMax = 2;

    private const int DeferredMax = 1024;

    private readonly DeferredChange[] _deferred = new DeferredChange[DeferredMax];
    private readonly ulong[] _differences = new ulong[DeferredMax]; // each change's old hash XOR its new hash
    private readonly PartitionTree?[]?[] _trees = new PartitionTree?[KeyspaceCount][];
    private readonly byte[] _drops = new byte[partitions]; // how often damage has discarded each partition's trees
    private int _deferredCount;

    private readonly record struct DeferredChange(ulong KeyHash, byte Keyspace, ushort Partition);

    private RowHashBatch Hashes => field ??= new RowHashBatch(_differences);

    /// <summary>
    /// The number of replicated keyspaces: the databases, the undelivered change feed entries, and the system keyspace.
    /// </summary>
    public const int KeyspaceCount = KeyspaceSettings.DataKeyspacesMax + 1;

    public static byte KeyspaceAt(int index) =>
        index == KeyspaceSettings.DataKeyspacesMax ? KeyspaceSettings.SystemId : (byte)index;

    /// <summary>One bit for each index of <see cref="KeyspaceAt"/> whose keyspace may have records.</summary>
    public static int UsedKeyspaces(ShardStore store)
    {
        int used = 0;
        for (int index = 0; index < KeyspaceCount; index++)
            used |= store.HasUsedKeyspace(KeyspaceAt(index)) ? 1 << index : 0;
        return used;
    }

    public bool IsOn { get; private set; }

    public void SetEnabled(bool isOn)
    {
        if (IsOn == isOn)
            return;
        ApplyDeferred();
        IsOn = isOn;
        Array.Clear(_trees);
    }

    /// <summary>Reads a row's contribution to its tree's hash, which is empty while trees are off.</summary>
    public void ReadHash(in RecordKey key, in RowView row, out RowHashInput hash)
    {
        if (IsCompared(key.Keyspace))
            RowHashInput.Read(key.Hash, row, flushWatermarks.Of(key.Keyspace, key.Partition).Version, out hash);
        else
            hash = default;
    }

    /// <summary>Updates the tree after a key's record was stored.</summary>
    public void OnRowStored(in RecordKey key, in RowHashInput before, in RowHashInput after)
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

    /// <summary>
    /// Updates the tree after a key's record was removed. <paramref name="before"/> is its old contribution.
    /// </summary>
    public void OnRowRemoved(in RecordKey key, in RowHashInput before)
    {
        if (IsCompared(key.Keyspace) && HasTree(key))
            Defer(key, before, default);
    }

    /// <summary>Returns the tree with all changes so far applied. Call it again after any row has changed.</summary>
    public PartitionTree? Find(byte keyspace, ushort partition)
    {
        ApplyDeferred();
        return _trees[IndexOf(keyspace)]?[partition];
    }

    /// <summary>
    /// Gets a tree, which is null if there are no rows. Returns false if there are rows but their tree is not built.
    /// </summary>
    public bool TryGetTree(byte keyspace, ushort partition, out MerkleTree? tree)
    {
        PartitionTree? entry = Find(keyspace, partition);
        tree = entry?.Tree;
        return tree is not null || (entry is null && store.Counts(keyspace, partition).Records == 0);
    }

    /// <summary>Hashes the roots of a partition's trees. Returns false if a tree is not built.</summary>
    /// <param name="partition">A partition of this shard.</param>
    /// <param name="keyspaces">The result of <see cref="UsedKeyspaces"/>.</param>
    /// <param name="combined">The hash, which is 0 for an empty partition.</param>
    public bool TryCombineRoots(ushort partition, int keyspaces, out ulong combined)
    {
        bool isBuilt = IsOn;
        combined = 0;
        for (; isBuilt && keyspaces != 0; keyspaces &= keyspaces - 1)
        {
            byte keyspace = KeyspaceAt(int.TrailingZeroCount(keyspaces));
            isBuilt = TryGetTree(keyspace, partition, out MerkleTree? tree);
            if (tree is { Root: not 0 })
                combined ^= StableHash.Combine(keyspace, tree.Root);
        }
        return isBuilt;
    }

    /// <summary>
    /// Returns whether all of the partition's trees are built, or waiting for them would be pointless.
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

    /// <summary>Returns whether the tree is missing, or too shallow for its number of rows.</summary>
    public bool NeedsBuild(byte keyspace, ushort partition)
    {
        long rows = store.Counts(keyspace, partition).Records;
        return rows > 0 && (Find(keyspace, partition)?.NeedsBuild(rows) ?? true);
    }

    public PartitionTree BeginBuild(byte keyspace, ushort partition)
    {
        PartitionTree tree = Find(keyspace, partition) ?? Add(keyspace, partition, isEmpty: false);
        tree.BeginBuild(store.Counts(keyspace, partition).Records);
        return tree;
    }

    /// <summary>Discards the tree, because a flush has hidden or altered rows without writing them.</summary>
    public void OnFlushWatermarkRaised(byte keyspace, ushort partition) => Drop(keyspace, partition);

    /// <summary>Discards the tree after the partition's rows were dropped from this node.</summary>
    public void OnDropped(byte keyspace, ushort partition) => Drop(keyspace, partition);

    /// <summary>Discards the tree, because the hash of an unreadable record is unknown.</summary>
    public void OnDamaged(byte keyspace, ushort partition)
    {
        if (!IsCompared(keyspace))
            return;
        if (Find(keyspace, partition) is not null && _drops[partition] < byte.MaxValue)
            _drops[partition]++;
        Drop(keyspace, partition);
    }

    /// <summary>Discards the tree, because it may or may not include a record that has become readable again.</summary>
    public void OnReadable(byte keyspace, ushort partition) => Drop(keyspace, partition);

    public void OnDamaged(ushort partition)
    {
        for (int index = 0; index < _trees.Length; index++)
            OnDamaged(KeyspaceAt(index), partition);
    }

    public void OnCaughtUp(ushort partition) => _drops[partition] = 0;

    /// <summary>Returns whether a keyspace has trees. Hints have none, because they are not replicated.</summary>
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
