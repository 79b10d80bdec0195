using System.Runtime.ExceptionServices;
using Torc.Sql.Binding;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

internal sealed record ResultColumn(string Name, SqlType Type)
{
    /// <summary>
    /// The OID of the source table and the column's position in it, or zeros if there is none. Drivers use them for
    /// updatable result sets.
    /// </summary>
    public (long Table, int Column) Origin { get; init; }
}

internal sealed record Notice(string Severity, string Code, string Message);

/// <summary>The result of a statement. The rows of a query are produced lazily, as they are read.</summary>
/// <param name="tag">Builds the command tag, such as "SELECT 5", from the number of rows read.</param>
internal sealed class Result(Func<long, string> tag, ResultColumn[]? columns = null, IEnumerable<object?[]>? rows = null) : IDisposable
{
    private const int RowOverheadBytes = 48, ValueOverheadBytes = 32;

    private readonly Queue<object?[]> _readAhead = [];
    private IEnumerator<object?[]>? _rows = rows?.GetEnumerator();
    private ExceptionDispatchInfo? _failure; // thrown after the buffered rows have been returned
    private long _readAheadBytes;
    private long _count;

    public ResultColumn[]? Columns => columns;

    public string Tag => tag(_count);

    /// <summary>The COPY statement that produced this result, if any.</summary>
    public Copy? Copy { get; set; }

    /// <summary>The loader that receives the rows of a COPY FROM.</summary>
    public RowLoad? CopyLoader { get; init; }

    internal Action? OnResume { get; set; }

    internal StatementContext? Context { get; set; }

    /// <summary>The query that produces the rows. Null if there is none, or if it has ended.</summary>
    internal Translation? Translation { get; set; }

    /// <summary>The memory that the result holds outside of SQLite.</summary>
    internal long HeldBytes => _readAheadBytes + (Translation is null ? 0 : Context!.Budget.BytesWhilePaused);

    internal bool IsFinished => _rows is null && _readAhead.Count == 0;

    public static Result WithoutRows(string tag) => new(_ => tag);

    /// <summary>Returns the next row, or null if there are no more rows.</summary>
    public object?[]? Read()
    {
        if (_readAhead.TryDequeue(out object?[]? row))
            _readAheadBytes -= BytesOf(row);
        else if ((row = Step()) is null)
            return null;
        _count++;
        return row;
    }

    /// <summary>
    /// Runs the query to its end and keeps the rows. Returns false, and loses no row, if they exceed the limit.
    /// An error of the query is kept until the client reaches it.
    /// </summary>
    public bool TryReadAhead(long bytesMax)
    {
        try
        {
            while (HeldBytes <= bytesMax && Step() is { } row)
            {
                _readAhead.Enqueue(row);
                _readAheadBytes += BytesOf(row);
            }
        }
        catch (Exception failure)
        {
            _failure = ExceptionDispatchInfo.Capture(failure);
            EndQuery();
        }
        return _rows is null;
    }

    /// <summary>Discards the remaining rows, and makes the next read fail.</summary>
    public void Abort(SqlException reason)
    {
        Dispose();
        _failure = ExceptionDispatchInfo.Capture(reason);
    }

    /// <summary>
    /// Restores the statement's context and restarts its timeout. Call it after waiting for the client, because other
    /// statements may have run during the wait.
    /// </summary>
    public void Resume() => OnResume?.Invoke();

    public void Dispose()
    {
        EndQuery();
        _readAhead.Clear();
        _readAheadBytes = 0;
    }

    private static long BytesOf(object?[] row) => RowOverheadBytes + row.Sum(static value => ValueOverheadBytes + value switch
    {
        string text => (long)text.Length * sizeof(char),
        byte[] bytes => bytes.Length,
        _ => 0,
    });

    private object?[]? Step()
    {
        _failure?.Throw();
        if (_rows?.MoveNext() == true)
            return _rows.Current;
        EndQuery();
        return null;
    }

    private void EndQuery()
    {
        _rows?.Dispose();
        _rows = null;
        Translation?.Dispose();
        Translation = null;
    }
}
