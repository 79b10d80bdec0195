// Executes one INSERT, UPDATE or DELETE. It computes all row changes before it writes any. Inside BEGIN, they are
// buffered until the commit.
//
// Outside BEGIN, up to 1,000 rows are written in one store transaction, and the statement is retried if another client
// modified any of them concurrently. Larger statements write batches of 1,000 rows and retry only the conflicting rows,
// so each row is still modified exactly once, based on its current value.

using Torc.Base;
using Torc.Search.Rows;
using Torc.Sql.Binding;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;

namespace Torc.Sql.Running;

internal sealed class ChangeRun(SqlSession session, Change change)
{
    public const int UnitRowsMax = 1_000;

    private const int BytesOfEntry = 150, PauseMsMax = 32;

    private readonly Table _table = session.FindTable(change.Target.Table);

    /// <summary>The rows written or buffered so far, with their new documents (the old ones for DELETE).</summary>
    private readonly List<(byte[] Key, byte[] Document)> _changed = [];

    /// <summary>
    /// Whether the statement changes a primary key, which takes a delete and an insert that must commit together.
    /// </summary>
    private bool _movesRows;

    private string Verb => change switch { Insert => "INSERT", Update => "UPDATE", _ => "DELETE" };

    public ResultColumn[]? Describe(Translation translation)
    {
        var binder = new ChangeBinder(translation, _table, change);
        Bind(binder);
        if (change is Insert { OnConflict: { Assignments: not null } conflict })
            binder.Upsert(conflict, session.NewReader(_table));
        return change.Returning is null ? null : Queries.Shown(translation, binder.Returning(change.Returning, session.NewReader(_table))).Columns;
    }

    public Result Run(Func<Translation> translate)
    {
        Translation translation = translate();
        try
        {
            TableReader changed = session.NewReader(_table);
            changed.Given = _changed;
            (string Sql, ResultColumn[] Columns, IReadOnlyList<TableReader>)? returning = change.Returning is null
                ? null
                : Queries.Shown(
                    translation, new ChangeBinder(translation, _table, change).Returning(change.Returning, changed));
            Make(translate, null);
            string tag = $"{Verb} {(change is Insert ? "0 " : "")}{_changed.Count}";
            IEnumerable<object?[]>? rows = returning is null ? null : session.Database.Rows(returning.Value.Sql);
            return new Result(_ => tag, returning?.Columns, rows) { Translation = translation };
        }
        catch
        {
            translation.Dispose();
            throw;
        }
    }

    /// <param name="onPlanned">Called with each attempt's translated query after its reads finish, for EXPLAIN.</param>
    public void Make(Func<Translation> translate, Action<Translation>? onPlanned)
    {
        session.RequireWritable(Verb);
        session.Paused.ReadAhead(query => query.Reads(_table));
        try
        {
            Attempt(translate, onPlanned);
        }
        catch (SqlException failure) when (_changed.Count > 0)
        {
            throw Partly(failure, _changed.Count);
        }
    }

    private void Attempt(Func<Translation> translate, Action<Translation>? onPlanned)
    {
        List<PendingRow>? again = null;
        for (int attempt = 0; ; attempt++)
        {
            session.Budget.Release();
            List<PendingRow> rows = Plan(translate, again, onPlanned);
            if (session.Block.IsOpen)
            {
                session.Block.Add(rows);
                Note(rows);
                return;
            }
            if (again is null && (rows.Count <= UnitRowsMax || (_movesRows && rows.Count <= Transaction.RowsMax)))
            {
                if (session.Pending.TryWrite(rows) is null)
                {
                    Note(rows);
                    return;
                }
            }
            else if ((again = WriteInUnits(rows)).Count == 0)
            {
                return;
            }
            Pause(attempt);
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
            bound.Target!.Conditions.Add(new Condition(Table.WholeKey, Comparison.In, [.. only.Select(static row => Cell.OfBytes(row.Key).Encode())]));
        List<PendingRow> rows = change is Insert insert ? Inserted(insert, binder, bound) : Edited(bound);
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
        Insert insert => binder.Insertion(insert),
        Update update => binder.Changing(update.Assignments, update.From, update.Where),
        _ => binder.Changing([], ((Delete)change).Using, ((Delete)change).Where),
    };

    private List<PendingRow> Inserted(Insert insert, ChangeBinder binder, BoundChange bound)
    {
        List<PendingRow> rows = [];
        List<(byte[] Key, byte[] Document)> there = [], excluded = [];
        foreach ((PendingRow row, Stored found, bool isRepeated) in new NewRows(session, _table, bound.Columns).Make(session.Database.Rows(bound.Sql)))
        {
            if (found.Is(null) && !isRepeated)
            {
                rows.Add(row);
            }
            else if (insert.OnConflict is not { Assignments: null })
            {
                if (insert.OnConflict is null || found.IsForeign)
                    throw NewRows.Duplicate(_table, row.Key);
                there.Add((row.Key, isRepeated
                    ? throw new SqlException(SqlState.Cardinality,
                        "ON CONFLICT DO UPDATE command cannot affect row a second time")
                    : found.Bytes!));
                excluded.Add((row.Key, row.After!));
            }
        }
        if (insert.OnConflict is not { Assignments: not null } conflict)
            return rows;
        TableReader wanted = session.NewReader(_table);
        BoundChange upsert = binder.Upsert(conflict, wanted);
        (wanted.Given, upsert.Target!.Given) = (excluded, there);
        there.ForEach(row => upsert.Target.Documents![row.Key] = row.Document);
        return [.. rows, .. Edited(upsert)];
    }

    /// <summary>Computes updates or deletes. A row that a join returns several times is modified only once.</summary>
    private List<PendingRow> Edited(BoundChange bound)
    {
        List<PendingRow> rows = [], moved = [];
        HashSet<byte[]> keys = new(BytesComparer.Instance);
        int keyPlace = Array.IndexOf(bound.Columns, _table.Key);
        foreach (object?[] values in session.Database.Rows(bound.Sql).Where(values => keys.Add((byte[])values[0]!)))
        {
            byte[] key = (byte[])values[0]!, before = bound.Target!.Documents![key], newKey = keyPlace < 0 ? key : NewRows.KeyOf(_table, values[1 + keyPlace]);
            byte[]? after = change is Delete ? null : RowEditor.Edit(_table, newKey, before, [.. bound.Columns.Zip(values.Skip(1))]);
            session.Budget.Hold((after?.Length ?? 0) + BytesOfEntry);
            bool stays = newKey.AsSpan().SequenceEqual(key);
            rows.Add(new PendingRow(key, _table.Kind, before, stays ? after : null));
            if (!stays)
                moved.Add(new PendingRow(newKey, _table.Kind, null, after));
        }
        _movesRows = moved.Count > 0;
        keys.Clear();
        foreach ((PendingRow row, Stored found) in moved.Zip(session.Pending.Read(_table.Kind, [.. moved.Select(static row => row.Key)])))
            rows.Add(found.Is(null) && keys.Add(row.Key) ? row : throw NewRows.Duplicate(_table, row.Key));
        return rows;
    }

    /// <summary>Writes rows in batches. Returns the rows that were skipped because of concurrent updates.</summary>
    private List<PendingRow> WriteInUnits(List<PendingRow> rows)
    {
        if (_movesRows)
            throw new SqlException(SqlState.LimitExceeded,
                $"a statement can change the keys of at most {Transaction.RowsMax / 2} rows");
        List<PendingRow> again = [];
        var units = new Stack<PendingRow[]>(rows.Chunk(UnitRowsMax).Reverse());
        while (units.TryPop(out PendingRow[]? unit))
        {
            session.Budget.Check();
            if (session.Pending.TryWrite(unit) is not { } changed)
            {
                Note(unit);
                continue;
            }
            if (change is Insert && changed.Count > 0)
                throw new SqlException(SqlState.Conflict, "could not serialize access due to concurrent update");
            again.AddRange(changed);
            foreach (PendingRow[] part in unit.Except(changed).Chunk(changed.Count > 0 ? unit.Length : (unit.Length + 1) / 2))
                units.Push(part);
        }
        return again;
    }

    public static SqlException Partly(SqlException failure, long written) =>
        new(failure.Code, $"{failure.Message}; {written} rows were already written and are not rolled back")
        {
            Hint = failure.Hint,
        };

    private void Note(IEnumerable<PendingRow> rows) => _changed.AddRange(rows
        .Where(row => change is Delete || row.After is not null)
        .Select(static row => (row.Key, row.After ?? row.Before!)));

    /// <summary>
    /// Sleeps for a random time that grows with each attempt, so that conflicting sessions desynchronize.
    /// </summary>
    private void Pause(int attempt)
    {
        Span<byte> random = stackalloc byte[1];
        session.Host.FillRandom(random);
        session.Host.Sleep(random[0] % Math.Min(1 + attempt, PauseMsMax));
        session.Budget.Check();
    }
}
