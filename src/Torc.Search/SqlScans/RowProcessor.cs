using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Documents;

namespace Torc.Search.SqlScans;

/// <summary>
/// Applies the filters, aggregates and limit of a SQL scan to a stream of rows. Each shard uses an instance for its
/// stored rows, and the SQL session uses one for rows that it has read by key or has not written yet.
/// </summary>
/// <remarks>A cell is one column value. A mismatch is a stored value that does not fit its column's type.</remarks>
public sealed class RowProcessor
{
    private readonly RowScan _scan;
    private readonly RowFilter[] _filters;
    private readonly RowGroups? _groups;
    private readonly TopRowHeap? _topRows;
    private readonly ByteWriter _row = new(), _rows = new();
    private readonly int[] _cellOffsets;
    private readonly List<int> _mismatches = [];
    private int _cells;
    private long _outputRows;

    /// <exception cref="SearchException">A column has an invalid JSONPath.</exception>
    public RowProcessor(RowScan scan)
    {
        (_scan, _filters, Columns) = (scan, [.. scan.Filters], new ColumnReader(scan));
        _groups = scan.Aggregates.Count > 0 ? new RowGroups(scan.Aggregates) : null;
        _topRows = scan.Order.Count > 0 && _groups is null ? new TopRowHeap(scan.Order, scan.Limit) : null;
        _cellOffsets = new int[scan.Columns.Count + 1];
    }

    /// <summary>The number of rows examined, including those that the filters rejected.</summary>
    public long RowsRead { get; private set; }

    /// <summary>Whether the limit is reached, so that further rows cannot change the result.</summary>
    public bool IsFull => _outputRows >= _scan.Limit;

    public bool IsTooLarge => _rows.Length + (_groups?.Bytes ?? _topRows?.Bytes ?? 0) > _scan.BytesMax;

    internal ColumnReader Columns { get; }

    /// <exception cref="SearchException">The row has a value that fails the scan's type checks.</exception>
    public void Add(ReadOnlySpan<byte> key, DocumentKind kind, Document document)
    {
        BeginRow();
        _mismatches.Clear();
        for (int index = 0; index < _cellOffsets.Length - 1; index++)
        {
            Add(Columns.Read(index, key, kind, document));
            if (Columns.IsMismatch)
                _mismatches.Add(index);
        }
        if (_mismatches.Count == 0)
            EndRow();
        else if (Array.TrueForAll(_filters, MayAccept))
            throw TypeMismatches.Error(_scan, key, _scan.Columns[_mismatches[0]]);
        else
            RowsRead++;
    }

    public void WriteRows(ByteWriter to)
    {
        to.Write(_rows.Written);
        _groups?.Write(to);
        _topRows?.Write(to);
    }

    /// <summary>
    /// Returns true, and counts the row as read, if its value in the first sort column already puts it outside the
    /// limit.
    /// </summary>
    internal bool TrySkip(in Cell first)
    {
        bool isBeyond = _topRows?.Excludes(first) == true;
        RowsRead += isBeyond ? 1 : 0;
        return isBeyond;
    }

    /// <summary>
    /// Creates the ranking for an ordered index scan. The scan must have sort keys and no aggregates.
    /// </summary>
    internal ColumnRanking NewRanking() => new(_scan, _topRows!);

    /// <summary>Starts a row whose values are added one by one, and discards any unfinished row.</summary>
    public void BeginRow()
    {
        _row.Clear();
        _cells = 0;
    }

    public void Add(in Cell cell)
    {
        cell.Write(_row);
        _cellOffsets[++_cells] = _row.Length;
    }

    public void EndRow()
    {
        RowsRead++;
        ReadOnlySpan<byte> row = _row.Written;
        foreach (RowFilter filter in _filters)
        {
            if (!filter.Accepts(Cell.Decode(row[_cellOffsets[filter.Column]..])))
                return;
        }
        ReadOnlySpan<byte> output = row[.._cellOffsets[_scan.OutputCount]];
        if (_groups is not null)
        {
            _groups.Add(output, row, _cellOffsets, _rows);
        }
        else if (_topRows is not null)
        {
            _topRows.Add(output);
        }
        else if (!IsFull)
        {
            _rows.Write(output);
            _outputRows++;
        }
    }

    /// <summary>
    /// Whether a filter on this column may treat a value of the wrong type as null, and so exclude its row.
    /// </summary>
    private bool MayFilterOutMismatch(int column) =>
        (_scan.Checks & TypeChecks.StrictFilters) == 0 && !TypeMismatches.IsTypeInferred(_scan, _scan.Columns[column].ReadType);

    private bool MayAccept(RowFilter filter) =>
        (_mismatches.Contains(filter.Column) && !MayFilterOutMismatch(filter.Column))
        || filter.Accepts(Cell.Decode(_row.Written[_cellOffsets[filter.Column]..]));
}
