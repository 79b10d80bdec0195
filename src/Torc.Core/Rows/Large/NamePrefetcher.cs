namespace Torc.Core.Rows.Large;

/// <summary>
/// Loads the memory that upcoming lookups by name will touch. A lookup follows a chain of references, from the name
/// index to the bytes of a page, and each is a cache miss. Here all lookups of a batch take each step together, so
/// their misses overlap. This affects only speed, never results.
/// </summary>
/// <param name="capacity">The most lookups in one batch.</param>
public sealed class NamePrefetcher(int capacity)
{
    private readonly Lookup[] _lookups = new Lookup[capacity];
    private int _count;

    /// <summary>Adds a lookup to the batch, unless the row has no name index or is not loaded.</summary>
    /// <param name="row">The row, which must not change before <see cref="Finish"/>.</param>
    /// <param name="name">A field or a member.</param>
    /// <param name="needsPosition">The command will also need the rank or the offset of the element.</param>
    public void Add(LargeRow row, ReadOnlySpan<byte> name, bool needsPosition)
    {
        if (row.Content is not LargeElements { Names: { } names } elements)
            return;
        ref Lookup lookup = ref _lookups[_count++];
        lookup.Elements = elements;
        lookup.Hash = StableHash.Hash64(name);
        lookup.NeedsPosition = needsPosition;
        names.Prefetch(lookup.Hash);
    }

    /// <summary>Takes the remaining steps of all lookups, and empties the batch.</summary>
    public void Finish()
    {
        Span<Lookup> lookups = _lookups.AsSpan(0, _count);
        foreach (ref Lookup lookup in lookups)
        {
            uint start = NameIndex.FirstProbe(lookup.Hash);
            lookup.PageId = lookup.Elements.Names!.NextCandidatePage(lookup.Hash, ref start);
        }
        foreach (ref Lookup lookup in lookups)
        {
            if (lookup.PageId >= 0)
                CpuCache.Prefetch(lookup.Page, PageTreeNode.PrefetchBytes);
        }
        foreach (ref Lookup lookup in lookups)
        {
            if (lookup is { PageId: >= 0, NeedsPosition: true })
                CpuCache.Prefetch(lookup.Page.Parent!, PageTreeNode.PrefetchBytes);
        }
        foreach (ref Lookup lookup in lookups)
        {
            if (lookup.PageId < 0)
                continue;
            Page page = lookup.Page;
            page.Prefetch();
            if (lookup.NeedsPosition)
                page.Parent!.PrefetchUpTo(page.IndexInParent);
        }
        lookups.Clear();
        _count = 0;
    }

    private struct Lookup
    {
        public LargeElements Elements;
        public ulong Hash;
        public int PageId;
        public bool NeedsPosition;

        public readonly Page Page => Elements.PageOf(PageId);
    }
}
