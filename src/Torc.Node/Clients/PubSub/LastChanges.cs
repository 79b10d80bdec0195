namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Remembers the number of each key's last change in a hash table of fixed size, so that the <see cref="Tracker"/> can
/// tell whether a key has changed during a read. Keys that share a slot may cause spurious invalidations.
/// </summary>
internal sealed class LastChanges
{
    private const int SlotCount = 1 << 14;

    private Slot[]? _slots;

    /// <summary>Records a change by the client with the given ID, or by any other writer if the ID is 0.</summary>
    public void Add(ReadOnlySpan<byte> key, long number, long author)
    {
        ref Slot slot = ref (_slots ??= new Slot[SlotCount])[IndexOf(key)];
        slot = new Slot(Math.Max(slot.Last, number), author, author == slot.Author ? slot.LastByOthers : slot.Last);
    }

    /// <summary>Returns a number that is not below that of any change of the key, except those of one client.</summary>
    public long Of(ReadOnlySpan<byte> key, long without)
    {
        Slot slot = _slots?[IndexOf(key)] ?? default;
        return without != 0 && without == slot.Author ? slot.LastByOthers : slot.Last;
    }

    private static ulong IndexOf(ReadOnlySpan<byte> key) => StableHash.Hash64(key) % SlotCount;

    private readonly record struct Slot(long Last, long Author, long LastByOthers);
}
