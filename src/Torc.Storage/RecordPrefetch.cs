using Torc.Storage.Directory;

namespace Torc.Storage;

/// <summary>
/// How far a key's record has been brought towards the processor's cache; see <see cref="ShardStore.Prefetch"/>. Holds no references.
/// Forget it when the store changes.
/// </summary>
public unsafe struct RecordPrefetch
{
    /// <summary>The record's memory, or null. It may be freed later, so it is only prefetched and never read.</summary>
    internal byte* Record;

    internal DirectoryPrefetch Way;

    /// <summary>The key, while its partition's directory is being loaded.</summary>
    internal ulong Hash;
    internal ushort Partition;
    internal byte Keyspace;
    internal bool AwaitsDirectory;

    /// <summary>Where the way leads.</summary>
    internal int Directory;

    /// <summary>The record will make way for another, appended one: little of it is looked at, and it is marked dead.</summary>
    internal bool IsReplaced;

    /// <summary>There is more to ask the memory for.</summary>
    public readonly bool IsUnderWay => AwaitsDirectory || Way.IsUnderWay;

    /// <summary>There is nothing to ask for.</summary>
    public void End()
    {
        AwaitsDirectory = false;
        Record = null;
        Way.End();
    }
}
