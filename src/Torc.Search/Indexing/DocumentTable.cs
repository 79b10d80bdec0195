using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>
/// The version of a stored row, which is opaque to the index. It is used to detect updates and to break ties between
/// search results, lower version first.
/// </summary>
public readonly record struct DocumentVersion(ulong High, ulong Low)
{
    internal int CompareTo(DocumentVersion other) => High != other.High ? High.CompareTo(other.High) : Low.CompareTo(other.Low);
}

/// <summary>
/// The documents of one shard's local index, by document ID. A key keeps its ID until it is removed, and a query scans
/// IDs in ascending order, so it sees each key once. A key that is removed and added again may get another ID, so every
/// insert gets a sequence number, and a query skips documents that were inserted after it started.
/// </summary>
internal sealed class DocumentTable(ulong seed)
{
    private const int BytesPerDocument = 47;

    private readonly Column<Entry> _entries = new();
    private readonly Column<ushort> _partitions = new();
    private readonly Column<long> _expiries = new();

    /// <summary>For each page of IDs, the sequence number of its latest insert.</summary>
    private readonly Column<long> _pageLastInsert = new();

    /// <summary>
    /// For each partition, its document count and the insert sequence number at which it was last dropped
    /// (<c>Floor</c>). Documents inserted up to that point count as deleted.
    /// </summary>
    private (int Count, long Floor)[] _byPartition = [];

    public NameTable Keys { get; } = new(seed);

    /// <summary>The IDs in use, including those of dropped partitions that have not been freed yet.</summary>
    public BitSet UsedIds { get; } = new();

    public PartitionSet Partitions { get; } = new();

    /// <summary>An exclusive upper bound on all partition numbers that the table has ever contained.</summary>
    public int PartitionsEnd => _byPartition.Length;

    public int Count { get; private set; }

    public long LastInsert { get; private set; }

    /// <summary>Whether documents of dropped partitions are still waiting to be freed.</summary>
    public bool HasDroppedPartitions => Count < UsedIds.Count;

    public long Bytes => (long)UsedIds.Count * BytesPerDocument + Keys.Bytes;

    public DocumentVersion Version(int id) => _entries[id].Version;

    /// <summary>A hash of key and version, the same on every node.</summary>
    public ulong Digest(int id) => _entries[id].Digest;

    public int Partition(int id) => _partitions[id];

    /// <summary>The low 32 bits of the index's update counter at the document's last update.</summary>
    public ref uint LastUpdate(int id) => ref _entries.RefAt(id).LastUpdate;

    public bool IsDropped(int id) => HasDroppedPartitions && _entries[id].InsertSequence <= _byPartition[_partitions[id]].Floor;

    public void Prefetch(int id)
    {
        _entries.Prefetch(id);
        _expiries.Prefetch(id);
    }

    public int FindOrAdd(ReadOnlySpan<byte> key, int partition)
    {
        int id = Keys.FindOrAdd(key, out bool isNew);
        if (!isNew && !IsDropped(id))
            return id;
        if (partition >= _byPartition.Length)
            Array.Resize(ref _byPartition, (partition | 63) + 1);
        Partitions.Add(partition);
        _byPartition[partition].Count++;
        _partitions.RefAt(id) = (ushort)partition;
        _entries.RefAt(id).InsertSequence = _pageLastInsert.RefAt(id >> Paging.Shift) = ++LastInsert;
        UsedIds.Add(id);
        Count++;
        return id;
    }

    public void SetVersion(int id, ReadOnlySpan<byte> key, DocumentVersion version, long expiresAtMs)
    {
        ref Entry entry = ref _entries.RefAt(id);
        entry.Version = version;
        entry.Digest = StableHash.Combine(StableHash.Hash64(key, version.High), version.Low);
        if (expiresAtMs != 0 || _expiries.Page(id) is not null)
            _expiries.RefAt(id) = expiresAtMs;
    }

    public void Remove(int id)
    {
        if (!IsDropped(id))
        {
            Count--;
            if (--_byPartition[_partitions[id]].Count == 0)
                Partitions.Remove(_partitions[id]);
        }
        UsedIds.Remove(id);
        Keys.Remove(id);
    }

    /// <summary>
    /// Hides all documents of a partition, which are freed later. Returns false if the partition has no documents.
    /// </summary>
    public bool DropPartition(int partition)
    {
        if (!Partitions.Contains(partition))
            return false;
        Count -= _byPartition[partition].Count;
        _byPartition[partition] = (0, LastInsert);
        Partitions.Remove(partition);
        return true;
    }

    /// <summary>
    /// Removes from the window (a bitmap of candidate IDs) the documents that are expired, dropped, in other
    /// partitions, or inserted after sequence number <paramref name="lastInsert"/>. Returns the cost in work units.
    /// </summary>
    /// <param name="partitions">The partitions that the query covers, or null for all.</param>
    public int KeepVisible(Window window, PartitionSet? partitions, long nowMs, long lastInsert)
    {
        long[]? expiries = _expiries.Page(window.Start);
        bool checksSequence = HasDroppedPartitions || _pageLastInsert[window.Start >> Paging.Shift] > lastInsert;
        if (partitions is null && expiries is null && !checksSequence)
            return 0;
        int seen = 0;
        foreach (int id in window)
        {
            seen++;
            bool isHidden = (partitions is not null && !partitions.Contains(_partitions[id]))
                || (expiries?[id & Paging.Mask] is long expiry and not 0 && expiry <= nowMs)
                || (checksSequence && (_entries[id].InsertSequence > lastInsert || IsDropped(id)));
            if (isHidden)
                window.Remove(id);
        }
        return seen / 2;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private struct Entry
    {
        public DocumentVersion Version;
        public ulong Digest;
        public long InsertSequence;
        public uint LastUpdate;
    }
}
