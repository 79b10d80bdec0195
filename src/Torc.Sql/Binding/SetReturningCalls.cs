using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>
/// The set-returning functions of one select list. Each computes an array, and a row has the items at one position of
/// all arrays. As in PostgreSQL, an array that is shorter than another is padded with nulls.
/// </summary>
internal sealed class SetReturningCalls(Translation translation)
{
    private readonly string _alias = translation.NewAlias();
    private readonly List<string> _arrays = [];

    /// <summary>Returns the SQL for the current item of an array.</summary>
    public string ItemOf(string array)
    {
        if (!_arrays.Contains(array))
            _arrays.Add(array);
        return array == _arrays[0] ? $"{_alias}.value" : $"json_extract({array}, '$[' || {_alias}.key || ']')";
    }

    /// <summary>The item of FROM that has a row for each position.</summary>
    public string FromItemSql() =>
        $"json_each({(_arrays.Count == 1 ? _arrays[0] : translation.CallCustom("padded", Padded, _arrays))}) AS {_alias}";

    /// <summary>The first array, with the length of the longest.</summary>
    private static string Padded(object?[] arrays)
    {
        object?[][] all = [.. arrays.Select(static array => array is string items ? Arrays.Read(items) : [])];
        Array.Resize(ref all[0], all.Max(static items => items.Length));
        return Arrays.Write(all[0]);
    }
}
