namespace Torc.SystemTests.Harness;

/// <summary>Copies a data directory, as a disk snapshot or a cloned machine would.</summary>
internal static class DirectoryCopy
{
    internal static void Make(string from, string to)
    {
        foreach (string directory in Directory.EnumerateDirectories(from, "*", SearchOption.AllDirectories).Prepend(from))
            Directory.CreateDirectory(Path.Combine(to, Path.GetRelativePath(from, directory)));
        // Skip LOCK, because a running node has it locked, and a node creates the file when it starts.
        foreach (string file in Directory.EnumerateFiles(from, "*", SearchOption.AllDirectories)
            .Where(static file => Path.GetFileName(file) != "LOCK"))
            File.Copy(file, Path.Combine(to, Path.GetRelativePath(from, file)));
    }
}
