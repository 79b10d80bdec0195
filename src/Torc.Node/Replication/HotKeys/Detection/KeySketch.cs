// Finds the most expensive keys in fixed memory, with the Space-Saving algorithm (Metwally, Agrawal and El Abbadi,
// 2005). An unlisted key replaces the entry with the lowest rank and inherits that rank, so every key with more than
// 1/Capacity of the total rank is listed. Only the rank is inherited; a key's figures come from its own samples.
//
// A sample raises the rank by its share of all requests, of all bytes and of all CPU time, so one table finds the keys
// that stand out in any of the three.
//
// One shard writes, any thread may read, and neither waits. A reader skips an entry whose key changes while it reads.

using Torc.Core.Maps;

namespace Torc.Node.Replication.HotKeys.Detection;

/// <summary>The kinds of coalescable requests that make a key hot.</summary>
[Flags]
internal enum Heat : byte
{
    None = 0,
    Reads = 1,

    /// <summary>Writes that can be coalesced, such as SET and INCR.</summary>
    Writes = 2,
}

internal sealed class KeySketch
{
    public const int Capacity = 256;

    /// <summary>Longer keys are truncated to this length.</summary>
    public const int NameBytesMax = 128;

    /// <summary>
    /// An entry is zeroed when its rank decays below this value, as the rank of a single request does after a few
    /// half-lives.
    /// </summary>
    private const double RankMin = 0.05;

    private struct Entry
    {
        public KeyLoad Reads, Writes;
        public int Generation; // odd while the entry's key is being replaced
        public int RecentReads, RecentWrites; // request counts in the current window
        public int KeyBytes;
        public byte Keyspace;
        public Heat Heat; // the kinds of requests that made the key hot in the previous window
        public bool IsCoalesced;
    }

    private readonly ulong[] _ids = new ulong[Capacity];
    private readonly double[] _ranks = new double[Capacity];
    private readonly Entry[] _entries = new Entry[Capacity];
    private readonly byte[] _names = new byte[Capacity * NameBytesMax];
    private int _count;
    private double _weight; // the total weight of all samples, which scales the ranks

    /// <summary>The load of all samples, including those of unlisted keys.</summary>
    public KeyLoad Total { get; private set; }

    /// <summary>Returns the index of the key's entry, adding the key if it is not listed.</summary>
    public int FindOrAdd(ulong id, byte keyspace, ReadOnlySpan<byte> key, int weight)
    {
        _weight += weight;
        int index = Find(id);
        if (index >= 0)
            return index;
        index = _count < Capacity ? _count : Lowest();
        ref Entry entry = ref _entries[index];
        int generation = Interlocked.Increment(ref entry.Generation);
        entry = new Entry { Generation = generation, Keyspace = keyspace, KeyBytes = key.Length };
        _ids[index] = id;
        key[..Math.Min(key.Length, NameBytesMax)].CopyTo(_names.AsSpan(index * NameBytesMax));
        Volatile.Write(ref entry.Generation, generation + 1);
        if (index == _count)
            Volatile.Write(ref _count, index + 1);
        return index;
    }

    /// <summary>Returns the index of the key's entry, or -1 if the key is not listed.</summary>
    public int Find(ulong id) => _ids.AsSpan(0, _count).IndexOf(id);

    /// <param name="index">
    /// The index of the key's entry. If it is negative, the key has been evicted and only the total is updated.
    /// </param>
    /// <param name="isWrite">Whether the load counts toward the key's writes or its reads.</param>
    /// <param name="load">The sample's load, multiplied by the sample's weight.</param>
    public void Add(int index, bool isWrite, KeyLoad load)
    {
        Total += load;
        if (index < 0)
            return;
        ref KeyLoad sum = ref isWrite ? ref _entries[index].Writes : ref _entries[index].Reads;
        sum += load;
        _ranks[index] += _weight * (Share(load.Requests, Total.Requests) + Share(load.Bytes, Total.Bytes)
            + Share(load.ProcessorMicros, Total.ProcessorMicros));
    }

    /// <summary>
    /// Counts coalescable requests for an entry. Returns the kinds of requests that made the key hot in the previous
    /// window.
    /// </summary>
    public Heat CountRecent(int index, Heat kind, int requests)
    {
        ref Entry entry = ref _entries[index];
        entry.RecentReads += kind == Heat.Reads ? requests : 0;
        entry.RecentWrites += kind == Heat.Writes ? requests : 0;
        return kind == Heat.None ? Heat.None : entry.Heat;
    }

    public void SetCoalesced(ulong id, bool isCoalesced)
    {
        if (Find(id) is >= 0 and int index)
            _entries[index].IsCoalesced = isCoalesced;
    }

    /// <summary>Ends a window: decays all figures, and determines which keys were hot.</summary>
    /// <param name="retained">The fraction of each figure that is retained.</param>
    /// <param name="hotThreshold">The number of requests in the window that makes a key hot.</param>
    public void Decay(double retained, double hotThreshold)
    {
        if (_weight == 0)
            return;
        retained = _weight * retained < RankMin ? 0 : retained;
        (_weight, Total) = (_weight * retained, Total * retained);
        for (int index = 0; index < _count; index++)
        {
            ref Entry entry = ref _entries[index];
            double factor = _ranks[index] * retained < RankMin ? 0 : retained;
            _ranks[index] *= factor;
            (entry.Reads, entry.Writes) = (entry.Reads * factor, entry.Writes * factor);
            bool isHot = entry.RecentReads + entry.RecentWrites >= hotThreshold;
            entry.Heat = (isHot && entry.RecentReads > 0 ? Heat.Reads : Heat.None)
                | (isHot && entry.RecentWrites > 0 ? Heat.Writes : Heat.None);
            entry.RecentReads = entry.RecentWrites = 0;
        }
    }

    /// <summary>Returns all listed keys, with their figures multiplied by a factor. Thread-safe.</summary>
    public List<HotKey> Keys(DatabaseMapping databases, double factor)
    {
        var keys = new List<HotKey>();
        for (int index = Volatile.Read(ref _count) - 1; index >= 0; index--)
        {
            int generation = Volatile.Read(ref _entries[index].Generation);
            (Entry entry, ulong id) = (_entries[index], _ids[index]);
            if (entry.Reads + entry.Writes == default)
                continue;
            byte[] name = _names.AsSpan(index * NameBytesMax, Math.Min(entry.KeyBytes, NameBytesMax)).ToArray();
            Interlocked.MemoryBarrier();
            if (generation % 2 == 0 && generation == Volatile.Read(ref _entries[index].Generation))
                keys.Add(new HotKey(
                    databases.DatabaseOf(entry.Keyspace), name, entry.KeyBytes > NameBytesMax,
                    entry.Reads * factor, entry.Writes * factor, entry.IsCoalesced)
                { Id = id });
        }
        return keys;
    }

    private static double Share(double part, double all) => part == 0 ? 0 : part / all;

    private int Lowest()
    {
        int lowest = 0;
        double rank = double.MaxValue;
        for (int index = 0; index < _ranks.Length; index++)
        {
            if (_ranks[index] < rank)
                (lowest, rank) = (index, _ranks[index]);
        }
        return lowest;
    }
}
