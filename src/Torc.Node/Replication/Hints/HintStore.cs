// Stores hints, the writes that this node keeps on behalf of a replica that is down (the target). A write's coordinator
// sends the hint here, and HintReplay delivers it later.
//
// A hint is a row in an unreplicated keyspace of this shard's log, in the partition of its key, with the name
//
//   target u16 | keyspace u8 | key
//
// Hints for the same key and target merge like any rows, so a hot key costs only one. The answer to a hint waits for
// the log like that of a replica write, so the coordinator may count it toward a sloppy quorum.
//
// For that reason an accepted hint is never discarded, except by HintDelivery after a durable acknowledgment. The
// limits apply to accepting hints instead: a byte budget for each target, and a maximum outage, after which a repair
// exchange is the cheaper way to catch up.
//
// The exceptions are a corrupt hint, and one that its target's GcFence rejects. Such a hint can never be delivered, and
// would prevent the collection of its partition's tombstones forever. Its target gets the write by repair, if any
// replica still has it.

using System.Buffers.Binary;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Hints;

/// <summary>
/// The result of offering a hint. If a newer write has superseded it, the winner is that write's version.
/// </summary>
/// <param name="Waits">
/// Whether the hint must be offered again, after the disk read <paramref name="Cold"/> has finished or, if that is
/// null, when the log has space.
/// </param>
internal readonly record struct HintResult(WriteStatus Status, Version Winner, bool Waits = false, ColdRead? Cold = null)
{
    public static HintResult Refused => new(WriteStatus.Refused, Version.None);
}

internal sealed class HintStore(ShardForHints shard) : IScanVisitor
{
    private const int NameHeaderBytes = 3;
    private const int CacheShareDivisor = 16;

    /// <summary>
    /// How long after startup running peers may still be connecting. They dial a missing node at least once a second,
    /// and the handshake takes some more time.
    /// </summary>
    private const int ConnectingMsMax = 1_500;

    /// <summary>Corruption may be transient, so this many scans must fail before hints are discarded.</summary>
    private const int FailedScansMax = 10;

    private readonly HintCounts _counts = new();
    private readonly Dictionary<ushort, int> _failedScans = []; // for each partition that has had unreadable hints
    private readonly Dictionary<ushort, long> _downSinceMicros = [];
    private readonly HashSet<ushort> _overBudget = [];
    private readonly ByteWriter _name = new();
    private HashSet<ushort>? _unreached; // the peers that this node has not reached since it started
    private long _connectingUntilMicros;
    private ushort _loadingPartition;

    /// <summary>The stored bytes for each target that has hints.</summary>
    public IReadOnlyDictionary<ushort, long> WaitingBytes => _counts.ByTarget;

    /// <summary>Returns the targets of a partition's hints, as far as they were readable.</summary>
    public ICollection<ushort>? TargetsIn(ushort partition) => _counts.TargetsIn(partition);

    /// <summary>Some hints could not be read, so <see cref="WaitingBytes"/> may lack their targets.</summary>
    public bool HasUnreadable => _failedScans.Count > 0;

    /// <summary>When a hint was last delivered, in Unix milliseconds, or 0 if none has been since the start.</summary>
    public long LastDeliveredMs { get; private set; }

    /// <summary>
    /// This shard's share of the node's hint budget for one target. It is lower if eviction is enabled, because storing
    /// hints then evicts clients' keys.
    /// </summary>
    private long BytesMax => Math.Min(
        shard.Options.HintBytesPerTargetMax / shard.ShardCount,
        shard.Store.Cache.Evicts ? shard.Store.Cache.BytesMax / CacheShareDivisor : long.MaxValue);

    /// <summary>
    /// Counts the hints from before the restart. Reads the disk synchronously, because nothing else is running yet.
    /// </summary>
    public void Load(IDisk disk, int partitionCount)
    {
        for (int partition = 0; partition < partitionCount; partition++)
        {
            if (RecordsOf((ushort)partition) > 0)
                Load(disk, (ushort)partition);
        }
    }

    public void Visit(in RecordView record)
    {
        if (TryReadName(record.Key, out ushort target, out _, out _))
            _counts.Add(_loadingPartition, target, BytesOf(record.Key, record.Row));
    }

    public void VisitUnreadable(long offset) => _failedScans[_loadingPartition] = 0;

    public void OnView(ClusterView view)
    {
        if (_unreached is null)
        {
            _unreached = [.. view.Peers.Select(static peer => peer.Node.Id)];
            // Writes may wait for this grace period, so it must be shorter than their timeout.
            int connectingMs = Math.Min(ConnectingMsMax, shard.Options.OperationTimeoutMs / 4 * 3);
            _connectingUntilMicros = shard.Deadline(connectingMs);
        }
        if (_unreached.Count > 0)
            _unreached.RemoveWhere(view.IsUp);
        foreach (PeerState peer in view.Peers)
        {
            if (view.IsUp(peer.Node.Id))
                _downSinceMicros.Remove(peer.Node.Id);
            else
                _downSinceMicros.TryAdd(peer.Node.Id, shard.Now.MonotonicMicros);
        }
    }

    /// <summary>
    /// Whether this node has just started and has not reached the peer yet. The peer is probably running and serving
    /// reads, so a hint for it must not count toward a write's level.
    /// </summary>
    public bool IsConnectingTo(ushort node) => IsConnecting && _unreached!.Contains(node);

    /// <summary>This node has started so recently that running peers may have no link to it yet.</summary>
    public bool IsConnecting => shard.Now.MonotonicMicros < _connectingUntilMicros;

    /// <summary>Whether a node has been down since before the given monotonic time.</summary>
    public bool IsDownSince(ushort node, long micros) => _downSinceMicros.TryGetValue(node, out long since) && since < micros;

    /// <summary>Whether the target's outage is still short enough to accept hints for it.</summary>
    public bool AcceptsHintsFor(ushort target) =>
        !_downSinceMicros.TryGetValue(target, out long since)
        || shard.Now.MonotonicMicros - since <= shard.Options.HintLifetimeMs * Instant.MicrosPerMs;

    /// <summary>Merges a hint with the stored one for the same key and target, and appends the result.</summary>
    public HintResult Accept(in HintMessage hint, ushort partition, ColdRead? finished)
    {
        // Refuse a write at or below the cutoff of tombstone garbage collection (ClosedUpTo). Delivering it after a
        // newer tombstone has been collected would resurrect a deleted key.
        bool isClosed = hint.Delta.MaxVersion.Stamp <= shard.GcWatermarks.Of(partition).ClosedUpTo;
        if (!shard.View.IsFormed || hint.Target == shard.View.Self || isClosed || !AcceptsHintsFor(hint.Target))
            return Refuse(hint.Target, partition);
        RecordKey key = KeyOf(partition, hint.Target, hint.Keyspace, hint.Key);
        FindOutcome found = shard.Rows.Read(
            key, finished, shard.Outbox, out RowView stored, out RecordView record, out ColdRead? cold);
        if (found == FindOutcome.Cold)
            return new HintResult(WriteStatus.Refused, Version.None, Waits: true, cold);
        long before = found == FindOutcome.Found ? BytesOf(key.Key, stored.Encoded) : 0;
        long waiting = WaitingBytes.GetValueOrDefault(hint.Target);
        if (waiting - before + BytesOf(key.Key, hint.Delta.Encoded) > BytesMax)
            return RefuseOverBudget(hint.Target, partition, waiting);
        ApplyResult applied = shard.Rows.Apply(key, hint.Delta, stored, record.Location, shard.Outbox);
        if (applied.Outcome == ApplyOutcome.Stalled)
            return new HintResult(WriteStatus.Refused, Version.None, Waits: true);
        if (applied.Outcome != ApplyOutcome.Applied)
            return Refuse(hint.Target, partition);
        if (shard.Store.Find(key, finished, out RecordView merged, out _) == FindOutcome.Found)
            _counts.Add(partition, hint.Target, BytesOf(key.Key, merged.Row) - before);
        ResetFailedScans(partition); // a scan in progress may have passed the new hint
        shard.Emit(new NodeEvent(NodeEventKind.HintStored, partition, Node: hint.Target));
        return new HintResult(applied.IncludesWrite ? WriteStatus.Applied : WriteStatus.Superseded, applied.Winner);
    }

    /// <summary>Updates the counts after a hint has been delivered and deleted.</summary>
    public void OnDelivered(ushort target, ushort partition, ReadOnlySpan<byte> name, ReadOnlySpan<byte> row)
    {
        _counts.Add(partition, target, -BytesOf(name, row));
        if (RecordsOf(partition) == 0)
            OnEmptied(partition);
        LastDeliveredMs = Math.Max(LastDeliveredMs, shard.Now.WallMs);
        shard.Emit(new NodeEvent(NodeEventKind.HintDelivered, partition, Node: target));
        if (WaitingBytes.ContainsKey(target))
            return;
        _overBudget.Remove(target);
        shard.Emit(new NodeEvent(NodeEventKind.HintsDelivered, Node: target));
    }

    /// <summary>
    /// Resets the count of failed scans, because the partition may have an intact hint that must not be discarded.
    /// </summary>
    public void ResetFailedScans(ushort partition)
    {
        if (_failedScans.ContainsKey(partition))
            _failedScans[partition] = 0;
    }

    /// <summary>A scan of a whole partition has found only hints with a wrong checksum.</summary>
    public void OnAllCorrupt(ushort partition)
    {
        int records = int.CreateSaturating(RecordsOf(partition));
        int scans = _failedScans.GetValueOrDefault(partition) + 1;
        _failedScans[partition] = scans;
        if (scans < FailedScansMax || shard.Store.DropPartition(KeyspaceSettings.HintsId, partition) != PutOutcome.Done)
            return;
        OnEmptied(partition);
        shard.Emit(new NodeEvent(NodeEventKind.HintsDiscarded, partition, Count: records));
    }

    public static bool TryReadName(ReadOnlySpan<byte> name, out ushort target, out byte keyspace, out ReadOnlySpan<byte> key)
    {
        bool isName = name.Length >= NameHeaderBytes;
        target = isName ? BinaryPrimitives.ReadUInt16LittleEndian(name) : (ushort)0;
        keyspace = isName ? name[2] : (byte)0;
        key = isName ? name[NameHeaderBytes..] : default;
        return isName;
    }

    private void Load(IDisk disk, ushort partition)
    {
        _loadingPartition = partition;
        ShardRecovery.Scan(shard.Store, disk, KeyspaceSettings.HintsId, partition, this);
    }

    private RecordKey KeyOf(ushort partition, ushort target, byte keyspace, ReadOnlySpan<byte> key)
    {
        _name.Clear();
        _name.WriteUInt16(target);
        _name.WriteByte(keyspace);
        _name.Write(key);
        return new RecordKey(KeyspaceSettings.HintsId, partition, _name.Written);
    }

    private long RecordsOf(ushort partition) => shard.Store.Counts(KeyspaceSettings.HintsId, partition).Records;

    private void OnEmptied(ushort partition)
    {
        _counts.Clear(partition);
        _failedScans.Remove(partition);
        _overBudget.IntersectWith(WaitingBytes.Keys);
    }

    private HintResult Refuse(ushort target, ushort partition)
    {
        shard.Emit(new NodeEvent(NodeEventKind.HintRefused, partition, Node: target));
        return HintResult.Refused;
    }

    private HintResult RefuseOverBudget(ushort target, ushort partition, long waiting)
    {
        if (_overBudget.Add(target))
            shard.Emit(new NodeEvent(NodeEventKind.HintBudgetSpent, partition, Node: target,
                Detail: $"with {waiting} bytes stored in shard {shard.Index}"));
        return Refuse(target, partition);
    }

    private static long BytesOf(ReadOnlySpan<byte> name, ReadOnlySpan<byte> row) => name.Length + row.Length;
}
