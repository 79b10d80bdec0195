using Torc.Sql;

namespace Torc.Services.Sql;

/// <summary>The system's time zone database.</summary>
internal static class TimeZoneFiles
{
    /// <summary>
    /// Reads a zone's file, or returns null if there is no such zone. Each part of the name is matched against a
    /// directory listing, which makes the lookup case-insensitive and prevents path traversal.
    /// </summary>
    public static byte[]? Read(string name)
    {
        string? path = Environment.GetEnvironmentVariable("TZDIR") ?? "/usr/share/zoneinfo";
        if (!Directory.Exists(path))
        {
            throw new SqlException(SqlState.BadParameter, $"time zone {SqlException.Quote(name)} not recognized, "
                + "because the node has no time zone database; install tzdata, or set TZDIR to a zoneinfo directory");
        }
        foreach (string part in name.Split('/'))
        {
            path = !Directory.Exists(path) ? null : Directory.EnumerateFileSystemEntries(path)
                .FirstOrDefault(entry => Path.GetFileName(entry).Equals(part, StringComparison.OrdinalIgnoreCase));
        }
        return File.Exists(path) ? File.ReadAllBytes(path) : null;
    }
}
