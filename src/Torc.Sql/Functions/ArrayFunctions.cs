using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>
/// PostgreSQL's array functions and operators. Each signature has the form <c>names(parameters) result</c>, where the
/// names are aliases, <c>?</c> marks an optional parameter and <c>...</c> a variadic one. The result type <c>same</c>
/// is the type of the array argument.
/// </summary>
internal static class ArrayFunctions
{
    public static IEnumerable<Scalar> All =>
    [
        new("unnest(array) same", static a => a[0]) { ReturnsRows = true },
        new("cardinality(array) int4", static a => a.ArrayItems(0).Length),
        new("array_length(array, int4) int4", static a =>
            a.Integer(1) == 1 && a.ArrayItems(0).Length is > 0 and int length ? length : null),
        new("array_position(array, element) int4", static a =>
            a.Values[0] is null ? null : Position(a)) { TakesNulls = true },
        new("array_to_string(array, text, text?) text", static a => Joined(a)),
        new("string_to_array(text, text) text[]", static a =>
            Arrays.Write(a.Text(0).Length == 0 ? [] : a.Text(0).Split(a.Text(1)))) { IsSubstringSearch = true },
        new("@>(array, array) bool", static a => a.ArrayItems(1).All(SetOf(a, 0).Contains)),
        new("<@(array, array) bool", static a => a.ArrayItems(0).All(SetOf(a, 1).Contains)),
        new("&&(array, array) bool", static a => a.ArrayItems(1).Any(SetOf(a, 0).Contains)),
        new("|| array_cat(array, array) same", static a =>
            a.Values is [null, null]
                ? null
                : Arrays.Write([.. ItemsOrNone(a, 0), .. ItemsOrNone(a, 1)])) { TakesNulls = true },
        new("|| array_append(array, element) same", static a => Arrays.Write([.. ItemsOrNone(a, 0), a.Values[1]]))
        {
            TakesNulls = true,
        },
        new("|| array_prepend(element, array) same", static a => Arrays.Write([a.Values[0], .. ItemsOrNone(a, 1)]))
        {
            TakesNulls = true,
        },
    ];

    private static object?[] ItemsOrNone(in Arguments a, int index) => a.Values[index] is null ? [] : a.ArrayItems(index);

    /// <summary>Returns the items of an array argument as a set, without nulls, because a null never matches.</summary>
    private static SortedSet<object?> SetOf(in Arguments a, int index) =>
        new(a.ArrayItems(index).OfType<object>(), ValueOrder.Of(a.Types[index].Element!));

    private static int? Position(Arguments a)
    {
        var order = ValueOrder.Of(a.Types[1]);
        return Array.FindIndex(a.ArrayItems(0), item => order.Compare(item, a.Values[1]) == 0) is >= 0 and int index
            ? index + 1
            : null;
    }

    private static string Joined(Arguments a) => TextFunctions.Joined(a.Text(1), a.ArrayItems(0).Select(item =>
        item is not null ? TextForm.Format(item, a.Types[0].Element!) : a.Count > 2 ? a.Text(2) : null));
}
