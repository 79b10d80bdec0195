using System.Runtime.CompilerServices;

namespace Torc.Base;

/// <summary>
/// Variable-length integers of up to 63 bits (LEB128). Each byte holds seven bits, least significant first, and its
/// high bit is set if more bytes follow. Only the shortest encoding of a number is valid.
/// </summary>
public static class Varint
{
    public const int BytesMax = 9;

    /// <summary>Reads a number. An overlong encoding puts the reader into its failed state.</summary>
    public static ulong Read(scoped ref ByteReader from)
    {
        ulong value = 0;
        for (int index = 0; index < BytesMax; index++)
        {
            byte part = from.ReadByte();
            value |= (ulong)(part & 0x7F) << (7 * index);
            if ((part & 0x80) != 0)
                continue;
            if (part == 0 && index > 0)
                break;
            return value;
        }
        from.Take(-1); // a negative count marks the reader as failed
        return 0;
    }

    /// <summary>Takes a number off the front of a span, which the compiler can keep in registers.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryRead(scoped ref ReadOnlySpan<byte> from, out ulong value)
    {
        value = 0;
        for (int index = 0; index < from.Length && index < BytesMax; index++)
        {
            byte part = from[index];
            value |= (ulong)(part & 0x7F) << (7 * index);
            if ((part & 0x80) != 0)
                continue;
            from = from[(index + 1)..];
            return part != 0 || index == 0;
        }
        return false;
    }

    /// <summary>Takes a length and that many bytes off the front of a span.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryReadBytes(scoped ref ReadOnlySpan<byte> from, out ReadOnlySpan<byte> bytes)
    {
        bytes = default;
        if (!TryRead(ref from, out ulong length) || length > (ulong)from.Length)
            return false;
        bytes = from[..(int)length];
        from = from[(int)length..];
        return true;
    }

    public static void Write(ByteWriter to, ulong value)
    {
        Check.That(value <= long.MaxValue);
        if (value < 0x80)
            to.WriteByte((byte)value);
        else
            to.Advance(Write(to.GetSpan(BytesMax), value));
    }

    /// <summary>Returns the number of bytes written.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Write(Span<byte> to, ulong value)
    {
        int length = 0;
        for (; value >= 0x80; value >>= 7)
            to[length++] = (byte)(value | 0x80);
        to[length++] = (byte)value;
        return length;
    }

    /// <summary>Reads a length-prefixed byte string.</summary>
    public static ReadOnlySpan<byte> ReadBytes(scoped ref ByteReader from)
    {
        ulong length = Read(ref from);
        return from.Take(length > int.MaxValue ? -1 : (int)length);
    }
}
