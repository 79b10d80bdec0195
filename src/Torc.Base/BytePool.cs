using System.Buffers;

namespace Torc.Base;

/// <summary>
/// Arrays for buffers and disk reads. The shared pool keeps dozens of arrays of every size for a minute, which
/// adds up to more than 100 MB after a burst of large values. Under a low memory limit, long arrays therefore come from
/// a pool that keeps only a few. Both pools use powers of two, so either accepts an array of the other.
/// </summary>
public static class BytePool
{
    private const int LongBytesMin = 1 << 20;
    private const int KeptBytesMax = 8 << 20;
    private const int KeptOfEachSize = 2;

    private static readonly ArrayPool<byte> Frugal = ArrayPool<byte>.Create(KeptBytesMax, KeptOfEachSize);

    /// <summary>Whether few long arrays are kept. The host may change it at any time.</summary>
    public static bool IsFrugal { get; set; }

    public static byte[] Rent(int length)
    {
        if (length <= LongBytesMin / 2 || length > KeptBytesMax || !IsFrugal)
            return ArrayPool<byte>.Shared.Rent(length);
        return Frugal.Rent(length);
    }

    public static void Return(byte[] array)
    {
        if (array.Length < LongBytesMin || !IsFrugal)
            ArrayPool<byte>.Shared.Return(array);
        else
            Frugal.Return(array);
    }
}
