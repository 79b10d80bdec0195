using System.Text;
using System.Text.Json;
using Torc.Search.Json;

namespace Torc.Sql.Values;

/// <summary>Parses and formats json and jsonb values, which are represented as text.</summary>
internal static class JsonValues
{
    private static readonly Comparer<byte[]> NameOrder = Comparer<byte[]>.Create(static (one, other) =>
        one.Length != other.Length ? one.Length.CompareTo(other.Length) : one.AsSpan().SequenceCompareTo(other));

    /// <summary>The maximum nesting depth, which is the same as for the store's JSON documents.</summary>
    public const int DepthMax = JsonLimits.ReadDepthMax;

    public static JsonElement Parse(string json)
    {
        try
        {
            var value = JsonElement.Parse(json, new JsonDocumentOptions { MaxDepth = DepthMax });
            if (json.Contains("\\ud", StringComparison.OrdinalIgnoreCase))
                Normalize(value); // an unpaired surrogate is detected only when its string is decoded
            return value;
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            throw new SqlException(SqlState.BadText, $"invalid input syntax for type json: {SqlException.Quote(json)}");
        }
    }

    public static string Quote(string text)
    {
        var json = new StringBuilder("\"");
        foreach (char letter in text)
        {
            _ = letter switch
            {
                '"' or '\\' => json.Append('\\').Append(letter),
                // The string has the escape letter of each character from \b (8) to \r (13).
                '\b' or '\t' or '\n' or '\f' or '\r' => json.Append('\\').Append("btn fr"[letter - '\b']),
                < ' ' => json.Append($"\\u{(int)letter:x4}"),
                _ => json.Append(letter),
            };
        }
        return json.Append('"').ToString();
    }

    /// <summary>
    /// Formats a value as jsonb does: without duplicate keys, with shorter keys first, and with a space after each
    /// comma and colon.
    /// </summary>
    public static string Normalize(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => $"{{{string.Join(", ", Members(value).Select(static member => $"{Quote(member.Name)}: {Normalize(member.Value)}"))}}}",
        JsonValueKind.Array => $"[{string.Join(", ", value.EnumerateArray().Select(Normalize))}]",
        JsonValueKind.String => Quote(value.GetString()!),
        JsonValueKind.Number => Decimals.Parse(value.GetRawText())!,
        _ => value.GetRawText(),
    };

    public static IEnumerable<JsonProperty> Members(JsonElement value) =>
        value.EnumerateObject().Reverse().DistinctBy(static member => member.Name)
            .OrderBy(static member => Encoding.UTF8.GetBytes(member.Name), NameOrder);

    /// <summary>Converts a value to SQL text. A string loses its quotes, and a JSON null becomes null.</summary>
    public static string? AsText(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => value.GetString(),
        JsonValueKind.Null => null,
        _ => Normalize(value)
    };

    public static string ToJson(object? value, SqlType type) => value is null ? "null" : type.Family switch
    {
        Family.Json => TextForm.Format(value, type),
        Family.Boolean => (long)value != 0 ? "true" : "false",
        Family.Array => $"[{string.Join(',', Arrays.Read((string)value).Select(item => ToJson(item, type.Element!)))}]",
        _ when type.IsNumber && Numbers.Format(value, type) is var number && !Decimals.IsInfinite(number) => number,
        _ => Quote(type.IsTime ? Times.FormatIso((long)value, type) : TextForm.Format(value, type)),
    };
}
