using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// A key as WATCH found it. An existing key is compared by the version of its last change. A missing key may be created
/// and deleted again, which shows in its tombstone (<see cref="Absence"/>) or in <see cref="WatchedWrites"/>, this
/// node's record of the writes that it has received for watched keys. If the tombstone may have been erased and this
/// node may have missed the write, the key counts as changed.
/// </summary>
internal sealed class WatchedKey
{
    /// <summary>A write's timestamp is at most this far behind the watcher's clock, beyond the allowed skew.</summary>
    private const long TimestampLagMsMax = 60_000;

    private readonly TorcNode _node;
    private readonly byte _storageKeyspace;
    private readonly int _partition, _interruptionCount;
    private readonly ulong _keyHash, _epoch;
    private readonly long _sinceMs;
    private readonly bool _receivedAllWrites;
    private Absence? _absence; // null if the key existed, or if some nodes are too old to report tombstones
    private Version _lastChange; // ignores internal rewrites that did not change the value
    private bool _isRegistered = true;

    /// <summary>
    /// Starts watching for writes. Call this before reading the key, and call <see cref="Release"/> when done.
    /// </summary>
    public WatchedKey(PlanContext context, byte[] key)
    {
        _node = context.Session.Node;
        Keyspace = context.Call.Keyspace;
        Key = key;
        _storageKeyspace = context.Databases.StorageIdOf(Keyspace);
        _partition = _node.View.Map!.PartitionOf(Slots.Of(key));
        _epoch = _node.View.Map!.EpochOf(_partition);
        _keyHash = Request.DbKeyHashOf(_storageKeyspace, StableHash.Hash64(key)); // a hash of database and key
        _sinceMs = _node.View.Clock.Correct(context.Session.Now).WallMs;
        _interruptionCount = _node.WatchedWrites.Interruptions;
        _receivedAllWrites = ReceivesAllWrites();
        _node.WatchedWrites.Add(_keyHash);
    }

    public byte Keyspace { get; }

    public byte[] Key { get; }

    /// <summary>The version that WATCH read, or None if the key was missing.</summary>
    public Version Version { get; private set; }

    /// <summary>Takes the reply to <see cref="InternalCommands.ReadMetadata"/>.</summary>
    public void OnRead(ReadOnlySpan<byte> reply)
    {
        if (reply[0] == (byte)'$')
        {
            _absence = Absence.Decode(ReplyReader.BulkOf(reply));
            return;
        }
        FetchedValue? head = FetchedValue.From(reply);
        Version = head?.Version ?? Version.None;
        _lastChange = head is { Value.IsEmpty: false } && new ByteReader(head.Value) is var reader
            ? reader.ReadVersion()
            : Version;
        Release();
    }

    public void Release()
    {
        if (_isRegistered)
            _node.WatchedWrites.Remove(_keyHash);
        _isRegistered = false;
    }

    /// <summary>
    /// Whether the key was written after WATCH, including by an earlier transaction of the same commit group.
    /// </summary>
    public bool HasChangedIn(TransactionRow row) =>
        row.IsChanged || (row.Version != Version && row.LastChangeVersion != _lastChange)
        || (Version.IsNone && MayHaveExisted(row.StorageKeyspace, row.Absence));

    /// <summary>
    /// Whether a key that was missing at WATCH and is still missing may have existed in between. A shard's thread may
    /// call this.
    /// </summary>
    private bool MayHaveExisted(byte storageKeyspace, Absence now)
    {
        if (_absence is not { } then)
            return false;
        // Every write since WATCH has a higher version than then.Newest.
        if (!_isRegistered || _node.WatchedWrites.NewestOf(_keyHash) > then.Newest)
            return true;
        if (storageKeyspace != _storageKeyspace)
            return now.LastWrite.WallMs > _sinceMs; // after SWAPDB, the versions are those of two different rows
        return now.LastWrite > then.Newest
            || (MayHaveErased(now.Watermark, then) && !(_receivedAllWrites && ReceivesAllWrites()));
    }

    /// <summary>
    /// Whether garbage collection, which erases tombstones up to the watermark, may have erased the evidence of a write
    /// since WATCH. Usually that takes a watermark that has reached the time of WATCH. Flushes and caches go by the
    /// write's timestamp, which is recent, unless the key had a tombstone or expired row at WATCH whose old timestamp
    /// the write has reused.
    /// </summary>
    private bool MayHaveErased(Version watermark, Absence then)
    {
        long oldestMs = _sinceMs - (2 * _node.View.Clock.SkewMsMax);
        if (GcWatermarks.IsImplicitDelete(watermark)
            && GcWatermarks.FollowsArrivals(_node.View.Map, _node.Options))
            return watermark.WallMs >= oldestMs && watermark > then.Newest;
        oldestMs -= TimestampLagMsMax;
        return watermark > then.Newest && (!then.LastWrite.IsNone || watermark.WallMs >= oldestMs);
    }

    /// <summary>
    /// Whether this node is a replica that has been sent every write of the key: all replicas are up, the partition has
    /// not moved, and replication has not been interrupted since WATCH.
    /// </summary>
    private bool ReceivesAllWrites()
    {
        ClusterMap map = _node.View.Map!;
        foreach (ushort replica in map.MembersOf(_partition))
        {
            if (!_node.View.IsUp(replica))
                return false;
        }
        return map.IsReplica(_partition, _node.View.Self) && map.EpochOf(_partition) == _epoch
            && _node.WatchedWrites.Interruptions == _interruptionCount;
    }
}
