using System.Runtime.InteropServices;
using System.Text;
using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Sqlite;

/// <summary>Registers each of <see cref="ValueOrder.Collations"/> with a connection, under its name.</summary>
internal sealed unsafe class Collations : IDisposable
{
    /// <summary>
    /// The numeric collation for columns whose type was guessed from text. Comparing 1.1 with 1.10 is an error, because
    /// they may be different version numbers. 10 and 10.0 are equal, both as amounts and as version numbers.
    /// </summary>
    public const string InferredNumeric = "by_spelling";

    private readonly List<GCHandle> _states = [];

    public void Register(Database database)
    {
        foreach (ValueOrder order in ValueOrder.Collations)
        {
            _states.Add(GCHandle.Alloc(new State(database, order)));
            delegate* unmanaged<nint, int, byte*, int, byte*, int> compare =
                order.Family == Family.Numeric ? &OnCompareDecimals : &OnCompare;
            database.CheckResult(
                Native.sqlite3_create_collation(database.Handle, order.Name, Native.Utf8, (nint)_states[^1], compare));
        }
        _states.Add(GCHandle.Alloc(database));
        database.CheckResult(Native.sqlite3_create_collation(
            database.Handle, InferredNumeric, Native.Utf8, (nint)_states[^1], &OnCompareInferredNumerics));
    }

    /// <summary>Call this after the connection was closed.</summary>
    public void Dispose()
    {
        _states.ForEach(static state => state.Free());
        _states.Clear();
    }

    [UnmanagedCallersOnly]
    private static int OnCompareDecimals(nint state, int leftLength, byte* left, int rightLength, byte* right) =>
        DecimalText.Compare(new ReadOnlySpan<byte>(left, leftLength), new ReadOnlySpan<byte>(right, rightLength));

    [UnmanagedCallersOnly]
    private static int OnCompareInferredNumerics(nint state, int leftLength, byte* left, int rightLength, byte* right)
    {
        ReadOnlySpan<byte> one = new(left, leftLength), other = new(right, rightLength);
        int order = DecimalText.Compare(one, other);
        if (order == 0 && !one.SequenceEqual(other) && DecimalText.Trim(one).Contains((byte)'.')
            && GCHandle.FromIntPtr(state).Target is Database { HasFailed: false } database)
        {
            database.Fail(new SqlException(SqlState.IndeterminateType,
                $"cannot tell whether {SqlException.Quote(Encoding.ASCII.GetString(one))} equals "
                    + $"{SqlException.Quote(Encoding.ASCII.GetString(other))} in a column whose type is guessed")
            {
                Hint = "Cast the column with ::text or ::numeric, or declare its type with CREATE TABLE.",
            });
        }
        return order;
    }

    /// <summary>
    /// SQLite gives a collation no way to report an error. After an error, this callback treats all values as equal,
    /// and the exception is rethrown when sqlite3_step returns.
    /// </summary>
    [UnmanagedCallersOnly]
    private static int OnCompare(nint state, int leftLength, byte* left, int rightLength, byte* right)
    {
        (Database database, ValueOrder order) = (State)GCHandle.FromIntPtr(state).Target!;
        ReadOnlySpan<byte> one = new(left, leftLength), other = new(right, rightLength);
        try
        {
            if (database.HasFailed || one.SequenceEqual(other))
                return 0;
            database.CheckLimits();
            return order.Compare(Encoding.UTF8.GetString(one), Encoding.UTF8.GetString(other));
        }
        catch (Exception failure)
        {
            database.Fail(failure);
            return 0;
        }
    }

    private sealed record State(Database Database, ValueOrder Order);
}
