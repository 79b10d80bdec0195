using System.Runtime.InteropServices;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.VectorSets;

/// <summary>Parses the arguments that VADD and VSIM share.</summary>
internal static class VectorArgument
{
    public const string InvalidError = "ERR invalid vector specification", InvalidEfError = "ERR invalid EF";

    private const int EfMax = 1_000_000;

    /// <summary>Reads <c>FP32 blob</c> or <c>VALUES count value ...</c>, and moves past it. Null if invalid.</summary>
    public static float[]? Parse(CommandBuffer arguments, ref int at)
    {
        if (at + 2 > arguments.Count)
            return null;
        ReadOnlySpan<byte> format = arguments[at++], first = arguments[at++];
        if (format.Is("FP32"u8))
        {
            bool isValid = first.Length % sizeof(float) == 0
                && first.Length / sizeof(float) is >= 1 and <= VectorShape.DimensionsMax;
            return isValid ? MemoryMarshal.Cast<byte, float>(first).ToArray() : null;
        }
        if (!format.Is("VALUES"u8)
            || !TryNumber(first, 1, Math.Min(VectorShape.DimensionsMax, arguments.Count - at), out int count))
            return null;
        float[] vector = new float[count];
        for (int index = 0; index < count; index++)
        {
            if (!ArgumentText.TryAnyDouble(arguments[at++], out double component))
                return null;
            vector[index] = (float)component;
        }
        return vector;
    }

    public static bool TryEf(ReadOnlySpan<byte> text, out int ef) => TryNumber(text, 1, EfMax, out ef);

    public static bool TryNumber(ReadOnlySpan<byte> text, int min, int max, out int number)
    {
        bool isValid = ArgumentText.TryInteger(text, out long value) && value >= min && value <= max;
        number = (int)value;
        return isValid;
    }

    public static string DimensionError(int given, VectorShape shape) =>
        $"ERR Vector dimension mismatch - got {given} but set has {shape.Dimensions}";

    public static string ProjectionError(int given, VectorShape shape) =>
        $"ERR Input dimension mismatch for projection - got {given} but projection expects {shape.InputDimensions}";
}
