// The tombstone GC watermark of each of a shard's partitions (docs/internals/tombstones.md).
//
// Any data at or below the watermark that this replica does not have counts as deleted. So tombstones of that age can
// be collected (TombstoneCollector), and a write of that age to a key without a record is rejected (LocalRows). A fixed
// grace period would make this depend on time; instead the nodes agree on the watermark (WatermarkOperation).
//
// ReplicaWatermark has the rules for changing it. This class logs each change before any node acts on it:
//
//   record  | format u8 | watermark u64 | merged u64 | closed u64 |
//   in the local keyspace, named "garbage-floor" followed by the partition as a u16
//
// The watermark in effect is also called the floor. The last two fields are the steps toward a new watermark. The node
// issues no more timestamps up to "closed", and has merged all other replicas' data up to "merged".
//
// An unreadable record takes the replica out of sync. Catching up then adopts the other replicas' watermark, and drops
// the data that they have deleted.

using System.Buffers.Binary;
using Torc.Core.Clocks;
using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Storage.Copying;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.TombstoneGc;

internal sealed class GcWatermarks
{
    private const byte FormatVersion = 1;
    private const int RecordBytes = 25;
    private static readonly byte[] NamePrefix = "garbage-floor"u8.ToArray();

    private readonly ShardStore _store;
    private readonly ReplicaWatermark[] _watermarks;
    private readonly ulong[] _inEffect; // read by every write to a key without a record
    private readonly ulong[] _highestProven;
    private readonly bool[] _differsFromLog;
    // The disk reads of watermark records, by partition. A null value means that the read is in progress.
    private readonly Dictionary<int, ColdRead?> _coldReads = [];

    private GcWatermarks(ShardStore store, int partitionCount)
    {
        _store = store;
        _watermarks = new ReplicaWatermark[partitionCount];
        _inEffect = new ulong[partitionCount];
        _highestProven = new ulong[partitionCount];
        _differsFromLog = new bool[partitionCount];
    }

    public ReplicaWatermark Of(int partition) => partition < _watermarks.Length ? _watermarks[partition] : default;

    /// <summary>Returns the partition's effective GC watermark, or 0 if there is none.</summary>
    public ulong InEffect(int partition) => partition < _inEffect.Length ? _inEffect[partition] : 0;

    /// <summary>
    /// Returns the highest <see cref="ReplicaWatermark.ProvenLiveUpTo"/> since the log was loaded. It stays
    /// when the replica falls out of sync, because other replicas may still rely on its Hold step.
    /// </summary>
    public ulong HighestProven(int partition) => _highestProven[partition];

    /// <summary>
    /// The log offset after the latest watermark record. A reply that reveals a watermark must wait until this offset
    /// is durable.
    /// </summary>
    public long EndOffset { get; private set; }

    /// <summary>
    /// Temporarily applies the peers' watermark to a replica that is catching up, that is, comparing its key ranges
    /// with theirs. Otherwise a delayed write to a range that was already compared could resurrect a key whose
    /// tombstone the peers have collected. This is not logged, because after a restart the comparison starts over.
    /// </summary>
    public void ObservePeer(int partition, ulong watermark) =>
        _inEffect[partition] = Math.Max(_watermarks[partition].GcWatermark, watermark);

    /// <summary>
    /// Returns the version of the implicit delete that replaces all tombstones collected under a watermark.
    /// </summary>
    public static Version VersionOf(ulong stamp) => new(stamp, ulong.MaxValue);

    /// <summary>Returns whether a version is that of a watermark (<see cref="VersionOf"/>), not of a write.</summary>
    public static bool IsImplicitDelete(Version version) => version == VersionOf(version.Stamp);

    /// <summary>
    /// Returns whether a tombstone is collected only under a watermark that has passed its arrival. A watermark then
    /// cannot hide anything that happened after its own time. Caches and older releases go by the version alone.
    /// </summary>
    public static bool FollowsArrivals(ClusterMap? map, NodeOptions options) =>
        map?.Level >= ClusterLevel.WatermarksWithoutAbsentNodes && options.Eviction == EvictionPolicy.None;

    /// <summary>Loads the watermarks from the log. It reads the disk synchronously, during startup.</summary>
    public static GcWatermarks Open(ShardStore store, IDisk disk, HybridClock clock, SyncState syncState)
    {
        var watermarks = new GcWatermarks(store, syncState.Flags.Length);
        watermarks.Load(disk, clock, syncState);
        return watermarks;
    }

    /// <summary>The number of records that <see cref="Open"/> has read.</summary>
    public int LoadedRecords { get; private set; }

    public static void Write(LogBuilder log, int partition, ReplicaWatermark watermark) => log.AddMetadata(
        KeyOf(partition, stackalloc byte[NamePrefix.Length + 2]), Encode(watermark, stackalloc byte[RecordBytes]));

    private void Load(IDisk disk, HybridClock clock, SyncState syncState)
    {
        for (int partition = 0; partition < _watermarks.Length; partition++)
        {
            FindOutcome outcome = Find(disk, partition, out ReplicaWatermark watermark);
            LoadedRecords += outcome == FindOutcome.Found ? 1 : 0;
            if (outcome == FindOutcome.Damaged)
                syncState.SetInSync(partition, false);
            Set(partition, watermark);
            if (!syncState.IsInSync(partition) && syncState.LacksOnlyLogTail(partition))
                OnOutOfSync(partition);
            else if (!syncState.IsInSync(partition))
                Invalidate(partition);
            clock.Observe(VersionOf(Math.Max(watermark.ClosedUpTo, watermark.ProvenLiveUpTo)));
        }
        EndOffset = _store.AppendedOffset;
    }

    /// <summary>
    /// Logs a watermark and then puts it into effect. Returns false, with nothing changed, if storage is not ready.
    /// </summary>
    public bool TrySave(ShardCore shard, int partition, in ReplicaWatermark watermark)
    {
        if (watermark == _watermarks[partition] && !_differsFromLog[partition])
            return true;
        if (_coldReads.Remove(partition, out ColdRead? finished) && finished is null)
        {
            _coldReads.Add(partition, null);
            return false;
        }
        Span<byte> name = stackalloc byte[NamePrefix.Length + 2];
        RecordKey key = KeyOf(partition, name);
        // The store requires a Find of the key before a Put.
        FindOutcome found = _store.Find(key, finished, out _, out ColdRead? cold);
        if (found == FindOutcome.Cold)
        {
            _coldReads.Add(partition, null);
            shard.Park(new WatermarkRecordRead(this, partition), cold);
            return false;
        }
        if (_store.PutMetadata(key, Encode(watermark, stackalloc byte[RecordBytes])) != PutOutcome.Done)
            return false;
        EndOffset = _store.AppendedOffset;
        shard.Outbox.RequireDurable(EndOffset);
        Set(partition, watermark);
        _differsFromLog[partition] = false;
        return true;
    }

    /// <summary>
    /// Called when the replica falls out of sync. This is not logged, because a restart that finds the replica out of
    /// sync reaches the same state, and a new record is written before it is in sync again.
    /// </summary>
    public void OnOutOfSync(int partition) => SetUnlogged(partition, _watermarks[partition].FellOutOfSync());

    /// <summary>
    /// Clears the watermark of a partition that has left this node, is new to it, or has a damaged record. As in
    /// <see cref="OnOutOfSync"/>, this is not logged.
    /// </summary>
    public void Invalidate(int partition) => SetUnlogged(partition, _watermarks[partition].ResetAfterDataLoss());

    /// <summary>
    /// Adopts and logs the peers' watermarks at the end of a catch-up, before the replica is declared in sync.
    /// <paramref name="peerProven"/> is the timestamp up to which the peers had merged all replicas' data, including
    /// deletes. Returns false if the caller must try again later.
    /// </summary>
    public bool TryAdoptFromPeers(ShardForTombstoneGc shard, int partition, ulong peerWatermark, ulong peerProven)
    {
        ReplicaWatermark watermark = _watermarks[partition].CaughtUp(peerWatermark, peerProven);
        if (!TrySave(shard, partition, watermark))
            return false;
        shard.Clock.Observe(VersionOf(watermark.ClosedUpTo));
        // If the watermark was agreed without failed nodes, their old writes must be rejected here too.
        shard.ReplicaRequests.GcFence.Restore((ushort)partition);
        return true;
    }

    private void SetUnlogged(int partition, in ReplicaWatermark watermark)
    {
        _differsFromLog[partition] |= watermark != _watermarks[partition];
        Set(partition, watermark);
    }

    private void Set(int partition, in ReplicaWatermark watermark)
    {
        _watermarks[partition] = watermark;
        _inEffect[partition] = watermark.GcWatermark;
        _highestProven[partition] = Math.Max(_highestProven[partition], watermark.ProvenLiveUpTo);
    }

    private FindOutcome Find(IDisk disk, int partition, out ReplicaWatermark watermark)
    {
        watermark = default;
        Span<byte> name = stackalloc byte[NamePrefix.Length + 2];
        RecordKey key = KeyOf(partition, name);
        FindOutcome outcome = ShardRecovery.Find(_store, disk, key, out RecordView record, out _);
        if (outcome != FindOutcome.Found)
            return outcome;
        ReadOnlySpan<byte> row = record.Row;
        if (row.Length != RecordBytes || row[0] != FormatVersion)
            return FindOutcome.Damaged;
        watermark = new ReplicaWatermark(
            BinaryPrimitives.ReadUInt64LittleEndian(row[1..]),
            BinaryPrimitives.ReadUInt64LittleEndian(row[9..]),
            BinaryPrimitives.ReadUInt64LittleEndian(row[17..]));
        return outcome;
    }

    private static Span<byte> Encode(ReplicaWatermark watermark, Span<byte> row)
    {
        row[0] = FormatVersion;
        BinaryPrimitives.WriteUInt64LittleEndian(row[1..], watermark.GcWatermark);
        BinaryPrimitives.WriteUInt64LittleEndian(row[9..], watermark.MergedUpTo);
        BinaryPrimitives.WriteUInt64LittleEndian(row[17..], watermark.ClosedUpTo);
        return row;
    }

    private static RecordKey KeyOf(int partition, Span<byte> name)
    {
        NamePrefix.CopyTo(name);
        BinaryPrimitives.WriteUInt16LittleEndian(name[NamePrefix.Length..], (ushort)partition);
        return new RecordKey(KeyspaceSettings.LocalId, 0, name);
    }

    /// <summary>Keeps the result of a disk read until the caller retries <see cref="TrySave"/>.</summary>
    private sealed class WatermarkRecordRead(GcWatermarks watermarks, int partition) : IResumable
    {
        public void Resume(ColdRead? finished)
        {
            if (finished is null)
                watermarks._coldReads.Remove(partition);
            else
                watermarks._coldReads[partition] = finished;
        }
    }
}
