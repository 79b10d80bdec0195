using System.Globalization;
using System.Text.Json;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>The functions and operators that return a changed copy of a <c>jsonb</c> value.</summary>
/// <remarks>
/// Each signature has the form <c>names(parameters) result</c>, where the names are aliases, <c>?</c> marks an optional
/// parameter and <c>...</c> a variadic one.
/// </remarks>
internal static class JsonEdits
{
    public static IEnumerable<Scalar> All =>
    [
        new("jsonb_set(jsonb, text[], jsonb, bool?) jsonb", static a =>
            Edited(Container(a), a.ArrayItems(1), a.Text(2), mayAdd: a.Count < 4 || a.Integer(3) != 0)),
        new("#-(jsonb, text[]) jsonb", static a => Edited(Container(a), a.ArrayItems(1), null, mayAdd: false)),
        new("-(jsonb, text) jsonb", static a => Without(Container(a), [a[1]])),
        new("-(jsonb, text[]) jsonb", static a => Without(Container(a), [.. a.ArrayItems(1)])),
        new("-(jsonb, int4) jsonb", static a => Container(a) is { ValueKind: JsonValueKind.Array } items
            ? Edited(items, [a.Formatted(1)], null, mayAdd: false)
            : throw Scalar.InvalidArgument("cannot delete from an object using an integer index")),
    ];

    private static JsonElement Container(in Arguments a) =>
        JsonValues.Parse(a.Text(0)) is { ValueKind: JsonValueKind.Object or JsonValueKind.Array } value
            ? value
            : throw Scalar.InvalidArgument("cannot change a part of a scalar JSON value");

    /// <summary>Removes the given keys from an object, or the matching string items from an array.</summary>
    private static string Without(JsonElement value, HashSet<object?> names) => value.ValueKind == JsonValueKind.Object
        ? ObjectOf(MembersOf(value).Where(member => !names.Contains(member.Key)))
        : ArrayOf(value.EnumerateArray()
            .Where(item => item.ValueKind != JsonValueKind.String || !names.Contains(item.GetString()))
            .Select(JsonValues.Normalize));

    /// <param name="replacement">The new JSON value at the end of the path, or null to delete the value.</param>
    /// <param name="mayAdd">Whether the last path element may create a member or item that does not exist.</param>
    private static string Edited(JsonElement value, ReadOnlySpan<object?> path, string? replacement, bool mayAdd)
    {
        if (path.IsEmpty || value.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array))
            return JsonValues.Normalize(value);
        string step = path[0] as string ?? throw new SqlException("22004", "a path element must not be null");
        if (value.ValueKind == JsonValueKind.Object)
        {
            Dictionary<string, string?> members = MembersOf(value);
            if (value.TryGetProperty(step, out JsonElement inner))
                members[step] = path.Length == 1 ? replacement : Edited(inner, path[1..], replacement, mayAdd);
            else if (path.Length == 1 && mayAdd)
                members[step] = replacement;
            return ObjectOf(members);
        }
        List<string?> items = [.. value.EnumerateArray().Select(JsonValues.Normalize)];
        if (!int.TryParse(step, CultureInfo.InvariantCulture, out int index))
            throw new SqlException(SqlState.BadText, $"path element {SqlException.Quote(step)} is not an integer");
        index += index < 0 ? items.Count : 0;
        if (index >= 0 && index < items.Count)
            items[index] = path.Length == 1 ? replacement : Edited(value[index], path[1..], replacement, mayAdd);
        else if (path.Length == 1 && mayAdd)
            items.Insert(index < 0 ? 0 : items.Count, replacement);
        return ArrayOf(items);
    }

    private static Dictionary<string, string?> MembersOf(JsonElement value) =>
        JsonValues.Members(value).ToDictionary(static member => member.Name, static string? (member) =>
            JsonValues.Normalize(member.Value));

    private static string ObjectOf(IEnumerable<KeyValuePair<string, string?>> members)
    {
        IEnumerable<string> kept = members.Where(static member => member.Value is not null)
            .Select(static member => $"{JsonValues.Quote(member.Key)}: {member.Value}");
        return JsonValues.Normalize(JsonValues.Parse($"{{{TextFunctions.Joined(", ", kept)}}}"));
    }

    private static string ArrayOf(IEnumerable<string?> items) => $"[{TextFunctions.Joined(", ", items)}]";
}
