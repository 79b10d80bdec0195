namespace Torc.Commands.HyperLogLogs;

/// <summary>
/// Encodes registers as a string in Redis's format, so that a value can move between Torc and Redis:
/// <code>
///  "HYLL" | encoding u8 | 3 bytes | estimate u64, not valid when its highest bit is set | registers
///  dense   0: 6 bits each, the first one in the lowest bits
///  sparse  1: 00nnnnnn              n + 1 registers that are 0
///             01nnnnnn nnnnnnnn     n + 1 registers that are 0
///             1vvvvvnn              n + 1 registers that are v + 1
/// </code>
/// </summary>
internal static class HyperLogLogCodec
{
    private const int EncodingAt = 4, EstimateAt = 8, HeaderBytes = 16;
    private const int RegisterBits = 6, DenseBytes = HeaderBytes + Registers.Count * RegisterBits / 8;

    private const int SparseValueMax = 32, SparseRunMax = 4, ShortZerosMax = 64;

    public static ReadOnlySpan<byte> WrongTypeError => "WRONGTYPE Key is not a valid HyperLogLog string value."u8;

    public static ReadOnlySpan<byte> DamagedError => "INVALIDOBJ Corrupted HLL object detected"u8;

    /// <summary>
    /// Checks that a value has the header and length of a HyperLogLog, without decoding the registers.
    /// </summary>
    public static bool IsHyperLogLog(ReadOnlySpan<byte> value) =>
        value.Length >= HeaderBytes && value.StartsWith("HYLL"u8) && (IsDense(value) ? value.Length == DenseBytes : IsSparse(value));

    public static bool IsDense(ReadOnlySpan<byte> value) => value[EncodingAt] == 0;

    /// <summary>Reads the cardinality that Redis cached in the header. Returns false if the cache is invalid.</summary>
    public static bool TryEstimate(ReadOnlySpan<byte> value, out long estimate)
    {
        estimate = System.Buffers.Binary.BinaryPrimitives.ReadInt64LittleEndian(value[EstimateAt..]);
        return estimate >= 0;
    }

    /// <summary>
    /// Merges a value into the registers by taking the maximum of each. Returns false if the value is corrupt.
    /// </summary>
    public static bool TryMerge(ReadOnlySpan<byte> value, Span<byte> registers)
    {
        ReadOnlySpan<byte> packed = value[HeaderBytes..];
        if (!IsDense(value))
            return TryMergeSparse(packed, registers);
        for (int at = 0; at < registers.Length; at += 4, packed = packed[3..])
        {
            int fourRegisters = packed[0] | packed[1] << 8 | packed[2] << 16;
            for (int i = 0; i < 4; i++)
                registers[at + i] = Math.Max(registers[at + i], (byte)(fourRegisters >> i * RegisterBits & 0x3F));
        }
        return true;
    }

    /// <summary>Writes registers, in the sparse encoding if that takes no more than the given bytes.</summary>
    public static void Write(ReadOnlySpan<byte> registers, int sparseBytesMax, ByteWriter to)
    {
        int start = to.Length;
        WriteHeader(1, to);
        if (TryWriteSparse(registers, start + sparseBytesMax, to))
            return;
        to.Truncate(start);
        WriteHeader(0, to);
        for (int at = 0; at < registers.Length; at += 4)
        {
            int fourRegisters = registers[at] | registers[at + 1] << RegisterBits | registers[at + 2] << 2 * RegisterBits | registers[at + 3] << 3 * RegisterBits;
            to.Write([(byte)fourRegisters, (byte)(fourRegisters >> 8), (byte)(fourRegisters >> 16)]);
        }
    }

    private static bool IsSparse(ReadOnlySpan<byte> value) => value[EncodingAt] == 1;

    private static void WriteHeader(byte encoding, ByteWriter to)
    {
        to.Write("HYLL"u8);
        to.Write([encoding, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x80]);
    }

    private static bool TryMergeSparse(ReadOnlySpan<byte> packed, Span<byte> registers)
    {
        int next = 0;
        while (!packed.IsEmpty)
        {
            byte code = packed[0];
            bool isLong = code >> 6 == 1, hasValue = code >= 0x80;
            if (isLong && packed.Length == 1)
                return false;
            int count = 1 + (hasValue ? code & 0x3 : isLong ? (code & 0x3F) << 8 | packed[1] : code);
            if (count > registers.Length - next)
                return false;
            for (int i = next; hasValue && i < next + count; i++)
                registers[i] = Math.Max(registers[i], (byte)((code >> 2 & 0x1F) + 1));
            next += count;
            packed = packed[(isLong ? 2 : 1)..];
        }
        return next == registers.Length;
    }

    private static bool TryWriteSparse(ReadOnlySpan<byte> registers, int end, ByteWriter to)
    {
        while (!registers.IsEmpty)
        {
            byte value = registers[0];
            int same = registers.IndexOfAnyExcept(value);
            int count = same < 0 ? registers.Length : same;
            if (value > 0)
                count = Math.Min(count, SparseRunMax);
            if (value > 0)
                to.Write([(byte)(0x80 | value - 1 << 2 | count - 1)]);
            else if (count <= ShortZerosMax)
                to.Write([(byte)(count - 1)]);
            else
                to.Write([(byte)(0x40 | count - 1 >> 8), (byte)(count - 1)]);
            if (value > SparseValueMax || to.Length > end)
                return false;
            registers = registers[count..];
        }
        return true;
    }
}
