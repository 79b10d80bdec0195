using System.Collections.Concurrent;
using Torc.Node.Replication.Paxos;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.ActiveActive;

/// <summary>A key on which writes of this data center lost to a concurrent write in another data center.</summary>
/// <param name="Id">A hash of the whole key and its database.</param>
/// <param name="Keyspace">The ID under which the database is stored.</param>
/// <param name="Name">The key, or its beginning.</param>
/// <param name="IsTruncated">The key is longer than the name.</param>
/// <param name="Writes">The number of lost writes, over all conflicts on the key.</param>
/// <param name="LastStamp">The timestamp of the last lost write.</param>
internal sealed record Conflict(ulong Id, byte Keyspace, byte[] Name, bool IsTruncated, long Writes, ulong LastStamp)
{
    public ushort Partition { get; init; }

    /// <summary>When the last loss was detected, in Unix milliseconds. A cut can end long after the write.</summary>
    public long RecordedMs { get; init; }

    /// <summary>An encoded <see cref="LostValue"/>, or empty if the value is not kept.</summary>
    public byte[] Value { get; init; } = [];

    public static Conflict Read(ref ByteReader from) => new(
        from.ReadUInt64(), from.ReadByte(), from.ReadBlob().ToArray(), from.ReadByte() != 0, from.ReadInt64(),
        from.ReadUInt64());

    /// <summary>Writes the fields of a <see cref="ConflictListing"/>.</summary>
    public void Write(ByteWriter to)
    {
        to.WriteUInt64(Id);
        to.WriteByte(Keyspace);
        to.WriteBlob(Name);
        to.WriteByte(IsTruncated ? (byte)1 : (byte)0);
        to.WriteInt64(Writes);
        to.WriteUInt64(LastStamp);
    }
}

/// <summary>
/// The keys that have lost writes on one shard, with their lost values. When it is full, the oldest keys or values make
/// room. It is entirely in memory, and <see cref="ConflictRecords"/> keeps a copy on disk. Only the shard changes it,
/// and any thread may look up its entries.
/// </summary>
internal sealed class ConflictLog(ShardForActiveActive shard)
{
    public const int KeysPerNodeMax = 10_000;
    public const int NameBytesMax = 256;
    public const int ValueBytesPerNodeMax = 32 << 20;

    /// <summary>Lost values take at most 1/16 of the memory that the store may use.</summary>
    private const int MemoryShareDivisor = 16;

    private static readonly Comparer<Conflict> ByAge = Comparer<Conflict>.Create(static (left, right) =>
        (left.RecordedMs, left.LastStamp, left.Id).CompareTo((right.RecordedMs, right.LastStamp, right.Id)));

    private readonly ConcurrentDictionary<ulong, Conflict> _byId = new(concurrencyLevel: 1, capacity: 0);
    private readonly SortedSet<Conflict> _oldestFirst = new(ByAge), _withValues = new(ByAge);
    private readonly ConflictRecords _records = new(shard);
    private long _valueBytes;
    private volatile bool _hasOverflowed;

    /// <summary>A snapshot, in no particular order.</summary>
    public IEnumerable<Conflict> Entries => _byId.Values;

    /// <summary>Keys have been dropped to make room for others.</summary>
    public bool HasOverflowed => _hasOverflowed;

    /// <summary>The largest value to keep. It must leave room for the rest of its record.</summary>
    public int OneValueBytesMax =>
        (int)Math.Min(Math.Min(LostValue.BytesMax, shard.RecordBytesMax / 2), ValueBytesMax);

    private int KeysMax => KeysPerNodeMax / shard.Identity.ShardCount;

    private long ValueBytesMax =>
        Math.Min(ValueBytesPerNodeMax / shard.Identity.ShardCount, shard.Store.Cache.BytesMax / MemoryShareDivisor);

    public Conflict? Find(ulong id) => _byId.GetValueOrDefault(id);

    public void Load(IDisk disk)
    {
        foreach (Conflict conflict in _records.Load(disk))
        {
            Insert(conflict);
            // The shard may have taken over the partitions of others. Its memory limit is not known yet.
            Trim(ValueBytesPerNodeMax / shard.Identity.ShardCount);
        }
        _hasOverflowed = _oldestFirst.Count == KeysMax; // whether a full list has lost keys is not stored
    }

    /// <summary>Returns false if the same writes have just been added.</summary>
    public bool TryAdd(in RecordKey key, LostWrites lost)
    {
        // The hash of the key and its database.
        ulong id = Promises.DbKeyHashOf(key);
        Conflict? known = Find(id);
        if (known?.LastStamp == lost.LastStamp)
            return false;
        byte[] name = key.Key[..Math.Min(key.Key.Length, NameBytesMax)].ToArray();
        long writes = (known?.Writes ?? 0) + lost.Count;
        Replace(known, new Conflict(id, key.Keyspace, name, name.Length < key.Key.Length, writes, lost.LastStamp)
        {
            Partition = key.Partition,
            RecordedMs = shard.Now.WallMs,
            Value = shard.Options.ConflictRetentionMs > 0 ? lost.Value ?? [] : [],
        });
        Trim(ValueBytesMax);
        return true;
    }

    public void OnTick()
    {
        while (_oldestFirst.Min is { } oldest
            && oldest.RecordedMs + shard.Options.ConflictRetentionMs <= shard.Now.WallMs)
        {
            Drop(oldest);
            _hasOverflowed = false; // the keys that had to make room were older still
        }
        _records.OnTick();
    }

    public void OnTurnEnding() => _records.OnTurnEnding();

    private void Trim(long valueBytesMax)
    {
        while (_oldestFirst.Count > KeysMax)
        {
            Drop(_oldestFirst.Min!);
            _hasOverflowed = true;
        }
        while (_valueBytes > valueBytesMax && _withValues.Min is { } oldest)
            Replace(oldest, oldest with { Value = [] });
    }

    /// <summary>Other threads see the old or the new entry, and never miss the key.</summary>
    private void Replace(Conflict? old, Conflict conflict)
    {
        if (old is not null)
            Release(old);
        Insert(conflict);
        _records.Add(conflict);
    }

    private void Insert(Conflict conflict)
    {
        _byId[conflict.Id] = conflict;
        _oldestFirst.Add(conflict);
        if (conflict.Value.Length > 0)
            _withValues.Add(conflict);
        _valueBytes += conflict.Value.Length;
    }

    private void Drop(Conflict conflict)
    {
        _byId.TryRemove(conflict.Id, out _);
        Release(conflict);
    }

    private void Release(Conflict conflict)
    {
        _oldestFirst.Remove(conflict);
        _withValues.Remove(conflict);
        _valueBytes -= conflict.Value.Length;
        _records.Remove(conflict);
    }
}
