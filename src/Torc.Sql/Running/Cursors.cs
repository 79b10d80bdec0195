using Torc.Sql.Syntax;

namespace Torc.Sql.Running;

/// <summary>
/// The open cursors of a session. A cursor is a query that is paused between two rows (<see cref="PausedResults"/>), so
/// it cannot go backward.
/// </summary>
internal sealed class Cursors
{
    private const int OpenMax = 100;

    /// <param name="Number">The number of cursors that the session declared before this one.</param>
    private sealed record Cursor(string Name, Result Rows, bool IsWithHold, long Number);

    private readonly List<Cursor> _open = [];

    /// <summary>How many cursors the session has declared so far.</summary>
    public long DeclaredCount { get; private set; }

    /// <summary>Returns the columns of a cursor, or null if the cursor does not exist.</summary>
    public ResultColumn[]? ColumnsOf(string name) => Find(name)?.Rows.Columns;

    public Result Open(DeclareCursor declare, Func<Result> run)
    {
        if (Find(declare.Cursor) is not null)
            throw new SqlException(SqlState.DuplicatePortal,
                $"cursor {SqlException.Quote(declare.Cursor)} already exists");
        if (_open.Count >= OpenMax)
            throw new SqlException(SqlState.LimitExceeded, $"a connection can have at most {OpenMax} cursors")
            {
                Hint = "Close the cursors that you no longer need.",
            };
        _open.Add(new Cursor(declare.Cursor, run(), declare.IsWithHold, DeclaredCount++));
        return _open[^1].Rows;
    }

    public Result Fetch(FetchRows fetch)
    {
        Cursor cursor = Require(fetch.Cursor);
        cursor.Rows.Resume();
        IEnumerable<object?[]> rows = Read(cursor, fetch.Count);
        return fetch.IsMove
            ? Result.WithoutRows($"MOVE {rows.LongCount()}")
            : new Result(static count => $"FETCH {count}", cursor.Rows.Columns, rows) { OnResume = cursor.Rows.Resume };
    }

    /// <summary>Closes one cursor, or all if the name is null, and returns the command tag.</summary>
    public string Close(string? name)
    {
        Cursor? named = name is null ? null : Require(name);
        CloseWhere(cursor => named is null || cursor == named);
        return name is null ? "CLOSE CURSOR ALL" : "CLOSE CURSOR";
    }

    public void CloseAll() => CloseSince(0);

    /// <param name="declared">An earlier value of <see cref="DeclaredCount"/>.</param>
    public void CloseSince(long declared) => CloseWhere(cursor => cursor.Number >= declared);

    public void CloseUnlessWithHold() => CloseWhere(static cursor => !cursor.IsWithHold);

    private Cursor? Find(string name) => _open.Find(cursor => cursor.Name == name);

    private Cursor Require(string name) =>
        Find(name) ?? throw new SqlException(SqlState.NoPortal, $"cursor {SqlException.Quote(name)} does not exist");

    private IEnumerable<object?[]> Read(Cursor cursor, long count)
    {
        for (; count > 0 && Next(cursor) is { } row; count--)
            yield return row;
    }

    /// <summary>A cursor that fails is closed, because its query would otherwise seem to have no more rows.</summary>
    private object?[]? Next(Cursor cursor)
    {
        if (!_open.Contains(cursor)) // a suspended portal may still fetch from a closed cursor
            throw new SqlException(SqlState.NoPortal, $"cursor {SqlException.Quote(cursor.Name)} has been closed");
        try
        {
            return cursor.Rows.Read();
        }
        catch
        {
            CloseWhere(other => other == cursor);
            throw;
        }
    }

    private void CloseWhere(Predicate<Cursor> isClosed)
    {
        _open.FindAll(isClosed).ForEach(static cursor => cursor.Rows.Dispose());
        _open.RemoveAll(isClosed);
    }
}
