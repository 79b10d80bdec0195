namespace Torc.Core.Cells.Large;

/// <summary>
/// On which page of a large collection a name may be: an open hash table in several parts, so that none of them takes long to grow. An entry is the lower half of the name's hash and
/// the page's id; the page says whether the name is there.
/// </summary>
/// <remarks>It names pages and not places in them, since a change moves what lies behind it on its page.</remarks>
internal sealed class NameIndex
{
    private const int PartBits = 4;
    private const int EntriesMin = 32;

    private readonly ulong[][] _parts = new ulong[1 << PartBits][];
    private readonly int[] _counts = new int[1 << PartBits];

    /// <param name="names">So many are expected.</param>
    public NameIndex(int names)
    {
        int entries = EntriesMin;
        while (IsFull(part: 0, names >> PartBits, entries))
            entries *= 2;
        for (int part = 0; part < _parts.Length; part++)
            _parts[part] = new ulong[entries];
        Bytes = (long)_parts.Length * entries * sizeof(ulong);
    }

    public long Bytes { get; private set; }

    /// <summary>Where to look for pages of a hash first.</summary>
    public static uint Start(ulong hash) => (uint)hash;

    public void Prefetch(ulong hash)
    {
        ulong[] entries = _parts[hash >> (64 - PartBits)];
        CpuCache.Prefetch(ref entries[Start(hash) & (entries.Length - 1)]);
    }

    /// <summary>The next page that may have a name of the hash; -1: there is none.</summary>
    public int Next(ulong hash, ref uint at)
    {
        ulong[] entries = _parts[hash >> (64 - PartBits)];
        uint mask = (uint)entries.Length - 1;
        while (true)
        {
            ulong entry = entries[at++ & mask];
            if (entry == 0)
                return -1;
            if ((uint)entry == (uint)hash)
                return PageOf(entry);
        }
    }

    /// <summary>
    /// Takes the next step of a scan: gives the entries whose search begins at one place, as half a hash and a page. Places come in the order of their reversed bits, as in Redis's SCAN. So what is there
    /// all the time is met, also when a part grows meanwhile, or the scan goes on at another copy.
    /// </summary>
    /// <param name="cursor">0 at first.</param>
    /// <param name="found">Gets the entries.</param>
    /// <returns>The next cursor; 0 at the end.</returns>
    public ulong Scan(ulong cursor, List<(uint Hash, int Page)> found)
    {
        uint part = (uint)(cursor >> 32), place = (uint)cursor;
        if (part >= _parts.Length)
            return 0;
        ulong[] entries = _parts[part];
        uint mask = (uint)entries.Length - 1, start = place & mask;
        for (uint at = start; entries[at] != 0; at = (at + 1) & mask)
        {
            if (((uint)entries[at] & mask) == start)
                found.Add(((uint)entries[at], PageOf(entries[at])));
        }
        place = NameOrder.Reverse(NameOrder.Reverse(place | ~mask) + 1);
        part += place == 0 ? 1u : 0;
        return part == _parts.Length ? 0 : ((ulong)part << 32) | place;
    }

    public void Add(ulong hash, int page)
    {
        int part = (int)(hash >> (64 - PartBits));
        if (IsFull(part, ++_counts[part], _parts[part].Length))
            Grow(part);
        Put(_parts[part], Entry(hash, page));
    }

    public void Remove(ulong hash, int page)
    {
        int part = (int)(hash >> (64 - PartBits));
        ulong[] entries = _parts[part];
        _counts[part]--;
        uint mask = (uint)entries.Length - 1, hole = Find(entries, Entry(hash, page));
        // What follows without a gap moves up, if that is not in front of where its search begins.
        for (uint at = (hole + 1) & mask; entries[at] != 0; at = (at + 1) & mask)
        {
            if (((at - (uint)entries[at]) & mask) < ((at - hole) & mask))
                continue;
            entries[hole] = entries[at];
            hole = at;
        }
        entries[hole] = 0;
    }

    /// <summary>A name went to another page.</summary>
    public void Move(ulong hash, int from, int to)
    {
        ulong[] entries = _parts[hash >> (64 - PartBits)];
        entries[Find(entries, Entry(hash, from))] = Entry(hash, to);
    }

    /// <summary>
    /// The load limit rises from 72% for the first part to 78% for the last. The parts fill evenly, so with one limit
    /// they would all be rehashed during the same few commands.
    /// </summary>
    private static bool IsFull(int part, int count, int entries) => count > entries * (184L + part) / 256;

    private static ulong Entry(ulong hash, int page) => ((ulong)(uint)(page + 1) << 32) | (uint)hash;

    private static int PageOf(ulong entry) => (int)(entry >> 32) - 1;

    private static uint Find(ulong[] entries, ulong entry)
    {
        uint mask = (uint)entries.Length - 1, at = (uint)entry & mask;
        while (entries[at] != entry)
        {
            Check.That(entries[at] != 0);
            at = (at + 1) & mask;
        }
        return at;
    }

    private static void Put(ulong[] entries, ulong entry)
    {
        uint mask = (uint)entries.Length - 1, at = (uint)entry & mask;
        while (entries[at] != 0)
            at = (at + 1) & mask;
        entries[at] = entry;
    }

    private void Grow(int part)
    {
        ulong[] larger = new ulong[_parts[part].Length * 2];
        foreach (ulong entry in _parts[part])
        {
            if (entry != 0)
                Put(larger, entry);
        }
        Bytes += (long)(larger.Length - _parts[part].Length) * sizeof(ulong);
        _parts[part] = larger;
    }
}
