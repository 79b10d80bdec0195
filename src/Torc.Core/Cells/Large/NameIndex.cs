namespace Torc.Core.Cells.Large;

/// <summary>
/// Maps the element names of a large collection to the pages that may contain them. It is an open-addressing hash
/// table, split into segments so that each rehash is short. An entry holds the low 32 bits of the name's hash and a
/// page ID, so the caller must search the page to confirm a match.
/// </summary>
/// <remarks>
/// Entries have no offset within the page, because every edit shifts the later elements of that page.
/// </remarks>
internal sealed class NameIndex
{
    private const int PartBits = 4;
    private const int EntriesMin = 32;

    private readonly ulong[][] _parts = new ulong[1 << PartBits][];
    private readonly int[] _counts = new int[1 << PartBits];

    /// <param name="names">The expected number of names.</param>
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

    /// <summary>Returns the first probe position for a hash.</summary>
    public static uint Start(ulong hash) => (uint)hash;

    public void Prefetch(ulong hash)
    {
        ulong[] entries = _parts[hash >> (64 - PartBits)];
        CpuCache.Prefetch(ref entries[Start(hash) & (entries.Length - 1)]);
    }

    /// <summary>Returns the next page that may contain a name with this hash, or -1 if there is none.</summary>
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
    /// Performs one step of a scan, which returns the entries that hash to one bucket. Buckets are visited in
    /// reverse-binary order, as in Redis's SCAN. An entry that exists throughout the scan is therefore returned even if
    /// a segment grows or the scan continues on another replica.
    /// </summary>
    /// <param name="cursor">The cursor from the previous call, or 0 to start.</param>
    /// <param name="found">Receives the entries.</param>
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
        // Backward-shift deletion: move each following entry into the hole, unless that would put it before its first
        // probe position.
        for (uint at = (hole + 1) & mask; entries[at] != 0; at = (at + 1) & mask)
        {
            if (((at - (uint)entries[at]) & mask) < ((at - hole) & mask))
                continue;
            entries[hole] = entries[at];
            hole = at;
        }
        entries[hole] = 0;
    }

    /// <summary>Records that a name has moved to another page.</summary>
    public void Move(ulong hash, int from, int to)
    {
        ulong[] entries = _parts[hash >> (64 - PartBits)];
        entries[Find(entries, Entry(hash, from))] = Entry(hash, to);
    }

    /// <summary>
    /// The load limit rises from 72% for the first segment to 78% for the last. The segments fill evenly, so with a
    /// common limit they would all be rehashed during the same few commands.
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
