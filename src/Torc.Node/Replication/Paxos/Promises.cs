// The promises that this replica has made to read-modify-writes: to accept nothing older for their key. The coordinator
// (ReadModifyWriteOperation) and its peers (ReplicaRequests) give them, and LocalRows enforces them.
//
// A read-modify-write reads a quorum and then writes. In between, a plain write or another coordinator could reach the
// same replicas with an older timestamp. That write would be acknowledged, and then overwritten by a command that never
// saw it. So the read carries the timestamp of the coming write, and a replica that answers accepts nothing older,
// whether it arrives as a write, a hint or a repair. Only a replica that is still catching up, and so counts toward no
// quorum, may store an older row, which bypasses the promise (PromisedRows).
//
// A promise ends when a version at least as new is stored. If its command wrote nothing or its coordinator died, the
// promise expires after a while, which is safe because no operation continues past its deadline. The command's row may
// still be on some replica and surface later, so no read-modify-write is accepted below an expired promise
// (ExpiredPromises), not even through repair (ExpiredPromiseFence).
//
// Promises are not logged one by one. The log holds a single timestamp above all of them (the reservation), which is
// written ahead of need so that few promises have to wait for the disk:
//
//   record  | format u8 | stamp u64 |     in the local keyspace, named "promised"

using System.Buffers.Binary;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;
using Torc.Storage.Copying;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Paxos;

/// <summary>The result of asking for a promise.</summary>
internal enum PromiseOutcome
{
    Given,

    /// <summary>A newer timestamp has been promised.</summary>
    Preempted,

    /// <summary>The key is locked, or the record that bounds all promises has to wait for storage.</summary>
    Waits,
}

internal sealed class Promises : IResumable
{
    private const byte FormatVersion = 1;
    private const int RecordBytes = 9;
    private const ulong ReservationAheadMs = 200;
    private static readonly byte[] RecordName = "promised"u8.ToArray();

    private readonly ShardStore _store;
    private readonly KeyLocks _locks;
    private readonly long _lifeMicros;
    // Two generations: OnTick expires the older one. Indexed by DbKeyHashOf, so colliding keys share a
    // promise.
    private Dictionary<ulong, Version> _recent = [], _older = [];
    private readonly Dictionary<ulong, Version> _pinned = []; // promises that do not expire
    private readonly Dictionary<ulong, Bypass> _bypassed = []; // promises below which a catch-up stored a row
    private readonly ExpiredPromises _expired = new();
    private (ulong Gate, Version Promised) _last; // always agrees with _recent and _older
    private ColdRead? _finished; // the disk read of the reservation record
    private long _rotatedMicros;
    private ulong _reserved; // the timestamp in the reservation record
    private Version _restartBound, _newest;
    private long _restartBoundUntilMicros;

    /// <summary>Loads the bound on the promises from before the restart.</summary>
    /// <param name="store">The shard's store.</param>
    /// <param name="disk">The shard's disk, which is read synchronously.</param>
    /// <param name="options">The node's options.</param>
    /// <param name="locks">The transaction locks, because a locked key cannot be promised.</param>
    public Promises(ShardStore store, IDisk disk, NodeOptions options, KeyLocks locks)
    {
        _store = store;
        _locks = locks;
        _lifeMicros = (2L * options.OperationTimeoutMs + options.ForwardTimeoutMs + options.PeerSilenceMs) * Instant.MicrosPerMs;
        _restartBoundUntilMicros = long.MaxValue;
        _restartBound = _expired.OfEarlierRuns = ReadBound(store, disk);
    }

    /// <summary>Reads a log's upper bound on all promises, synchronously.</summary>
    public static Version ReadBound(ShardStore store, IDisk disk) =>
        ShardRecovery.Find(store, disk, Key, out RecordView record, out _) == FindOutcome.Found
        && record.Row is [FormatVersion, ..] and { Length: RecordBytes }
            ? new Version(BinaryPrimitives.ReadUInt64LittleEndian(record.Row[1..]), 0)
            : Version.None;

    public static void WriteBound(LogBuilder log, ulong stamp) =>
        log.AddMetadata(Key, Encode(stamp, stackalloc byte[RecordBytes]));

    /// <summary>
    /// The log offset after the reservation record. A message that reveals a promise must wait for it.
    /// </summary>
    public long EndOffset { get; private set; }

    /// <summary>The time within which a promise expires: two generations, and a third for late ticks.</summary>
    public long LifetimeMicrosMax => 3 * _lifeMicros;

    public int Count => _recent.Count + _older.Count + _pinned.Count;

    public bool IsEmpty => _recent.Count == 0 && _older.Count == 0 && _pinned.Count == 0;

    /// <summary>The key's current promise, below which nothing is accepted.</summary>
    public Version Of(in RecordKey key)
    {
        if (IsEmpty)
            return Version.None;
        ulong dbKeyHash = DbKeyHashOf(key);
        return _pinned.Count == 0 ? Unpinned(dbKeyHash) : Version.Max(Unpinned(dbKeyHash), _pinned.GetValueOrDefault(dbKeyHash));
    }

    /// <summary>
    /// Returns the key's expiring promise. A write looks it up several times, so the last result is cached.
    /// </summary>
    private Version Unpinned(ulong dbKeyHash)
    {
        if (_last.Gate == dbKeyHash)
            return _last.Promised;
        if (!_recent.TryGetValue(dbKeyHash, out Version promised) && _older.Count > 0)
            _older.TryGetValue(dbKeyHash, out promised);
        _last = (dbKeyHash, promised);
        return promised;
    }

    private void Set(ulong dbKeyHash, Version promised)
    {
        _recent[dbKeyHash] = promised;
        _last = (dbKeyHash, promised);
    }

    /// <summary>
    /// Promises at or above this timestamp protect their key from eviction, because their command may still be running.
    /// Null unless eviction is enabled.
    /// </summary>
    public ulong? ProtectsValuesFrom { get; set; }

    /// <summary>
    /// Whether the value must not be evicted, because a command may be about to build on it. Older promises belong to
    /// commands that wrote nothing.
    /// </summary>
    public bool ProtectsValueOf(in RecordKey key) =>
        !IsEmpty && ProtectsValuesFrom is { } from && (_pinned.ContainsKey(DbKeyHashOf(key)) || Of(key).Stamp >= from);

    /// <summary>
    /// Gives a promise that does not expire, for a key of an unfinished transaction. The caller must have logged that
    /// transaction, because the promise itself is not persisted.
    /// </summary>
    public void Pin(ulong dbKeyHash, Version stamp) => _pinned[dbKeyHash] = stamp;

    public bool IsPinned(ulong dbKeyHash) => _pinned.ContainsKey(dbKeyHash);

    public void Unpin(ulong dbKeyHash) => _pinned.Remove(dbKeyHash);

    /// <summary>
    /// For a while after a restart, a version above all earlier promises. It applies to writes that a client waits for,
    /// and not to repairs, whose data was acknowledged earlier.
    /// </summary>
    public Version RestartBound => _restartBound;

    /// <summary>
    /// The lowest version that a read-modify-write of the key may have. A current promise is above the key's expired
    /// ones.
    /// </summary>
    public Version MinUpdateVersion(in RecordKey key) => Version.Max(
        Of(key) is { IsNone: false } promised ? promised : _expired.OfKey(DbKeyHashOf(key)),
        _expired.Of(key.Partition));

    /// <summary>An upper bound on the key's promises that are no longer tracked individually.</summary>
    public Version ExpiredBound(in RecordKey key) =>
        Version.Max(_expired.OfKey(DbKeyHashOf(key)), _expired.Of(key.Partition));

    /// <summary>
    /// Whether a version could be promised without overriding another promise that is newer than the basis, the version
    /// of the row that the command has read.
    /// </summary>
    public bool IsFree(in RecordKey key, Version basis, Version version) =>
        (Of(key) <= basis || Of(key) == version) && ExpiredBound(key) <= version;

    /// <summary>Takes back a promise that replaced no other, and under which nothing was or will be written.</summary>
    public void Withdraw(ulong dbKeyHash, Version stamp)
    {
        if (Unpinned(dbKeyHash) == stamp)
            Forget(dbKeyHash);
    }

    /// <summary>An upper bound on every promise that this replica has given or inherited for the partition.</summary>
    public Version Highest(ushort partition) => Version.Max(_newest, _expired.Of(partition));

    /// <summary>
    /// Adopts the promises of the replica that this one is catching up from, because it may take a lost replica's place
    /// in a quorum. Returns false if it must wait for a disk read or for log space.
    /// </summary>
    public bool TryInherit(ushort partition, Version promised, out ColdRead? cold)
    {
        cold = null;
        if (promised <= _expired.Of(partition))
            return true;
        if (promised.Stamp >= _reserved && !TryReserve(promised.Stamp, _finished, out cold))
            return false;
        _finished = null;
        _expired.Inherit(partition, promised);
        return true;
    }

    public void Resume(ColdRead? finished) => _finished = finished;

    /// <summary>An upper bound on all current promises, for any key.</summary>
    public Version Newest => IsEmpty ? _restartBound : Version.Max(_newest, _restartBound);

    public PromiseOutcome Give(in RecordKey key, Version stamp, ColdRead? finished, Outbox outbox, out ColdRead? cold)
    {
        cold = null;
        if (MinUpdateVersion(key) > stamp)
            return PromiseOutcome.Preempted;
        if (_locks.Blocks(key) || (stamp.Stamp >= _reserved && !TryReserve(stamp.Stamp, finished, out cold)))
            return PromiseOutcome.Waits;
        outbox.RequireDurable(EndOffset);
        ulong dbKeyHash = DbKeyHashOf(key);
        if (_older.Count > 0)
            _older.Remove(dbKeyHash);
        Set(dbKeyHash, stamp);
        _newest = Version.Max(_newest, stamp);
        return PromiseOutcome.Given;
    }

    /// <summary>
    /// Sets the key's promise aside so that an older row can be stored. Call <see cref="Reinstate"/> right after that.
    /// Returns false for a pinned promise, because its transaction has logged a diff against the current row, which
    /// must therefore not change.
    /// </summary>
    public bool TrySuspend(in RecordKey key, out Version promised)
    {
        ulong dbKeyHash = DbKeyHashOf(key);
        promised = Version.None;
        return !_pinned.ContainsKey(dbKeyHash) && TryRemove(dbKeyHash, out promised);
    }

    public void Reinstate(in RecordKey key, Version promised, bool wasBypassed)
    {
        ulong dbKeyHash = DbKeyHashOf(key);
        Set(dbKeyHash, promised);
        if (wasBypassed)
            _bypassed[dbKeyHash] = new Bypass(key.Partition);
    }

    /// <summary>Whether a row of the partition was stored below a promise whose operation may still write.</summary>
    public bool IsAnyBypassed(ushort partition) => _bypassed.Values.Any(bypass => bypass.Partition == partition);

    /// <summary>Ends the key's promise if the stored version has reached it.</summary>
    public void OnWritten(in RecordKey key, Version version)
    {
        if (!IsEmpty && Of(key) is { IsNone: false } promised && promised <= version)
            Forget(DbKeyHashOf(key));
    }

    public void OnTick(Instant now)
    {
        foreach ((ulong dbKeyHash, Bypass bypass) in _bypassed)
        {
            bypass.UntilMicros ??= now.MonotonicMicros + _lifeMicros;
            if (now.MonotonicMicros > bypass.UntilMicros)
                _bypassed.Remove(dbKeyHash);
        }
        if (!_restartBound.IsNone)
        {
            if (_restartBoundUntilMicros == long.MaxValue)
                _restartBoundUntilMicros = now.MonotonicMicros + _lifeMicros;
            else if (now.MonotonicMicros > _restartBoundUntilMicros)
                _restartBound = Version.None;
        }
        if (now.MonotonicMicros - _rotatedMicros < _lifeMicros)
            return;
        _rotatedMicros = now.MonotonicMicros;
        foreach ((ulong dbKeyHash, Version promised) in _older)
            _expired.Add(dbKeyHash, promised);
        (_older, _recent) = (_recent, _older);
        _recent.Clear();
        _last.Promised = _older.GetValueOrDefault(_last.Gate);
    }

    private bool TryRemove(ulong dbKeyHash, out Version promised)
    {
        _last = (dbKeyHash, Version.None);
        return _recent.Remove(dbKeyHash, out promised) || _older.Remove(dbKeyHash, out promised);
    }

    private void Forget(ulong dbKeyHash)
    {
        TryRemove(dbKeyHash, out _);
        if (_bypassed.Count > 0)
            _bypassed.Remove(dbKeyHash);
    }

    private bool TryReserve(ulong stamp, ColdRead? finished, out ColdRead? cold)
    {
        // The store requires a Find before a Put.
        if (_store.Find(Key, finished, out _, out cold) == FindOutcome.Cold)
            return false;
        ulong reserved = Math.Max(stamp, _expired.OfEarlierRuns.Stamp) + (ReservationAheadMs << Version.CounterBits);
        if (_store.PutMetadata(Key, Encode(reserved, stackalloc byte[RecordBytes])) != PutOutcome.Done)
            return false;
        _reserved = reserved;
        EndOffset = _store.AppendedOffset;
        return true;
    }

    private static Span<byte> Encode(ulong stamp, Span<byte> row)
    {
        row[0] = FormatVersion;
        BinaryPrimitives.WriteUInt64LittleEndian(row[1..], stamp);
        return row;
    }

    public static RecordKey Key => new(KeyspaceSettings.LocalId, 0, RecordName);

    /// <summary>Returns the hash of a key and its keyspace, which indexes per-key state.</summary>
    internal static ulong DbKeyHashOf(in RecordKey key) => Request.DbKeyHashOf(key.Keyspace, key.Hash);

    private sealed class Bypass(ushort partition)
    {
        public ushort Partition => partition;

        /// <summary>When the bypassed promise has expired for certain; null until the next tick.</summary>
        public long? UntilMicros { get; set; }
    }
}
