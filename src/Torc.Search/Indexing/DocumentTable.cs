using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>The version of a row. A part compares it, and orders hits that tie by it, the lesser first.</summary>
public readonly record struct DocumentVersion(ulong High, ulong Low)
{
    internal int CompareTo(DocumentVersion other) => High != other.High ? High.CompareTo(other.High) : Low.CompareTo(other.Low);
}

/// <summary>
/// The documents of a part by number. A key keeps its number for as long as it is there, and a run goes through the numbers upwards,
/// so it meets a key once. A key that comes back may get another number: a run passes over all that was born after it began.
/// </summary>
internal sealed class DocumentTable(ulong seed)
{
    private const int BytesPerDocument = 47;

    private readonly Column<Stamp> _stamps = new();
    private readonly Column<ushort> _partitions = new();
    private readonly Column<long> _expiries = new();

    /// <summary>For each page the last birth in it.</summary>
    private readonly Column<long> _pageBirths = new();

    /// <summary>For each partition its documents, and the last birth before it was removed.</summary>
    private (int Count, long Floor)[] _byPartition = [];

    public NameTable Keys { get; } = new(seed);

    /// <summary>The numbers in use, those of removed partitions included.</summary>
    public Bits Used { get; } = new();

    public PartitionSet Held { get; } = new();

    /// <summary>Greater than every partition that was ever held.</summary>
    public int PartitionsEnd => _byPartition.Length;

    public int Count { get; private set; }

    public long Births { get; private set; }

    /// <summary>Documents of removed partitions are still to be freed.</summary>
    public bool HasDoomed => Count < Used.Count;

    public long Bytes => (long)Used.Count * BytesPerDocument + Keys.Bytes;

    public DocumentVersion Version(int id) => _stamps[id].Version;

    /// <summary>A hash of key and version, the same on every node.</summary>
    public ulong Mark(int id) => _stamps[id].Mark;

    public int Partition(int id) => _partitions[id];

    /// <summary>The low bits of the count of changes when it last got values.</summary>
    public ref uint Change(int id) => ref _stamps.At(id).Change;

    public bool IsDoomed(int id) => HasDoomed && _stamps[id].Born <= _byPartition[_partitions[id]].Floor;

    public void Approach(int id)
    {
        _stamps.Approach(id);
        _expiries.Approach(id);
    }

    public int FindOrAdd(ReadOnlySpan<byte> key, int partition)
    {
        int id = Keys.FindOrAdd(key, out bool isNew);
        if (!isNew && !IsDoomed(id))
            return id;
        if (partition >= _byPartition.Length)
            Array.Resize(ref _byPartition, (partition | 63) + 1);
        Held.Add(partition);
        _byPartition[partition].Count++;
        _partitions.At(id) = (ushort)partition;
        _stamps.At(id).Born = _pageBirths.At(id >> Paging.Shift) = ++Births;
        Used.Add(id);
        Count++;
        return id;
    }

    public void SetVersion(int id, ReadOnlySpan<byte> key, DocumentVersion version, long expiresAtMs)
    {
        ref Stamp stamp = ref _stamps.At(id);
        stamp.Version = version;
        stamp.Mark = StableHash.Combine(StableHash.Hash64(key, version.High), version.Low);
        if (expiresAtMs != 0 || _expiries.Page(id) is not null)
            _expiries.At(id) = expiresAtMs;
    }

    public void Remove(int id)
    {
        if (!IsDoomed(id))
        {
            Count--;
            if (--_byPartition[_partitions[id]].Count == 0)
                Held.Remove(_partitions[id]);
        }
        Used.Remove(id);
        Keys.Remove(id);
    }

    /// <summary>Its documents count no more from now on; false if it had none.</summary>
    public bool Doom(int partition)
    {
        if (!Held.Contains(partition))
            return false;
        Count -= _byPartition[partition].Count;
        _byPartition[partition] = (0, Births);
        Held.Remove(partition);
        return true;
    }

    /// <summary>Keeps the documents that a run may see; returns the work.</summary>
    /// <param name="partitions">Null: all.</param>
    public int KeepVisible(Window window, PartitionSet? partitions, long nowMs, long births)
    {
        long[]? expiries = _expiries.Page(window.Start);
        bool looksAtBirths = HasDoomed || _pageBirths[window.Start >> Paging.Shift] > births;
        if (partitions is null && expiries is null && !looksAtBirths)
            return 0;
        int seen = 0;
        foreach (int id in window)
        {
            seen++;
            bool isHidden = (partitions is not null && !partitions.Contains(_partitions[id]))
                || (expiries?[id & Paging.Mask] is long expiry and not 0 && expiry <= nowMs)
                || (looksAtBirths && (_stamps[id].Born > births || IsDoomed(id)));
            if (isHidden)
                window.Remove(id);
        }
        return seen / 2;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private struct Stamp
    {
        public DocumentVersion Version;
        public ulong Mark;
        public long Born;
        public uint Change;
    }
}
