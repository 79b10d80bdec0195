using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// The part of the store's <see cref="RetainedGarbage"/> that one key's chunks or tree nodes account for. Setting a
/// value updates the store's total.
/// </summary>
internal sealed class GarbageShare(ShardForChunks shard)
{
    public long JournalBytes
    {
        get;
        set
        {
            Add(value - field, 0);
            field = value;
        }
    }

    public long ReleasedBytes
    {
        get;
        set
        {
            Add(0, value - field);
            field = value;
        }
    }

    /// <summary>Counts the released bytes with the journal, because they cannot be freed soon after all.</summary>
    public void Postpone()
    {
        JournalBytes += ReleasedBytes;
        ReleasedBytes = 0;
    }

    public void Clear()
    {
        JournalBytes = 0;
        ReleasedBytes = 0;
    }

    private void Add(long journalBytes, long releasedBytes)
    {
        RetainedGarbage total = shard.Store.RetainedGarbage;
        if (shard.IsPersistent)
            shard.Store.RetainedGarbage = new(total.JournalBytes + journalBytes, total.ReleasedBytes + releasedBytes);
    }
}
