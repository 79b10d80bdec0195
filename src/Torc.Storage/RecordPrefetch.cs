using Torc.Storage.Directory;

namespace Torc.Storage;

/// <summary>
/// The progress of prefetching a key's record into the CPU cache; see
/// <see cref="ShardStore.FinishPrefetch"/>. It has no managed references, and must be discarded when the store changes.
/// </summary>
public unsafe struct RecordPrefetch
{
    /// <summary>The record's memory, or null. It may be freed later, so it is only prefetched and never read.</summary>
    internal byte* Record;

    internal DirectoryPrefetch Lookup;

    /// <summary>
    /// Identifies the key, with the next two fields, while its partition's directory is being prefetched.
    /// </summary>
    internal ulong Hash;
    internal ushort Partition;
    internal byte Keyspace;
    internal bool AwaitsDirectory; // the directory object is being prefetched, so Lookup has not begun

    /// <summary>The ID of the key directory that is being searched.</summary>
    internal int DirectoryId;

    /// <summary>
    /// Whether a newly appended record will replace this one. Its entry in the segment's bitmap of dead records is then
    /// prefetched too.
    /// </summary>
    internal bool WillBeReplaced;

    /// <summary>Whether the prefetch has more steps.</summary>
    public readonly bool IsActive => AwaitsDirectory || Lookup.IsActive;

    /// <summary>Ends the prefetch.</summary>
    public void End()
    {
        AwaitsDirectory = false;
        Record = null;
        Lookup.End();
    }
}
