using Torc.Platform.Disks;
using Torc.Platform.Settings;

namespace Torc.Platform.Data;

/// <summary>
/// Detects data that Torc's first version stored under a misparsed path. That version did not interpret quotes,
/// comments or <c>~</c> in the settings file, so <c>data = "/x"</c> created a directory with quotes in its name. A node
/// whose data is there must not start empty at the correct path.
/// </summary>
internal static class LegacyDataPath
{
    private const string DevNodePattern = "node-*";

    /// <summary>Throws if the legacy path contains node data and the configured path does not.</summary>
    internal static void Check(SettingValues settings)
    {
        ConfiguredValue data = settings.EntryOf(SettingTable.Data);
        if (data.LegacyText is not { Length: > 0 } legacyText || settings.Get(SettingTable.Storage) != StorageChoice.Log)
            return;
        string configured = Path.GetFullPath((string)data.Value), legacy = Path.GetFullPath(legacyText);
        if (configured != legacy && HoldsNode(legacy) && !HoldsNode(configured))
            throw new DataDirectoryException(
                $"data ({data.Source}) is {configured}, which contains no node data. Torc's first version used the whole "
                    + $"line as the path and created {legacy}, which does. "
                + $"Nothing was changed. Move it: mv -T -- {Quoted(legacy)} {Quoted(configured)}");
    }

    /// <summary>Whether a directory contains the data of a node or of a development cluster.</summary>
    internal static bool HoldsNode(string path)
    {
        try
        {
            return Directory.Exists(path)
                && Directory.EnumerateDirectories(path, DevNodePattern).Prepend(path)
                    .Any(static directory => File.Exists(Path.Combine(directory, IdentityFile.FileName)));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Quotes a path for a POSIX shell.</summary>
    private static string Quoted(string path) => $"'{path.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}
