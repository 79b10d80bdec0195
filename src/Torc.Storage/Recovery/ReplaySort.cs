using System.Runtime.CompilerServices;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>
/// Sorts the entries of one partition by hash, and then by log order. Hashes are evenly distributed, so one radix pass
/// on their leading bits leaves small groups, which insertion sort finishes. A large group, caused by adversarial keys
/// or by a frequently written key, uses the standard sort instead.
/// </summary>
internal sealed class ReplaySort(SegmentTable segments)
{
    private const int DigitBitsMax = 16;
    private const int GroupEntriesLog2 = 2; // the target group size
    private const int SmallGroupMax = 64;

    private readonly int[] _ends = new int[1 << DigitBitsMax];

    /// <summary>Sorts entries, which must be in log order, into a span of the same length.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // Recovery ends before tiered JIT would optimize this.
    public void Sort(ReadOnlySpan<ReplayEntry> entries, Span<ReplayEntry> into)
    {
        int bits = Math.Clamp(int.Log2(entries.Length | 1) - GroupEntriesLog2, 1, DigitBitsMax);
        int shift = 64 - bits;
        Span<int> ends = _ends.AsSpan(0, 1 << bits);
        ends.Clear();
        foreach (ref readonly ReplayEntry entry in entries)
            ends[(int)(entry.Hash >> shift)]++;
        int sum = 0;
        foreach (ref int end in ends)
        {
            int count = end;
            end = sum;
            sum += count;
        }
        foreach (ref readonly ReplayEntry entry in entries)
            into[ends[(int)(entry.Hash >> shift)]++] = entry;
        int start = 0;
        foreach (int end in ends)
        {
            if (end - start > SmallGroupMax)
                into[start..end].Sort(Compare);
            else if (end - start > 1)
                SortSmall(into[start..end]);
            start = end;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void SortSmall(Span<ReplayEntry> group)
    {
        for (int index = 1; index < group.Length; index++)
        {
            ReplayEntry entry = group[index];
            int at = index;
            for (; at > 0 && group[at - 1].Hash > entry.Hash; at--)
                group[at] = group[at - 1];
            group[at] = entry;
        }
    }

    private int Compare(ReplayEntry left, ReplayEntry right)
    {
        int order = left.Hash.CompareTo(right.Hash);
        return order != 0 ? order : LogOffset(left.Address).CompareTo(LogOffset(right.Address));
    }

    private long LogOffset(long address)
    {
        Segment segment = segments.SegmentAt(address, out int offset);
        return segment.BaseOffset + offset;
    }
}
