using System.Collections.Immutable;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;

namespace Torc.Sql.Running;

/// <summary>BEGIN to COMMIT, and the savepoints between them.</summary>
internal sealed class TransactionBlock(SqlSession session)
{
    private const int SavepointsMax = 1_000;

    private sealed record Savepoint(string Name, PendingRow[] Rows, ImmutableList<Table> Dropped, long Cursors);

    private readonly List<Savepoint> _savepoints = [];
    private long _cursorsAtBegin;
    private bool _hasFailed;

    /// <summary>Null outside of one.</summary>
    public long? BeganMicros { get; private set; }

    public bool IsOpen => BeganMicros is not null;

    /// <summary>Null: as the session's setting says.</summary>
    public bool? IsReadOnly { get; private set; }

    public char Status => !IsOpen ? 'I' : _hasFailed ? 'E' : 'T';

    /// <summary>The tables whose declarations the commit removes.</summary>
    public ImmutableList<Table> Dropped { get; private set; } = [];

    public bool HasDropped(Table table) => Dropped.Exists(dropped => dropped.Oid == table.Oid);

    public void DropAtCommit(Table table) => Dropped = Dropped.Add(table);

    public void Fail() => _hasFailed = IsOpen;

    /// <summary>Keeps rows for the commit.</summary>
    public void Add(IEnumerable<PendingRow> rows)
    {
        foreach (PendingRow row in rows)
        {
            session.Pending.Add(row);
            if (session.Pending.Rows.Count > Transaction.RowsMax)
                throw new SqlException(SqlState.LimitExceeded,
                    $"a transaction can change at most {Transaction.RowsMax} rows")
                {
                    Hint = "Commit more often, or run the statement outside of BEGIN.",
                };
        }
        if (session.Pending.Rows.Sum(static row => (long)row.Key.Length + (row.Before?.Length ?? 0) + (row.After?.Length ?? 0)) > session.Host.Limits.MemoryBytesMax)
            throw new SqlException(SqlState.OutOfMemory, $"the transaction holds more than {session.Host.Limits.MemoryBytesMax} bytes of rows (sql-memory-max)") { Hint = "Commit more often." };
    }

    /// <summary>Gives the tag.</summary>
    public string Run(Control control)
    {
        if (control.Step is TransactionStep.Commit or TransactionStep.Rollback)
            return End(commits: control.Step == TransactionStep.Commit && !_hasFailed);
        if (control.Step == TransactionStep.Begin)
        {
            if (IsOpen)
                session.Tell("25001", "there is already a transaction in progress", "WARNING");
            else
                _cursorsAtBegin = session.Cursors.Declared;
            BeganMicros ??= session.NowMicros;
        }
        if (!IsOpen)
            throw new SqlException(SqlState.NoTransaction, "this statement can only be used in transaction blocks")
            {
                Hint = "Send BEGIN first.",
            };
        IsReadOnly = control.IsReadOnly ?? IsReadOnly;
        return control.Step switch { TransactionStep.Begin => "BEGIN", TransactionStep.SetMode => "SET", _ => AtSavepoint(control) };
    }

    private string AtSavepoint(Control control)
    {
        if (control.Step == TransactionStep.Savepoint)
        {
            _savepoints.Add(_savepoints.Count < SavepointsMax
                ? new Savepoint(control.Savepoint, [.. session.Pending.Rows], Dropped, session.Cursors.Declared)
                : throw new SqlException(SqlState.LimitExceeded,
                    $"a transaction can have at most {SavepointsMax} savepoints"));
            return "SAVEPOINT";
        }
        int place = _savepoints.FindLastIndex(savepoint => savepoint.Name == control.Savepoint);
        if (place < 0)
            throw new SqlException(SqlState.NoSavepoint, $"savepoint {SqlException.Quote(control.Savepoint)} does not exist");
        if (control.Step == TransactionStep.RollbackTo)
        {
            Savepoint target = _savepoints[place++];
            session.Pending.Restore(target.Rows);
            session.Cursors.CloseSince(target.Cursors);
            Dropped = target.Dropped;
        }
        _savepoints.RemoveRange(place, _savepoints.Count - place);
        _hasFailed = false;
        return control.Step == TransactionStep.Release ? "RELEASE" : "ROLLBACK";
    }

    private string End(bool commits)
    {
        if (!IsOpen)
            session.Tell(SqlState.NoTransaction, "there is no transaction in progress", "WARNING");
        PendingRow[] rows = [.. session.Pending.Rows];
        Table[] dropped = commits && !Dropped.IsEmpty ? [.. session.StoredTables.Where(HasDropped)] : [];
        if (IsOpen && !commits)
            session.Cursors.CloseSince(_cursorsAtBegin);
        session.Cursors.CloseUnlessHeld();
        session.Pending.Restore([]);
        Dropped = [];
        _savepoints.Clear();
        (BeganMicros, IsReadOnly, _hasFailed) = (null, null, false);
        if (commits && session.Pending.TryWrite(rows) is not null)
            throw new SqlException(SqlState.Conflict, "could not serialize access due to concurrent update") { Hint = "Nothing was written. Run the transaction again." };
        Array.ForEach(dropped, new Definitions(session).Undeclare);
        return commits ? "COMMIT" : "ROLLBACK";
    }
}
