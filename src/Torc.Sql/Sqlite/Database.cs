// A SQLite connection, which executes the SQL that the binder generates. It stores nothing: its tables are virtual and
// its sorts stay in memory, so no value is written to disk in plaintext.
//
// Exceptions must not unwind through SQLite's native stack frames. A callback saves its exception here and returns an
// error code, and the exception is rethrown when sqlite3_step returns.

using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using Torc.Sql.Values;

namespace Torc.Sql.Sqlite;

public static class SqliteMemory
{
    /// <summary>Sets SQLite's heap limit, which applies to all connections together.</summary>
    public static void Limit(long bytes) => Native.sqlite3_hard_heap_limit64(bytes);
}

internal sealed unsafe class Database : IDisposable
{
    /// <summary>The maximum size of one string or array.</summary>
    public const int ValueBytesMax = 64 << 20;

    private const int ReadWriteInMemoryWithoutLocks = 0x2 | 0x80 | 0x8000, SqliteLimitLength = 0;
    private const int StepsBetweenChecks = 10_000, UncheckedCharsMax = 200, RegistrationsMax = 2_000;

    private readonly Action _check;
    private readonly List<Func<object?[], object?>> _functions = [];
    private readonly Dictionary<string, int> _functionsByKey = [];
    private readonly List<VirtualTable> _tables = [];
    private readonly HashSet<nint> _statements = [];
    private readonly Collations _collations = new();
    private GCHandle _self;
    private Exception? _failure;

    /// <param name="check">Called frequently while a statement runs. It throws to abort the statement.</param>
    public Database(Action check)
    {
        (_check, _self) = (check, GCHandle.Alloc(this));
        try
        {
            int opened = Native.sqlite3_open_v2(":memory:", out nint handle, ReadWriteInMemoryWithoutLocks, 0);
            Handle = handle;
            CheckResult(opened);
            _ = Native.sqlite3_limit(Handle, SqliteLimitLength, ValueBytesMax);
            CheckResult(Native.sqlite3_create_function(Handle, "steady", -1,
                Native.Utf8 | Native.Deterministic, (nint)_self, &OnCall, 0, 0));
            CheckResult(Native.sqlite3_create_function(Handle, "changing", -1, Native.Utf8, (nint)_self, &OnCall, 0, 0));
            ExactArithmetic.Register(this, (nint)_self);
            _collations.Register(this);
            _ = QueryRows("PRAGMA temp_store = MEMORY").Count();
            Native.sqlite3_progress_handler(Handle, StepsBetweenChecks, &OnProgress, (nint)_self);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public nint Handle { get; private set; }

    /// <summary>
    /// Whether too many functions and tables are registered, so new statements need a new connection.
    /// </summary>
    public bool NeedsRecycling => _functions.Count + _tables.Count > RegistrationsMax;

    /// <summary>Whether a callback has failed during the current sqlite3_step call.</summary>
    public bool HasFailed => _failure is not null;

    public static SqlException OutOfMemory() => new(SqlState.OutOfMemory,
        "the statements running on this node need too much memory for sorting or grouping (sql-memory-max)")
    {
        Hint = "Narrow the query with WHERE, or select fewer columns.",
    };

    /// <summary>Reports an exception as the error result of an SQL function call.</summary>
    public static void Fail(nint context, Exception failure)
    {
        var database = (Database)GCHandle.FromIntPtr(Native.sqlite3_user_data(context)).Target!;
        Native.sqlite3_result_error_code(context, database.Fail(failure));
    }

    /// <summary>Throws if the statement was canceled or has run out of time.</summary>
    public void CheckLimits() => _check();

    /// <summary>
    /// Registers a .NET function and returns the SQL that calls it. The call goes through one of two dispatch
    /// functions: <c>changing</c> if the function is volatile, and <c>steady</c> if it is deterministic.
    /// </summary>
    /// <param name="key">Identifies the function, so that equal expressions produce identical SQL.</param>
    public string Call(string key, Func<object?[], object?> body, bool isVolatile, IEnumerable<string> arguments)
    {
        if (_functionsByKey.TryAdd(key, _functions.Count))
            _functions.Add(body);
        return $"{(isVolatile ? "changing" : "steady")}({string.Join(", ", arguments.Prepend($"{_functionsByKey[key]}"))})";
    }

    /// <summary>
    /// Returns a pooled virtual table that exposes the rows as columns c0, c1, and so on. Set
    /// <see cref="VirtualTable.Rows"/> to null to return the table to the pool.
    /// </summary>
    /// <param name="decimalColumns">The columns whose cells are decimals, which SQLite sees as text.</param>
    public VirtualTable RentTable(IRowTable rows, int[] decimalColumns)
    {
        VirtualTable? table = _tables.Find(free => free.Rows is null && free.Width == rows.Width);
        if (table is null)
            _tables.Add(table = new VirtualTable(this, $"t{_tables.Count}", rows.Width));
        table.Rows = rows;
        table.DecimalColumns = decimalColumns;
        return table;
    }

    public IEnumerable<object?[]> QueryRows(string sql)
    {
        nint statement = Prepare(sql);
        try
        {
            while (Step(statement) is { } row)
                yield return row;
        }
        finally
        {
            if (_statements.Remove(statement))
                _ = Native.sqlite3_finalize(statement);
        }
    }

    /// <summary>Saves an exception that a callback caught, and returns the error code to pass to SQLite.</summary>
    public int Fail(Exception failure)
    {
        _failure ??= failure;
        return Native.Error;
    }

    public void CheckResult(int code)
    {
        (Exception? failure, _failure) = (_failure, null);
        if (failure is not null)
            ExceptionDispatchInfo.Throw(failure);
        if (code is Native.Ok or Native.Row or Native.Done)
            return;
        string message = Marshal.PtrToStringUTF8(Native.sqlite3_errmsg(Handle)) ?? "";
        throw code switch
        {
            Native.NoMemory => OutOfMemory(),
            Native.TooBig => new SqlException(SqlState.LimitExceeded, $"a value has more than {ValueBytesMax} bytes"),
            _ when message == "integer overflow" => Numbers.OutOfRange(SqlType.Int8),
            _ when message.Contains("too many", StringComparison.Ordinal)
                || message.Contains("too large", StringComparison.Ordinal)
                || message.Contains("at most", StringComparison.Ordinal) =>
                new SqlException(SqlState.TooComplex, message),
            _ => new SqlException(SqlState.NotSupported,
                $"the query engine (SQLite) cannot run this statement: {message}"),
        };
    }

    public void Dispose()
    {
        foreach (nint statement in _statements)
            _ = Native.sqlite3_finalize(statement);
        _statements.Clear();
        _ = Native.sqlite3_close_v2(Handle);
        _tables.ForEach(static table => table.Dispose());
        _tables.Clear();
        _collations.Dispose();
        if (_self.IsAllocated)
            _self.Free();
        Handle = 0;
    }

    [UnmanagedCallersOnly]
    private static int OnProgress(nint state)
    {
        var database = (Database)GCHandle.FromIntPtr(state).Target!;
        try
        {
            database._check();
            return Native.Ok;
        }
        catch (Exception failure)
        {
            return database.Fail(failure);
        }
    }

    [UnmanagedCallersOnly]
    private static void OnCall(nint context, int count, nint* values)
    {
        var database = (Database)GCHandle.FromIntPtr(Native.sqlite3_user_data(context)).Target!;
        try
        {
            object?[] arguments = new object?[count - 1];
            for (int index = 1; index < count; index++)
                arguments[index - 1] = NativeValues.ObjectOf(values[index]);
            object? result = database._functions[(int)Native.sqlite3_value_int64(values[0])](arguments);
            if (IsLong(result) || Array.Exists(arguments, IsLong))
                database._check();
            NativeValues.SetResult(context, Casts.CellOf(result is double real ? Numbers.RefuseNaN(real) : result));
        }
        catch (Exception failure)
        {
            Fail(context, failure);
        }
    }

    /// <summary>
    /// Whether a value is long enough to warrant a timeout check. A single call on such a value, for example the
    /// logarithm of a numeric, can take a second.
    /// </summary>
    private static bool IsLong(object? value) => value is string { Length: > UncheckedCharsMax };

    private nint Prepare(string sql)
    {
        int code = Native.sqlite3_prepare_v2(Handle, sql, -1, out nint statement, 0);
        if (statement != 0)
            _statements.Add(statement);
        CheckResult(code);
        return statement;
    }

    private object?[]? Step(nint statement)
    {
        int code = Native.sqlite3_step(statement);
        CheckResult(code);
        if (code == Native.Done)
            return null;
        object?[] row = new object?[Native.sqlite3_column_count(statement)];
        for (int column = 0; column < row.Length; column++)
            row[column] = NativeValues.ObjectOf(Native.sqlite3_column_value(statement, column));
        return row;
    }
}
