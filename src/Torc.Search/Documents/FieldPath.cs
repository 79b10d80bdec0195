using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Json.Path;
using Torc.Base;
using Torc.Search.Definitions;

namespace Torc.Search.Documents;

/// <summary>
/// Where a value is: the name of a hash's field, or a JSONPath. Paths of names, indexes and stars are followed in the text itself;
/// for the others the document is parsed into a tree. Immutable.
/// </summary>
public sealed class FieldPath
{
    private const int PathCharsMax = 512;

    /// <summary>Each descent and each filter multiplies the work by the size of the document.</summary>
    private const int DescentsAndFiltersMax = 2;
    private const int CommasMax = 8;
    private const int ParenthesesMax = 16;
    private const int TreeValuesMax = 65_536;
    private const int SelectedBytesMax = 64 * 1024 * 1024;

    private static readonly JsonSerializerOptions Compact = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = JsonText.DepthMax };

    private readonly Step[]? _steps;
    private readonly JsonPath? _path;

    private FieldPath(string text, Step[]? steps, JsonPath? path) => (Text, Name, _steps, _path) = (text, Encoding.UTF8.GetBytes(text), steps, path);

    public string Text { get; }

    /// <summary>The text as UTF-8.</summary>
    public byte[] Name { get; }

    /// <exception cref="SearchException">The text is no JSONPath, or one that may take too long.</exception>
    public static FieldPath Parse(string text, bool isJson)
    {
        if (!isJson)
            return new FieldPath(text, null, null);
        if (text.Length > PathCharsMax)
            throw new SearchException($"ERR A JSONPath of an index or a query has at most {PathCharsMax} characters");
        string rooted = text switch
        {
            "." => "$",
            ['$', ..] => text,
            ['.' or '[', ..] => "$" + text,
            _ => "$." + text,
        };
        if (ReadSteps(rooted) is { } steps)
            return new FieldPath(text, steps, null);
        if (MayTakeLong(rooted))
        {
            throw new SearchException(
                $"ERR The JSONPath `{text}` may take too long: use at most {DescentsAndFiltersMax} of `..` and `?` and {CommasMax} commas, and neither `$` nor a regular expression in a filter");
        }
        return new FieldPath(text, null, ParseWhole(rooted) ?? throw new SearchException($"ERR Invalid JSONPath `{text}`"));
    }

    /// <summary>Appends the JSON text of each value at the path as a blob; false when the document is malformed.</summary>
    public bool TrySelect(ReadOnlySpan<byte> json, ByteWriter to)
    {
        try
        {
            if (_steps is null)
                return TrySelectInTree(json, to);
            var reader = new Utf8JsonReader(json, JsonText.Options);
            if (reader.Read())
                Follow(ref reader, json, _steps, false, to);
            return true;
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException or ArgumentException or FormatException or OverflowException)
        {
            return false;
        }
    }

    private static bool MayTakeLong(ReadOnlySpan<char> path)
    {
        string filters = string.Concat(path.ToString().SkipWhile(letter => letter != '?').Where(letter => !char.IsWhiteSpace(letter)));
        return path.Count("..") + path.Count('?') > DescentsAndFiltersMax || path.Count(',') > CommasMax || path.Count('(') > ParenthesesMax
            || Array.Exists(["$.", "$[", "match(", "search("], (string costly) => filters.Contains(costly));
    }

    private static JsonPath? ParseWhole(string text)
    {
        try
        {
            return JsonPath.TryParse(text, out JsonPath? path, new PathParsingOptions { TolerateExtraWhitespace = true }) ? path : null;
        }
        catch (Exception failure) when (failure is PathParseException or IndexOutOfRangeException or ArgumentException or InvalidOperationException or FormatException or OverflowException or JsonException)
        {
            return null;
        }
    }

    /// <summary>Null when the path has more than names, indexes and stars.</summary>
    private static Step[]? ReadSteps(string path)
    {
        var steps = new List<Step>();
        for (ReadOnlySpan<char> rest = path.AsSpan(1); !rest.IsEmpty;)
        {
            if (rest.StartsWith(".["))
                rest = rest[1..];
            bool isDotted = rest[0] == '.';
            int end = isDotted ? rest[1..].IndexOfAny('.', '[') : rest[1..].IndexOf(']');
            if (!isDotted && (rest[0] != '[' || end < 0))
                return null;
            ReadOnlySpan<char> inner = end < 0 ? rest[1..] : rest.Slice(1, end);
            rest = rest[(1 + inner.Length + (isDotted ? 0 : 1))..];
            if (inner is "*")
                steps.Add(new Step(null, -1));
            else if (isDotted && !inner.IsEmpty)
                steps.Add(new Step(Encoding.UTF8.GetBytes(inner.ToString()), -1));
            else if (inner is ['"', .., '"'] or ['\'', .., '\''] && !inner[1..^1].ContainsAny(inner[0], '\\'))
                steps.Add(new Step(Encoding.UTF8.GetBytes(inner[1..^1].ToString()), -1));
            else if (int.TryParse(inner, NumberStyles.None, CultureInfo.InvariantCulture, out int index))
                steps.Add(new Step(null, index));
            else
                return null;
        }
        return [.. steps];
    }

    /// <summary>From the first token of a value. With <paramref name="readsOn"/> it ends on the last one; else where it has seen enough.</summary>
    private static void Follow(ref Utf8JsonReader reader, ReadOnlySpan<byte> json, ReadOnlySpan<Step> steps, bool readsOn, ByteWriter to)
    {
        if (steps.IsEmpty)
        {
            int start = (int)reader.TokenStartIndex;
            reader.Skip();
            to.WriteBlob(json[start..(int)reader.BytesConsumed]);
            return;
        }
        bool isObject = reader.TokenType == JsonTokenType.StartObject;
        if (!isObject && reader.TokenType != JsonTokenType.StartArray)
            return;
        Step step = steps[0];
        bool isAny = step is { Name: null, Index: < 0 };
        for (int index = 0; reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray); index++)
        {
            bool isChosen = isAny || (isObject ? step.Name is not null && reader.ValueTextEquals(step.Name) : index == step.Index);
            if (isObject)
                reader.Read();
            if (!isChosen)
            {
                reader.Skip();
                continue;
            }
            Follow(ref reader, json, steps[1..], readsOn || isAny, to);
            if (!readsOn && !isAny)
                return;
        }
    }

    private bool TrySelectInTree(ReadOnlySpan<byte> json, ByteWriter to)
    {
        int count = 0;
        foreach (Node match in _path!.Evaluate(JsonNode.Parse(json, null, new JsonDocumentOptions { MaxDepth = JsonText.DepthMax })).Matches)
        {
            if (++count > TreeValuesMax || to.Length > SelectedBytesMax)
                return false;
            to.WriteBlob(Encoding.UTF8.GetBytes(match.Value?.ToJsonString(Compact) ?? "null"));
        }
        return true;
    }

    /// <summary>A member's name, or an index, or with neither every child.</summary>
    private readonly record struct Step(byte[]? Name, int Index);
}
