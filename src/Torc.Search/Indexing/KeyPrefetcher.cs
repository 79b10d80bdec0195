namespace Torc.Search.Indexing;

/// <summary>
/// Prefetches into the CPU cache the index entries that a batch of writes will touch. A single write suffers six
/// dependent cache misses, so each stage is issued for all keys together to overlap them. This affects only speed.
/// </summary>
public sealed class KeyPrefetcher
{
    private const int KeysMax = 128;

    private readonly (PartContents Contents, uint Hash, int Id)[] _keys = new (PartContents, uint, int)[KeysMax];
    private int _count;

    /// <summary>
    /// Adds a key to the batch, unless the batch is full. The index must not change before <see cref="Finish"/> is
    /// called.
    /// </summary>
    public void Add(IndexPart part, ReadOnlySpan<byte> key)
    {
        if (_count < KeysMax && part.Count > 0)
            _keys[_count++] = (part.Contents, part.Contents.Documents.Keys.Hash(key), -1);
    }

    public void Finish()
    {
        if (_count == 0)
            return;
        Span<(PartContents Contents, uint Hash, int Id)> keys = _keys.AsSpan(0, _count);
        foreach ((PartContents contents, uint hash, _) in keys)
            contents.Documents.Keys.PrefetchSlot(hash);
        int known = 0;
        foreach ((PartContents contents, uint hash, _) in keys)
        {
            int id = contents.Documents.Keys.PrefetchEntry(hash);
            if (id < 0)
                continue;
            contents.Documents.Prefetch(id);
            contents.Prefetch(id);
            keys[known++] = (contents, hash, id);
        }
        foreach ((PartContents contents, _, int id) in keys[..known])
        {
            contents.Documents.Keys.PrefetchText(id);
            for (int field = 0; field < contents.Fields.Count; field++)
                (contents.Fields[field] as TagField)?.PrefetchPostingHeader(id);
        }
        foreach ((PartContents contents, _, int id) in keys[..known])
        {
            for (int field = 0; field < contents.Fields.Count; field++)
                (contents.Fields[field] as TagField)?.PrefetchPostings(id);
        }
        keys.Clear();
        _count = 0;
    }
}
