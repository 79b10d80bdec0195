using System.Text;

namespace Torc.Sql.Values;

/// <summary>Parses and formats values in PostgreSQL's text format.</summary>
internal static class TextForm
{
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static string Decode(ReadOnlySpan<byte> bytes) =>
        System.Text.Unicode.Utf8.IsValid(bytes)
            ? Strict.GetString(bytes)
            : throw new SqlException(SqlState.BadEncoding, "invalid byte sequence for encoding \"UTF8\"");

    public static string Format(object value, SqlType type) => type.Family switch
    {
        Family.Boolean => (long)value != 0 ? "t" : "f",
        Family.Bytes => "\\x" + Convert.ToHexStringLower((byte[])value),
        Family.Date or Family.Timestamp => Times.Format((long)value, type),
        Family.Interval => IntervalText.Format(Interval.Of(value)),
        Family.Array when type.IsCatalogVector => string.Join(' ', Arrays.Read((string)value)),
        Family.Array => Arrays.Format((string)value, type.Element!),
        Family.Json when type.Oid == SqlType.Jsonb.Oid => JsonValues.Normalize(JsonValues.Parse((string)value)),
        _ => type.IsNumber ? Numbers.Format(value, type) : (string)value,
    };

    /// <summary>Parses a value. A string that exceeds the length of its type is not truncated.</summary>
    public static object Parse(string text, SqlType type) => type.Family switch
    {
        Family.Boolean => ParseBoolean(text) is bool truth ? (truth ? 1L : 0L) : throw Invalid(text, type),
        Family.Integer or Family.Numeric or Family.Real => Numbers.Parse(text, type) ?? throw Invalid(text, type),
        Family.Uuid => Guid.TryParse(text, out Guid id) ? id.ToString() : throw Invalid(text, type),
        Family.Bytes => Bytes(text) ?? throw Invalid(text, type),
        Family.Json => JsonValues.Parse(text) is var json && type.Oid == SqlType.Jsonb.Oid ? JsonValues.Normalize(json) : text,
        Family.Date or Family.Timestamp => Times.Parse(text, type),
        Family.Interval => Times.RoundToPrecision(IntervalText.Parse(text), type).Encoded,
        Family.Text when type.IsBlankPadded => Padded(text, type),
        Family.Array => Arrays.Parse(text, type.Element!),
        _ => text,
    };

    public static bool? ParseBoolean(string text) => text.Trim().ToLowerInvariant() switch
    {
        "t" or "true" or "y" or "yes" or "on" or "1" => true,
        "f" or "false" or "n" or "no" or "off" or "0" => false,
        _ => null,
    };

    /// <summary>
    /// Returns the UTF-16 offset after the given number of code points, at most the length of the text.
    /// </summary>
    public static int OffsetOf(string text, long codePoints)
    {
        int offset = 0;
        for (; offset < text.Length && codePoints > 0; codePoints--)
            offset += char.IsHighSurrogate(text[offset]) ? 2 : 1;
        return Math.Min(offset, text.Length);
    }

    /// <summary>Adds or removes trailing spaces to reach the length of a <c>char(n)</c>.</summary>
    public static string Padded(string text, SqlType type)
    {
        string unpadded = Unpadded(text, type);
        return unpadded + new string(' ', Math.Max(type.Length - unpadded.EnumerateRunes().Count(), 0));
    }

    /// <summary>Removes the trailing spaces that <see cref="Padded"/> restores.</summary>
    public static string Unpadded(string text, SqlType type) =>
        type is { IsBlankPadded: true, Length: > 0 } ? text.TrimEnd(' ') : text;

    private static byte[]? Bytes(string text)
    {
        if (!text.StartsWith("\\x", StringComparison.Ordinal))
            return text.Contains('\\', StringComparison.Ordinal) ? null : Encoding.UTF8.GetBytes(text);
        return text.Length % 2 == 0 && text.Skip(2).All(char.IsAsciiHexDigit) ? Convert.FromHexString(text.AsSpan(2)) : null;
    }

    private static SqlException Invalid(string text, SqlType type) =>
        new(SqlState.BadText, $"invalid input syntax for type {type.DisplayName}: {SqlException.Quote(text)}");
}
