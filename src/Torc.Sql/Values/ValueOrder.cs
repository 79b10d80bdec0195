using System.Text;
using System.Text.Json;
using Torc.Search.SqlScans;

namespace Torc.Sql.Values;

/// <summary>
/// PostgreSQL's order of the values of one type. SQLite holds numerics, intervals, <c>char(n)</c>, JSON and arrays as
/// text whose bytes are not in that order, so it compares them through the collations that are listed here.
/// </summary>
/// <param name="Element">For an array, the family of its items.</param>
internal sealed record ValueOrder(Family Family, Family Element = Family.Unknown, bool IsBlankPadded = false)
    : IComparer<object?>
{
    public static IReadOnlyList<ValueOrder> Collations { get; } =
    [
        new(Family.Numeric), new(Family.Interval), new(Family.Json),
        new(Family.Text, IsBlankPadded: true), new(Family.Array, Family.Text, IsBlankPadded: true),
        .. Enum.GetValues<Family>().Select(static element => new ValueOrder(Family.Array, element)),
    ];

    public string Name =>
        (Family == Family.Array ? $"by_{Element}_items" : $"by_{Family}") + (IsBlankPadded ? "_unpadded" : "");

    public static bool NeedsCollation(SqlType type) =>
        type.Family is Family.Numeric or Family.Interval or Family.Json or Family.Array || type.IsBlankPadded;

    public static ValueOrder Of(SqlType type) =>
        new(type.Family, type.Element?.Family ?? Family.Unknown, (type.Element ?? type).IsBlankPadded);

    /// <summary>A null equals a null, and is greater than all other values.</summary>
    public int Compare(object? x, object? y) => Family switch
    {
        _ when x is null || y is null => (x is null).CompareTo(y is null),
        Family.Numeric => DecimalText.Compare(Encoding.ASCII.GetBytes((string)x), Encoding.ASCII.GetBytes((string)y)),
        Family.Interval => Interval.Of(x).TotalMicros.CompareTo(Interval.Of(y).TotalMicros),
        Family.Json => CompareDocuments(JsonValues.Parse((string)x), JsonValues.Parse((string)y)),
        Family.Text when IsBlankPadded => CompareText(((string)x).TrimEnd(' '), ((string)y).TrimEnd(' ')),
        Family.Array => Arrays.Read((string)x)
            .SequenceCompareTo(Arrays.Read((string)y), new ValueOrder(Element, IsBlankPadded: IsBlankPadded)),
        _ => Cell.Compare(Casts.CellOf(x), Casts.CellOf(y)),
    };

    /// <summary>At the top level only, PostgreSQL sorts an empty array before everything else.</summary>
    private static int CompareDocuments(JsonElement left, JsonElement right)
    {
        static bool IsEmptyArray(JsonElement value) =>
            value.ValueKind == JsonValueKind.Array && value.GetArrayLength() == 0;
        int order = IsEmptyArray(right).CompareTo(IsEmptyArray(left));
        return order != 0 ? order : CompareJson(left, right);
    }

    private static int CompareJson(JsonElement left, JsonElement right) =>
        left.ValueKind != right.ValueKind ? RankOf(left).CompareTo(RankOf(right)) : left.ValueKind switch
        {
            JsonValueKind.String => CompareText(left.GetString(), right.GetString()),
            JsonValueKind.Number => (Decimals.Of(left.GetRawText()) - Decimals.Of(right.GetRawText())).Sign,
            JsonValueKind.Array => CompareLists([.. left.EnumerateArray()], [.. right.EnumerateArray()], CompareJson),
            JsonValueKind.Object =>
                CompareLists([.. JsonValues.Members(left)], [.. JsonValues.Members(right)], CompareMembers),
            _ => 0,
        };

    private static int CompareMembers(JsonProperty left, JsonProperty right) =>
        CompareText(left.Name, right.Name) is not 0 and int order ? order : CompareJson(left.Value, right.Value);

    private static int CompareText(string? left, string? right) =>
        Cell.Compare(Casts.CellOf(left), Casts.CellOf(right));

    private static int CompareLists<T>(T[] left, T[] right, Func<T, T, int> compare) => left.Length != right.Length
        ? left.Length.CompareTo(right.Length)
        : left.Zip(right, compare).FirstOrDefault(static order => order != 0);

    private static int RankOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => 0,
        JsonValueKind.String => 1,
        JsonValueKind.Number => 2,
        JsonValueKind.False => 3,
        JsonValueKind.True => 4,
        JsonValueKind.Array => 5,
        _ => 6,
    };
}
