using Torc.Search.SqlScans;
using Torc.Sql.Sqlite;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>
/// The volatile expressions of one SELECT that must be evaluated once for each input row. SQLite evaluates an
/// expression wherever it is written, so a key of GROUP BY would get a second value in the select list. Each such
/// expression becomes the argument of a one-row table at the end of FROM, which is SQLite's only lateral join.
/// </summary>
/// <remarks>
/// <c>CallCustom</c> registers a C# function with SQLite under a cache key, and returns the SQL that calls it.
/// </remarks>
internal sealed class VolatileValues
{
    private readonly List<string> _sources = [];

    /// <summary>
    /// The one-row tables. They must be joined with CROSS JOIN, which keeps SQLite from moving them to an outer loop.
    /// </summary>
    public IReadOnlyList<string> Sources => _sources;

    /// <summary>Returns an expression that reads the row's value.</summary>
    public TypedSql Add(Translation translation, TypedSql value)
    {
        // JSON would round doubles and reject bytes, so pass the value's binary encoding (a cell) in hexadecimal.
        string alias = translation.NewAlias();
        string encoded = translation.CallCustom("encode cell", static given =>
            $"\"{Convert.ToHexString(Casts.CellOf(given[0]).Encode())}\"", value.Sql);
        _sources.Add($"json_each({encoded}) AS {alias}");
        string decoded = translation.CallCustom("decode cell", static given =>
            NativeValues.ObjectOf(Cell.Decode(Convert.FromHexString((string)given[0]!))), $"{alias}.value");
        return new TypedSql(decoded, value.Type, value.At);
    }
}
