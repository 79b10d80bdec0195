using System.Reflection;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Torc.Base;
using Torc.Platform.Disks;
using Torc.Sql.Sqlite;

namespace Torc.Services.Sql;

/// <summary>
/// Loads the SQLite library from memory in the single-file build, which embeds it as a resource. The runtime's own
/// mechanism would extract it on first start into a home directory, which a service account may not have.
/// </summary>
internal static class EmbeddedSqlite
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
        if (PortableMode.IsOn)
            return LoadFromTemporaryFile(bytes);
        int descriptor = Libc.CreateMemoryFile(Resource, CloseOnExecute);
        if (descriptor < 0)
            throw new IOException($"SQLite cannot be loaded: {Marshal.GetLastPInvokeErrorMessage()}");
        using (var file = new FileStream(new SafeFileHandle(descriptor, ownsHandle: false), FileAccess.Write))
            bytes.CopyTo(file);
        return NativeLibrary.Load($"/proc/self/fd/{descriptor}");
    }

    private static nint LoadFromTemporaryFile(Stream bytes)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("torc-");
        try
        {
            string path = Path.Combine(directory.FullName, Resource);
            using (FileStream file = File.Create(path))
                bytes.CopyTo(file);
            return NativeLibrary.Load(path);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}
