using System.Runtime.InteropServices;
using System.Text;
using Torc.Search.Rows;
using Torc.Sql.Values;

namespace Torc.Sql.Sqlite;

/// <summary>Registers each of <see cref="ValueOrder.Collations"/> with a connection, under its name.</summary>
internal sealed unsafe class Collations : IDisposable
{
    private readonly List<GCHandle> _states = [];

    public void Register(Database database)
    {
        foreach (ValueOrder order in ValueOrder.Collations)
        {
            _states.Add(GCHandle.Alloc(new State(database, order)));
            delegate* unmanaged<nint, int, byte*, int, byte*, int> compare =
                order.Family == Family.Numeric ? &OnCompareDecimals : &OnCompare;
            database.Require(
                Native.sqlite3_create_collation(database.Handle, order.Name, Native.Utf8, (nint)_states[^1], compare));
        }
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

    /// <summary>
    /// A collation cannot fail. After an error all values are equal, and the step throws when it returns.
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
