namespace Torc.Core.Rows;

/// <summary>
/// The version vector of a row in an active-active database, where each data center orders its own writes. For each
/// data center, it lists the local writes that the row was built on. It never affects a merge. It only lets a replica
/// tell a successor of its row from a concurrent write.
/// </summary>
/// <remarks>
/// A row records the IDs of recent requests to detect retries (<see cref="RowRequestIds"/>). The lineage is stored as
/// an entry of that list under a reserved node ID, so every form of the row, even a tombstone, carries it. The entry
/// has the timestamp 1, so the next write drops it as expired, and appends its own lineage. A site is a data center.
/// <code>
/// node 0xFFFC | timestamp 1 u64 | length | discarded up to u64 | writer site u32 |
/// for each site: site u32, written u64, touched u64, count u32
/// </code>
/// An instance is a reusable buffer.
/// </remarks>
public sealed class Lineage
{
    /// <summary>The <see cref="WriterSite"/> of a row that a quorum of every data center has agreed on.</summary>
    public const uint AllSites = 0;

    /// <summary>
    /// The entry that has the timestamp of the last change of only the TTL. No data center has this ID, because theirs
    /// are odd.
    /// </summary>
    public const uint ExpiryChanges = 2;

    private const int HeaderBytes = 12, EntryBytes = 24;
    /// <summary>The entry's request ID. Its node is 0xFFFC, one of the reserved IDs at the top of the range.</summary>
    private static readonly RequestId Id = new(RequestId.PlainWriteNode - 2, 1);

    private readonly List<Entry> _entries = [];

    /// <summary>The local writes of one data center.</summary>
    /// <param name="Site">A hash of the data center's name.</param>
    /// <param name="Written">The timestamp of the last write that changed the key.</param>
    /// <param name="Touched">
    /// The timestamp of the last write, including writes that stored the row again unchanged.
    /// </param>
    /// <param name="Count">The number of writes that changed the key. It wraps around.</param>
    private readonly record struct Entry(uint Site, ulong Written, ulong Touched, uint Count);

    /// <summary>Writes up to this timestamp have expired, or were flushed, evicted or deleted everywhere.</summary>
    public ulong DiscardedUpTo { get; private set; }

    /// <summary>The data center that wrote the row at a local consistency level, or <see cref="AllSites"/>.</summary>
    public uint WriterSite { get; set; }

    public static bool IsIn(in RowView row) => RowRequestIds.TryFind(row.RequestIds, Id, out _);

    /// <summary>Copies a row's request IDs without its lineage.</summary>
    public static void CopyRequestIds(ReadOnlySpan<byte> requestIds, ByteWriter to)
    {
        while (RowRequestIds.TryRead(ref requestIds, out RowRequestEntry entry))
        {
            if (entry.Id != Id)
                RowRequestIds.Write(to, entry);
        }
    }

    /// <summary>Loads a row's lineage. A row without one starts a new lineage.</summary>
    /// <param name="row">The row, which may be absent.</param>
    /// <param name="collectedUpTo">
    /// The timestamp up to which tombstones have been garbage-collected. It stands in for a missing tombstone.
    /// </param>
    public void Load(in RowView row, ulong collectedUpTo = 0)
    {
        _entries.Clear();
        WriterSite = AllSites;
        DiscardedUpTo = Math.Max(row.BaseVersion.Stamp, row.IsDeleted ? collectedUpTo : 0);
        if (!RowRequestIds.TryFind(row.RequestIds, Id, out ReadOnlySpan<byte> bytes))
            return;
        var from = new ByteReader(bytes);
        DiscardedUpTo = from.ReadUInt64();
        WriterSite = from.ReadUInt32();
        while (from.Remaining >= EntryBytes)
            _entries.Add(new Entry(from.ReadUInt32(), from.ReadUInt64(), from.ReadUInt64(), from.ReadUInt32()));
    }

    /// <summary>Appends the lineage to a new row's request IDs.</summary>
    public void WriteTo(ByteWriter requestIds)
    {
        requestIds.WriteUInt16(Id.Node);
        requestIds.WriteUInt64(Id.Number);
        Varint.Write(requestIds, (ulong)(HeaderBytes + (_entries.Count * EntryBytes)));
        requestIds.WriteUInt64(DiscardedUpTo);
        requestIds.WriteUInt32(WriterSite);
        foreach (Entry entry in _entries)
        {
            requestIds.WriteUInt32(entry.Site);
            requestIds.WriteUInt64(entry.Written);
            requestIds.WriteUInt64(entry.Touched);
            requestIds.WriteUInt32(entry.Count);
        }
    }

    /// <summary>Adds a local write, or a rewrite that changes nothing.</summary>
    public void Add(uint site, ulong stamp, bool isChange)
    {
        Entry entry = EntryOf(site);
        _entries.Remove(entry);
        if (isChange)
            entry = entry with { Written = Math.Max(entry.Written, stamp), Count = unchecked(entry.Count + 1) };
        _entries.Add(entry with { Touched = Math.Max(entry.Touched, stamp) });
    }

    /// <summary>The timestamp of a data center's last change, or 0.</summary>
    public ulong LastWriteOf(uint site) => EntryOf(site).Written;

    /// <summary>How many of a data center's writes in this lineage are missing from a newer one.</summary>
    public int CountMissingFrom(Lineage newer, uint site)
    {
        Entry current = EntryOf(site);
        Entry kept = newer.EntryOf(site);
        if (current.Written <= Math.Max(kept.Written, newer.DiscardedUpTo))
            return 0;
        uint keptCount = kept.Written > DiscardedUpTo ? kept.Count : 0;
        return Math.Max(1, unchecked((int)(current.Count - keptCount)));
    }

    /// <summary>Whether another data center has made a local write to the row at this timestamp or later.</summary>
    public bool HasOtherSiteSince(uint site, ulong stamp)
    {
        foreach (Entry entry in _entries)
        {
            if (entry.Site != site && entry.Site != ExpiryChanges && entry.Touched >= stamp)
                return true;
        }
        return false;
    }

    private Entry EntryOf(uint site)
    {
        foreach (Entry entry in _entries)
        {
            if (entry.Site == site)
                return entry;
        }
        return new Entry(site, 0, 0, 0);
    }
}
