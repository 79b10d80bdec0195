using System.Numerics;
using System.Runtime.InteropServices;

namespace Torc.Commands.Strings.Bits;

/// <summary>
/// A string viewed as bits, with each byte read from its high bit to its low bit. Bits past its end read as 0.
/// </summary>
internal static class BitSpan
{
    private const int ByteBits = 8;

    /// <summary>Large strings are stored in blocks whose boundaries are multiples of this many bits.</summary>
    private const long BlockBits = 4096 * ByteBits;

    /// <summary>Reads up to 64 bits as an unsigned number.</summary>
    public static ulong Read(ReadOnlySpan<byte> value, long offset, int count)
    {
        ulong number = 0;
        for (long at = offset, end = offset + count; at < end;)
        {
            (int index, int taken, int shift) = Piece(at, end);
            int bits = index < value.Length ? value[index] >> shift : 0;
            number = number << taken | (uint)(bits & Mask(taken));
            at += taken;
        }
        return number;
    }

    /// <summary>Reads up to 64 bits from a string that may be stored in blocks.</summary>
    public static ulong Read(in StringParts value, long offset, int count)
    {
        Span<byte> bytes = stackalloc byte[(int)((offset + count - 1) / ByteBits - offset / ByteBits) + 1];
        value.CopyTo((int)(offset / ByteBits), bytes);
        return Read(bytes, offset % ByteBits, count);
    }

    /// <summary>Overwrites up to 64 bits with the low bits of a number. The range must lie within the string.</summary>
    public static void Write(Span<byte> value, long offset, int count, ulong number)
    {
        for (long at = offset, end = offset + count; at < end;)
        {
            (int index, int taken, int shift) = Piece(at, end);
            int bits = (int)(number >> (int)(end - at - taken)) & Mask(taken);
            value[index] = (byte)((value[index] & ~(Mask(taken) << shift)) | (bits << shift));
            at += taken;
        }
    }

    /// <summary>Counts the 1 bits in an inclusive range, one block at a time.</summary>
    public static long Count(in StringParts value, long first, long last)
    {
        long count = 0;
        for (long at = first, end; at <= last; at = end + 1)
        {
            ReadOnlySpan<byte> bytes = BytesOf(value, at, last, out long start, out end);
            count += Count(bytes, at - start, end - start);
        }
        return count;
    }

    /// <summary>
    /// Returns the position of the first 1 bit or 0 bit in an inclusive range, or -1 if there is none. It searches one
    /// block at a time.
    /// </summary>
    public static long Find(in StringParts value, bool isSet, long first, long last)
    {
        for (long at = first, end; at <= last; at = end + 1)
        {
            ReadOnlySpan<byte> bytes = BytesOf(value, at, last, out long start, out end);
            long found = Find(bytes, isSet, at - start, end - start);
            if (found >= 0)
                return start + found;
        }
        return -1;
    }

    /// <summary>
    /// Returns the bytes from a given bit to the end of the range or of its block, whichever comes first.
    /// </summary>
    private static ReadOnlySpan<byte> BytesOf(in StringParts value, long at, long last, out long start, out long end)
    {
        start = at / ByteBits * ByteBits;
        end = Math.Min(last, (at / BlockBits + 1) * BlockBits - 1);
        return value.Slice((int)(start / ByteBits), (int)(end / ByteBits - start / ByteBits) + 1);
    }

    /// <summary>Counts the 1 bits in an inclusive range.</summary>
    public static long Count(ReadOnlySpan<byte> value, long first, long last)
    {
        ReadOnlySpan<byte> bytes = value[(int)(first / ByteBits)..((int)(last / ByteBits) + 1)];
        int before = (int)(first % ByteBits), after = ByteBits - 1 - (int)(last % ByteBits);
        long count = -BitOperations.PopCount((uint)bytes[0] >> (ByteBits - before)) - BitOperations.PopCount((uint)(bytes[^1] & Mask(after)));
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(bytes);
        foreach (ulong word in words)
            count += BitOperations.PopCount(word);
        foreach (byte tailByte in bytes[(words.Length * sizeof(ulong))..])
            count += BitOperations.PopCount(tailByte);
        return count;
    }

    /// <summary>
    /// Returns the position of the first 1 bit or 0 bit in an inclusive range, or -1 if there is none.
    /// </summary>
    public static long Find(ReadOnlySpan<byte> value, bool isSet, long first, long last)
    {
        int end = (int)(last / ByteBits) + 1;
        byte other = isSet ? byte.MinValue : byte.MaxValue;
        for (int at = (int)(first / ByteBits); at < end; at++)
        {
            int skipped = value[at..end].IndexOfAnyExcept(other);
            if (skipped < 0)
                return -1;
            at += skipped;
            long start = Math.Max(first, (long)at * ByteBits);
            int wanted = (value[at] ^ other) & Mask(ByteBits - (int)(start % ByteBits));
            long found = (long)at * ByteBits + BitOperations.LeadingZeroCount((uint)wanted) - (32 - ByteBits);
            if (wanted != 0)
                return found <= last ? found : -1;
        }
        return -1;
    }

    /// <summary>
    /// Locates the next bits of a range that share one byte: the byte's index, the number of bits, and their distance
    /// from its low end.
    /// </summary>
    private static (int Index, int Taken, int Shift) Piece(long at, long end)
    {
        int before = (int)(at % ByteBits);
        int taken = (int)Math.Min(ByteBits - before, end - at);
        return ((int)(at / ByteBits), taken, ByteBits - before - taken);
    }

    private static int Mask(int bits) => (1 << bits) - 1;
}
