using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Torc.Search.Indexing;

namespace Torc.Search.Rows;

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
        column.Reading != Reading.Decimal ? Read(text, column.Reading)
        : DecimalText.Normalize(text, column.Scale) is { IsEmpty: false } number ? Cell.OfDecimal(number)
        : default;

    private static Cell Read(ReadOnlySpan<byte> text, Reading reading) => reading switch
    {
        Reading.Text or Reading.Json => Cell.OfText(text),
        Reading.Bytes => Cell.OfBytes(text),
        Reading.Truth => TruthOf(text),
        Reading.Integer or Reading.Number when Utf8Parser.TryParse(text, out long whole, out int used) && used == text.Length => Cell.Of(whole),
        Reading.Time when Utf8Parser.TryParse(text, out decimal seconds, out int used) && used == text.Length =>
            seconds is >= SecondsMin and < SecondsEnd ? Cell.Of((long)Math.Round(seconds * 1_000_000)) : default,
        _ when NumericField.TryParse(text, out double number) => Read(number, reading),
        Reading.Time => TimeOf(text),
        _ => default,
    };

    /// <summary>
    /// Converts a double to a type for which <see cref="IsOfNumbers"/> is true. A decimal is only approximated.
    /// </summary>
    public static Cell Read(double number, Reading reading) => reading switch
    {
        Reading.Real or Reading.Decimal => Cell.Of(number),
        Reading.Number => Cell.OfNumber(number),
        Reading.Time when number is < SecondsMin or >= SecondsEnd or double.NaN => default,
        Reading.Time when double.IsInteger(number) => Cell.Of((long)number * 1_000_000),
        Reading.Time => Cell.Of((long)Math.Round(number * MicrosPerSecond)),
        _ => Cell.OfNumber(number) is { Kind: CellKind.Integer } whole ? whole : default,
    };

    public static bool IsOfNumbers(Reading reading) =>
        reading is Reading.Integer or Reading.Real or Reading.Number or Reading.Time or Reading.Decimal;

    /// <summary>Reads the part of a key after the prefix.</summary>
    public static Cell ReadKey(ReadOnlySpan<byte> text, Reading reading) =>
        reading != Reading.Integer ? Read(text, reading)
        : KeyOrders.TryParse(text, out long whole) ? Cell.Of(whole)
        : default;

    private static Cell TruthOf(ReadOnlySpan<byte> text) =>
        text is [(byte)'1' or (byte)'t'] || Ascii.EqualsIgnoreCase(text, "true"u8) ? Cell.Of(1L)
        : text is [(byte)'0' or (byte)'f'] || Ascii.EqualsIgnoreCase(text, "false"u8) ? Cell.Of(0L)
        : default;

    private static Cell TimeOf(ReadOnlySpan<byte> text)
    {
        Span<char> letters = stackalloc char[TimeBytesMax];
        if (text is not [_, _, _, _, (byte)'-', _, _, (byte)'-', ..] || !Encoding.UTF8.TryGetChars(text, letters, out int length))
            return default;
        return DateTimeOffset.TryParse(letters[..length], CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? Cell.Of((time.UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond)
            : default;
    }
}
