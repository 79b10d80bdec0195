using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates;
using Torc.Search.Documents;

namespace Torc.Search.Definitions;

/// <summary>
/// The FILTER option of FT.CREATE: an expression in FT.AGGREGATE syntax over a document's fields, which need not be in
/// the schema.
/// </summary>
internal sealed class IndexFilter
{
    private const string KeyName = "__key";

    private readonly DocumentFilter _filter;
    private readonly bool[] _isNumber;

    public IndexFilter(string text, IndexDefinition definition)
    {
        _filter = DocumentFilter.TryParse(Encoding.UTF8.GetBytes(text), out DocumentFilter? filter, out string? error)
            ? filter
            : throw new SearchException(error);
        Paths = [.. _filter.FieldNames.Select(name => name == KeyName ? null : definition.Find(name)?.Path ?? FieldPath.Parse(name, definition.IsJson))];
        _isNumber = [.. _filter.FieldNames.Select(name => definition.Find(name)?.Type == FieldType.Numeric)];
    }

    /// <summary>The path of each field that the expression uses. The entry for <c>__key</c> is null.</summary>
    public FieldPath?[] Paths { get; }

    /// <summary>
    /// Evaluates the filter. Fields are read as in query dialect 2, which yields a path's first match.
    /// </summary>
    public bool Accepts(ReadOnlySpan<byte> key, Document document, PathBudget work, ByteWriter scratch)
    {
        var values = new Value[Paths.Length];
        for (int index = 0; index < values.Length; index++)
        {
            scratch.Clear();
            if (Paths[index] is not { } path)
                values[index] = Value.Of(key.ToArray());
            else if (document.TryWriteValueAt(path, 2, work, scratch))
                values[index] = _isNumber[index] && RespDouble.TryParse(scratch.Written, out double number)
                    ? Value.Of(number)
                    : Value.Of(scratch.Written.ToArray());
        }
        return _filter.Accepts(values);
    }
}
