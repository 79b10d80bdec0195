using System.Text;
using Torc.Search.Definitions;

namespace Torc.Search.SqlScans;

/// <summary>
/// Selects the type mismatches that fail a SQL scan instead of reading as null. The numeric values are part of the wire
/// format.
/// </summary>
[Flags]
public enum TypeChecks : byte
{
    None = 0,

    /// <summary>The statement modifies data, so a mismatch in a row that passes the filters is an error.</summary>
    ForWrite = 1,

    /// <summary>
    /// The column types are inferred, so a mismatch is an error unless a filter on another column excludes the row.
    /// </summary>
    InferredTypes = 2,

    /// <summary>
    /// The scanned rows determine the outcome for other rows, as in a NOT IN subquery, so a filter on a mismatched
    /// value must not silently exclude its row.
    /// </summary>
    StrictFilters = 4,
}

/// <summary>
/// Detects and reports stored values that do not fit their column type, such as "n/a" in an integer column.
/// </summary>
public static class TypeMismatches
{
    /// <summary>The start of the error, by which SQL recognizes it in a shard's reply.</summary>
    public const string ErrorStart = "ERR invalid stored value: ";

    private const int ShownKeyBytesMax = 200;

    internal static bool IsTypeInferred(RowScan scan, ReadType readType) =>
        (scan.Checks & TypeChecks.InferredTypes) != 0 && readType is not (ReadType.Text or ReadType.Json);

    /// <summary>False for a text such as 01234 or 1e5, which would change if it were read as a number.</summary>
    internal static bool IsPlainNumber(ReadOnlySpan<byte> text)
    {
        static bool AreDigits(ReadOnlySpan<byte> digits) =>
            !digits.IsEmpty && !digits.ContainsAnyExceptInRange((byte)'0', (byte)'9');

        text = text is [(byte)'-', ..] ? text[1..] : text;
        int point = text.IndexOf((byte)'.');
        ReadOnlySpan<byte> integerPart = point < 0 ? text : text[..point];
        return AreDigits(integerPart) && integerPart is not [(byte)'0', _, ..] && (point < 0 || AreDigits(text[(point + 1)..]));
    }

    internal static SearchException Error(RowScan scan, ReadOnlySpan<byte> key, RowColumn column)
    {
        string shown = Encoding.UTF8.GetString(key[..Math.Min(key.Length, ShownKeyBytesMax)]);
        string type = IsTypeInferred(scan, column.ReadType) ? "the type guessed for" : "the type of";
        return new SearchException(
            $"{ErrorStart}field \"{column.Path}\" of key \"{shown}\" does not fit {type} its column");
    }
}
