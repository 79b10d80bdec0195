using Torc.Commands.Dumps;

namespace Torc.Commands.Arrays;

/// <summary>How a dump of an array encodes a value.</summary>
internal enum ArrayValueTag
{
    Text,
    Integer,
    Double,
    ShortText,
}

/// <summary>
/// Converts between packed elements and Redis's encoding of an array. An instance reads one array, in any number of
/// pieces. It refuses elements that are out of order, which Redis never writes.
/// <code>
///  array     count | 0, or 1 and the last inserted index | the elements
///  element   index | tag | a string, an i64 or an f64
/// </code>
/// </summary>
internal sealed class ArrayDump
{
    /// <summary>The RDB version of Redis 8.8.</summary>
    public const ushort RdbVersion = 14;

    private const int ShortTextBytesMax = 7;

    private ulong _indexMin;

    /// <summary>
    /// Writes the head or an element, which follow the count. Every value is written as a string, because Redis chooses
    /// a compact form when it loads one.
    /// </summary>
    public static void Write(ByteWriter to, ArrayElement element)
    {
        if (element.IsHead)
        {
            DumpWriter.Number(to, Math.Min(element.Next, 1));
            if (element.Next != 0)
                DumpWriter.Number(to, element.Next - 1);
            return;
        }
        DumpWriter.Number(to, element.Index);
        DumpWriter.Number(to, (ulong)ArrayValueTag.Text);
        DumpWriter.Text(to, element.Value);
    }

    /// <summary>Writes whole packed elements, and returns their number without the head.</summary>
    public static int WriteAll(ByteWriter to, ReadOnlySpan<byte> packed)
    {
        int count = 0;
        for (; ArrayElement.TryTake(ref packed, out ArrayElement element); count += element.IsHead ? 0 : 1)
            Write(to, element);
        return count;
    }

    /// <summary>Converts the insert position, which follows the count.</summary>
    public static bool TryReadHead(ref DumpReader dump, ByteWriter to)
    {
        ulong hasInserted = dump.Number(), last = hasInserted == 1 ? dump.Number() : 0;
        if (hasInserted > 1 || last > ArrayElement.IndexMax)
            return false;
        ArrayElement.PackHead(to, last + hasInserted);
        return !dump.Failed;
    }

    public bool TryReadElements(ref DumpReader dump, int count, ByteWriter to)
    {
        for (; count > 0; count--)
        {
            ulong index = dump.Number();
            if (ReadValue(ref dump) is not { } value || dump.Failed
                || index < _indexMin || index > ArrayElement.IndexMax)
                return false;
            ArrayElement.Pack(to, index, value);
            _indexMin = index + 1;
        }
        return true;
    }

    private static byte[]? ReadValue(ref DumpReader dump) => dump.Number() switch
    {
        (ulong)ArrayValueTag.Text => dump.Text(),
        (ulong)ArrayValueTag.Integer => DumpReader.ToDecimalBytes((long)dump.FixedNumber()),
        (ulong)ArrayValueTag.Double => ArrayNumber.TextOfDouble(dump.FixedNumber()),
        (ulong)ArrayValueTag.ShortText => dump.Text() is { Length: <= ShortTextBytesMax } text ? text : null,
        _ => null,
    };
}
