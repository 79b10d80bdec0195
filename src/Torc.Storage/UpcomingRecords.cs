using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Torc.Storage;

/// <summary>
/// Prefetches the records of a batch in two steps: the first cache line of every record at once, and the rest of each
/// record a few lookups before it is needed.
/// </summary>
/// <remarks>
/// The first step overlaps the TLB misses, which the CPU does only if few instructions lie between them. Requesting all
/// lines in that step is slower, because it exceeds the number of loads that the CPU can have in flight. A record may
/// be freed in the meantime, so its address is only prefetched and never read.
/// </remarks>
internal unsafe struct UpcomingRecords
{
    private const int RecordsMax = 32, LookupsAhead = 3, LineBytes = 64;

    private Records _records;
    private int _count, _next;

    public void Begin(ReadOnlySpan<RecordPrefetch> located)
    {
        if (!Sse.IsSupported)
            return;
        int count = 0;
        foreach (ref readonly RecordPrefetch each in located)
        {
            if (each.Record == null)
                continue;
            Sse.Prefetch1(each.Record);
            if (count < RecordsMax)
                _records[count++] = ((nint)each.Record, each.WillBeReplaced); // a write needs only the key
        }
        _count = count;
        _next = 0;
        for (int step = 0; step < LookupsAhead; step++)
            Advance();
    }

    /// <summary>Call this for each lookup.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Advance()
    {
        if (_next >= _count)
            return;
        (nint start, bool needsOnlyKey) = _records[_next++];
        Sse.Prefetch0((byte*)start);
        Sse.Prefetch0((byte*)start + LineBytes);
        if (needsOnlyKey)
            return;
        Sse.Prefetch0((byte*)start + (2 * LineBytes));
        Sse.Prefetch0((byte*)start + (5 * LineBytes / 2)); // a fourth line, if the record starts late in its first
    }

    [InlineArray(RecordsMax)]
    private struct Records
    {
        private (nint Start, bool NeedsOnlyKey) _first;
    }
}
