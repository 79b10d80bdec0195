using System.Security.Cryptography;
using Torc.Server.Platform.Disks;
using Torc.Storage.Disk;

namespace Torc.Server.Services.Backups.Destinations;

/// <summary>
/// A directory as a place. The directory itself is never made: a share that is not mounted must not turn into a folder on the node's own disk.
/// A file is written under a hidden name, synced and renamed.
/// </summary>
internal sealed class DirectoryDestination(string root) : IBackupDestination
{
    private const string UnfinishedPrefix = ".unfinished-";

    /// <summary>Large, because each page reads all names again. It limits the files whose size is looked up.</summary>
    private const int PageFilesMax = 20_000;

    /// <summary>An unfinished file of this age was left by a process that died.</summary>
    private static readonly TimeSpan UnfinishedLife = TimeSpan.FromHours(1);

    public string Address { get; } = Path.GetFullPath(root);

    public Task<DestinationPage> ListPage(string folder, string after, CancellationToken cancelled) =>
        TryIfThere(folder, DestinationPage.Empty, path =>
        {
            DestinationFile[] files =
            [
                .. Directory.EnumerateFiles(path).Select(static file => Path.GetFileName(file))
                    .Where(name => !name.StartsWith('.') && string.CompareOrdinal(name, after) > 0)
                    .Order(StringComparer.Ordinal)
                    .Select(name => Placed(new FileInfo(Path.Combine(path, name)))).OfType<DestinationFile>()
                    .Take(PageFilesMax),
            ];
            return new DestinationPage(files, IsLast: files.Length < PageFilesMax);
        });

    public Task<IReadOnlyList<string>> Folders(string folder, CancellationToken cancelled) => TryIfThere<IReadOnlyList<string>>(folder, [], static path =>
        [.. new DirectoryInfo(path).EnumerateDirectories().Select(static inner => inner.Name).Order(StringComparer.Ordinal)]);

    public Task<bool> Read(string name, Stream into, CancellationToken cancelled) => TryIfThere(name, false, path =>
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        file.CopyTo(into);
        return true;
    });

    public Task Write(string name, ArraySegment<byte> content, CancellationToken cancelled) => Try(name, path =>
    {
        using LibcDisk folder = LibcDisk.OpenDirectory(Path.GetDirectoryName(path)!);
        string unfinished = UnfinishedPrefix + RandomNumberGenerator.GetHexString(16, lowercase: true);
        DiskOutcome outcome = folder.Create(unfinished, 0, out IDiskFile? file);
        using (file)
        {
            if (file is not null && (outcome = file.Write(0, content)) == DiskOutcome.Done)
                file.Sync();
        }
        if (outcome != DiskOutcome.Done)
        {
            File.Delete(Path.Combine(Path.GetDirectoryName(path)!, unfinished));
            throw new BackupException($"{Address} has no space left");
        }
        folder.Rename(unfinished, Path.GetFileName(path));
        folder.SyncDirectory();
        return true;
    });

    public Task Delete(string name, CancellationToken cancelled) => TryIfThere(name, true, static path =>
    {
        File.Delete(path);
        return true;
    });

    /// <summary>Removes what writers left in a folder, and in those within it, when they died.</summary>
    internal Task RemoveUnfinished(string folder) => Try(folder, static path =>
    {
        foreach (FileInfo file in Directory.Exists(path) ? new DirectoryInfo(path).EnumerateFiles(UnfinishedPrefix + "*", SearchOption.AllDirectories) : [])
        {
            if (DateTime.UtcNow - file.LastWriteTimeUtc > UnfinishedLife)
                file.Delete();
        }
        return true;
    });

    public void Dispose()
    {
    }

    /// <summary>Null: it was removed since it was listed.</summary>
    private static DestinationFile? Placed(FileInfo file)
    {
        try
        {
            return new DestinationFile(file.Name, file.Length);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    private void RequireRoot()
    {
        if (!Directory.Exists(Address))
            throw new BackupException($"the directory {Address} does not exist; create or mount it");
    }

    /// <summary>Not by way of Exists, which says no for every error too: a node removes its part of each backup that it does not find.</summary>
    private Task<T> TryIfThere<T>(string name, T otherwise, Func<string, T> call) => Try(name, path =>
    {
        try
        {
            return call(path);
        }
        catch (IOException error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            RequireRoot();
            return otherwise;
        }
    });

    private Task<T> Try<T>(string name, Func<string, T> call)
    {
        if (name.Split('/').Contains("..") || Path.IsPathRooted(name) || name.Contains('\0', StringComparison.Ordinal))
            throw new BackupException($"'{name}' is not a valid file name in {Address}");
        RequireRoot();
        try
        {
            return Task.FromResult(call(Path.Combine(Address, name)));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or DiskFailedException)
        {
            throw new BackupException(error.Message, error);
        }
    }
}
