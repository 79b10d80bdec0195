using Torc.Platform.Disks;
using Torc.Storage.Disk;

namespace Torc.Platform.Data;

/// <summary>Reads the small files of a data directory.</summary>
internal static class DirectoryFile
{
    /// <summary>
    /// Returns a file's contents, or null if it does not exist. Throws <see cref="DataDirectoryException"/> if it
    /// cannot be read completely.
    /// </summary>
    internal static byte[]? Read(IDisk disk, string directory, string name, int bytesMax, string advice)
    {
        byte[]? bytes = ReplacedFile.Read(disk, name, bytesMax, out string problem);
        return problem.Length == 0 ? bytes : throw new DataDirectoryException($"{Path.Combine(directory, name)} {problem} {advice}");
    }
}
