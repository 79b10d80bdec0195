using System.Runtime.CompilerServices;

namespace Torc.Storage.Directory;

/// <summary>
/// Caches the key directory entries that recent prefetches found, so that the following lookup and update need not
/// search the directory again. The cache is direct-mapped by the low bits of the hash. A slot is valid while no bucket
/// has moved, no entry has been removed (see <see cref="BucketArena.LayoutVersion"/>), and the entry itself is unchanged.
/// </summary>
internal sealed unsafe class PrefetchedEntries(BucketArena arena)
{
    /// <summary>The number of slots, which is several times the number of keys that are prefetched together.</summary>
    private const int SlotCount = 128;

    private readonly Slot[] _slots = new Slot[SlotCount];

    public void Add(int directory, ulong hash, ulong* entry)
    {
        ref Slot slot = ref SlotOf(hash);
        slot.Hash = hash;
        slot.Directory = directory;
        slot.LayoutVersion = arena.LayoutVersion;
        slot.Entry = entry;
        slot.Word = *entry;
    }

    /// <summary>Returns the entry that a prefetch found for this hash, or null if none is cached.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong* Find(KeyDirectory directory, ulong hash)
    {
        ref Slot slot = ref SlotOf(hash);
        return slot.Hash == hash && slot.Directory == directory.Id && slot.LayoutVersion == arena.LayoutVersion && *slot.Entry == slot.Word ? slot.Entry : null;
    }

    private ref Slot SlotOf(ulong hash) => ref _slots[(int)hash & (SlotCount - 1)];

    private struct Slot
    {
        public ulong Hash;
        public ulong* Entry;
        public ulong Word; // the entry's value when it was cached
        public long LayoutVersion;
        public int Directory; // the directory's ID, or 0 in an unused slot
    }
}
