using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace Torc.Commands.VectorSets;

/// <summary>
/// The distance between two <see cref="VectorPoint"/>s: 0 for the same direction, and 2 for opposites.
/// </summary>
internal static class CosineDistance
{
    private const float Max = 2;

    /// <summary>A vector with a component that is not finite is as far as possible from every other vector.</summary>
    public static float Between(VectorShape shape, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        ReadOnlySpan<byte> x = first[VectorPoint.ComponentsAt..], y = second[VectorPoint.ComponentsAt..];
        float distance = shape.Quantization switch
        {
            Quantization.None => 1 - Dot(MemoryMarshal.Cast<byte, float>(x), MemoryMarshal.Cast<byte, float>(y)),
            Quantization.Int8 => 1 - (Dot(MemoryMarshal.Cast<byte, sbyte>(x), MemoryMarshal.Cast<byte, sbyte>(y))
                * (ScaleOf(first) * ScaleOf(second))),
            _ => DifferentBits(MemoryMarshal.Cast<byte, ulong>(x), MemoryMarshal.Cast<byte, ulong>(y)) * Max
                / shape.Dimensions,
        };
        return distance <= 0 ? 0 : distance < Max ? distance : Max;
    }

    /// <summary>The score that clients see: 1 for the same direction, and 0 for opposites.</summary>
    public static double ToScore(float distance) => 1 - (distance / (double)Max);

    private static float ScaleOf(ReadOnlySpan<byte> point) => VectorPoint.RangeOf(point) / VectorPoint.Int8Max;

    private static float Dot(ReadOnlySpan<float> x, ReadOnlySpan<float> y)
    {
        Vector256<float> even = default, odd = default;
        ReadOnlySpan<Vector256<float>> xs = MemoryMarshal.Cast<float, Vector256<float>>(x);
        ReadOnlySpan<Vector256<float>> ys = MemoryMarshal.Cast<float, Vector256<float>>(y);
        int block = 0;
        for (; block < xs.Length - 1; block += 2)
        {
            even += xs[block] * ys[block];
            odd += xs[block + 1] * ys[block + 1];
        }
        float sum = Vector256.Sum(even + odd);
        for (int at = block * Vector256<float>.Count; at < x.Length; at++)
            sum += x[at] * y[at];
        return sum;
    }

    private static int Dot(ReadOnlySpan<sbyte> x, ReadOnlySpan<sbyte> y)
    {
        Vector256<int> sums = default;
        ReadOnlySpan<Vector128<sbyte>> xs = MemoryMarshal.Cast<sbyte, Vector128<sbyte>>(x);
        ReadOnlySpan<Vector128<sbyte>> ys = MemoryMarshal.Cast<sbyte, Vector128<sbyte>>(y);
        for (int block = 0; block < xs.Length; block++)
            sums += Products(xs[block], ys[block]);
        int sum = Vector256.Sum(sums);
        for (int at = xs.Length * Vector128<sbyte>.Count; at < x.Length; at++)
            sum += x[at] * y[at];
        return sum;
    }

    /// <summary>Multiplies 16 pairs of components, and adds the products two by two.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<int> Products(Vector128<sbyte> x, Vector128<sbyte> y)
    {
        if (Avx2.IsSupported)
            return Avx2.MultiplyAddAdjacent(Avx2.ConvertToVector256Int16(x), Avx2.ConvertToVector256Int16(y));
        Vector128<short> low = Vector128.WidenLower(x) * Vector128.WidenLower(y);
        Vector128<short> high = Vector128.WidenUpper(x) * Vector128.WidenUpper(y);
        return Vector256.Create(
            Vector128.WidenLower(low) + Vector128.WidenUpper(low),
            Vector128.WidenLower(high) + Vector128.WidenUpper(high));
    }

    private static int DifferentBits(ReadOnlySpan<ulong> x, ReadOnlySpan<ulong> y)
    {
        int count = 0;
        for (int at = 0; at < x.Length; at++)
            count += BitOperations.PopCount(x[at] ^ y[at]);
        return count;
    }
}
