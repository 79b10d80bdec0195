// The tombstone GC watermark of each of a shard's partitions (docs/internals/tombstones.md).
//
// Whatever this replica does not have at or below the watermark is deleted. So tombstones of that age can be collected
// (TombstoneSweep), and a write of that age to a key without a record is rejected (LocalRows). A fixed grace period
// would make this depend on time; instead the nodes agree on the watermark (WatermarkOperation).
//
// ReplicaWatermark has the rules for changing it. This class logs each change before any node acts on it:
//
//   record  | format u8 | floor u64 | held u64 | closed u64 |
//   in the local keyspace, named "garbage-floor" followed by the partition as a u16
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

namespace Torc.Node.Replication.Repair;

internal sealed class GcWatermarks
{
    private const byte FormatVersion = 1;
    private const int RecordBytes = 25;
    private static readonly byte[] NamePrefix = "garbage-floor"u8.ToArray();

    private readonly ShardStore _store;
    private readonly ReplicaWatermark[] _watermarks;
    private readonly ulong[] _inEffect; // looked at for each change of a key without a record
    private readonly bool[] _differsFromLog;
    // Of records that are on disk only; null while under way.
    private readonly Dictionary<int, ColdRead?> _coldReads = [];

    private GcWatermarks(ShardStore store, int partitionCount)
    {
        _store = store;
        _watermarks = new ReplicaWatermark[partitionCount];
        _inEffect = new ulong[partitionCount];
        _differsFromLog = new bool[partitionCount];
    }

    public ReplicaWatermark Of(int partition) => partition < _watermarks.Length ? _watermarks[partition] : default;

    /// <summary>What is not held at or below this stamp is deleted; 0: nothing is known.</summary>
    public ulong InEffect(int partition) => partition < _inEffect.Length ? _inEffect[partition] : 0;

    /// <summary>The log offset after the last floor that came into force: a refusal tells of it.</summary>
    public long EndOffset { get; private set; }

    /// <summary>
    /// A copy that is being rebuilt uses its peers' floor already: until another one is set or met, it refuses what
    /// they refuse. Otherwise a late write could revive a key that they have deleted and forgotten, in a range that was
    /// compared already. This needs no record: after a restart the copy is compared from the beginning.
    /// </summary>
    public void ObservePeer(int partition, ulong floor) => _inEffect[partition] = Math.Max(_watermarks[partition].Floor, floor);

    /// <summary>The delete that stands for every one that was collected under a floor.</summary>
    public static Version VersionOf(ulong stamp) => new(stamp, ulong.MaxValue);

    /// <summary>Reads what earlier runs left, synchronously; nothing else runs yet.</summary>
    public static GcWatermarks Open(ShardStore store, IDisk disk, HybridClock clock, SyncState completeness)
    {
        var floors = new GcWatermarks(store, completeness.Flags.Length);
        floors.Load(disk, clock, completeness);
        return floors;
    }

    /// <summary>The number of records that <see cref="Open"/> has read.</summary>
    public int LoadedRecords { get; private set; }

    public static void Write(LogBuilder log, int partition, ReplicaWatermark watermark) => log.AddOwn(
        KeyOf(partition, stackalloc byte[NamePrefix.Length + 2]), Encode(watermark, stackalloc byte[RecordBytes]));

    private void Load(IDisk disk, HybridClock clock, SyncState completeness)
    {
        for (int partition = 0; partition < _watermarks.Length; partition++)
        {
            FindOutcome outcome = Find(disk, partition, out ReplicaWatermark floor);
            LoadedRecords += outcome == FindOutcome.Found ? 1 : 0;
            if (outcome == FindOutcome.Damaged)
                completeness.Set(partition, false);
            Set(partition, floor);
            if (!completeness.IsInSync(partition) && completeness.LacksOnlyLogTail(partition))
                OnIncomplete(partition);
            else if (!completeness.IsInSync(partition))
                OnUnknown(partition);
            clock.Observe(VersionOf(Math.Max(floor.Closed, floor.Proven)));
        }
        EndOffset = _store.AppendedOffset;
    }

    /// <summary>
    /// Puts it into the log, then into force. False: the log takes nothing at the moment, nothing has changed.
    /// </summary>
    public bool TrySave(Shard shard, int partition, in ReplicaWatermark floor)
    {
        if (floor == _watermarks[partition] && !_differsFromLog[partition])
            return true;
        if (_coldReads.Remove(partition, out ColdRead? finished) && finished is null)
        {
            _coldReads.Add(partition, null);
            return false;
        }
        Span<byte> name = stackalloc byte[NamePrefix.Length + 2];
        RecordKey key = KeyOf(partition, name);
        // The store wants a key found before it is put.
        FindOutcome found = _store.Find(key, finished, out _, out ColdRead? cold);
        if (found == FindOutcome.Cold)
        {
            _coldReads.Add(partition, null);
            shard.Park(new Waiting(this, partition), cold);
            return false;
        }
        if (_store.PutOwn(key, Encode(floor, stackalloc byte[RecordBytes])) != PutOutcome.Done)
            return false;
        EndOffset = _store.AppendedOffset;
        shard.Outbox.Observe(EndOffset);
        Set(partition, floor);
        _differsFromLog[partition] = false;
        return true;
    }

    /// <summary>
    /// The copy counts no longer. That needs no record: a start that finds the copy incomplete comes to the same, and a
    /// new record is written before the copy is complete again.
    /// </summary>
    public void OnIncomplete(int partition) => Forget(partition, _watermarks[partition].BecameIncomplete());

    /// <summary>
    /// The partition is not this node's, or it is a newcomer to it, or damage was met. The same holds of its record.
    /// </summary>
    public void OnUnknown(int partition) => Forget(partition, _watermarks[partition].BecameUnknown());

    /// <summary>
    /// The copy was completed, by exchanges that met these floors: its own floor is put into the log before it counts
    /// again. False: not now.
    /// </summary>
    public bool TryComplete(Shard shard, int partition, ulong floorMet, ulong provenMet)
    {
        ReplicaWatermark floor = _watermarks[partition].BecameComplete(floorMet, provenMet);
        if (!TrySave(shard, partition, floor))
            return false;
        shard.Clock.Observe(VersionOf(floor.Closed));
        shard.Replicas.Fence.Recall((ushort)partition);
        return true;
    }

    private void Forget(int partition, in ReplicaWatermark floor)
    {
        _differsFromLog[partition] |= floor != _watermarks[partition];
        Set(partition, floor);
    }

    private void Set(int partition, in ReplicaWatermark floor)
    {
        _watermarks[partition] = floor;
        _inEffect[partition] = floor.Floor;
    }

    private FindOutcome Find(IDisk disk, int partition, out ReplicaWatermark floor)
    {
        floor = default;
        Span<byte> name = stackalloc byte[NamePrefix.Length + 2];
        RecordKey key = KeyOf(partition, name);
        FindOutcome outcome = ShardRecovery.Find(_store, disk, key, out RecordView record, out _);
        if (outcome != FindOutcome.Found)
            return outcome;
        ReadOnlySpan<byte> row = record.Row;
        if (row.Length != RecordBytes || row[0] != FormatVersion)
            return FindOutcome.Damaged;
        floor = new ReplicaWatermark(
            BinaryPrimitives.ReadUInt64LittleEndian(row[1..]), BinaryPrimitives.ReadUInt64LittleEndian(row[9..]), BinaryPrimitives.ReadUInt64LittleEndian(row[17..]));
        return outcome;
    }

    private static Span<byte> Encode(ReplicaWatermark floor, Span<byte> row)
    {
        row[0] = FormatVersion;
        BinaryPrimitives.WriteUInt64LittleEndian(row[1..], floor.Floor);
        BinaryPrimitives.WriteUInt64LittleEndian(row[9..], floor.Held);
        BinaryPrimitives.WriteUInt64LittleEndian(row[17..], floor.Closed);
        return row;
    }

    private static RecordKey KeyOf(int partition, Span<byte> name)
    {
        NamePrefix.CopyTo(name);
        BinaryPrimitives.WriteUInt16LittleEndian(name[NamePrefix.Length..], (ushort)partition);
        return new RecordKey(KeyspaceSettings.LocalId, 0, name);
    }

    /// <summary>Whoever wanted to save it tries again.</summary>
    private sealed class Waiting(GcWatermarks floors, int partition) : IResumable
    {
        public void Resume(ColdRead? finished)
        {
            if (finished is null)
                floors._coldReads.Remove(partition);
            else
                floors._coldReads[partition] = finished;
        }
    }
}
