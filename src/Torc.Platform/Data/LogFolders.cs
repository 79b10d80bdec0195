using Torc.Platform.Disks;
using Torc.Platform.Encryption;
using Torc.Storage.Copying;
using Torc.Storage.Disk;

namespace Torc.Platform.Data;

/// <summary>The real subdirectories of a data directory. It owns the disks that it opens.</summary>
internal sealed class LogFolders(string root, LocalDisk rootDisk, NodeEncryption encryption) : ILogFolders, IDisposable
{
    private readonly List<LocalDisk> _opened = [];

    public bool Exists(string name) => Directory.Exists(Path.Combine(root, name));

    /// <summary>Refuses a folder that could not be deleted later, or that holds anything other than a log.</summary>
    public IDisk Open(string name)
    {
        string path = Path.Combine(root, name);
        _opened.Add(LocalDisk.OpenDirectory(path));
        var folder = new DirectoryInfo(path);
        if (folder.LinkTarget is not null || IsMountPoint(path))
            throw new CopyRefusedException($"{path} is a link or a mount point; make it an ordinary directory");
        foreach (FileSystemInfo entry in folder.EnumerateFileSystemInfos())
        {
            if (!LogFiles.IsPartOfLog(StoredName.Parse(entry.Name).Name))
                throw new CopyRefusedException($"{entry.FullName} is not part of a Torc log; move it elsewhere");
        }
        return encryption.IsInUse ? new EncryptedDisk(_opened[^1], encryption.Keys, path) : _opened[^1];
    }

    public void Delete(string name)
    {
        if (!Exists(name))
            return;
        string path = Path.Combine(root, name);
        try
        {
            Directory.Delete(path, recursive: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new DiskFailedException($"the directory {path} cannot be deleted: {error.Message}", error);
        }
        rootDisk.SyncDirectory();
    }

    public void Rename(string from, string to)
    {
        rootDisk.Rename(from, to);
        rootDisk.SyncDirectory();
    }

    public void Dispose() => _opened.ForEach(static disk => disk.Dispose());

    /// <summary>The mount table has real paths, but the path of a data directory may pass through links.</summary>
    internal static bool IsMountPoint(string path) => Directory.GetLogicalDrives().Contains(
        FileSystem.RealPath(path) ?? throw new CopyRefusedException($"the path {path} cannot be resolved"));
}
