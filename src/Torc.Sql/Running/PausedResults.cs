using Torc.Sql.Binding;
using Torc.Sql.Sqlite;

namespace Torc.Sql.Running;

/// <summary>
/// The cursors and suspended portals of a session, which share one memory limit. The store has no snapshots, so before
/// the session writes, each result that could see the write reads its remaining rows into memory.
/// </summary>
internal sealed class PausedResults(SqlSession session)
{
    private readonly List<(Result Result, long Number)> _results = [];

    /// <summary>How many results the session has paused so far.</summary>
    public long PausedTotal { get; private set; }

    public void Add(Result result)
    {
        _results.RemoveAll(static paused => paused.Result.IsFinished);
        if (_results.Exists(paused => paused.Result == result))
            return;
        _results.Add((result, PausedTotal++));
        if (result.HeldBytes == 0)
            return;
        result.Context!.Budget.SetOtherResultsBytes(BytesExcluding(result));
        result.Context.Budget.CheckSharedMemoryLimit();
    }

    /// <summary>The memory that all other paused results hold.</summary>
    public long BytesExcluding(Result result) =>
        _results.Where(paused => paused.Result != result).Sum(static paused => paused.Result.HeldBytes);

    public bool AnyUses(Database database) =>
        _results.Exists(paused => paused.Result.Translation is not null && paused.Result.Context!.Database == database);

    /// <summary>Buffers the remaining rows of the affected results. Call it before a write or a savepoint.</summary>
    /// <param name="isAffected">Selects the queries that must run to their end first.</param>
    public void BufferRemainingRows(Predicate<Translation> isAffected)
    {
        StatementContext writer = session.Context;
        foreach ((Result result, _) in _results)
        {
            if (result.Translation is not { } query || !isAffected(query))
                continue;
            result.Resume();
            bool fits = result.TryReadAhead(session.Host.Limits.MemoryBytesMax - BytesExcluding(result));
            session.Context = writer;
            writer.Budget.CheckTimeout();
            if (!fits)
                throw TooManyRows();
        }
    }

    /// <summary>Ends the results that may have seen changes which are being rolled back.</summary>
    /// <param name="count">An earlier value of <see cref="PausedTotal"/>.</param>
    public void AbortSince(long count)
    {
        foreach ((Result result, _) in _results.Where(paused => paused.Number >= count))
            result.Abort(new SqlException(SqlState.NoPortal, "the portal was closed by a rollback"));
    }

    private SqlException TooManyRows() => new(SqlState.OutOfMemory,
        "this statement must first read the remaining rows of an open cursor, and they need more than "
            + $"{session.Host.Limits.MemoryBytesMax} bytes (sql-memory-max)")
    {
        Hint = "Close the cursor first, narrow its query, or write through another connection.",
    };
}
