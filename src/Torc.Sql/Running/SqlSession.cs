using System.Text.Json;
using System.Text.RegularExpressions;
using Torc.Search.Definitions;
using Torc.Sql.Binding;
using Torc.Sql.Sqlite;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>
/// One client's SQL session, for either the PostgreSQL protocol or the TORC.SQL command. Only one thread may use it at
/// a time.
/// </summary>
internal sealed class SqlSession : IBindingSession, IDisposable
{
    private readonly SessionSettings _settings;
    private readonly Schema _schema;
    private readonly List<Database> _retired = []; // SQLite connections that only paused results still use
    private Database? _database;
    private bool _modifiesData;

    public SqlSession(ISqlHost host)
    {
        (Host, Store, _settings) = (host, new Store(host), new SessionSettings(host.User));
        Context = new StatementContext(new Budget(host, host.Limits.TimeoutMs), NowMicros: 0);
        (_schema, WriteBuffer) = (new Schema(host, Store), new Transaction(Store));
        TransactionBlock = new TransactionBlock(this);
        PausedResults = new PausedResults(this);
    }

    public ISqlHost Host { get; }

    public Store Store { get; }

    /// <summary>The modified rows that have not been committed yet.</summary>
    public Transaction WriteBuffer { get; }

    public TransactionBlock TransactionBlock { get; }

    public Cursors Cursors { get; } = new();

    /// <summary>The results of open cursors and suspended portals, whose rows have not all been fetched.</summary>
    public PausedResults PausedResults { get; }

    public StatementContext Context { get; set; }

    /// <summary>The time, row and memory limits of the running statement.</summary>
    public Budget Budget => Context.Budget;

    /// <summary>The SQLite connection that executes statements after they are translated to its dialect.</summary>
    public Database Database => Context.Database ??= _database ??= new Database(() => Budget.CheckTimeout());

    public long NowMicros => Context.NowMicros;

    public IReadOnlyList<Table> Tables => TransactionBlock.Tables.Apply(_schema.Tables);

    /// <summary>The tables as other sessions see them, without the changes of the open transaction.</summary>
    public IReadOnlyList<Table> StoredTables => _schema.Tables;

    public IEnumerable<(string Name, string Value)> Settings => _settings.Values;

    public IEnumerable<(string Name, string Value)> ReportedSettings => _settings.ReportedSettings;

    /// <summary>The ReadyForQuery status: I (idle), T (in a transaction) or E (in a failed transaction).</summary>
    public char Status => TransactionBlock.Status;

    public Queue<Notice> Notices { get; } = [];

    /// <summary>Prepared statements by name.</summary>
    public Dictionary<string, Prepared> Statements { get; } = [];

    /// <summary>The number of rows that the running statement has read. Any thread may read it.</summary>
    public long RowsRead => Budget.RowsRead;

    public void ApplyStartupSetting(string name, string value) => _settings.ApplyStartupSetting(name, value);

    /// <param name="given">The parameter types that the client specified. The others are inferred from context.</param>
    public Prepared Prepare(Statement? statement, SqlType?[] given)
    {
        BeginStatement(statement);
        List<SqlType?> parameters = [.. given.Select(static type => type?.Family == Family.Unknown ? null : type)];
        ResultColumn[]? Describe()
        {
            using var translation = new Translation(this, parameters, null);
            if (statement is DeclareCursor declare)
                Queries.Bind(translation, declare.Query); // finds the types of the parameters
            return statement switch
            {
                QueryStatement query => Queries.Bind(translation, query.Query).Columns,
                Change change => new ChangeRun(this, change).Describe(translation),
                Explain explain => Explanation.Describe(this, translation, explain),
                ShowSetting show => Show(show).Columns,
                FetchRows { IsMove: false } fetch => Cursors.ColumnsOf(fetch.Cursor),
                _ => null,
            };
        }
        ResultColumn[]? columns = Describe();
        if (parameters.SequenceEqual(given) && !parameters.Contains(null))
            return new Prepared(statement, [.. parameters.OfType<SqlType>()], columns);

        // Describe the statement again, because a parameter may be used before the expression that determines its type.
        parameters = [.. parameters.Select(static type => type ?? SqlType.Text)];
        return new Prepared(statement, [.. parameters.OfType<SqlType>()], Describe());
    }

    public Result Execute(Statement statement) => Execute(statement, [], []);

    public Result Execute(Prepared prepared, object?[] values)
    {
        Result result = Execute(prepared.Statement, prepared.Parameters, values);
        if (result.Copy is not null || (result.Columns ?? []).Select(static column => column.Type.Oid)
            .SequenceEqual((prepared.Columns ?? []).Select(static column => column.Type.Oid)))
            return result;
        result.Dispose();
        throw new SqlException(SqlState.NotSupported, "cached plan must not change result type")
        {
            Hint = "The columns of the table have changed. Prepare the statement again.",
        };
    }

    /// <summary>Marks the open transaction, if any, as failed, and converts the exception to an SQL error.</summary>
    public SqlException Fail(Exception error)
    {
        TransactionBlock.Fail();
        return error switch
        {
            SqlException known => known,
            OverflowException => new SqlException(SqlState.OutOfRange, "a number is out of range"),
            FormatException or JsonException or SearchException => new SqlException(SqlState.BadText, error.Message),
            RegexMatchTimeoutException => new SqlException(SqlState.LimitExceeded, "a regular expression takes too long on one value"),
            OutOfMemoryException => new SqlException(SqlState.OutOfMemory,
                "the node ran out of memory before the statement reached its limit (sql-memory-max)")
            {
                Hint = "Narrow the query, or lower sql-memory-max to fit the memory of the node.",
            },
            _ => new SqlException(SqlState.Internal,
                $"the statement failed with an internal error: {error.GetType().Name}: {error.Message}"),
        };
    }

    /// <summary>Finds the target table of a write. Time series are read-only.</summary>
    public Table FindTable(TableName name) => FindSource(name) is { Series: SeriesScope.None } table ? table
        : throw SqlException.NotSupported("modifying a time series (use TS.ADD and TS.DEL)");

    public Table FindSource(TableName name) => (name.Schema is null or "public" ? FindPublic(name.Name) : null)
        ?? throw new SqlException(SqlState.NoTable,
            $"relation {SqlException.Quote(name.Schema is null ? name.Name : $"{name.Schema}.{name.Name}")} "
            + "does not exist", name.At)
        {
            Hint = "A table name refers to a CREATE TABLE table, an FT.CREATE index, or a prefix of existing keys: "
                + "both user and \"user:\" select the keys user:*.",
        };

    public TableReader NewReader(Table table) => new(table, _schema, Store, WriteBuffer, Budget)
    {
        StatementModifiesData = _modifiesData,
    };

    public string? FindSetting(string name) => _settings.Find(name);

    public void Set(string name, string? value, bool isLocal)
    {
        if (name.ToLowerInvariant() is "torc.read_consistency" or "torc.write_consistency")
            SetLevel(name.Split('.', '_')[1].ToLowerInvariant(), isLocal
                ? throw SqlException.NotSupported("SET LOCAL of a consistency level")
                : value);
        _settings.Set(name, value, isLocal);
    }

    public void AddNotice(string code, string message, string severity = "NOTICE") => Notices.Enqueue(new Notice(severity, code, message));

    /// <summary>Throws if the transaction is read-only. Call it before a statement that writes.</summary>
    public void RequireWritable(string command)
    {
        if (TransactionBlock.IsReadOnly ?? _settings.IsReadOnly)
            throw new SqlException(SqlState.ReadOnly, $"cannot execute {command} in a read-only transaction");
    }

    public void Dispose()
    {
        Cursors.CloseAll();
        _retired.ForEach(static database => database.Dispose());
        _database?.Dispose();
    }

    private Table? FindPublic(string name) =>
        TransactionBlock.Tables.TryFind(name, out Table? changed) ? changed : _schema.Find(name, Budget);

    /// <summary>
    /// Sets the read or write consistency level, or resets it if the level is null. The store can only reset both
    /// levels together, so the other level is set again afterward.
    /// </summary>
    private void SetLevel(string access, string? level)
    {
        if (level is null)
        {
            Store.Call("TORC.CONSISTENCY", Store.Utf8("RESET"));
            access = access == "read" ? "write" : "read";
            level = FindSetting($"torc.{access}_consistency")!;
            if (level.Length == 0)
                return;
        }
        Store.Call("TORC.CONSISTENCY", Store.Utf8(access), Store.Utf8(level));
    }

    private void BeginStatement(Statement? statement)
    {
        if (Status == 'E' && statement is not (null or TransactionControl { Step: TransactionStep.Commit or TransactionStep.Rollback or TransactionStep.RollbackTo }))
            throw new SqlException(SqlState.Aborted, "current transaction is aborted, commands ignored until end of transaction block");
        if (Status == 'I')
            _settings.EndTransaction();
        RecycleDatabases();
        _schema.Refresh();
        _modifiesData = statement is Change or Explain { Statement: Change };
        long timeoutMs = Math.Min(_settings.TimeoutMs is > 0 and long timeout ? timeout : long.MaxValue, Host.Limits.TimeoutMs);
        Context = new StatementContext(new Budget(Host, timeoutMs), TransactionBlock.BeganMicros ?? Host.WallMicros);
    }

    /// <summary>
    /// Replaces the SQLite connection once it has too many registered functions and tables, which are never
    /// unregistered. An old connection is closed when no paused result uses it.
    /// </summary>
    private void RecycleDatabases()
    {
        if (_database is { NeedsRecycling: true })
        {
            _retired.Add(_database);
            _database = null;
        }
        for (int index = _retired.Count - 1; index >= 0; index--)
        {
            if (PausedResults.AnyUses(_retired[index]))
                continue;
            _retired[index].Dispose();
            _retired.RemoveAt(index);
        }
    }

    private Result Execute(Statement? statement, SqlType[] types, object?[] values)
    {
        BeginStatement(statement);
        Translation Translate() => new(this, [.. types], values);
        Result result = statement switch
        {
            null => Result.WithoutRows(""),
            QueryStatement query => Queries.Run(this, Translate(), query.Query, "SELECT"),
            Change change => new ChangeRun(this, change).Run(Translate),
            Explain explain => Explanation.Run(this, Translate, explain),
            Copy { Rows: { } rows } => Queries.Run(this, Translate(), rows, "COPY"),
            Copy copy => new Result(static _ => "COPY") { CopyLoader = new RowLoad(this, copy) },
            TransactionControl control => Result.WithoutRows(TransactionBlock.Run(control)),
            SetSetting or DiscardAll or Deallocate => Result.WithoutRows(RunSessionCommand(statement)),
            ShowSetting show => Show(show),
            DeclareCursor declare => Declare(declare, Translate),
            FetchRows fetch => Cursors.Fetch(fetch),
            CloseCursor close => Result.WithoutRows(Cursors.Close(close.Cursor)),
            NoOpStatement noOp => Result.WithoutRows(noOp.CommandTag),
            _ => Result.WithoutRows(new Definitions(this).Run(statement)),
        };
        result.Copy = statement as Copy;
        return Resumable(result);
    }

    private Result Resumable(Result result)
    {
        StatementContext context = result.Context = Context;
        result.OnResume ??= () =>
        {
            Context = context;
            Budget.RestartTimeout();
            Budget.SetOtherResultsBytes(PausedResults.BytesExcluding(result));
        };
        return result;
    }

    private Result Declare(DeclareCursor declare, Func<Translation> translate)
    {
        if (!TransactionBlock.IsOpen && !declare.IsWithHold)
            throw new SqlException(SqlState.NoTransaction, "DECLARE CURSOR can only be used in transaction blocks")
            {
                Hint = "Send BEGIN first, or declare the cursor WITH HOLD.",
            };
        PausedResults.Add(Cursors.Open(declare, () => Resumable(Queries.Run(this, translate(), declare.Query, "SELECT"))));
        return Result.WithoutRows("DECLARE CURSOR");
    }

    private string RunSessionCommand(Statement statement)
    {
        if (statement is SetSetting { Name: { } name } set)
        {
            Set(name, set.Value, set.IsLocal);
            return set.CommandTag;
        }
        if (statement is Deallocate { Name: { } prepared })
            return Statements.Remove(prepared) ? "DEALLOCATE"
                : throw new SqlException(SqlState.NoStatement,
                $"prepared statement {SqlException.Quote(prepared)} does not exist");
        if (statement is not SetSetting)
            Statements.Clear();
        if (statement is Deallocate)
            return "DEALLOCATE ALL";
        foreach ((string level, _) in Settings.Where(static setting =>
            setting.Name.StartsWith("torc.", StringComparison.Ordinal) && setting.Value.Length > 0).ToList())
            Set(level, null, isLocal: false);
        _settings.Reset();
        if (statement is DiscardAll)
            Cursors.CloseAll();
        return statement is DiscardAll ? "DISCARD ALL" : "RESET";
    }

    private Result Show(ShowSetting show) => show.Name switch
    {
        "all" => new Result(static _ => "SHOW", [new("name", SqlType.Text), new("setting", SqlType.Text)],
            Settings.Select(static setting => (object?[])[setting.Name, setting.Value])),
        "transaction_read_only" => new Result(static _ => "SHOW", [new(show.Name, SqlType.Text)], [[TransactionBlock.IsReadOnly ?? _settings.IsReadOnly ? "on" : "off"]]),
        _ => new Result(static _ => "SHOW", [new(SessionSettings.NameOf(show.Name), SqlType.Text)],
            [[FindSetting(show.Name) ?? throw SessionSettings.UnknownSettingError(show.Name, show.At)]]),
    };
}
