using System.Buffers.Binary;
using Torc.Core.Maps;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Storage.Copying;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// Logs this shard's prepared parts of write batches, so that their locks and rows survive a restart. Each part is a
/// record of the local keyspace. Its key is "prepared" and a u16 slot number, and its value is <c>format u8 |
/// </c><see cref="PrepareMessage"/>. A part is the share of a batch that goes to one shard.
/// </summary>
internal sealed class PreparedLog(ShardStore store, bool isPersistent)
{
    public const int NoSlot = -1;

    private const byte FormatVersion = 1;
    private const int SlotsMax = 4096, NameBytes = 10, RetainedBytesMax = 256 << 10;

    private readonly Stack<int> _free = new();
    private readonly ByteWriter _record = new();
    private BatchId _lastSplitBatch; // the last batch with several parts here whose total size was checked
    private int _used;

    /// <summary>Reads a log's unresolved parts from disk, synchronously. A part is null if it is corrupt.</summary>
    public static List<(int Slot, PrepareMessage? Part)> Read(ShardStore store, IDisk disk)
    {
        List<(int, PrepareMessage?)> parts = [];
        Span<byte> name = stackalloc byte[NameBytes];
        for (int slot = 0; slot < SlotsMax && store.Counts(KeyspaceSettings.LocalId, 0).Records > 0; slot++)
        {
            FindOutcome found = ShardRecovery.Find(store, disk, KeyOf(slot, name), out RecordView record, out _);
            if (found == FindOutcome.NotFound)
                continue;
            bool isReadable = found == FindOutcome.Found && record.Row is [FormatVersion, ..];
            parts.Add((slot, isReadable ? PrepareMessage.Read(record.Row[1..]) : null));
        }
        return parts;
    }

    public static void Write(LogBuilder log, PrepareMessage[] parts)
    {
        if (parts.Length > SlotsMax)
            throw new CopyRefusedException($"one shard would have {parts.Length} prepared transactions");
        Span<byte> name = stackalloc byte[NameBytes];
        for (int slot = 0; slot < parts.Length; slot++)
        {
            using var record = new ByteWriter();
            record.WriteByte(FormatVersion);
            parts[slot].Write(record);
            log.AddMetadata(KeyOf(slot, name), record.Written);
        }
    }

    /// <summary>Marks a slot from <see cref="Read"/> as used. Call it in ascending order.</summary>
    public void Occupy(int slot)
    {
        while (_used < slot)
            _free.Push(_used++);
        _used++;
    }

    /// <summary>Logs a part, provided that there is also room for its rows.</summary>
    public ApplyOutcome Add(PrepareMessage part, in SpaceNeed need, ColdRead? read, out int slot, out ColdRead? cold)
    {
        slot = NoSlot;
        cold = null;
        _record.ClearAndTrim(RetainedBytesMax);
        if (isPersistent)
        {
            _record.WriteByte(FormatVersion);
            part.Write(_record);
        }
        // The first part checks that the others fit too, so that a batch that is too large does not fill the disk.
        bool isFirst = part.OtherPartsBytes > 0 && isPersistent && part.Batch != _lastSplitBatch;
        // The other parts count twice, because each is logged once when prepared and again when applied.
        long bytes = need.Bytes + _record.Length + (isFirst ? 2L * part.OtherPartsBytes : 0);
        PutOutcome outcome =
            store.ReservedSpace.Admit(bytes, grows: !need.MayUseReserve, need.AddsKey, need.Shrinks, need.Delivers);
        if (isFirst && outcome == PutOutcome.Done)
            _lastSplitBatch = part.Batch;
        if (outcome != PutOutcome.Done || !isPersistent)
            return ApplyOutcomes.Of(outcome);
        if (_free.Count == 0 && _used < SlotsMax)
            _free.Push(_used++);
        if (_free.Count == 0)
            return ApplyOutcome.Stalled;
        RecordKey key = KeyOf(_free.Peek(), stackalloc byte[NameBytes]);
        if (store.Find(key, read, out _, out cold) == FindOutcome.Cold)
            return ApplyOutcome.Cold;
        store.ReservedSpace.IsUsingReservation = true;
        outcome = store.Put(key, RecordFlags.None, Unsigned128.One, _record.Written);
        store.ReservedSpace.IsUsingReservation = false;
        slot = outcome == PutOutcome.Done ? _free.Pop() : NoSlot;
        return ApplyOutcomes.Of(outcome);
    }

    /// <summary>Returns false if the caller has to wait for storage and try again.</summary>
    public bool TryRemove(int slot, ColdRead? read, out ColdRead? cold)
    {
        cold = null;
        if (slot == NoSlot)
            return true;
        RecordKey key = KeyOf(slot, stackalloc byte[NameBytes]);
        if (store.Find(key, read, out _, out cold) == FindOutcome.Cold)
            return false;
        store.ReservedSpace.IsUsingReservation = true;
        bool isRemoved = store.Forget(key) == PutOutcome.Done;
        store.ReservedSpace.IsUsingReservation = false;
        if (isRemoved)
            _free.Push(slot);
        return isRemoved;
    }

    private static RecordKey KeyOf(int slot, Span<byte> name)
    {
        "prepared"u8.CopyTo(name);
        BinaryPrimitives.WriteUInt16LittleEndian(name[^sizeof(ushort)..], (ushort)slot);
        return new RecordKey(KeyspaceSettings.LocalId, 0, name);
    }
}
