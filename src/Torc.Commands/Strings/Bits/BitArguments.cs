using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Strings.Bits;

/// <summary>Parses bit offsets, and computes the string length that an offset requires.</summary>
internal static class BitArguments
{
    /// <summary>Redis's maximum string length, which bounds every bit offset.</summary>
    private const long BytesMax = 512L << 20;

    private const int ByteBits = 8;

    public static ReadOnlySpan<byte> OffsetError => "ERR bit offset is not an integer or out of range"u8;

    /// <summary>
    /// Parses a bit offset. If <paramref name="width"/> is positive, <c>#n</c> is also accepted, and means n times the
    /// width.
    /// </summary>
    public static bool TryOffset(ReadOnlySpan<byte> text, int width, out long offset)
    {
        bool isFieldIndex = width > 0 && text.Length > 0 && text[0] == '#';
        bool isValid = ArgumentText.TryInteger(isFieldIndex ? text[1..] : text, out offset) && offset is >= 0 and < BytesMax * ByteBits;
        if (isFieldIndex)
            offset *= width;
        return isValid && offset < BytesMax * ByteBits;
    }

    /// <summary>
    /// Checks that the string may grow to include the given bit. Otherwise, writes an error and returns false.
    /// </summary>
    public static bool HasRoom(ref WriteContext context, long lastBit) =>
        context.MayGrowString((lastBit / ByteBits) + 1);
}
