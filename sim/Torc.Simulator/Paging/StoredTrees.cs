using System.Text;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Disks;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Paging;

/// <summary>A tree node of a paged collection, and the storage name that it is stored under.</summary>
internal readonly record struct StoredNode(ushort Partition, byte Keyspace, string Key, ChunkId Id)
{
    public RecordKey StorageName => new(Keyspace, Partition, Encoding.Latin1.GetBytes(Key));

    public RecordKey RecordKey =>
        new(KeyspaceSettings.TreeNodesId, Partition, (byte[])[.. Id.ToArray(), Keyspace, .. Encoding.Latin1.GetBytes(Key)]);
}

/// <summary>
/// Walks the trees of a shard's paged collections directly in its store. The shard must not be running.
/// </summary>
internal sealed class StoredTrees(Shard shard, CrashableDisk disk)
{
    public HashSet<StoredNode> Reached { get; } = [];

    /// <summary>Describes each node that was reached and is not stored.</summary>
    public List<string> Gaps { get; } = [];

    public int HeightMax { get; private set; }

    /// <summary>Walks the trees of all rows that are newer than the last FLUSHDB.</summary>
    public StoredTrees WalkRows()
    {
        for (ushort partition = 0; partition < shard.ClusterPartitionCount; partition++)
        {
            for (byte keyspace = 0; keyspace < KeyspaceSettings.DataKeyspacesMax; keyspace++)
            {
                if (shard.Store.Counts(keyspace, partition).Records > 0)
                    WalkRows(keyspace, partition);
            }
        }
        return this;
    }

    /// <summary>
    /// Walks the trees that are pinned by a lease, if the shard believes that it has all their nodes.
    /// </summary>
    public StoredTrees WalkLeases()
    {
        foreach (ChunkOwner owner in shard.Chunks.Owners)
        {
            string name = Encoding.Latin1.GetString(owner.StorageName.Key);
            var key = new StoredNode(owner.Partition, owner.StorageName.Keyspace, name, default);
            foreach (OwnedTrees.Lease lease in owner.Trees.Leases.Where(static lease => lease.IsComplete))
                Walk(key, lease.Roots, "a lease");
        }
        return this;
    }

    /// <summary>The stored nodes that the walks have not reached.</summary>
    public List<StoredNode> Unreached()
    {
        List<StoredNode> nodes = [];
        for (ushort partition = 0; partition < shard.ClusterPartitionCount; partition++)
        {
            ushort current = partition;
            Scan(KeyspaceSettings.TreeNodesId, partition, (in RecordView record) => nodes.Add(new StoredNode(
                current, record.Key[ChunkId.Bytes], Encoding.Latin1.GetString(record.Key[ChunkOwner.KeyOffset..]),
                ChunkId.Read(record.Key))));
        }
        return [.. nodes.Except(Reached)];
    }

    private void WalkRows(byte keyspace, ushort partition)
    {
        Version flushed = shard.FlushWatermarkOf(keyspace, partition);
        List<(StoredNode Name, TreeRoots Roots)> rows = [];
        Scan(keyspace, partition, (in RecordView record) =>
        {
            var key = new RecordKey(keyspace, partition, record.Key);
            if (!LocalRows.TryDecode(record, out RowView row) || row.Large?.Manifest?.Trees is not { } roots
                || row.MaxVersion <= flushed || IsUnderRepair(key) || IsBeingHandedOver(key))
                return;
            RecordKey name = shard.Chunks.Table.Find(key) is { } owner ? owner.StorageName : key;
            rows.Add((new StoredNode(partition, name.Keyspace, Encoding.Latin1.GetString(name.Key), default), roots));
        });
        foreach ((StoredNode name, TreeRoots roots) in rows)
            Walk(name, roots, "the manifest");
    }

    /// <summary>Returns whether a rename may have reassigned the key's nodes, and not stored its row yet.</summary>
    private bool IsBeingHandedOver(in RecordKey key) =>
        shard.Locks.HolderOf(Promises.DbKeyHashOf(key), onlyWrites: true)?.Moves is { MayHaveAssignedOwners: true };

    /// <summary>
    /// Returns whether a row may legitimately lack nodes because recovery found unreadable records: either the
    /// background scrub is still fetching the lost nodes, or it has reported the row as corrupt.
    /// </summary>
    private bool IsUnderRepair(in RecordKey key) =>
        shard.Paging.Scrub.IsLogDamaged && (!shard.Paging.Scrub.IsIdle || shard.Chunks.IsDamaged(key));

    private void Walk(StoredNode key, TreeRoots roots, string origin) => disk.ReadUntracked(() =>
    {
        var unvisited = new Stack<NodeAddress>(roots.Nodes);
        while (unvisited.TryPop(out NodeAddress next))
        {
            StoredNode node = key with { Id = next.Id };
            HeightMax = Math.Max(HeightMax, next.Level + 1);
            if (!Reached.Add(node))
                continue;
            if (shard.Store.ReadNow(node.RecordKey, next.Id.Length, mayBlock: true, out ReadOnlySpan<byte> bytes)
                == FindOutcome.Found)
                Array.ForEach(NodeCodec.ChildrenOf(bytes), unvisited.Push);
            else
                Gaps.Add($"{origin} of {key.Keyspace}:{key.Key} reaches a missing node of level {next.Level}");
        }
    });

    private void Scan(byte keyspace, ushort partition, RecordAction action) =>
        StoreScan.Run(shard.Store, disk, keyspace, partition, action);
}
