using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Torc.Sql.Values;

/// <summary>
/// One-dimensional arrays. They are represented as JSON text, which SQLite can build and iterate over.
/// </summary>
internal static class Arrays
{
    private static readonly SearchValues<char> NeedQuotes = SearchValues.Create("{},\"\\ \t\r\n");

    public static object?[] Read(string json)
    {
        using var document = JsonDocument.Parse(json);
        return [.. document.RootElement.EnumerateArray().Select(static item => item.ValueKind switch
        {
            JsonValueKind.String => item.GetString(),
            JsonValueKind.Number => item.TryGetInt64(out long integer) ? integer : (object)double.Parse(item.GetRawText(), CultureInfo.InvariantCulture),
            _ => null,
        })];
    }

    public static string Write(IEnumerable<object?> items) => "[" + string.Join(',', items.Select(static item => item switch
    {
        null => "null",
        string text => JsonValues.Quote(text),
        long integer => integer.ToString(CultureInfo.InvariantCulture),
        // JSON has no infinity, so use a number that overflows to it.
        double real => double.IsFinite(real) ? real.ToString("R", CultureInfo.InvariantCulture) : real > 0 ? "9e999" : "-9e999",
        _ => throw SqlException.NotSupported("an array of bytea"),
    })) + "]";

    public static string Format(string json, SqlType element) => "{" + string.Join(',',
        Read(json).Select(item => item is null ? "NULL" : Quoted(TextForm.Format(item, element)))) + "}";

    public static string Parse(string text, SqlType element)
    {
        ReadOnlySpan<char> rest = text.AsSpan().Trim();
        if (rest is not ['{', .., '}'])
            throw Malformed(text);
        List<object?> items = [];
        for (rest = rest[1..].TrimStart(); items.Count > 0 || rest.Length > 1; rest = rest[1..].TrimStart())
        {
            bool isQuoted = rest is ['"', ..];
            string item = TakeItem(ref rest, isQuoted) ?? throw Malformed(text);
            items.Add(!isQuoted && item.Equals("null", StringComparison.OrdinalIgnoreCase) ? null : TextForm.Parse(item, element));
            if (rest is ['}'])
                break;
            if (rest is not [',', ..])
                throw Malformed(text);
        }
        return Write(items);
    }

    private static string? TakeItem(ref ReadOnlySpan<char> rest, bool isQuoted)
    {
        var item = new StringBuilder();
        for (int at = isQuoted ? 1 : 0; at < rest.Length - (isQuoted ? 1 : 0); at++)
        {
            if (isQuoted ? rest[at] == '"' : rest[at] is ',' or '}' or '{')
            {
                rest = rest[(isQuoted ? at + 1 : at)..].TrimStart();
                return isQuoted ? item.ToString() : item.Length > 0 ? item.ToString().TrimEnd() : null;
            }
            item.Append(rest[at] == '\\' ? rest[++at] : rest[at]);
        }
        return null;
    }

    private static string Quoted(string item) => item.Length > 0 && !item.AsSpan().ContainsAny(NeedQuotes)
        && !item.Equals("null", StringComparison.OrdinalIgnoreCase)
        ? item
        : $"\"{item.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    private static SqlException Malformed(string text) => new(SqlState.BadText,
        $"malformed array literal: {SqlException.Quote(text)}")
    {
        Hint = "Arrays must be one-dimensional, as in {1,2,3}.",
    };
}
