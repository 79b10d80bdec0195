using System.Numerics;
using Torc.Search.Aggregates.Plans;
using Torc.Search.Aggregates.Reducers;
using Torc.Search.Definitions;
using Torc.Search.Running;

namespace Torc.Search.Aggregates;

/// <summary>
/// A fast path for <c>GROUPBY</c> that processes a batch of documents one column at a time. It applies if GROUPBY is
/// the first step, reads only values that are stored in the index, and reduces only NUMERIC fields. When grouping by a
/// single TAG, it finds a document's group from the tag's dictionary code, without comparing text.
/// </summary>
internal sealed class ColumnGroups
{
    private const int CodesMax = 1 << 20;

    private readonly Groups _groups;
    private readonly Source[] _properties;
    private readonly (ColumnReducer Reducer, Field? Field)[] _columns;

    /// <summary>Maps a tag's code to its group number plus one, or to 0 if that is not known yet.</summary>
    private int[] _byCode = [];

    private int[] _groupOfDocument = [];
    private double[] _numbers = [];

    private ColumnGroups(Groups groups, Source[] properties, (ColumnReducer, Field?)[] columns) =>
        (_groups, _properties, _columns) = (groups, properties, columns);

    /// <summary>The cost of four documents, in <see cref="Budget"/> work units.</summary>
    public int WorkPerFourDocuments => 1 + _columns.Length + (IsByCode ? 1 : 16 * _properties.Length);

    private bool IsByCode => _properties is [{ Field.Type: FieldType.Tag }];

    /// <summary>Creates the fast path, or returns null if the pipeline must be run row by row.</summary>
    public static ColumnGroups? TryCreate(Pipeline pipeline, RowStore store)
    {
        if (store is not Groups groups || pipeline.Stages[0].Steps.Length > 0 || Array.Exists(pipeline.EagerSources, source => source.NeedsDocument))
            return null;
        var columns = new List<(ColumnReducer, Field?)>();
        foreach (Reducer reducer in groups.Reducers)
        {
            if (reducer is not ColumnReducer column || (column.Slot >= 0 && SourceOf(column.Slot).Kind != SourceKind.Number))
                return null;
            columns.Add((column, column.Slot < 0 ? null : SourceOf(column.Slot).Field));
        }
        return new ColumnGroups(groups, [.. groups.GroupBySlots.ToArray().Select(SourceOf)], [.. columns]);

        Source SourceOf(int slot) => pipeline.EagerSources.First(source => source.Slot == slot);
    }

    public void ClearTagCodes() => _byCode = [];

    public void Add(ReadOnlySpan<int> ids, Matches matches, RowLoader loader, Value[] row)
    {
        if (_groupOfDocument.Length < ids.Length)
            (_groupOfDocument, _numbers) = (new int[ids.Length], new double[ids.Length]);
        Span<int> groups = _groupOfDocument.AsSpan(0, ids.Length);
        if (_properties.Length == 0)
            groups.Fill(_groups.GroupOf(row));
        else
            FindGroups(ids, matches, loader, row, groups);
        Span<double> numbers = _numbers.AsSpan(0, ids.Length);
        foreach ((ColumnReducer reducer, Field? field) in _columns)
        {
            if (field is not null)
                matches.Numbers(ids, field, numbers);
            reducer.AddColumn(groups, numbers);
        }
    }

    private void FindGroups(ReadOnlySpan<int> ids, Matches matches, RowLoader loader, Value[] row, Span<int> groups)
    {
        Field? tag = IsByCode ? _properties[0].Field : null;
        for (int at = 0; at < ids.Length; at++)
        {
            int code = tag is null ? -1 : matches.TagCode(ids[at], tag);
            if ((uint)code < (uint)_byCode.Length && (groups[at] = _byCode[code] - 1) >= 0)
                continue;
            loader.Load(_properties, ids[at], matches, row);
            groups[at] = _groups.GroupOf(row);
            if ((uint)code >= CodesMax)
                continue;
            if (code >= _byCode.Length)
                Array.Resize(ref _byCode, (int)BitOperations.RoundUpToPowerOf2((uint)code + 1));
            _byCode[code] = groups[at] + 1;
        }
    }
}
