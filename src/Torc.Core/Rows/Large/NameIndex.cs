namespace Torc.Core.Rows.Large;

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
    private const int SegmentBits = 4;
    private const int EntriesMin = 32;

    private readonly ulong[][] _segments = new ulong[1 << SegmentBits][];
    private readonly int[] _counts = new int[1 << SegmentBits];

    /// <param name="names">The expected number of names.</param>
    public NameIndex(int names)
    {
        int entries = EntriesMin;
        while (IsFull(segment: 0, names >> SegmentBits, entries))
            entries *= 2;
        for (int segment = 0; segment < _segments.Length; segment++)
            _segments[segment] = new ulong[entries];
        Bytes = (long)_segments.Length * entries * sizeof(ulong);
    }

    public long Bytes { get; private set; }

    /// <summary>Returns the first probe position for a hash.</summary>
    public static uint FirstProbe(ulong hash) => (uint)hash;

    public void Prefetch(ulong hash)
    {
        ulong[] entries = _segments[hash >> (64 - SegmentBits)];
        CpuCache.Prefetch(ref entries[FirstProbe(hash) & (entries.Length - 1)]);
    }

    /// <summary>Returns the next page that may contain a name with this hash, or -1 if there is none.</summary>
    public int NextCandidatePage(ulong hash, ref uint at)
    {
        ulong[] entries = _segments[hash >> (64 - SegmentBits)];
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
    /// a segment is resized or the scan continues on another replica.
    /// </summary>
    /// <param name="cursor">The cursor from the previous call, or 0 to start.</param>
    /// <param name="found">Receives the entries.</param>
    /// <returns>The next cursor; 0 at the end.</returns>
    public ulong Scan(ulong cursor, List<(uint Hash, int Page)> found)
    {
        uint segment = (uint)(cursor >> 32), bucket = (uint)cursor;
        if (segment >= _segments.Length)
            return 0;
        ulong[] entries = _segments[segment];
        uint mask = (uint)entries.Length - 1, start = bucket & mask;
        for (uint at = start; entries[at] != 0; at = (at + 1) & mask)
        {
            if (((uint)entries[at] & mask) == start)
                found.Add(((uint)entries[at], PageOf(entries[at])));
        }
        bucket = NameOrder.ReverseBits(NameOrder.ReverseBits(bucket | ~mask) + 1);
        segment += bucket == 0 ? 1u : 0;
        return segment == _segments.Length ? 0 : ((ulong)segment << 32) | bucket;
    }

    public void Add(ulong hash, int page)
    {
        int segment = (int)(hash >> (64 - SegmentBits));
        if (IsFull(segment, ++_counts[segment], _segments[segment].Length))
            Resize(segment, _segments[segment].Length * 2);
        Put(_segments[segment], Entry(hash, page));
    }

    public void Remove(ulong hash, int page)
    {
        int segment = (int)(hash >> (64 - SegmentBits));
        ulong[] entries = _segments[segment];
        _counts[segment]--;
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
        if (entries.Length > EntriesMin && IsSparse(segment, _counts[segment], entries.Length))
            Resize(segment, entries.Length / 2);
    }

    /// <summary>Records that a name has moved to another page.</summary>
    public void Move(ulong hash, int from, int to)
    {
        ulong[] entries = _segments[hash >> (64 - SegmentBits)];
        entries[Find(entries, Entry(hash, from))] = Entry(hash, to);
    }

    /// <summary>
    /// The load limit rises from 72% for the first segment to 78% for the last. The segments fill evenly, so with a
    /// common limit they would all be rehashed during the same few commands.
    /// </summary>
    private static bool IsFull(int segment, int count, int entries) => count > entries * (184L + segment) / 256;

    /// <summary>A segment shrinks at an eighth of its load limit, so that it does not soon grow again.</summary>
    private static bool IsSparse(int segment, int count, int entries) => !IsFull(segment, count, entries / 8);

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

    private void Resize(int segment, int entries)
    {
        ulong[] resized = new ulong[entries];
        foreach (ulong entry in _segments[segment])
        {
            if (entry != 0)
                Put(resized, entry);
        }
        Bytes += (long)(resized.Length - _segments[segment].Length) * sizeof(ulong);
        _segments[segment] = resized;
    }
}
