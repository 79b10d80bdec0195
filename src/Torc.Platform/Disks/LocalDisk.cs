using Torc.Base;
using Torc.Storage.Disk;

namespace Torc.Platform.Disks;

/// <summary>An <see cref="IDisk"/> backed by one real directory. Thread-safe.</summary>
public abstract class LocalDisk(string fullPath) : IDisk, IDisposable
{
    private static readonly char[] InvalidNameCharacters = Path.GetInvalidFileNameChars();

    public abstract long FreeBytes { get; }

    /// <summary>An optional callback that implements <see cref="ReleaseForReuse"/>.</summary>
    internal Func<string, int, bool>? Retiring { get; set; }

    protected string FullPath => fullPath;

    /// <summary>Opens the directory. If it is missing, creates it and syncs its parent.</summary>
    public static LocalDisk OpenDirectory(string path)
    {
        string full = Path.GetFullPath(path);
        if (!Directory.Exists(full))
            CreateDirectory(full);
        return PortableMode.IsOn ? new PortableDisk(full) : new LibcDisk(full);
    }

    public IReadOnlyList<DiskFileInfo> List()
    {
        try
        {
            var files = new List<DiskFileInfo>();
            foreach (FileInfo file in new DirectoryInfo(fullPath).EnumerateFiles())
            {
                if (OperatingSystem.IsWindows())
                {
                    // A listing there has outdated lengths for open files, and can include open, deleted files.
                    file.Refresh();
                    if (!file.Exists)
                        continue;
                }
                files.Add(new DiskFileInfo(file.Name, file.Length));
            }
            files.Sort(static (a, b) => string.CompareOrdinal(a.Name, b.Name));
            return files;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new DiskFailedException($"listing {fullPath} failed: {error.Message}", error);
        }
    }

    public abstract IDiskFile Open(string name);

    public abstract DiskOutcome Create(string name, long length, out IDiskFile? file);

    public abstract DiskOutcome Allocate(string name, long length, out IDiskFile? file);

    public abstract void Rename(string from, string to);

    public abstract void Delete(string name);

    public bool ReleaseForReuse(string name, int usedBytes) => Retiring?.Invoke(name, usedBytes) ?? true;

    public abstract void SyncDirectory();

    public abstract void Dispose();

    protected static string CheckedName(string name) =>
        name is "" or "." or ".." || name.AsSpan().ContainsAny(InvalidNameCharacters)
            ? throw new ArgumentException($"'{name}' is not a plain file name")
            : name;

    private static void CreateDirectory(string path)
    {
        string? parent = Path.GetDirectoryName(path);
        if (parent is not null && !Directory.Exists(parent))
            CreateDirectory(parent);
        try
        {
            Directory.CreateDirectory(path);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new DiskFailedException($"the directory {path} cannot be created: {error.Message}", error);
        }
        using LocalDisk? parentDisk = parent is null ? null : OpenDirectory(parent);
        parentDisk?.SyncDirectory();
    }
}
