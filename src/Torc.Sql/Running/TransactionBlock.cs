using System.Collections.Immutable;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;

namespace Torc.Sql.Running;

/// <summary>The state of a session's explicit transaction, from BEGIN to COMMIT, including its savepoints.</summary>
internal sealed class TransactionBlock(SqlSession session)
{
    private const int SavepointsMax = 1_000;

    private sealed record Savepoint(
        string Name, PendingRow[] Rows, ImmutableList<TableChange> Tables, long CursorsDeclared, long ResultsPaused);

    private readonly List<Savepoint> _savepoints = [];
    private long _cursorsAtBegin;
    private long _pausedAtBegin;
    private bool _hasFailed;

    /// <summary>The start time of the transaction, or null if no transaction is open.</summary>
    public long? BeganMicros { get; private set; }

    public bool IsOpen => BeganMicros is not null;

    /// <summary>The transaction's access mode, or null to use default_transaction_read_only.</summary>
    public bool? IsReadOnly { get; private set; }

    /// <summary>The ReadyForQuery status: I (idle), T (in a transaction) or E (in a failed transaction).</summary>
    public char Status => !IsOpen ? 'I' : _hasFailed ? 'E' : 'T';

    public PendingTables Tables { get; } = new(session);

    public void Fail() => _hasFailed = IsOpen;

    /// <summary>Buffers row changes until the commit.</summary>
    public void Add(IEnumerable<PendingRow> rows)
    {
        foreach (PendingRow row in rows)
        {
            session.WriteBuffer.Add(row);
            if (session.WriteBuffer.Rows.Count > Transaction.RowsMax)
                throw new SqlException(SqlState.LimitExceeded,
                    $"a transaction can change at most {Transaction.RowsMax} rows")
                {
                    Hint = "Commit more often, or run the statement outside of BEGIN.",
                };
        }
        if (session.WriteBuffer.Bytes > session.Host.Limits.MemoryBytesMax)
            throw new SqlException(SqlState.OutOfMemory,
                $"the transaction holds more than {session.Host.Limits.MemoryBytesMax} bytes of rows (sql-memory-max)")
            {
                Hint = "Commit more often."
            };
    }

    /// <summary>Executes a transaction control statement and returns its command tag.</summary>
    public string Run(TransactionControl control)
    {
        if (control.Step is TransactionStep.Commit or TransactionStep.Rollback)
            return End(commits: control.Step == TransactionStep.Commit && !_hasFailed);
        if (control.Step == TransactionStep.Begin)
        {
            if (IsOpen)
                session.AddNotice("25001", "there is already a transaction in progress", "WARNING");
            else
                (_cursorsAtBegin, _pausedAtBegin) = (session.Cursors.DeclaredCount, session.PausedResults.PausedTotal);
            BeganMicros ??= session.NowMicros;
        }
        if (!IsOpen)
            throw new SqlException(SqlState.NoTransaction, "this statement can only be used in transaction blocks")
            {
                Hint = "Send BEGIN first.",
            };
        IsReadOnly = control.IsReadOnly ?? IsReadOnly;
        return control.Step switch { TransactionStep.Begin => "BEGIN", TransactionStep.SetMode => "SET", _ => RunSavepointCommand(control) };
    }

    private string RunSavepointCommand(TransactionControl control)
    {
        if (control.Step == TransactionStep.Savepoint)
        {
            // A rollback to this savepoint must keep watching the rows of earlier FOR UPDATE cursors.
            session.PausedResults.BufferRemainingRows(static query => query.Readers.Exists(source => source.Reader.DocumentsByKey is not null));
            _savepoints.Add(_savepoints.Count < SavepointsMax
                ? new Savepoint(control.Savepoint, [.. session.WriteBuffer.Rows], Tables.Changes,
                    session.Cursors.DeclaredCount, session.PausedResults.PausedTotal)
                : throw new SqlException(SqlState.LimitExceeded,
                    $"a transaction can have at most {SavepointsMax} savepoints"));
            return "SAVEPOINT";
        }
        int index = _savepoints.FindLastIndex(savepoint => savepoint.Name == control.Savepoint);
        if (index < 0)
            throw new SqlException(SqlState.NoSavepoint, $"savepoint {SqlException.Quote(control.Savepoint)} does not exist");
        if (control.Step == TransactionStep.RollbackTo)
        {
            Savepoint target = _savepoints[index++];
            session.WriteBuffer.Restore(target.Rows);
            session.Cursors.CloseSince(target.CursorsDeclared);
            session.PausedResults.AbortSince(target.ResultsPaused);
            Tables.Changes = target.Tables;
        }
        _savepoints.RemoveRange(index, _savepoints.Count - index);
        _hasFailed = false;
        return control.Step == TransactionStep.Release ? "RELEASE" : "ROLLBACK";
    }

    private string End(bool commits)
    {
        if (!IsOpen)
            session.AddNotice(SqlState.NoTransaction, "there is no transaction in progress", "WARNING");
        bool isCommitted = false;
        try
        {
            if (commits)
                Tables.Commit(WriteRows);
            isCommitted = commits;
        }
        finally
        {
            Reset(isCommitted);
        }
        return commits ? "COMMIT" : "ROLLBACK";
    }

    private void WriteRows()
    {
        // TryWrite returns null on success, and otherwise the conflicting rows.
        if (session.WriteBuffer.TryWrite(session.WriteBuffer.Rows) is not null)
            throw new SqlException(SqlState.Conflict, "could not serialize access due to concurrent update")
            {
                Hint = "Nothing was written. Run the transaction again.",
            };
    }

    private void Reset(bool isCommitted)
    {
        if (IsOpen && !isCommitted)
        {
            session.Cursors.CloseSince(_cursorsAtBegin);
            session.PausedResults.AbortSince(_pausedAtBegin);
        }
        session.Cursors.CloseUnlessWithHold();
        session.WriteBuffer.Restore([]);
        Tables.Clear();
        _savepoints.Clear();
        (BeganMicros, IsReadOnly, _hasFailed) = (null, null, false);
    }
}
