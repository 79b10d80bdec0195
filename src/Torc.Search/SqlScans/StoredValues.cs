using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Torc.Search.Indexing;

namespace Torc.Search.SqlScans;

/// <summary>Reads the text of a stored value as a column's type.</summary>
public static class StoredValues
{
    public const double MicrosPerSecond = 1e6;

    private const int TimeBytesMax = 40;

    /// <summary>Up to this many seconds from 1970, a double has microsecond precision.</summary>
    public const double ExactSecondsMax = 1L << 32;

    /// <summary>The range of the years 1 to 9999, in Unix seconds.</summary>
    private const long SecondsMin = -62_135_596_800, SecondsEnd = 253_402_300_800;

    public static Cell Read(ReadOnlySpan<byte> text, RowColumn column) =>
        column.ReadType != ReadType.Decimal ? Read(text, column.ReadType)
        : DecimalText.Normalize(text, column.Scale) is { IsEmpty: false } number ? Cell.OfDecimal(number)
        : default;

    private static Cell Read(ReadOnlySpan<byte> text, ReadType readType) => readType switch
    {
        ReadType.Text or ReadType.Json => Cell.OfText(text),
        ReadType.Bytes => Cell.OfBytes(text),
        ReadType.Boolean => BooleanOf(text),
        ReadType.Integer or ReadType.Number when Utf8Parser.TryParse(text, out long integer, out int used) && used == text.Length => Cell.Of(integer),
        ReadType.Time when Utf8Parser.TryParse(text, out decimal seconds, out int used) && used == text.Length =>
            seconds is >= SecondsMin and < SecondsEnd ? Cell.Of((long)Math.Round(seconds * 1_000_000)) : default,
        _ when NumericField.TryParse(text, out double number) => Read(number, readType),
        ReadType.Time => TimeOf(text),
        _ => default,
    };

    /// <summary>
    /// Converts a double to a type for which <see cref="IsNumeric"/> is true. A decimal is only approximated.
    /// </summary>
    public static Cell Read(double number, ReadType readType) => readType switch
    {
        ReadType.Real or ReadType.Decimal => Cell.Of(number),
        ReadType.Number => Cell.OfNumber(number),
        ReadType.Time when number is < SecondsMin or >= SecondsEnd or double.NaN => default,
        ReadType.Time when double.IsInteger(number) => Cell.Of((long)number * 1_000_000),
        ReadType.Time => Cell.Of((long)Math.Round(number * MicrosPerSecond)),
        _ => Cell.OfNumber(number) is { Kind: CellKind.Integer } integer ? integer : default,
    };

    public static bool IsNumeric(ReadType readType) =>
        readType is ReadType.Integer or ReadType.Real or ReadType.Number or ReadType.Time or ReadType.Decimal;

    /// <summary>Reads the part of a key after the prefix.</summary>
    public static Cell ReadKey(ReadOnlySpan<byte> text, ReadType readType) =>
        readType != ReadType.Integer ? Read(text, readType)
        // Parse an integer key exactly as the primary key index does.
        : KeyOrders.TryParse(text, out long integer) ? Cell.Of(integer)
        : default;

    private static Cell BooleanOf(ReadOnlySpan<byte> text) =>
        text is [(byte)'1' or (byte)'t'] || Ascii.EqualsIgnoreCase(text, "true"u8) ? Cell.Of(1L)
        : text is [(byte)'0' or (byte)'f'] || Ascii.EqualsIgnoreCase(text, "false"u8) ? Cell.Of(0L)
        : default;

    private static Cell TimeOf(ReadOnlySpan<byte> text)
    {
        Span<char> chars = stackalloc char[TimeBytesMax];
        if (text is not [_, _, _, _, (byte)'-', _, _, (byte)'-', ..] || !Encoding.UTF8.TryGetChars(text, chars, out int length))
            return default;
        return DateTimeOffset.TryParse(chars[..length], CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? Cell.Of((time.UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond)
            : default;
    }
}
