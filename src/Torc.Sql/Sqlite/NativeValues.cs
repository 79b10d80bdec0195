using System.Text;
using Torc.Search.SqlScans;

namespace Torc.Sql.Sqlite;

/// <summary>Converts between SQLite's values, cells (typed column values) and .NET objects.</summary>
internal static unsafe class NativeValues
{
    /// <summary>Wraps a value without copying it. The cell is valid only until control returns to SQLite.</summary>
    public static Cell CellOf(nint value) => Native.sqlite3_value_type(value) switch
    {
        Native.Integer => Cell.Of(Native.sqlite3_value_int64(value)),
        Native.Float => Cell.Of(Native.sqlite3_value_double(value)),
        Native.Text => Cell.OfText(BytesOf(value)),
        Native.Blob => Cell.OfBytes(BytesOf(value)),
        _ => default,
    };

    public static object? ObjectOf(nint value) => ObjectOf(CellOf(value));

    /// <summary>Copies a cell into an object. Invalid UTF-8 in text is replaced with U+FFFD.</summary>
    public static object? ObjectOf(Cell cell) => cell.Kind switch
    {
        CellKind.Integer => cell.Integer,
        CellKind.Real => cell.Real,
        CellKind.Text => Encoding.UTF8.GetString(cell.Bytes),
        CellKind.Bytes => (object)cell.Bytes.ToArray(),
        _ => null,
    };

    public static void SetResult(nint context, in Cell cell)
    {
        byte empty = 0; // SQLite would treat a null pointer as NULL instead of an empty value
        fixed (byte* bytes = cell.Bytes)
        {
            if (cell.Kind == CellKind.Integer)
                Native.sqlite3_result_int64(context, cell.Integer);
            else if (cell.Kind == CellKind.Real)
                Native.sqlite3_result_double(context, cell.Real);
            else if (cell.Kind is CellKind.Text or CellKind.Decimal)
                Native.sqlite3_result_text(context, bytes is null ? &empty : bytes, cell.Bytes.Length, Native.Transient);
            else if (cell.Kind == CellKind.Bytes)
                Native.sqlite3_result_blob(context, bytes is null ? &empty : bytes, cell.Bytes.Length, Native.Transient);
        }
    }

    private static ReadOnlySpan<byte> BytesOf(nint value) => new(Native.sqlite3_value_blob(value), Native.sqlite3_value_bytes(value));
}
