using System.Text.Json;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>
/// The JSON functions and operators. Values extracted from <c>json</c> keep their exact text, and values extracted from
/// <c>jsonb</c> are normalized.
/// </summary>
/// <remarks>
/// Each signature has the form <c>names(parameters) result</c>, where the names are aliases, <c>?</c> marks an optional
/// parameter and <c>...</c> a variadic one.
/// </remarks>
internal static class JsonFunctions
{
    public static IEnumerable<Scalar> All =>
    [
        .. Accessors("jsonb", JsonValues.Normalize, JsonValues.Members),
        .. Accessors("json", static value => value.GetRawText(), static value => value.EnumerateObject()),
        new("? jsonb_exists(jsonb, text) bool", static a => Has(Root(a), a.Text(1))),
        new("@>(jsonb, jsonb) bool", static a => Contains(Root(a), JsonValues.Parse(a.Text(1)), a.Session, isRoot: true)),
        new("<@(jsonb, jsonb) bool", static a => Contains(JsonValues.Parse(a.Text(1)), Root(a), a.Session, isRoot: true)),
        new("||(jsonb, jsonb) jsonb", static a => Merged(Root(a), JsonValues.Parse(a.Text(1)))),
        new("to_json array_to_json row_to_json(any) json", static a => JsonValues.ToJson(a[0], a.Types[0])),
        new("to_jsonb(any) jsonb", static a => JsonValues.ToJson(a[0], a.Types[0])),
        new("json_build_array(any...) json", static a => BuildArray(a)) { TakesNulls = true },
        new("jsonb_build_array(any...) jsonb", static a => BuildArray(a)) { TakesNulls = true },
        new("json_build_object(any...) json", static a => BuildObject(a)) { TakesNulls = true },
        new("jsonb_build_object(any...) jsonb", static a => BuildObject(a)) { TakesNulls = true },
        .. JsonEdits.All,
    ];

    private static JsonElement Root(in Arguments a) => JsonValues.Parse(a.Text(0));

    private static Scalar[] Accessors(
        string type, Func<JsonElement, string> jsonOf, Func<JsonElement, IEnumerable<JsonProperty>> membersOf)
    {
        string? Json(JsonElement? value) => value is { } found ? jsonOf(found) : null;
        string? Text(JsonElement? value) =>
            value is { ValueKind: JsonValueKind.String or JsonValueKind.Null } plain
                ? JsonValues.AsText(plain)
                : Json(value);
        IEnumerable<JsonProperty> Members(Arguments a) => membersOf(RequireKind(Root(a), JsonValueKind.Object));
        string Items(Arguments a, Func<JsonElement?, string?> format) =>
            Arrays.Write(RequireKind(Root(a), JsonValueKind.Array).EnumerateArray().Select(item => format(item)));
        string Pairs(Arguments a, Func<JsonElement?, string?> format) =>
            Arrays.Write(Members(a).Select(member => Arrays.Write([member.Name, format(member.Value)])));
        return
        [
            new($"->({type}, text) {type}", a => Json(ValueAt(a, [a[1]]))),
            new($"->({type}, int4) {type}", a => Json(ValueAt(a, [a[1]]))),
            new($"->>({type}, text) text", a => Text(ValueAt(a, [a[1]]))),
            new($"->>({type}, int4) text", a => Text(ValueAt(a, [a[1]]))),
            new($"#>({type}, text[]) {type}", a => Json(ValueAt(a, a.ArrayItems(1), isPath: true))),
            new($"#>>({type}, text[]) text", a => Text(ValueAt(a, a.ArrayItems(1), isPath: true))),
            new($"{type}_extract_path({type}, text...) {type}", a => Json(ValueAt(a, a.Values[1..], isPath: true))),
            new($"{type}_extract_path_text({type}, text...) text", a => Text(ValueAt(a, a.Values[1..], isPath: true))),
            new($"{type}_typeof({type}) text", static a => KindOf(Root(a))),
            new($"{type}_array_length({type}) int4", static a => RequireKind(Root(a), JsonValueKind.Array).GetArrayLength()),
            new($"{type}_array_elements({type}) {type}[]", a => Items(a, Json)) { ReturnsRows = true },
            new($"{type}_array_elements_text({type}) text[]", a => Items(a, Text)) { ReturnsRows = true },
            new($"{type}_object_keys({type}) text[]", a =>
                Arrays.Write(Members(a).Select(static member => member.Name))) { ReturnsRows = true },
            new($"{type}_each({type}) {type}[]", a => Pairs(a, Json)) { ReturnsRows = true, ReturnsKeyValueRows = true },
            new($"{type}_each_text({type}) text[]", a => Pairs(a, Text)) { ReturnsRows = true, ReturnsKeyValueRows = true },
        ];
    }

    private static string KindOf(JsonElement value) => value.ValueKind is JsonValueKind.True or JsonValueKind.False
        ? "boolean"
        : value.ValueKind.ToString().ToLowerInvariant();

    private static JsonElement RequireKind(JsonElement value, JsonValueKind kind) => value.ValueKind == kind
        ? value
        : throw Scalar.InvalidArgument($"the value is not a JSON {kind.ToString().ToLowerInvariant()}");

    /// <param name="isPath">Whether a text step such as "0" may also be an array index, as with <c>#></c>.</param>
    private static JsonElement? ValueAt(in Arguments a, object?[] steps, bool isPath = false)
    {
        JsonElement value = Root(a);
        if (steps is [0L or -1L] && a.Types[0] == SqlType.Jsonb
            && value.ValueKind is not (JsonValueKind.Array or JsonValueKind.Object))
            return value; // jsonb treats a scalar as an array of one item
        foreach (object? step in steps)
        {
            long? index = step as long? ?? (isPath && long.TryParse(step as string, out long parsed) ? parsed : null);
            if (value.ValueKind == JsonValueKind.Array && index is long at && value.GetArrayLength() is int length && at >= -length && at < length)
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

    private static bool Contains(JsonElement container, JsonElement part, ISessionFacts session, bool isRoot = false)
    {
        session.Budget.CheckTimeout();
        return (container.ValueKind, part.ValueKind) switch
        {
            (JsonValueKind.Object, JsonValueKind.Object) => part.EnumerateObject().All(member =>
                container.TryGetProperty(member.Name, out JsonElement child)
                && Contains(child, member.Value, session)),
            (JsonValueKind.Array, JsonValueKind.Array) => part.EnumerateArray().All(item => container.EnumerateArray().Any(child => Contains(child, item, session))),
            (JsonValueKind.Array, not JsonValueKind.Object) when isRoot => container.EnumerateArray().Any(child => AreEqual(child, part)),
            _ => AreEqual(container, part),
        };
    }

    /// <summary>Compares two scalars, or two values of different kinds. Numbers are compared by value.</summary>
    private static bool AreEqual(JsonElement container, JsonElement part) => container.ValueKind == part.ValueKind
        && (part.ValueKind == JsonValueKind.Number
            ? (Decimals.Of(container.GetRawText()) - Decimals.Of(part.GetRawText())).Sign == 0
            : JsonElement.DeepEquals(container, part));

    private static string Merged(JsonElement one, JsonElement other)
    {
        bool areObjects = one.ValueKind == JsonValueKind.Object && other.ValueKind == JsonValueKind.Object;
        string Inner(JsonElement value) => areObjects || value.ValueKind == JsonValueKind.Array ? JsonValues.Normalize(value)[1..^1] : JsonValues.Normalize(value);
        string inner = string.Join(", ", new[] { Inner(one), Inner(other) }.Where(static part => part.Length > 0));
        return areObjects ? JsonValues.Normalize(JsonValues.Parse($"{{{inner}}}")) : $"[{inner}]";
    }

    private static string BuildArray(Arguments a) => $"[{TextFunctions.Joined(", ", a.Values.Select((value, index) => JsonValues.ToJson(value, a.Types[index])))}]";

    private static string BuildObject(Arguments a) => a.Count % 2 != 0 ? throw Scalar.InvalidArgument("argument list must have even number of elements")
        : $"{{{TextFunctions.Joined(", ", Enumerable.Range(0, a.Count / 2).Select(pair =>
            $"{JsonValues.Quote(a.Formatted(2 * pair) ?? throw Scalar.InvalidArgument("a key must not be null"))} : "
            + $"{JsonValues.ToJson(a.Values[(2 * pair) + 1], a.Types[(2 * pair) + 1])}"))}}}";
}
