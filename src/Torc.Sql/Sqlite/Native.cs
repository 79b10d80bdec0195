using System.Runtime.InteropServices;

namespace Torc.Sql.Sqlite;

/// <summary>
/// The subset of SQLite's C API (sqlite.org/c3ref) that Torc uses, under the original names. Short calls that never
/// call back into managed code skip the GC transition.
/// </summary>
internal static unsafe partial class Native
{
    public const int Ok = 0, Error = 1, NoMemory = 7, TooBig = 18, Row = 100, Done = 101;
    public const int Integer = 1, Float = 2, Text = 3, Blob = 4;
    public const int Utf8 = 1, Deterministic = 0x800;

    /// <summary>SQLITE_TRANSIENT, which makes SQLite copy the buffer that is passed to it.</summary>
    public const nint Transient = -1;

    private const string Library = "e_sqlite3";

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int sqlite3_open_v2(string name, out nint database, int flags, nint system);

    [LibraryImport(Library)]
    public static partial int sqlite3_close_v2(nint database);

    [LibraryImport(Library)]
    public static partial nint sqlite3_errmsg(nint database);

    [LibraryImport(Library)]
    public static partial int sqlite3_limit(nint database, int which, int value);

    [LibraryImport(Library)]
    public static partial long sqlite3_hard_heap_limit64(long bytes);

    [LibraryImport(Library)]
    public static partial void sqlite3_progress_handler(nint database, int steps, delegate* unmanaged<nint, int> handler, nint state);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int sqlite3_create_function(
        nint database, string name, int arguments, int flags, nint state,
        delegate* unmanaged<nint, int, nint*, void> function, nint step, nint final);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int sqlite3_create_window_function(
        nint database, string name, int arguments, int flags, nint state,
        delegate* unmanaged<nint, int, nint*, void> step, delegate* unmanaged<nint, void> final,
        delegate* unmanaged<nint, void> value, delegate* unmanaged<nint, int, nint*, void> inverse, nint destroy);

    [LibraryImport(Library)]
    public static partial nint* sqlite3_aggregate_context(nint context, int bytes);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int sqlite3_create_collation(
        nint database, string name, int encoding, nint state,
        delegate* unmanaged<nint, int, byte*, int, byte*, int> compare);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int sqlite3_create_module(nint database, string name, nint* module, nint state);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int sqlite3_declare_vtab(nint database, string table);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int sqlite3_prepare_v2(nint database, string text, int length, out nint statement, nint rest);

    [LibraryImport(Library)]
    public static partial int sqlite3_step(nint statement);

    [LibraryImport(Library)]
    public static partial int sqlite3_finalize(nint statement);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int sqlite3_column_count(nint statement);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial nint sqlite3_column_value(nint statement, int column);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial nint sqlite3_user_data(nint context);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int sqlite3_value_type(nint value);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial long sqlite3_value_int64(nint value);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial double sqlite3_value_double(nint value);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial byte* sqlite3_value_blob(nint value);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int sqlite3_value_bytes(nint value);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void sqlite3_result_int64(nint context, long value);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void sqlite3_result_double(nint context, double value);

    [LibraryImport(Library)]
    public static partial void sqlite3_result_text(nint context, byte* text, int length, nint free);

    [LibraryImport(Library)]
    public static partial void sqlite3_result_blob(nint context, byte* bytes, int length, nint free);

    [LibraryImport(Library)]
    public static partial void sqlite3_result_error_code(nint context, int code);
}
