using System.Text.Json;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>Of json and jsonb alike.</summary>
internal static class JsonFunctions
{
    public static IEnumerable<Scalar> All =>
    [
        new("->(jsonb, text) jsonb", static a => Normal(At(a, [a[1]]))),
        new("->(jsonb, int4) jsonb", static a => Normal(At(a, [a[1]]))),
        new("->>(jsonb, text) text", static a => AsText(At(a, [a[1]]))),
        new("->>(jsonb, int4) text", static a => AsText(At(a, [a[1]]))),
        new("#>(jsonb, text[]) jsonb", static a => Normal(At(a, a.Items(1), isPath: true))),
        new("#>>(jsonb, text[]) text", static a => AsText(At(a, a.Items(1), isPath: true))),
        new("json_extract_path jsonb_extract_path(jsonb, text...) jsonb", static a => Normal(At(a, a.Values[1..], isPath: true))),
        new("json_extract_path_text jsonb_extract_path_text(jsonb, text...) text", static a => AsText(At(a, a.Values[1..], isPath: true))),
        new("? jsonb_exists(jsonb, text) bool", static a => Has(Root(a), a.Text(1))),
        new("@>(jsonb, jsonb) bool", static a => Contains(Root(a), JsonValues.Parse(a.Text(1)), a.Session, isRoot: true)),
        new("<@(jsonb, jsonb) bool", static a => Contains(JsonValues.Parse(a.Text(1)), Root(a), a.Session, isRoot: true)),
        new("||(jsonb, jsonb) jsonb", static a => Merged(Root(a), JsonValues.Parse(a.Text(1)))),
        new("json_typeof jsonb_typeof(jsonb) text", static a => Root(a).ValueKind is var kind && kind is JsonValueKind.True or JsonValueKind.False ? "boolean" : kind.ToString().ToLowerInvariant()),
        new("json_array_length jsonb_array_length(jsonb) int4", static a => Of(Root(a), JsonValueKind.Array).GetArrayLength()),
        new("json_array_elements jsonb_array_elements(jsonb) jsonb[]", static a => Arrays.Write(Of(Root(a), JsonValueKind.Array).EnumerateArray().Select(JsonValues.Normal))) { ReturnsRows = true },
        new("json_array_elements_text jsonb_array_elements_text(jsonb) text[]", static a => Arrays.Write(Of(Root(a), JsonValueKind.Array).EnumerateArray().Select(JsonValues.AsText))) { ReturnsRows = true },
        new("json_object_keys jsonb_object_keys(jsonb) text[]", static a => Arrays.Write(JsonValues.Members(Of(Root(a), JsonValueKind.Object)).Select(static member => member.Name))) { ReturnsRows = true },
        new("to_json array_to_json row_to_json(any) json", static a => JsonValues.Of(a[0], a.Types[0])),
        new("to_jsonb(any) jsonb", static a => JsonValues.Of(a[0], a.Types[0])),
        new("json_build_array(any...) json", static a => BuildArray(a)) { TakesNulls = true },
        new("jsonb_build_array(any...) jsonb", static a => BuildArray(a)) { TakesNulls = true },
        new("json_build_object(any...) json", static a => BuildObject(a)) { TakesNulls = true },
        new("jsonb_build_object(any...) jsonb", static a => BuildObject(a)) { TakesNulls = true },
        new("json_each jsonb_each(jsonb) jsonb[]", static a => Members(Root(a), JsonValues.Normal))
        {
            ReturnsRows = true,
            ReturnsPairs = true,
        },
        new("json_each_text jsonb_each_text(jsonb) text[]", static a => Members(Root(a), JsonValues.AsText))
        {
            ReturnsRows = true,
            ReturnsPairs = true,
        },
        .. JsonEdits.All,
    ];

    private static JsonElement Root(in Arguments a) => JsonValues.Parse(a.Text(0));

    private static string Members(JsonElement value, Func<JsonElement, string?> textOf) =>
        Arrays.Write(JsonValues.Members(Of(value, JsonValueKind.Object))
            .Select(member => Arrays.Write([member.Name, textOf(member.Value)])));

    private static string? Normal(JsonElement? value) => value is { } found ? JsonValues.Normal(found) : null;

    private static string? AsText(JsonElement? value) => value is { } found ? JsonValues.AsText(found) : null;

    private static JsonElement Of(JsonElement value, JsonValueKind kind) => value.ValueKind == kind
        ? value
        : throw Scalar.Refusal($"the value is not a JSON {kind.ToString().ToLowerInvariant()}");

    /// <param name="isPath">A text may spell the place in an array.</param>
    private static JsonElement? At(in Arguments a, object?[] steps, bool isPath = false)
    {
        JsonElement value = Root(a);
        if (steps is [0L or -1L] && value.ValueKind is not (JsonValueKind.Array or JsonValueKind.Object))
            return value; // jsonb keeps a scalar as an array of one item
        foreach (object? step in steps)
        {
            long? place = step as long? ?? (isPath && long.TryParse(step as string, out long spelled) ? spelled : null);
            if (value.ValueKind == JsonValueKind.Array && place is long at && value.GetArrayLength() is int length && at >= -length && at < length)
                value = value[(int)(at < 0 ? length + at : at)];
            else if (value.ValueKind != JsonValueKind.Object || step is not string name || !value.TryGetProperty(name, out value))
                return null;
        }
        return value;
    }

    private static bool Has(JsonElement value, string name) => value.ValueKind switch
    {
        JsonValueKind.Object => value.TryGetProperty(name, out _),
        JsonValueKind.Array => value.EnumerateArray().Any(item => item.ValueKind == JsonValueKind.String && item.ValueEquals(name)),
        _ => value.ValueKind == JsonValueKind.String && value.ValueEquals(name),
    };

    private static bool Contains(JsonElement whole, JsonElement part, ISessionFacts session, bool isRoot = false)
    {
        session.Budget.Check();
        return (whole.ValueKind, part.ValueKind) switch
        {
            (JsonValueKind.Object, JsonValueKind.Object) => part.EnumerateObject().All(member => whole.TryGetProperty(member.Name, out JsonElement own) && Contains(own, member.Value, session)),
            (JsonValueKind.Array, JsonValueKind.Array) => part.EnumerateArray().All(item => whole.EnumerateArray().Any(own => Contains(own, item, session))),
            (JsonValueKind.Array, not JsonValueKind.Object) when isRoot => whole.EnumerateArray().Any(own => AreEqual(own, part)),
            _ => AreEqual(whole, part),
        };
    }

    /// <summary>The part is neither an object nor an array, or the whole is another kind.</summary>
    private static bool AreEqual(JsonElement whole, JsonElement part) => whole.ValueKind == part.ValueKind
        && (part.ValueKind == JsonValueKind.Number
            ? (Decimals.Of(whole.GetRawText()) - Decimals.Of(part.GetRawText())).Sign == 0
            : JsonElement.DeepEquals(whole, part));

    private static string Merged(JsonElement one, JsonElement other)
    {
        bool areObjects = one.ValueKind == JsonValueKind.Object && other.ValueKind == JsonValueKind.Object;
        string Inner(JsonElement value) => areObjects || value.ValueKind == JsonValueKind.Array ? JsonValues.Normal(value)[1..^1] : JsonValues.Normal(value);
        string inner = string.Join(", ", new[] { Inner(one), Inner(other) }.Where(static part => part.Length > 0));
        return areObjects ? JsonValues.Normal(JsonValues.Parse($"{{{inner}}}")) : $"[{inner}]";
    }

    private static string BuildArray(Arguments a) => $"[{TextFunctions.Joined(", ", a.Values.Select((value, place) => JsonValues.Of(value, a.Types[place])))}]";

    private static string BuildObject(Arguments a) => a.Count % 2 != 0 ? throw Scalar.Refusal("argument list must have even number of elements")
        : $"{{{TextFunctions.Joined(", ", Enumerable.Range(0, a.Count / 2).Select(pair =>
            $"{JsonValues.Quote(a.Shown(2 * pair) ?? throw Scalar.Refusal("a key must not be null"))} : {JsonValues.Of(a.Values[(2 * pair) + 1], a.Types[(2 * pair) + 1])}"))}}}";
}
