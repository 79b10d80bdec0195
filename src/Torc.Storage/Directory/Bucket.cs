using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace Torc.Storage.Directory;

/// <summary>
/// One cache line of a <see cref="KeyDirectory"/>: seven entries and a control word, as eight 64-bit words.
/// <code>
///  entry    bits 40..63  tag: 24 bits of the key's hash, beginning at Link.TagStart
///           bits  0..39  address of the record
///  control  bits  0..6   which entries are occupied
///           bits  8..15  spills: entries that probed past this bucket because it was full
///           bits 32..63  arena line number of the overflow bucket, or 0 if there is none
/// </code>
/// The spill count lets a lookup stop at the first bucket without spills, so a removal needs no tombstone. The idea
/// comes from F14 (Bronson and Shi, "Open-sourcing F14", 2019).
/// </summary>
internal static unsafe class Bucket
{
    public const int EntriesPerBucket = 7;
    public const int WordsPerBucket = EntriesPerBucket + 1;
    public const int AddressBits = 40;
    public const int TagBits = 24;
    public const ulong AddressMask = (1UL << AddressBits) - 1;

    private const uint AllOccupied = (1 << EntriesPerBucket) - 1;
    private const ulong OneSpill = 1UL << 8;

    public static ulong EntryOf(uint tag, long address) => (ulong)tag << AddressBits | (ulong)address;

    public static uint TagOf(ulong entry) => (uint)(entry >> AddressBits);

    public static long AddressOf(ulong entry) => (long)(entry & AddressMask);

    public static uint OccupiedMask(ulong* bucket) => (uint)bucket[EntriesPerBucket] & AllOccupied;

    public static bool IsFull(ulong* bucket) => OccupiedMask(bucket) == AllOccupied;

    public static bool HasSpills(ulong* bucket) => (byte)(bucket[EntriesPerBucket] >> 8) != 0;

    public static uint OverflowLine(ulong* bucket) => (uint)(bucket[EntriesPerBucket] >> 32);

    public static void SetOverflow(ulong* bucket, uint line) => bucket[EntriesPerBucket] = (uint)bucket[EntriesPerBucket] | (ulong)line << 32;

    public static void AddSpill(ulong* bucket) => bucket[EntriesPerBucket] += OneSpill;

    public static void RemoveSpill(ulong* bucket) => bucket[EntriesPerBucket] -= OneSpill;

    /// <summary>Puts an entry into a bucket that is not full.</summary>
    public static void Add(ulong* bucket, ulong entry)
    {
        int index = System.Numerics.BitOperations.TrailingZeroCount(~OccupiedMask(bucket));
        bucket[index] = entry;
        bucket[EntriesPerBucket] |= 1UL << index;
    }

    public static void RemoveAt(ulong* bucket, int index) => bucket[EntriesPerBucket] &= ~(1UL << index);

    /// <summary>Returns a bit mask of the occupied entries that have this tag.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static uint MatchTag(ulong* bucket, uint tag)
    {
        Vector256<ulong> wanted = Vector256.Create((ulong)tag);
        uint low = Vector256.Equals(Vector256.ShiftRightLogical(Vector256.Load(bucket), AddressBits), wanted).ExtractMostSignificantBits();
        uint high = Vector256.Equals(Vector256.ShiftRightLogical(Vector256.Load(bucket + 4), AddressBits), wanted).ExtractMostSignificantBits();
        return (low | high << 4) & OccupiedMask(bucket);
    }

    /// <summary>Returns a bit mask of the occupied entries that equal the given entry.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static uint MatchEntry(ulong* bucket, ulong entry)
    {
        Vector256<ulong> wanted = Vector256.Create(entry);
        uint low = Vector256.Equals(Vector256.Load(bucket), wanted).ExtractMostSignificantBits();
        uint high = Vector256.Equals(Vector256.Load(bucket + 4), wanted).ExtractMostSignificantBits();
        return (low | high << 4) & OccupiedMask(bucket);
    }
}
