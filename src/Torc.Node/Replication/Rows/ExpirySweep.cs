// Finds expired keys, a bounded number of records per tick, and deletes them. The key's first healthy replica does this
// with an ordinary read-modify-write. A replica never drops a value by its own clock, because it may have missed an
// EXPIRE that extended the TTL.

using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

internal sealed class ExpirySweep(ShardForRows shard) : IScanVisitor, IRequestOwner
{
    /// <summary>The number of (keyspace, partition) pairs examined per tick.</summary>
    private const int PairsPerTickMax = 16 * RowTrees.KeyspaceCount;

    /// <summary>The length of the longest 64-bit integer in decimal.</summary>
    private const int NumberBytesMax = 20;

    private readonly List<(byte[] Key, bool HasTotals, ExpiredParts Parts)> _expired = [];
    // The running deletes, by a hash of database and key. A second delete of a key would only time out
    // behind the first.
    private readonly Dictionary<ulong, ExpiredParts> _inProgress = [];
    private int _position; // the index of the current (partition, keyspace) pair
    private ulong _from; // the key hash at which its scan continues
    private int _visited;
    private byte _keyspace; // the keyspace being scanned

    /// <summary>The number of deletes in progress.</summary>
    public int Outstanding { get; private set; }

    /// <summary>
    /// The sweep for partitions that are partly on disk. It only looks for keys that a change feed covers.
    /// </summary>
    private ColdExpirySweep OnDisk => field ??= new ColdExpirySweep(shard, this);

    /// <summary>Returns false unless the record's key or one of its fields has a TTL.</summary>
    public static bool TryReadExpiring(scoped in RecordView record, out RowView row)
    {
        row = default;
        return (record.Flags & (RecordFlags.HasDeadline | RecordFlags.Tombstone)) == RecordFlags.HasDeadline
            && RowView.TryDecode(Version.FromNumber(record.Version), record.Row, out row);
    }

    /// <summary>
    /// Removes the expired data of a key that a change feed covers. It uses a transaction, which also writes the feed
    /// entry.
    /// </summary>
    public void DeleteWithFeedEntry(byte keyspace, byte[] key, ExpiredParts parts)
    {
        ulong dbKeyHash = Request.DbKeyHashOf(keyspace, StableHash.Hash64(key));
        if (!_inProgress.TryAdd(dbKeyHash, parts))
            return;
        Outstanding++;
        var partition = (ushort)shard.View.Map!.PartitionOf(Slots.Of(key));
        shard.DivertedWrites.Expire(keyspace, key, reply => OnEnded(keyspace, partition, dbKeyHash, reply));
    }

    public void OnEnded(Request request, ReadOnlySpan<byte> reply) =>
        OnEnded(request.Keyspace, request.Partition, request.DbKeyHash, reply);

    private void OnEnded(byte keyspace, ushort partition, ulong dbKeyHash, ReadOnlySpan<byte> reply)
    {
        Outstanding--;
        _inProgress.Remove(dbKeyHash, out ExpiredParts parts);
        if (!reply.SequenceEqual(":1\r\n"u8) || keyspace == KeyspaceSettings.SystemId)
            return;
        shard.KeyStats.CountExpiry(parts, isBySweep: true);
        shard.Emit(new NodeEvent(NodeEventKind.Expired, partition));
    }

    /// <summary>Examines a bounded number of records, beginning where the last call stopped.</summary>
    public void Run()
    {
        OnDisk.OnTick();
        int budget = shard.Options.ExpiryRecordsPerTickMax;
        int pairs = shard.View.Map!.PartitionCount * RowTrees.KeyspaceCount;
        int examinedMax = Math.Min(pairs, PairsPerTickMax * shard.View.Map.PartitionLimitMultiplier);
        // The extra bit is a sentinel that stops the skipping of unused keyspaces at the end of each partition.
        int used = RowTrees.UsedKeyspaces(shard.Store) | (1 << RowTrees.KeyspaceCount);
        for (int examined = 0; examined < examinedMax && budget > 0;)
        {
            if (Outstanding >= shard.Options.ExpiriesOutstandingMax)
                return;
            var partition = (ushort)(_position / RowTrees.KeyspaceCount);
            byte keyspace = RowTrees.KeyspaceAt(_position % RowTrees.KeyspaceCount);
            int unused = int.TrailingZeroCount(used >> (_position % RowTrees.KeyspaceCount));
            if (unused == 0)
                budget -= ScanPartition(keyspace, partition, budget);
            int passed = Math.Clamp(unused, 1, examinedMax - examined);
            examined += passed;
            if (_from == 0)
                _position = (_position + passed) % pairs;
        }
    }

    public void Visit(in RecordView record)
    {
        _visited++;
        if (!TryReadExpiring(record, out RowView row))
            return;
        ExpiredParts parts = Expirations.Find(row, shard.Now.EarliestMs);
        if (parts != default)
            _expired.Add((record.Key.ToArray(), MayHaveCounterTotals(shard, row), parts));
        else if (row.HasExpiry && _keyspace < KeyspaceSettings.UserKeyspacesMax)
            shard.KeyStats.SampleTtl(_keyspace, row.ExpiryMs - shard.Now.WallMs);
    }

    /// <summary>
    /// Returns whether the row may be a CRDT counter, which stores a separate total of each coordinator's increments.
    /// With several data centers, any integer may be one, because remote increments may not have arrived yet.
    /// </summary>
    public static bool MayHaveCounterTotals(ShardCore shard, in RowView row) =>
        row.HasCounterTotals || (shard.View.Map?.DataCenterCount > 1 && row is { Kind: RowKind.String, IsLoaded: true }
            && row.ValueLength <= NumberBytesMax && ArgumentText.TryInteger(row.Value, out _));

    private int ScanPartition(byte keyspace, ushort partition, int budget)
    {
        // Most pairs have no key with a TTL, and that is the cheaper check.
        if (shard.Store.Counts(keyspace, partition).WithExpiry == 0 || !IsCoordinator(partition))
        {
            _from = 0;
            return 0;
        }
        _expired.Clear();
        _keyspace = keyspace;
        _visited = 0;
        ScanOutcome outcome = shard.Store.Scan(keyspace, partition, _from, budget, null, this, out ulong end, out _);
        // Records that are not in memory can wait: reads see them as expired anyway.
        _from = outcome == ScanOutcome.Cold ? 0 : end;
        if (outcome == ScanOutcome.Cold)
            OnDisk.Add(keyspace, partition);
        foreach ((byte[] key, bool hasTotals, ExpiredParts parts) in _expired)
            Delete(keyspace, key, hasTotals, parts);
        return _visited;
    }

    private bool IsCoordinator(ushort partition) => shard.IsReplicaOf(partition) && shard.View.Self
        == Router.Coordinator(shard.View, CommandKind.ReadModifyWrite, partition, shard.IsInSync(partition), isLocal: false);

    /// <summary>
    /// Starts to remove a key's expired data. Another data center may have extended the TTL, which would make this
    /// delete premature. That is harmless for most keys, because the write that extends a TTL carries the value, and so
    /// restores it. It cannot carry the totals of a CRDT counter, which other coordinators may still be incrementing.
    /// So a counter is deleted at EACH_QUORUM, which reads every data center first.
    /// </summary>
    private void Delete(byte keyspace, byte[] key, bool hasTotals, ExpiredParts parts)
    {
        if (shard.View.Map!.Feeds.Covers(keyspace, key))
        {
            DeleteWithFeedEntry(keyspace, key, parts);
            return;
        }
        // For a linearizable key, or a hash that still has live fields, a read removes the expired data by writing the
        // row back without it.
        bool isByRead = !parts.IsWholeKey || shard.View.Map!.PolicyAt(keyspace) == KeyspacePolicy.Linearizable;
        CommandSpec spec = shard.Commands.Find(isByRead ? InternalCommands.ReadMetadata : InternalCommands.Expire)!;
        var request = new Request { Spec = spec, Kind = spec.Kind, Keyspace = keyspace, Protocol = RespProtocol.Resp2 };
        if (hasTotals)
            request.WriteLevel = ConsistencyLevel.EachQuorum;
        request.Arguments.Add(spec.NameBytes);
        request.Arguments.Add(key);
        request.RouteByKey(1, shard.View.Map!);
        request.Owner = this;
        if (!_inProgress.TryAdd(request.DbKeyHash, parts))
            return;
        Outstanding++;
        shard.RunHere(request);
    }
}
