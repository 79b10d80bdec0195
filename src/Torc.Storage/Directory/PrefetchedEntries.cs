using System.Runtime.CompilerServices;

namespace Torc.Storage.Directory;

/// <summary>
/// Caches the key directory entries that recent prefetches found, so that the following lookup and update need not
/// search the directory again. The cache is direct-mapped by the low bits of the hash. A slot is valid while no bucket
/// has moved, no entry has been removed (see <see cref="BucketArena.Shape"/>), and the entry itself is unchanged.
/// </summary>
internal sealed unsafe class PrefetchedEntries(BucketArena arena)
{
    /// <summary>The number of slots, which is several times the number of keys that are prefetched together.</summary>
    private const int Places = 128;

    private readonly Place[] _places = new Place[Places];

    public void Add(int directory, ulong hash, ulong* entry)
    {
        ref Place place = ref PlaceOf(hash);
        place.Hash = hash;
        place.Directory = directory;
        place.Shape = arena.Shape;
        place.Entry = entry;
        place.Word = *entry;
    }

    /// <summary>Returns the entry that a prefetch found for this hash, or null if none is cached.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong* Find(KeyDirectory directory, ulong hash)
    {
        ref Place place = ref PlaceOf(hash);
        return place.Hash == hash && place.Directory == directory.Number && place.Shape == arena.Shape && *place.Entry == place.Word ? place.Entry : null;
    }

    private ref Place PlaceOf(ulong hash) => ref _places[(int)hash & (Places - 1)];

    private struct Place
    {
        public ulong Hash;
        public ulong* Entry;
        public ulong Word;
        public long Shape;
        public int Directory; // the directory's ID, or 0 in an unused slot
    }
}
