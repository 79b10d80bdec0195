using System.Reflection;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Torc.Sql.Sqlite;

namespace Torc.Services.Sql;

/// <summary>
/// Loads the SQLite library from memory in the single-file build, which embeds it as a resource. The runtime's own
/// mechanism would extract it on first start into a home directory, which a service account may not have.
/// </summary>
internal static partial class EmbeddedSqlite
{
    private const string Resource = "libe_sqlite3.so";
    private const uint CloseOnExecute = 1;

    private static readonly Lazy<nint> Library = new(Load);

    /// <summary>Registers the library resolver. Call it once, before any SQL runs.</summary>
    internal static void Register()
    {
        if (Assembly.GetEntryAssembly()?.GetManifestResourceInfo(Resource) is not null)
            NativeLibrary.SetDllImportResolver(typeof(SqliteMemory).Assembly, static (_, _, _) => Library.Value);
    }

    /// <summary>
    /// Loads the library from a memfd. The descriptor is never closed, so that its /proc path cannot be reused for
    /// another library.
    /// </summary>
    private static nint Load()
    {
        using Stream bytes = Assembly.GetEntryAssembly()!.GetManifestResourceStream(Resource)!;
        int descriptor = MakeMemoryFile(Resource, CloseOnExecute);
        if (descriptor < 0)
            throw new IOException($"SQLite cannot be loaded: {Marshal.GetLastPInvokeErrorMessage()}");
        using (var file = new FileStream(new SafeFileHandle(descriptor, ownsHandle: false), FileAccess.Write))
            bytes.CopyTo(file);
        return NativeLibrary.Load($"/proc/self/fd/{descriptor}");
    }

    [LibraryImport("libc", EntryPoint = "memfd_create", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int MakeMemoryFile(string name, uint flags);
}
