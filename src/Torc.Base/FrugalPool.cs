using System.Numerics;

namespace Torc.Base;

/// <summary>
/// A thread-safe pool of long arrays that wastes little memory. A new array is at most an eighth longer than requested,
/// and only two arrays are kept for each power of two up to 8 MB. The contents of a rented array are undefined.
/// </summary>
public sealed class FrugalPool
{
    /// <summary>Shorter arrays must be neither rented nor returned.</summary>
    public const int LengthMin = (1 << FirstExponent) + 1;

    private const int FirstExponent = 19;
    private const int KeptExponents = 4;
    private const int KeptOfEachSize = 2;
    private const int StepsPerDoubling = 8;

    private readonly byte[]?[] _kept = new byte[KeptExponents * KeptOfEachSize][];

    public byte[] Rent(int length)
    {
        foreach (ref byte[]? slot in SlotsFor(length))
        {
            if (slot is { } kept && kept.Length >= length && Interlocked.CompareExchange(ref slot, null, kept) == kept)
                return kept;
        }
        long step = (1L << ExponentOf(length)) / StepsPerDoubling;
        return GC.AllocateUninitializedArray<byte>((int)Math.Min((length + step - 1) / step * step, Array.MaxLength));
    }

    /// <summary>Keeps the longest arrays of each size class, because they satisfy the most requests.</summary>
    public void Return(byte[] array)
    {
        byte[]? spare = array;
        foreach (ref byte[]? slot in SlotsFor(array.Length))
        {
            if (spare is not null && (slot?.Length ?? 0) < spare.Length)
                spare = Interlocked.Exchange(ref slot, spare);
        }
    }

    private static int ExponentOf(int length) => BitOperations.Log2((uint)length - 1);

    private Span<byte[]?> SlotsFor(int length) => ExponentOf(length) - FirstExponent is < KeptExponents and int size
        ? _kept.AsSpan(size * KeptOfEachSize, KeptOfEachSize)
        : default;
}
