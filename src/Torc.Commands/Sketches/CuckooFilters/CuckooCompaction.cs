namespace Torc.Commands.Sketches.CuckooFilters;

/// <summary>
/// Moves fingerprints into free slots of older sub-filters, and drops the newest sub-filters if that empties them. It
/// may rewrite the whole filter in one write, so only a small filter is compacted. A larger one loses no capacity,
/// because insertions also use the free slots of old sub-filters.
/// </summary>
internal static class CuckooCompaction
{
    public const int BytesMax = LongChunkPlan.ChunkBytesMax;

    private const double DeletedShareMax = 0.1;

    public static bool IsDue(CuckooHead head) =>
        head.SubFilterCount > 1 && head.Deletes > head.Items * DeletedShareMax && head.Bytes <= BytesMax;

    /// <param name="row">The filter's blocks.</param>
    /// <param name="head">The filter's head, which is updated.</param>
    /// <param name="isThorough">Whether to continue past a sub-filter that cannot be emptied.</param>
    public static void Run(scoped in BlockRow row, CuckooHead head, bool isThorough)
    {
        var budget = new StepBudget(items: 0);
        List<SubFilter> subFilters = head.ListSubFilters();
        var slots = new byte[head.Bytes];
        row.CopyTo(0, slots);
        for (int at = subFilters.Count - 1; at > 0; at--)
        {
            bool isEmptied = TryEmpty(slots, subFilters, at, budget);
            if (isEmptied && at == head.SubFilterCount - 1)
                head.SubFilterCount--;
            if (budget.IsExceeded || !(isEmptied || isThorough))
                break;
        }
        head.Deletes = 0;
        row.Overwrite(0, slots);
    }

    private static bool TryEmpty(byte[] slots, List<SubFilter> subFilters, int source, StepBudget budget)
    {
        SubFilter from = subFilters[source];
        for (int slot = from.Offset; slot < from.End; slot++)
        {
            // An older sub-filter has no more buckets than this one, so the bucket's number can stand in for the hash.
            ulong hash = (ulong)((slot - from.Offset) / from.BucketSize);
            for (int at = 0; at < source && slots[slot] != 0; at++)
            {
                budget.Spend(1);
                if (!TryMove(slots, slot, subFilters[at], hash))
                    TryMove(slots, slot, subFilters[at], SubFilter.OtherHash(hash, slots[slot]));
            }
        }
        return !slots.AsSpan(from.Offset, from.Bytes).ContainsAnyExcept((byte)0);
    }

    private static bool TryMove(byte[] slots, int slot, SubFilter to, ulong hash)
    {
        int free = Array.IndexOf(slots, (byte)0, to.OffsetOfBucket(hash), to.BucketSize);
        if (free < 0)
            return false;
        slots[free] = slots[slot];
        slots[slot] = 0;
        return true;
    }
}
