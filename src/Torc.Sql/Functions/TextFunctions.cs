using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>The string functions. Positions and lengths are counted in Unicode code points.</summary>
internal static partial class TextFunctions
{
    /// <summary>
    /// Each signature lists a function's names, its parameter types (? marks an optional one) and its result type.
    /// </summary>
    public static IEnumerable<Scalar> All =>
    [
        .. Patterns.All,
        new("length char_length character_length(text) int4", static a => CodePoints(a.Text(0))),
        new("length octet_length(bytea) int4", static a => ((byte[])a[0]).Length),
        new("octet_length(bpchar) int4", static a => Encoding.UTF8.GetByteCount(a.Text(0))),
        new("lower(text) text", static a => a.Text(0).ToLowerInvariant()),
        new("upper(text) text", static a => a.Text(0).ToUpperInvariant()),
        new("initcap(text) text", static a => CapitalizeWords(a.Text(0))),
        new("substr substring(text, int4, int4?) text", static a => Slice(a.Text(0), a.Integer(1) - 1,
            a.Count < 3 ? int.MaxValue
            : a.Integer(2) >= 0 ? a.Integer(1) - 1 + a.Integer(2)
            : throw new SqlException("22011", "negative substring length not allowed"))),
        new("left(text, int4) text", static a => Slice(a.Text(0), 0, a.Integer(1) >= 0 ? a.Integer(1) : CodePoints(a.Text(0)) + a.Integer(1))),
        new("right(text, int4) text", static a => Slice(a.Text(0), a.Integer(1) >= 0 ? CodePoints(a.Text(0)) - a.Integer(1) : -a.Integer(1), int.MaxValue)),
        new("btrim(text, text?) text", static a => Trim(a, start: true, end: true)),
        new("ltrim(text, text?) text", static a => Trim(a, start: true, end: false)),
        new("rtrim(text, text?) text", static a => Trim(a, start: false, end: true)),
        new("replace(text, text, text) text", static a => Replace(a.Text(0), a.Text(1), a.Text(2))) { IsSubstringSearch = true },
        new("translate(text, text, text) text", static a => Translate(a.Text(0), a.Text(1), a.Text(2))),
        new("strpos position(text, text) int4", static a =>
            a.Text(0).IndexOf(a.Text(1), StringComparison.Ordinal) is >= 0 and var at
                ? CodePoints(a.Text(0)[..at]) + 1
                : 0) { IsSubstringSearch = true },
        new("starts_with ^@(text, text) bool", static a => a.Text(0).StartsWith(a.Text(1), StringComparison.Ordinal)),
        new("split_part(text, text, int4) text", static a => SplitPart(a.Text(0).Split(a.Text(1)), a.Integer(2))) { IsSubstringSearch = true },
        new("concat(any...) text", static a => Joined("", Enumerable.Range(0, a.Count).Select(a.Formatted))) { TakesNulls = true },
        new("concat_ws(text, any...) text", static a => a.Values[0] is string separator
            ? Joined(separator, Enumerable.Range(1, a.Count - 1).Select(a.Formatted))
            : null) { TakesNulls = true },
        new("lpad(text, int4, text?) text", static a => Padding(a) + Slice(a.Text(0), 0, a.Integer(1))),
        new("rpad(text, int4, text?) text", static a => Slice(a.Text(0), 0, a.Integer(1)) + Padding(a)),
        new("repeat(text, int4) text", static a => Repeat(a.Text(0), a.Integer(1))),
        new("reverse(text) text", static a => string.Concat(a.Text(0).EnumerateRunes().Reverse())),
        new("ascii(text) int4", static a => a.Text(0).EnumerateRunes().FirstOrDefault().Value),
        new("chr(int4) text", static a => a.Integer(0) > 0 && Rune.TryCreate((int)a.Integer(0), out Rune letter)
            ? letter.ToString()
            : throw Scalar.InvalidArgument($"{a.Integer(0)} is not a valid character code")),
#pragma warning disable CA5351 // SQL's md5() has to use MD5.
        new("md5(text) text", static a => Convert.ToHexStringLower(MD5.HashData(Encoding.UTF8.GetBytes(a.Text(0))))),
#pragma warning restore CA5351
        new("sha256(bytea) bytea", static a => SHA256.HashData((byte[])a[0])),
        new("encode(bytea, text) text", static a => IsHex(a.Text(1)) ? Convert.ToHexStringLower((byte[])a[0]) : Convert.ToBase64String((byte[])a[0])),
        new("decode(text, text) bytea", static a => IsHex(a.Text(1)) ? Convert.FromHexString(a.Text(0)) : Convert.FromBase64String(a.Text(0))),
        new("quote_ident(text) text", static a => QuoteName(a.Text(0))),
        new("quote_literal(any) text", static a => QuoteText((string)Casts.Convert(a[0], a.Types[0], SqlType.Text)!)),
        new("format(text, any...) text", static a => a.Values[0] is null ? null : Format(a)) { TakesNulls = true },
        new("gen_random_uuid() uuid", static a => NewUuid(a.Session.Host)) { IsVolatile = true },
    ];

    public static string QuoteName(string name) => PlainName().IsMatch(name) && !Tokens.IsReserved(name)
        ? name
        : $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    public static string QuoteText(string text) => (text.Contains('\\', StringComparison.Ordinal) ? "E" : "")
        + $"'{text.Replace("'", "''", StringComparison.Ordinal).Replace(@"\", @"\\", StringComparison.Ordinal)}'";

    /// <summary>Generates a random (version 4) UUID.</summary>
    public static string NewUuid(ISqlHost host)
    {
        Span<byte> bytes = stackalloc byte[16];
        host.FillRandom(bytes);
        (bytes[6], bytes[8]) = ((byte)(0x40 | (bytes[6] & 0xf)), (byte)(0x80 | (bytes[8] & 0x3f)));
        return new Guid(bytes, bigEndian: true).ToString();
    }

    /// <summary>Joins strings with a separator, skipping nulls.</summary>
    public static string Joined(string separator, IEnumerable<string?> texts)
    {
        string[] parts = [.. texts.OfType<string>()];
        Scalar.CheckLength(parts.Sum(part => (double)part.Length + separator.Length));
        return string.Join(separator, parts);
    }

    private static int CodePoints(string text) => text.AsSpan().ContainsAnyInRange('\uD800', '\uDBFF') ? text.EnumerateRunes().Count() : text.Length;

    private static string Slice(string text, long start, long end) => end <= start ? "" : text[TextForm.OffsetOf(text, start)..TextForm.OffsetOf(text, end)];

    private static string Trim(in Arguments a, bool start, bool end)
    {
        HashSet<Rune> removed = [.. (a.Count > 1 ? a.Text(1) : " ").EnumerateRunes()];
        ReadOnlySpan<char> text = a.Text(0);
        while (start && Rune.DecodeFromUtf16(text, out Rune first, out int length) == OperationStatus.Done
            && removed.Contains(first))
        {
            text = text[length..];
        }
        while (end && Rune.DecodeLastFromUtf16(text, out Rune last, out int length) == OperationStatus.Done
            && removed.Contains(last))
        {
            text = text[..^length];
        }
        return text.ToString();
    }

    private static string CapitalizeWords(string text)
    {
        var result = new StringBuilder(text.Length);
        bool isAfterWord = false;
        foreach (Rune letter in text.EnumerateRunes())
        {
            bool isInWord = Rune.IsLetterOrDigit(letter);
            Rune changed = !isInWord ? letter
                : isAfterWord ? Rune.ToLowerInvariant(letter)
                : Rune.ToUpperInvariant(letter);
            result.Append(CultureInfo.InvariantCulture, $"{changed}");
            isAfterWord = isInWord;
        }
        return result.ToString();
    }

    private static string SplitPart(string[] parts, long position) =>
        position == 0 ? throw Scalar.InvalidArgument("field position must not be zero")
        : Math.Abs(position) > parts.Length ? ""
        : parts[position > 0 ? position - 1 : parts.Length + position];

    private static string Replace(string text, string old, string replacement)
    {
        Scalar.CheckLength(old.Length == 0 ? 0 : (double)text.AsSpan().Count(old) * replacement.Length);
        return old.Length == 0 ? text : text.Replace(old, replacement, StringComparison.Ordinal);
    }

    private static string Translate(string text, string from, string to)
    {
        Dictionary<Rune, string> changes = [];
        foreach ((Rune old, string replacement) in from.EnumerateRunes().Zip(
            to.EnumerateRunes().Select(static letter => letter.ToString()).Concat(Enumerable.Repeat("", from.Length))))
            changes.TryAdd(old, replacement);
        return string.Concat(text.EnumerateRunes().Select(letter => changes.GetValueOrDefault(letter) ?? letter.ToString()));
    }

    private static string Repeat(string text, long times)
    {
        Scalar.CheckLength((double)text.Length * times);
        return times <= 0 || text.Length == 0 ? "" : new StringBuilder().Insert(0, text, (int)times).ToString();
    }

    private static string Padding(in Arguments a)
    {
        (string fill, long missing) = (a.Count > 2 ? a.Text(2) : " ", a.Integer(1) - CodePoints(a.Text(0)));
        return fill.Length == 0 ? "" : Slice(Repeat(fill, (missing / CodePoints(fill)) + 1), 0, missing);
    }

    private static bool IsHex(string format) => format is "hex" or "base64"
        ? format == "hex"
        : throw Scalar.InvalidArgument($"unrecognized encoding {SqlException.Quote(format)}: use hex or base64");

    private static string Format(Arguments a)
    {
        int next = 1;
        return Specifier().Replace(a.Text(0), specifier => specifier.Value == "%%" ? "%"
            : next >= a.Count ? throw Scalar.InvalidArgument("too few arguments for format()")
            : (specifier.Value, a.Formatted(next++)) switch
            {
                ("%s", var text) => text ?? "",
                ("%I", { } name) => QuoteName(name),
                ("%L", var text) => text is null ? "NULL" : QuoteText(text),
                _ => throw Scalar.InvalidArgument(
                    "format() supports only %s, %L, %% and %I, and the argument of %I must not be null"),
            });
    }

    [GeneratedRegex(@"^[a-z_][a-z0-9_]*\z")]
    private static partial Regex PlainName();

    [GeneratedRegex("%.?")]
    private static partial Regex Specifier();
}
