namespace Torc.Node.Replication.HotKeys.Detection;

/// <summary>
/// Finds the keys whose requests often wait for an earlier request of their own pipeline, as a read waits for a write.
/// </summary>
/// <remarks>
/// Replies leave in order, so each such wait stalls a whole pipeline for a round trip. That lowers the request rate, so
/// detecting hot keys by their rate would find these keys late or never. Keys that hash to the same slot compete by
/// Boyer-Moore majority vote: a different key decrements the count, and takes over the slot once it is zero.
/// </remarks>
internal sealed class DelayCounts
{
    private const uint SlotCount = 256;

    private readonly Slot[] _slots = new Slot[SlotCount];

    private record struct Slot(ulong Id, long UntilMicros, int Count);

    /// <summary>
    /// Counts a delayed request. Returns true each time that its key reaches the threshold within one window.
    /// </summary>
    public bool Add(ulong id, long nowMicros, HotKeyOptions options)
    {
        ref Slot slot = ref _slots[id % SlotCount];
        if (slot.Count == 0 || nowMicros >= slot.UntilMicros)
            slot = new Slot(id, nowMicros + options.WindowMs * Instant.MicrosPerMs, 0);
        slot.Count += slot.Id == id ? 1 : -1;
        if (slot.Count < options.DelayedRequestsMin)
            return false;
        slot.Count = 0;
        return true;
    }
}
