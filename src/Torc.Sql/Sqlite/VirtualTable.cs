using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Search.SqlScans;

namespace Torc.Sql.Sqlite;

/// <summary>
/// The rows behind a virtual table. SQLite reads either all rows or, for a join, the rows with given values in some
/// columns. A row is a sequence of cells, which are encoded column values.
/// </summary>
internal interface IRowTable
{
    /// <summary>The number of cells in a row, which is at least one.</summary>
    int Width { get; }

    /// <summary>Estimates one lookup by these columns. The unit of cost is one scanned row.</summary>
    (double Cost, double Rows) Estimate(int[] columns);

    /// <summary>Returns the matching rows in buffers, each of which contains only complete rows.</summary>
    /// <param name="values">The value to match in each of the columns, as an encoded cell that is never null.</param>
    IEnumerable<ReadOnlyMemory<byte>> Read(int[] columns, byte[][] values);
}

/// <summary>
/// An eponymous SQLite virtual table (sqlite.org/vtab.html) that exposes the rows currently assigned to it. It has no
/// row IDs. SQLite needs them only to combine the two sides of an OR and for the right side of a RIGHT JOIN, and the
/// binder generates neither.
/// </summary>
internal sealed unsafe class VirtualTable : IDisposable
{
    private const byte IndexConstraintEq = 2;
    private const int ModuleSlots = 25;

    private static readonly nint* Module = MakeModule();

    private readonly Database _database;
    private readonly List<int[]> _plans = [];
    private GCHandle _self;

    public VirtualTable(Database database, string name, int width)
    {
        (_database, Name, Width, _self) = (database, name, width, GCHandle.Alloc(this));
        database.CheckResult(Native.sqlite3_create_module(database.Handle, name, Module, (nint)_self));
    }

    public string Name { get; }

    public int Width { get; }

    public int[] DecimalColumns { get; set; } = [];

    /// <summary>The rows that the table exposes, or null if the table is available for reuse.</summary>
    public IRowTable? Rows
    {
        get;
        set
        {
            field = value;
            _plans.Clear();
        }
    }

    /// <summary>Frees the handle. Call it only after the database has been closed.</summary>
    public void Dispose() => _self.Free();

    /// <summary>
    /// Builds a sqlite3_module: a version number followed by function pointers. Omitting xCreate makes the table
    /// available under the module's name.
    /// </summary>
    private static nint* MakeModule()
    {
        nint* module = (nint*)NativeMemory.AllocZeroed(ModuleSlots, (nuint)sizeof(nint));
        module[2] = (nint)(delegate* unmanaged<nint, nint, int, nint, NativeTable**, nint, int>)&OnConnect;
        module[3] = (nint)(delegate* unmanaged<NativeTable*, IndexInfo*, int>)&OnBestIndex;
        module[4] = module[5] = (nint)(delegate* unmanaged<NativeTable*, int>)&OnDisconnect;
        module[6] = (nint)(delegate* unmanaged<NativeTable*, NativeCursor**, int>)&OnOpen;
        module[7] = (nint)(delegate* unmanaged<NativeCursor*, int>)&OnClose;
        module[8] = (nint)(delegate* unmanaged<NativeCursor*, int, nint, int, nint*, int>)&OnFilter;
        module[9] = (nint)(delegate* unmanaged<NativeCursor*, int>)&OnNext;
        module[10] = (nint)(delegate* unmanaged<NativeCursor*, int>)&OnEof;
        module[11] = (nint)(delegate* unmanaged<NativeCursor*, nint, int, int>)&OnColumn;
        module[12] = (nint)(delegate* unmanaged<NativeCursor*, long*, int>)&OnRowId;
        return module;
    }

    private static VirtualTable Of(NativeTable* table) => (VirtualTable)GCHandle.FromIntPtr(table->State).Target!;

    private static Cursor Of(NativeCursor* cursor) => (Cursor)GCHandle.FromIntPtr(cursor->State).Target!;

    [UnmanagedCallersOnly]
    private static int OnConnect(nint database, nint state, int count, nint arguments, NativeTable** table, nint error)
    {
        int width = ((VirtualTable)GCHandle.FromIntPtr(state).Target!).Width;
        int code = Native.sqlite3_declare_vtab(database,
            $"CREATE TABLE x({string.Join(", ", Enumerable.Range(0, width).Select(static column => $"c{column}"))})");
        if (code != Native.Ok)
            return code;
        *table = (NativeTable*)NativeMemory.AllocZeroed((nuint)sizeof(NativeTable));
        (*table)->State = state;
        return Native.Ok;
    }

    [UnmanagedCallersOnly]
    private static int OnDisconnect(NativeTable* table)
    {
        NativeMemory.Free(table);
        return Native.Ok;
    }

    [UnmanagedCallersOnly]
    private static int OnBestIndex(NativeTable* native, IndexInfo* info)
    {
        VirtualTable table = Of(native);
        try
        {
            List<int> columns = [];
            for (int index = 0; index < info->ConstraintCount; index++)
            {
                if (info->Constraints[index] is not { Operator: IndexConstraintEq, IsUsable: not 0, Column: >= 0 and var column })
                    continue;
                columns.Add(column);

                // Let SQLite recheck decimals, because their collation may reject ambiguous pairs such as 1.1 and 1.10.
                byte omitsCheck = table.DecimalColumns.Contains(column) ? (byte)0 : (byte)1;
                info->ConstraintUsages[index] = new ConstraintUse { Argument = columns.Count, OmitsCheck = omitsCheck };
            }
            info->Plan = table._plans.Count;
            table._plans.Add([.. columns]);
            (info->Cost, double rows) = table.Rows!.Estimate(table._plans[^1]);
            info->Rows = (long)rows;
            return Native.Ok;
        }
        catch (Exception failure)
        {
            return table._database.Fail(failure);
        }
    }

    [UnmanagedCallersOnly]
    private static int OnOpen(NativeTable* table, NativeCursor** cursor)
    {
        *cursor = (NativeCursor*)NativeMemory.AllocZeroed((nuint)sizeof(NativeCursor));
        (*cursor)->State = (nint)GCHandle.Alloc(new Cursor(Of(table).Width));
        return Native.Ok;
    }

    [UnmanagedCallersOnly]
    private static int OnClose(NativeCursor* cursor)
    {
        GCHandle.FromIntPtr(cursor->State).Free();
        NativeMemory.Free(cursor);
        return Native.Ok;
    }

    [UnmanagedCallersOnly]
    private static int OnFilter(NativeCursor* cursor, int plan, nint planText, int count, nint* arguments)
    {
        VirtualTable table = Of(cursor->Table);
        try
        {
            byte[][] values = new byte[count][];
            for (int index = 0; index < count; index++)
            {
                Cell value = NativeValues.CellOf(arguments[index]);
                bool isDecimal = !value.IsNull && table.DecimalColumns.Contains(table._plans[plan][index]);
                values[index] = (isDecimal ? Cell.OfDecimal(value.Bytes) : value).Encode();
            }
            Of(cursor).Begin(Array.Exists(values, static value => Cell.Decode(value).IsNull) ? [] : table.Rows!.Read(table._plans[plan], values));
            return Native.Ok;
        }
        catch (Exception failure)
        {
            return table._database.Fail(failure);
        }
    }

    [UnmanagedCallersOnly]
    private static int OnNext(NativeCursor* cursor)
    {
        try
        {
            Of(cursor).Next();
            return Native.Ok;
        }
        catch (Exception failure)
        {
            return Of(cursor->Table)._database.Fail(failure);
        }
    }

    [UnmanagedCallersOnly]
    private static int OnEof(NativeCursor* cursor) => Of(cursor).IsAtEnd ? 1 : 0;

    [UnmanagedCallersOnly]
    private static int OnColumn(NativeCursor* cursor, nint context, int column)
    {
        NativeValues.SetResult(context, Of(cursor)[column]);
        return Native.Ok;
    }

    [UnmanagedCallersOnly]
    private static int OnRowId(NativeCursor* cursor, long* id) =>
        Of(cursor->Table)._database.Fail(SqlException.NotSupported("a query plan that needs row IDs"));

    private sealed class Cursor(int width)
    {
        private readonly int[] _starts = new int[width + 1];
        private IEnumerator<ReadOnlyMemory<byte>> _buffers = null!;
        private ReadOnlyMemory<byte> _buffer;

        public bool IsAtEnd { get; private set; }

        public Cell this[int column] => Cell.Decode(_buffer.Span[_starts[column]..]);

        public void Begin(IEnumerable<ReadOnlyMemory<byte>> buffers)
        {
            (_buffers, _buffer, _starts[width]) = (buffers.GetEnumerator(), default, 0);
            Next();
        }

        public void Next()
        {
            for (IsAtEnd = false; !IsAtEnd && _starts[width] == _buffer.Length; _starts[width] = 0)
                _buffer = (IsAtEnd = !_buffers.MoveNext()) ? default : _buffers.Current;
            var cells = new ByteReader(_buffer.Span[_starts[width]..]);
            for (int column = 0; column < width; column++)
            {
                _starts[column] = _buffer.Length - cells.Remaining;
                Cell.Read(ref cells);
            }
            _starts[width] = _buffer.Length - cells.Remaining;
            Check.That(IsAtEnd || !cells.Failed);
        }
    }

#pragma warning disable CS0649 // SQLite assigns these fields.
    /// <summary>A sqlite3_vtab, followed by the handle of the managed table.</summary>
    private struct NativeTable
    {
        public nint Module, ReferenceCount, Error, State;
    }

    private struct NativeCursor
    {
        public NativeTable* Table;
        public nint State;
    }

    /// <summary>The leading fields of sqlite3_index_info, up to the last one that is used.</summary>
    private struct IndexInfo
    {
        public int ConstraintCount;
        public Constraint* Constraints;
        public int OrderCount;
        public nint Order;
        public ConstraintUse* ConstraintUsages;
        public int Plan;
        public nint PlanText;
        public int FreesPlanText, IsOrdered;
        public double Cost;
        public long Rows;
    }

    private struct Constraint
    {
        public int Column;
        public byte Operator, IsUsable;
        public int TermOffset;
    }

    private struct ConstraintUse
    {
        public int Argument;
        public byte OmitsCheck;
    }
#pragma warning restore CS0649
}
