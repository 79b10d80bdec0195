// Keeps a copy of a shard's ConflictLog in its store, so that the list survives a restart. As ordinary records, the
// conflicts are encrypted like all data, and follow their partition when the number of shards changes.
//
// Each conflict is one unreplicated record in the partition of its key. Its name is the conflict's ID, and its row is
//
//   recorded ms i64 | lost value blob | the conflict, as in a ConflictListing
//
// A conflict is found in the middle of a write, when rows of the store are in use, so records are written at the end of
// the turn. Removals come first, which keeps the records within the limits of the list even if the disk falls behind.
// Nothing waits for these records. A replica that crashes may lack its latest ones, but other replicas have them too.

using System.Buffers.Binary;
using Torc.Core.Maps;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.ActiveActive;

internal sealed class ConflictRecords(ShardForActiveActive shard) : IResumable, IScanVisitor
{
    private readonly SortedDictionary<ulong, Conflict> _unsaved = [];
    private readonly Queue<(ulong Id, ushort Partition)> _toRemove = new();
    private readonly List<Conflict> _scanned = [];
    private Wait _wait;

    private enum Wait
    {
        None,
        DiskRead,
        NextTick, // the log had no space
    }

    /// <summary>Returns the stored conflicts. Reads the disk synchronously, because nothing else runs yet.</summary>
    public IEnumerable<Conflict> Load(IDisk disk)
    {
        for (ushort partition = 0; partition < shard.ClusterPartitionCount; partition++)
        {
            ShardRecovery.Scan(shard.Store, disk, KeyspaceSettings.ConflictsId, partition, this);
            foreach (Conflict conflict in _scanned)
                yield return conflict with { Partition = partition };
            _scanned.Clear();
        }
    }

    public void Visit(in RecordView record)
    {
        var from = new ByteReader(record.Row);
        long recordedMs = from.ReadInt64();
        byte[] value = from.ReadBlob().ToArray();
        _scanned.Add(Conflict.Read(ref from) with { RecordedMs = recordedMs, Value = value });
    }

    public void Add(Conflict conflict) => _unsaved[conflict.Id] = conflict;

    public void Remove(Conflict conflict)
    {
        if (!_unsaved.Remove(conflict.Id))
            _toRemove.Enqueue((conflict.Id, conflict.Partition));
    }

    public void OnTick()
    {
        if (_wait == Wait.NextTick)
            _wait = Wait.None;
    }

    public void OnTurnEnding()
    {
        if (_unsaved.Count + _toRemove.Count > 0 && _wait == Wait.None && shard.IsPersistent
            && shard.View.Map?.Level >= ClusterLevel.StoredConflicts)
            Resume(null);
    }

    public void Resume(ColdRead? finished)
    {
        _wait = Wait.None;
        while (_toRemove.TryPeek(out (ulong Id, ushort Partition) old))
        {
            if (!TryWrite(old.Id, old.Partition, null, finished))
                return;
            _toRemove.Dequeue();
        }
        while (_unsaved.Values.FirstOrDefault() is { } next && TryWrite(next.Id, next.Partition, next, finished))
            _unsaved.Remove(next.Id);
    }

    /// <summary>Stores a conflict, or removes the record if the conflict is null. Returns false if it waits.</summary>
    private bool TryWrite(ulong id, ushort partition, Conflict? conflict, ColdRead? finished)
    {
        Span<byte> name = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(name, id);
        var key = new RecordKey(KeyspaceSettings.ConflictsId, partition, name);
        if (shard.Store.Find(key, finished, out _, out ColdRead? cold) == FindOutcome.Cold)
        {
            _wait = Wait.DiskRead;
            shard.Park(this, cold);
        }
        else if ((conflict is null ? shard.Store.Forget(key) : Put(key, conflict)) != PutOutcome.Done)
        {
            _wait = Wait.NextTick;
        }
        return _wait == Wait.None;
    }

    private PutOutcome Put(in RecordKey key, Conflict conflict)
    {
        using var row = new ByteWriter();
        row.WriteInt64(conflict.RecordedMs);
        row.WriteBlob(conflict.Value);
        conflict.Write(row);
        return shard.Store.Put(key, RecordFlags.None, Unsigned128.One, row.Written);
    }
}
