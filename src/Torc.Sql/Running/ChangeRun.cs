// Executes one INSERT, UPDATE or DELETE. It computes all row changes before it writes any. Inside BEGIN, they are
// buffered until the commit.
//
// Outside BEGIN, up to 1,000 rows are written in one store transaction, and the statement is retried if another client
// modified any of them concurrently. Larger statements write batches of 1,000 rows and retry only the conflicting rows,
// so each row is still modified exactly once, based on its current value.

using Torc.Base;
using Torc.Search.SqlScans;
using Torc.Sql.Binding;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;

namespace Torc.Sql.Running;

internal sealed class ChangeRun(SqlSession session, Change change)
{
    public const int BatchRowsMax = 1_000;

    private const int EntryOverheadBytes = 150, BackoffMsMax = 32;

    // A row is stored under one Redis key. Its "document" is the value of that key: a hash or JSON.
    private readonly Table _table = session.FindTable(change.Target.Table);

    /// <summary>The rows written or buffered so far, with their new documents (the old ones for DELETE).</summary>
    private readonly List<(byte[] Key, byte[] Document)> _changed = [];

    /// <summary>
    /// Whether the statement changes a primary key, which takes a delete and an insert that must commit together.
    /// </summary>
    private bool _changesPrimaryKey;

    private string Verb => change switch { Insert => "INSERT", Update => "UPDATE", _ => "DELETE" };

    public ResultColumn[]? Describe(Translation translation)
    {
        var binder = new ChangeBinder(translation, _table, change);
        Bind(binder);
        if (change is Insert { OnConflict: { Assignments: not null } conflict })
            binder.Upsert(conflict, session.NewReader(_table));
        return change.Returning is null ? null : Queries.ForClient(translation, binder.Returning(change.Returning, session.NewReader(_table))).Columns;
    }

    public Result Run(Func<Translation> translate)
    {
        Translation translation = translate();
        try
        {
            TableReader changed = session.NewReader(_table);
            changed.SuppliedRows = _changed;
            (string Sql, ResultColumn[] Columns, IReadOnlyList<TableReader>)? returning = change.Returning is null
                ? null
                : Queries.ForClient(
                    translation, new ChangeBinder(translation, _table, change).Returning(change.Returning, changed));
            Execute(translate, null);
            // PostgreSQL's command tag for INSERT includes an OID, which is always 0.
            string tag = $"{Verb} {(change is Insert ? "0 " : "")}{_changed.Count}";
            IEnumerable<object?[]>? rows = returning is null ? null : session.Database.QueryRows(returning.Value.Sql);
            return new Result(_ => tag, returning?.Columns, rows) { Translation = translation };
        }
        catch
        {
            translation.Dispose();
            throw;
        }
    }

    /// <param name="onPlanned">Called with each attempt's translated query after its reads finish, for EXPLAIN.</param>
    public void Execute(Func<Translation> translate, Action<Translation>? onPlanned)
    {
        session.RequireWritable(Verb);
        session.PausedResults.BufferRemainingRows(query => query.Reads(_table));
        try
        {
            Attempt(translate, onPlanned);
        }
        catch (SqlException failure) when (_changed.Count > 0)
        {
            throw PartialFailure(failure, _changed.Count);
        }
    }

    private void Attempt(Func<Translation> translate, Action<Translation>? onPlanned)
    {
        List<PendingRow>? conflicts = null;
        for (int attempt = 0; ; attempt++)
        {
            session.Budget.ReleaseMemory();
            List<PendingRow> rows = Plan(translate, conflicts, onPlanned);
            if (session.TransactionBlock.IsOpen)
            {
                session.TransactionBlock.Add(rows);
                RecordChanges(rows);
                return;
            }
            if (conflicts is null && (rows.Count <= BatchRowsMax || (_changesPrimaryKey && rows.Count <= Transaction.RowsMax)))
            {
                // TryWrite returns null on success, and otherwise the conflicting rows.
                if (session.WriteBuffer.TryWrite(rows) is null)
                {
                    RecordChanges(rows);
                    return;
                }
            }
            else if ((conflicts = WriteInBatches(rows)).Count == 0)
            {
                return;
            }
            BackOff(attempt);
        }
    }

    /// <summary>Computes the row changes without writing them.</summary>
    /// <param name="only">The rows to restrict a retry to, or null for all rows.</param>
    public List<PendingRow> Plan(Func<Translation> translate, List<PendingRow>? only, Action<Translation>? onPlanned)
    {
        using Translation translation = translate();
        var binder = new ChangeBinder(translation, _table, change);
        BoundChange bound = Bind(binder);
        if (only is not null)
            bound.Target!.Conditions.Add(new Condition(Table.FullKey, Comparison.In, [.. only.Select(static row => Cell.OfBytes(row.Key).Encode())]));
        List<PendingRow> rows = change is Insert insert ? PlanInsert(insert, binder, bound) : PlanUpdateOrDelete(bound);
        onPlanned?.Invoke(translation);
        return rows;
    }

    private BoundChange Bind(ChangeBinder binder) => change switch
    {
        Insert { OnConflict.Columns: { } columns } insert when columns is not [var only] || only != _table.Key.Name =>
            throw new SqlException(SqlState.BadReference,
                "there is no unique or exclusion constraint matching the ON CONFLICT specification", insert.OnConflict.At)
            {
                Hint = $"Only {_table.Key.Name} is unique."
            },
        Insert insert => binder.BindInsert(insert),
        Update update => binder.BindModify(update.Assignments, update.From, update.Where),
        _ => binder.BindModify([], ((Delete)change).Using, ((Delete)change).Where),
    };

    private List<PendingRow> PlanInsert(Insert insert, ChangeBinder binder, BoundChange bound)
    {
        List<PendingRow> rows = [];
        // For ON CONFLICT DO UPDATE: the stored rows, and the proposed rows, which SQL calls EXCLUDED.
        List<(byte[] Key, byte[] Document)> existing = [], excluded = [];
        foreach ((PendingRow row, StoredDocument found, bool isRepeated) in new NewRows(session, _table, bound.Columns).Make(session.Database.QueryRows(bound.Sql)))
        {
            if (found.HasContent(null) && !isRepeated)
            {
                rows.Add(row);
            }
            else if (insert.OnConflict is not { Assignments: null })
            {
                if (insert.OnConflict is null || found.IsWrongType)
                    throw NewRows.DuplicateKeyError(_table, row.Key);
                existing.Add((row.Key, isRepeated
                    ? throw new SqlException(SqlState.CardinalityViolation,
                        "ON CONFLICT DO UPDATE command cannot affect row a second time")
                    : found.Bytes!));
                excluded.Add((row.Key, row.After!));
            }
        }
        if (insert.OnConflict is not { Assignments: not null } conflict)
            return rows;
        TableReader excludedReader = session.NewReader(_table);
        BoundChange upsert = binder.Upsert(conflict, excludedReader);
        (excludedReader.SuppliedRows, upsert.Target!.SuppliedRows) = (excluded, existing);
        existing.ForEach(row => upsert.Target.DocumentsByKey![row.Key] = row.Document);
        return [.. rows, .. PlanUpdateOrDelete(upsert)];
    }

    /// <summary>Computes updates or deletes. A row that a join returns several times is modified only once.</summary>
    private List<PendingRow> PlanUpdateOrDelete(BoundChange bound)
    {
        List<PendingRow> rows = [], moved = [];
        HashSet<byte[]> keys = new(BytesComparer.Instance);
        int keyIndex = Array.IndexOf(bound.Columns, _table.Key);
        foreach (object?[] values in session.Database.QueryRows(bound.Sql).Where(values => keys.Add((byte[])values[0]!)))
        {
            byte[] key = (byte[])values[0]!, before = bound.Target!.DocumentsByKey![key], newKey = keyIndex < 0 ? key : NewRows.KeyOf(_table, values[1 + keyIndex]);
            byte[]? after = change is Delete ? null : RowEditor.Edit(_table, newKey, before, [.. bound.Columns.Zip(values.Skip(1))]);
            session.Budget.ChargeMemory((after?.Length ?? 0) + EntryOverheadBytes);
            bool keepsKey = newKey.AsSpan().SequenceEqual(key);
            rows.Add(new PendingRow(key, _table.Kind, before, keepsKey ? after : null));
            if (!keepsKey)
                moved.Add(new PendingRow(newKey, _table.Kind, null, after));
        }
        _changesPrimaryKey = moved.Count > 0;
        keys.Clear();
        foreach ((PendingRow row, StoredDocument found) in moved.Zip(session.WriteBuffer.Read(_table.Kind, [.. moved.Select(static row => row.Key)])))
            rows.Add(found.HasContent(null) && keys.Add(row.Key) ? row : throw NewRows.DuplicateKeyError(_table, row.Key));
        return rows;
    }

    /// <summary>Writes rows in batches. Returns the rows that were skipped because of concurrent updates.</summary>
    private List<PendingRow> WriteInBatches(List<PendingRow> rows)
    {
        if (_changesPrimaryKey)
            throw new SqlException(SqlState.LimitExceeded,
                $"a statement can change the keys of at most {Transaction.RowsMax / 2} rows");
        List<PendingRow> conflicts = [];
        var batches = new Stack<PendingRow[]>(rows.Chunk(BatchRowsMax).Reverse());
        while (batches.TryPop(out PendingRow[]? batch))
        {
            session.Budget.CheckTimeout();
            if (session.WriteBuffer.TryWrite(batch) is not { } changed)
            {
                RecordChanges(batch);
                continue;
            }
            if (change is Insert && changed.Count > 0)
                throw new SqlException(SqlState.Conflict, "could not serialize access due to concurrent update");
            conflicts.AddRange(changed);
            foreach (PendingRow[] part in batch.Except(changed).Chunk(changed.Count > 0 ? batch.Length : (batch.Length + 1) / 2))
                batches.Push(part);
        }
        return conflicts;
    }

    public static SqlException PartialFailure(SqlException failure, long written) =>
        new(failure.Code, $"{failure.Message}; {written} rows were already written and are not rolled back")
        {
            Hint = failure.Hint,
        };

    private void RecordChanges(IEnumerable<PendingRow> rows) => _changed.AddRange(rows
        .Where(row => change is Delete || row.After is not null)
        .Select(static row => (row.Key, row.After ?? row.Before!)));

    /// <summary>
    /// Sleeps for a random time that grows with each attempt, so that conflicting sessions desynchronize.
    /// </summary>
    private void BackOff(int attempt)
    {
        Span<byte> random = stackalloc byte[1];
        session.Host.FillRandom(random);
        session.Host.Sleep(random[0] % Math.Min(1 + attempt, BackoffMsMax));
        session.Budget.CheckTimeout();
    }
}
