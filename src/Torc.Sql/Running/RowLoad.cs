using Torc.Sql.Binding;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>
/// Loads the rows of a COPY FROM. Rows are written in batches as they arrive, so a file may be larger than memory. The
/// statement timeout applies to each batch separately.
/// </summary>
internal sealed class RowLoad
{
    private const long BatchBytesMax = 16 << 20;

    private readonly SqlSession _session;
    private readonly Table _table;
    private readonly TableColumn[] _columns;
    private readonly BoundChange _defaults;
    private readonly List<object?[]> _rows = [];
    private long _bytes, _written;

    public RowLoad(SqlSession session, Copy copy)
    {
        session.RequireWritable("COPY FROM");
        (_session, _table) = (session, session.FindTable(copy.Table!));
        _columns = ChangeBinder.ColumnsOf(_table, copy.Columns, copy.Table!.At);
        session.PausedResults.BufferRemainingRows(query => query.Reads(_table));
        using var translation = new Translation(session, [], []);
        _defaults = ChangeBinder.Defaults(translation, _table, _columns);
    }

    public int ColumnCount => _columns.Length;

    public void Add(string?[] fields)
    {
        if (_rows.Count == ChangeRun.BatchRowsMax || _bytes > BatchBytesMax)
            Write();
        _rows.Add([.. _columns.Zip(fields, static (column, field) => field is null ? null : TextForm.Parse(field, column.Type))]);
        _bytes += fields.Sum(static field => field?.Length ?? 0);
    }

    /// <summary>Writes the last batch and returns the command tag.</summary>
    public string Finish()
    {
        Write();
        return $"COPY {_written}";
    }

    /// <summary>Adds the number of rows that are already committed, if any, to an error message.</summary>
    public SqlException WithRowsWritten(SqlException failure) => _written > 0 && !_session.TransactionBlock.IsOpen ? ChangeRun.PartialFailure(failure, _written) : failure;

    private void Write()
    {
        _session.Budget.RestartTimeout();
        _session.Budget.ReleaseMemory();
        // Evaluate the defaults of the omitted columns once per row. json_each only supplies that number of rows.
        IEnumerable<object?[]> rows = _defaults.Columns.Length == 0 || _rows.Count == 0 ? _rows
            : _rows.Zip(
                _session.Database.QueryRows(
                    $"SELECT {_defaults.Sql} FROM json_each('{Arrays.Write(new object?[_rows.Count])}')"),
                static (given, rest) => (object?[])[.. given, .. rest]);
        var newRows = new NewRows(_session, _table, [.. _columns, .. _defaults.Columns]);
        PendingRow[] built = !_session.TransactionBlock.IsOpen ? newRows.MakeUnchecked(rows) : [.. newRows.Make(rows).Select(built =>
            built.Found.HasContent(null) && !built.IsRepeated ? built.Row : throw NewRows.DuplicateKeyError(_table, built.Row.Key))];
        if (_session.TransactionBlock.IsOpen)
            _session.TransactionBlock.Add(built);
        // TryWrite returns null on success, and otherwise the conflicting rows (none if they are unknown).
        while (!_session.TransactionBlock.IsOpen && _session.WriteBuffer.TryWrite(built) is { } changed)
        {
            if (changed.Count > 0)
                throw NewRows.DuplicateKeyError(_table, changed[0].Key);
            _session.Budget.CheckTimeout();
        }
        (_written, _bytes) = (_written + built.Length, 0);
        _rows.Clear();
    }
}
