using System.Buffers;
using System.Numerics;

namespace Torc.Base;

/// <summary>
/// Arrays for buffers and disk reads. The shared pool keeps dozens of arrays of every size for a minute, which adds up
/// to more than 100 MB after a burst of large values. It also rounds up to a power of two, so a value of 4 MB plus its
/// header takes 8 MB. Under a low memory limit, long arrays therefore come from a <see cref="FrugalPool"/>, which keeps
/// few arrays and rounds up less.
/// </summary>
public static class BytePool
{
    private static readonly FrugalPool Frugal = new();

    /// <summary>Whether long arrays come from the frugal pool. The host may change this at any time.</summary>
    public static bool IsLowMemoryMode { get; set; }

    public static byte[] Rent(int length) =>
        length < FrugalPool.LengthMin || !IsLowMemoryMode ? ArrayPool<byte>.Shared.Rent(length) : Frugal.Rent(length);

    public static void Return(byte[] array)
    {
        if (array.Length < FrugalPool.LengthMin || (!IsLowMemoryMode && BitOperations.IsPow2(array.Length)))
            ArrayPool<byte>.Shared.Return(array);
        else
            Frugal.Return(array);
    }
}
