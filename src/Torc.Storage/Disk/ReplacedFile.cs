namespace Torc.Storage.Disk;

/// <summary>
/// Replaces a small file atomically. It writes and syncs a temporary file, renames it over the old file, and syncs the
/// directory. After a power loss at any point, either the old or the new file is intact.
/// </summary>
public static class ReplacedFile
{
    /// <summary>Returns the name of the temporary file.</summary>
    public static string TemporaryNameOf(string name) => name + ".new";

    /// <summary>
    /// Returns the contents, or null if the file is missing or unreadable. For an unreadable file,
    /// <paramref name="problem"/> gives the reason.
    /// </summary>
    public static byte[]? Read(IDisk disk, string name, int bytesMax, out string problem)
    {
        problem = "";
        if (!disk.List().Any(file => file.Name == name))
            return null;
        using IDiskFile file = disk.Open(name);
        if (file.Length is 0 || file.Length > bytesMax)
        {
            problem = $"has {file.Length} bytes: the file is damaged.";
            return null;
        }
        byte[] bytes = new byte[file.Length];
        if (file.Read(0, bytes) == DiskOutcome.Done)
            return bytes;
        problem = "cannot be read from the disk.";
        return null;
    }

    /// <summary>
    /// Replaces the file. It is durable if the result is <see cref="DiskOutcome.Done"/>, and otherwise the old file
    /// remains.
    /// </summary>
    public static DiskOutcome Write(IDisk disk, string name, ReadOnlySpan<byte> bytes)
    {
        string temporary = TemporaryNameOf(name);
        if (disk.List().Any(file => file.Name == temporary))
            disk.Delete(temporary);
        DiskOutcome outcome = disk.Create(temporary, 0, out IDiskFile? file);
        if (outcome != DiskOutcome.Done)
            return outcome;
        using (file)
        {
            outcome = file!.Write(0, bytes);
            if (outcome == DiskOutcome.Done)
                file.Sync();
        }
        if (outcome != DiskOutcome.Done)
        {
            disk.Delete(temporary);
            return outcome;
        }
        disk.Rename(temporary, name);
        disk.SyncDirectory();
        return DiskOutcome.Done;
    }
}
