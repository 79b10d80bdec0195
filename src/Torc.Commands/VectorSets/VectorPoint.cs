using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Torc.Commands.VectorSets;

/// <summary>
/// Converts between a vector and its stored form, a point: the vector scaled to length 1, and then quantized.
/// <code>
///  original length f32 | largest magnitude f32, for int8 only | components
/// </code>
/// The arithmetic rounds as Redis's does, so that the same VADD stores the same bytes in both.
/// </summary>
internal static class VectorPoint
{
    public const int ComponentsAt = 2 * sizeof(float);
    public const float Int8Max = 127;

    public static float NormOf(ReadOnlySpan<byte> point) => BinaryPrimitives.ReadSingleLittleEndian(point);

    public static float RangeOf(ReadOnlySpan<byte> point) =>
        BinaryPrimitives.ReadSingleLittleEndian(point[sizeof(float)..]);

    public static byte[] Encode(VectorShape shape, ReadOnlySpan<float> vector)
    {
        float norm = Norm(vector);
        float[] unit = new float[vector.Length];
        for (int at = 0; at < unit.Length; at++)
            unit[at] = vector[at] / norm;
        byte[] point = new byte[shape.PointBytes];
        BinaryPrimitives.WriteSingleLittleEndian(point, norm);
        Span<byte> components = point.AsSpan(ComponentsAt);
        if (shape.Quantization == Quantization.None)
            MemoryMarshal.AsBytes(unit.AsSpan()).CopyTo(components);
        else if (shape.Quantization == Quantization.Int8)
            BinaryPrimitives.WriteSingleLittleEndian(point.AsSpan(sizeof(float)), WriteInt8(unit, components));
        else
            WriteSigns(unit, components);
        return point;
    }

    /// <summary>Returns the vector that VEMB shows. Binary quantization keeps only the signs.</summary>
    public static float[] Decode(VectorShape shape, ReadOnlySpan<byte> point)
    {
        float norm = NormOf(point), range = RangeOf(point);
        ReadOnlySpan<byte> components = point[ComponentsAt..];
        float[] vector = new float[shape.Dimensions];
        for (int at = 0; at < vector.Length; at++)
        {
            vector[at] = shape.Quantization switch
            {
                Quantization.None => BinaryPrimitives.ReadSingleLittleEndian(components[(at * sizeof(float))..]) * norm,
                Quantization.Int8 => (sbyte)components[at] * range / Int8Max * norm,
                _ => ((components[at / 8] >> (at % 8)) & 1) == 1 ? 1 : -1,
            };
        }
        return vector;
    }

    /// <summary>The Euclidean length, or 1 for a vector of zeros, which cannot be scaled.</summary>
    public static float Norm(ReadOnlySpan<float> vector)
    {
        float sum = 0;
        for (; vector is [float a, float b, float c, float d, ..]; vector = vector[4..])
            sum += (a * a) + (b * b) + (c * c) + (d * d);
        foreach (float component in vector)
            sum += component * component;
        return sum == 0 ? 1 : MathF.Sqrt(sum);
    }

    /// <summary>Returns the largest magnitude, which becomes 127.</summary>
    private static float WriteInt8(ReadOnlySpan<float> unit, Span<byte> to)
    {
        float range = 0;
        foreach (float component in unit)
            range = float.MaxNumber(range, MathF.Abs(component));
        float scale = range == 0 ? 0 : Int8Max / range;
        for (int at = 0; at < unit.Length; at++)
            to[at] = (byte)(int)MathF.Round(unit[at] * scale, MidpointRounding.AwayFromZero);
        return range;
    }

    private static void WriteSigns(ReadOnlySpan<float> unit, Span<byte> to)
    {
        for (int at = 0; at < unit.Length; at++)
            to[at / 8] |= (byte)(unit[at] > 0 ? 1 << (at % 8) : 0);
    }
}
