using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Collects tombstones after a rise of a partition's GC watermark, the timestamp up to which the nodes have agreed to
/// collect them. The agreement starts when each replica "closes" that timestamp, and writes nothing older. Only
/// tombstones that were in the log by then are collected, because the other replicas are sure to have received those.
/// They leave the key index, Merkle tree and log in one step, and compaction frees the space.
/// </summary>
/// <remarks>
/// A tombstone can arrive later with an old version, because an expired or evicted row becomes a delete of its own
/// versions. Other replicas may not have such a "young" tombstone yet, so it waits for the next watermark
/// (<see cref="YoungTombstones"/>). So does whatever is left after a restart.
/// </remarks>
internal sealed class TombstoneSweep(ShardForTombstoneGc shard) : IScanVisitor, IResumable
{
    private const int RecordsPerTickMax = 1_024;

    /// <summary>
    /// A sweep that skips young tombstones marks its partition as not covered, which asks for another watermark and
    /// sweep. This limits such repeats, because while many keys expire, every sweep skips some.
    /// </summary>
    private const int RepeatsMax = 16;

    private readonly SortedDictionary<ushort, (ulong Floor, long Offset)> _toSweep = []; // Floor: the watermark
    private readonly List<(byte[] Key, Version Version, ulong Digest)> _found = [];
    private readonly Dictionary<ushort, ulong> _coveredUpTo = [];
    private readonly Dictionary<ushort, int> _repeats = []; // consecutive sweeps that left young tombstones
    private readonly HashSet<ulong> _young = [];
    private ColdRead? _finished;
    private ulong _watermark, _from; // _from: the scan cursor, which is 0 at the start of a keyspace
    private long _offset;
    private ushort _partition;
    private byte _keyspace;
    private int _collected;
    private bool _isSweeping, _isParked, _hasSkippedYoung;

    /// <summary>Tombstones collected since the start. Read by other threads.</summary>
    public long Collected => Volatile.Read(ref _collectedTotal);

    private long _collectedTotal;

    /// <param name="partition">The partition whose watermark has risen.</param>
    /// <param name="watermark">The watermark now in effect.</param>
    /// <param name="offset">
    /// The log offset at which this replica closed the timestamp. Later records may have arrived too late to be
    /// collected, even if <see cref="YoungTombstones"/> does not list them.
    /// </param>
    public void Begin(ushort partition, ulong watermark, long offset)
    {
        _toSweep[partition] = (watermark, offset);
        _coveredUpTo[partition] = watermark;
    }

    /// <summary>
    /// Returns whether this process has swept, or is about to sweep, up to the watermark, and skipped nothing.
    /// </summary>
    public bool Covers(ushort partition, ulong watermark) => _coveredUpTo.GetValueOrDefault(partition) >= watermark;

    /// <summary>
    /// Cancels a partition's sweep, because the replica's state has changed since the watermark was agreed.
    /// </summary>
    public void Abandon(ushort partition)
    {
        _toSweep.Remove(partition);
        _coveredUpTo.Remove(partition);
        if (_partition == partition)
            _isSweeping = false;
    }

    /// <summary>Called on each tick. A node with many partitions sweeps several small partitions per tick.</summary>
    public void Run()
    {
        int stepsLeft = shard.View.Map!.PartitionLimitMultiplier;
        do
            Step();
        while (--stepsLeft > 0 && _from == 0);
    }

    private void Step()
    {
        if (_isParked || (!_isSweeping && !TryBeginNext()))
            return;
        while (_keyspace < KeyspaceSettings.DataKeyspacesMax && !HasTombstones(_keyspace))
            NextKeyspace();
        if (_keyspace < KeyspaceSettings.DataKeyspacesMax)
            SweepRange();
        else
            End();
    }

    public void Resume(ColdRead? finished)
    {
        _isParked = false;
        _finished = finished;
        if (finished is not null && shard.Store.Cache.Evicts && shard.View.NotMemberError is null)
            // Continue now, because by the next tick a store that evicts keys may have pushed other records of the
            // range out of memory, which would take another disk read.
            Step();
    }

    public void Visit(in RecordView record)
    {
        if ((record.Flags & RecordFlags.Tombstone) == 0 || record.Version.High > _watermark)
            return;
        if (_young.Contains(record.Hash))
        {
            _hasSkippedYoung = true; // ask for a repeat, because peers that got it earlier are collecting it now
            return;
        }
        if (record.EndOffset > _offset)
        {
            // The record was appended after the timestamp was closed. It may be a late arrival, or an old record that
            // compaction has moved, so leave it to the next sweep.
            _coveredUpTo.Remove(_partition);
            return;
        }
        if (!RowView.TryDecode(Version.FromNumber(record.Version), record.Row, out RowView row)
            || !LocalRows.IsTombstone(row))
            return;
        shard.Rows.ApplyFlushWatermark(_keyspace, _partition, ref row, shard.Outbox);
        if (HasRecentClientId(row.RequestIds))
            _hasSkippedYoung = true;
        else if (row.MaxVersion.Stamp <= _watermark)
            _found.Add((record.Key.ToArray(), row.MaxVersion, row.Digest));
    }

    /// <summary>
    /// Whether a client may still repeat a TORC.REQUEST that the tombstone records. Collecting the tombstone before the
    /// configured age would leave that ID only in memory.
    /// </summary>
    private bool HasRecentClientId(ReadOnlySpan<byte> entries)
    {
        long lifetimeMs = Math.Min(InDoubtRequests.ClientIdLifetimeMs, shard.Options.TombstoneAgeMs);
        while (RowRequestIds.TryRead(ref entries, out RowRequestEntry entry))
        {
            bool isRecent = Math.Abs(shard.Now.WallMs - entry.WrittenMs) < lifetimeMs;
            if (isRecent && entry.Id.Node == RequestId.ClientSuppliedNode)
                return true;
        }
        return false;
    }

    private bool TryBeginNext()
    {
        if (_toSweep.Count == 0)
            return false;
        // Use round-robin order, because with eviction the watermarks rise again before all partitions have been swept.
        (_partition, (_watermark, _offset)) = _toSweep.FirstOrDefault(next => next.Key > _partition, _toSweep.First());
        _toSweep.Remove(_partition);
        _isSweeping = true;
        _keyspace = 0;
        _from = 0;
        _collected = 0;
        _hasSkippedYoung = false;
        return true;
    }

    private bool HasTombstones(byte keyspace)
    {
        PartitionCounts counts = shard.Store.Counts(keyspace, _partition);
        return counts.Records > counts.Live;
    }

    private void NextKeyspace()
    {
        _keyspace++;
        _from = 0;
    }

    private void SweepRange()
    {
        _found.Clear();
        shard.Tombstones.YoungTombstones.CopyHashes(_partition, _young);
        ScanOutcome outcome = shard.Store.Scan(
            _keyspace, _partition, _from, RecordsPerTickMax, _finished, this, out ulong end, out ColdRead? cold);
        ColdRead? finished = _finished;
        _finished = null;
        if (outcome == ScanOutcome.Cold)
        {
            _isParked = true;
            shard.Park(this, cold);
            return;
        }
        foreach ((byte[] key, Version version, ulong digest) in _found)
        {
            if (shard.Rows.TryForget(new RecordKey(_keyspace, _partition, key), version, digest, finished, shard.Outbox))
            {
                _collected++;
                continue;
            }
            shard.Tombstones.YoungTombstones.OnRemovalFailed(_partition); // the log may be full
            _coveredUpTo.Remove(_partition);
        }
        _from = end;
        if (end == 0)
            NextKeyspace();
    }

    private void End()
    {
        _isSweeping = false;
        if (!_hasSkippedYoung)
            _repeats.Remove(_partition);
        else if (++CollectionsMarshal.GetValueRefOrAddDefault(_repeats, _partition, out _) <= RepeatsMax)
            _coveredUpTo.Remove(_partition);
        Volatile.Write(ref _collectedTotal, _collectedTotal + _collected);
        if (_collected > 0)
            shard.Emit(new NodeEvent(NodeEventKind.TombstonesCollected, _partition, Count: _collected));
    }
}
