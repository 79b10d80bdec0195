using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Documents;

namespace Torc.Search.Rows;

/// <summary>Does what a scan asks with the rows that it is given. A shard has one for its rows, and whoever asks has one for rows that it read by key or has not written yet.</summary>
public sealed class RowSieve
{
    private readonly RowScan _scan;
    private readonly RowFilter[] _filters;
    private readonly RowGroups? _groups;
    private readonly FirstRows? _first;
    private readonly ByteWriter _row = new(), _rows = new();
    private readonly int[] _starts;
    private readonly List<int> _misfits = [];
    private int _cells;
    private long _taken;

    /// <exception cref="SearchException">A path is none.</exception>
    public RowSieve(RowScan scan)
    {
        (_scan, _filters, Columns) = (scan, [.. scan.Filters], new ColumnReader(scan));
        _groups = scan.Sums.Count > 0 ? new RowGroups(scan.Sums) : null;
        _first = scan.Order.Count > 0 && _groups is null ? new FirstRows(scan.Order, scan.Limit) : null;
        _starts = new int[scan.Columns.Count + 1];
    }

    /// <summary>Whether they met the filters or not.</summary>
    public long RowsRead { get; private set; }

    /// <summary>No further row changes the answer.</summary>
    public bool IsFull => _taken >= _scan.Limit;

    public bool HasTooMuch => _rows.Length + (_groups?.Bytes ?? _first?.Bytes ?? 0) > _scan.BytesMax;

    internal ColumnReader Columns { get; }

    /// <exception cref="SearchException">The row has a value that the scan's checks refuse.</exception>
    public void Add(ReadOnlySpan<byte> key, DocumentKind kind, Document document)
    {
        BeginRow();
        _misfits.Clear();
        for (int place = 0; place < _starts.Length - 1; place++)
        {
            Add(Columns.Read(place, key, kind, document));
            if (Columns.IsMisfit)
                _misfits.Add(place);
        }
        if (_misfits.Count == 0)
            EndRow();
        else if (Array.TrueForAll(_filters, MayAccept))
            throw Misfits.Error(_scan, key, _scan.Columns[_misfits[0]]);
        else
            RowsRead++;
    }

    public void WriteRows(ByteWriter to)
    {
        to.Write(_rows.Written);
        _groups?.Write(to);
        _first?.Write(to);
    }

    /// <summary>Counts a row as read if its cell in the first column of the order shows that it is beyond the limit.</summary>
    internal bool TryPassOver(in Cell first)
    {
        bool isBeyond = _first?.Excludes(first) == true;
        RowsRead += isBeyond ? 1 : 0;
        return isBeyond;
    }

    /// <summary>Only for a scan with an order and without sums.</summary>
    internal ColumnRanking NewRanking() => new(_scan, _first!);

    /// <summary>For a row that is given cell by cell. It forgets one that was begun and not ended.</summary>
    public void BeginRow()
    {
        _row.Clear();
        _cells = 0;
    }

    public void Add(in Cell cell)
    {
        cell.Write(_row);
        _starts[++_cells] = _row.Length;
    }

    public void EndRow()
    {
        RowsRead++;
        ReadOnlySpan<byte> row = _row.Written;
        foreach (RowFilter filter in _filters)
        {
            if (!filter.Accepts(Cell.At(row[_starts[filter.Column]..])))
                return;
        }
        ReadOnlySpan<byte> shown = row[.._starts[_scan.Shown]];
        if (_groups is not null)
        {
            _groups.Add(shown, row, _starts, _rows);
        }
        else if (_first is not null)
        {
            _first.Add(shown);
        }
        else if (!IsFull)
        {
            _rows.Write(shown);
            _taken++;
        }
    }

    /// <summary>Whether a filter on this column may treat a misfit as null, and so rule out its row.</summary>
    private bool FiltersMisfits(int column) =>
        (_scan.Checks & TypeChecks.Deciding) == 0 && !Misfits.IsGuess(_scan, _scan.Columns[column].Reading);

    private bool MayAccept(RowFilter filter) =>
        (_misfits.Contains(filter.Column) && !FiltersMisfits(filter.Column))
        || filter.Accepts(Cell.At(_row.Written[_starts[filter.Column]..]));
}
