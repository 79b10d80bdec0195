using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text.Json;
using Torc.Base;
using Torc.Search.Definitions;

namespace Torc.Search.Vectors;

/// <summary>
/// Converts a vector from the client format (packed little-endian elements) to the format used for computing distances:
/// doubles for FLOAT64 and floats for all other types, normalized to unit length for COSINE.
/// </summary>
internal static class VectorCodec
{
    /// <summary>
    /// Appends the converted vector. Returns false if the input has the wrong size or a non-finite element.
    /// </summary>
    public static bool TryConvert(ReadOnlySpan<byte> vector, VectorOptions options, ByteWriter to)
    {
        if (vector.Length != options.Bytes)
            return false;
        double squares = 0;
        for (int index = 0; index < options.Dimensions; index++)
        {
            double element = Element(vector, index, options.Element);
            squares += element * element;
        }
        if (!double.IsFinite(squares))
            return false;
        double scale = options.Metric == VectorMetric.Cosine && squares > 0 ? 1 / Math.Sqrt(squares) : 1;
        bool isDouble = options.Element == VectorElement.Float64;
        Span<byte> buffer = to.GetSpan(options.Dimensions * (isDouble ? 8 : 4));
        for (int index = 0; index < options.Dimensions; index++)
        {
            double element = Element(vector, index, options.Element) * scale;
            if (isDouble)
                MemoryMarshal.Cast<byte, double>(buffer)[index] = element;
            else
                MemoryMarshal.Cast<byte, float>(buffer)[index] = (float)element;
        }
        to.Advance(options.Dimensions * (isDouble ? 8 : 4));
        return true;
    }

    /// <summary>
    /// Appends the numbers of a JSON array in the client format. The reader must be at the start of the array or at its
    /// first number.
    /// </summary>
    public static bool TryWriteJson(ref Utf8JsonReader reader, VectorOptions options, ByteWriter to)
    {
        if (reader.TokenType == JsonTokenType.StartArray)
            reader.Read();
        while (reader.TokenType != JsonTokenType.EndArray)
        {
            if (reader.TokenType != JsonTokenType.Number || !reader.TryGetDouble(out double element))
                return false;
            Write(element, options.Element, to);
            if (!reader.Read())
                return false;
        }
        return true;
    }

    private static double Element(ReadOnlySpan<byte> vector, int index, VectorElement type) => type switch
    {
        VectorElement.Float32 => BinaryPrimitives.ReadSingleLittleEndian(vector[(index * 4)..]),
        VectorElement.Float64 => BinaryPrimitives.ReadDoubleLittleEndian(vector[(index * 8)..]),
        VectorElement.Float16 => (double)BinaryPrimitives.ReadHalfLittleEndian(vector[(index * 2)..]),
        VectorElement.BFloat16 => BitConverter.UInt32BitsToSingle((uint)BinaryPrimitives.ReadUInt16LittleEndian(vector[(index * 2)..]) << 16),
        VectorElement.Int8 => (sbyte)vector[index],
        _ => vector[index],
    };

    private static void Write(double element, VectorElement type, ByteWriter to)
    {
        if (type == VectorElement.Float32)
            to.WriteUInt32(BitConverter.SingleToUInt32Bits((float)element));
        else if (type == VectorElement.Float64)
            to.WriteUInt64(BitConverter.DoubleToUInt64Bits(element));
        else if (type == VectorElement.Float16)
            to.WriteUInt16(BitConverter.HalfToUInt16Bits((Half)element));
        else if (type == VectorElement.BFloat16)
            to.WriteUInt16((ushort)((BitConverter.SingleToUInt32Bits((float)element) + 0x8000) >> 16));
        else
            to.WriteByte(type == VectorElement.Int8 ? (byte)sbyte.CreateSaturating(element) : byte.CreateSaturating(element));
    }
}
