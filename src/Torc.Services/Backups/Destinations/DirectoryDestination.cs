using System.Security.Cryptography;
using Torc.Platform.Disks;
using Torc.Storage.Disk;

namespace Torc.Services.Backups.Destinations;

/// <summary>
/// A backup destination in a directory. The root directory is never created, so that backups do not land on the node's
/// own disk when a network share is not mounted. Each file is written under a hidden name, synced, and then renamed.
/// </summary>
internal sealed class DirectoryDestination(string root) : IBackupDestination
{
    private const string UnfinishedPrefix = ".unfinished-";

    /// <summary>
    /// The page size of a listing, which limits the stat calls. It is large, because each page enumerates the whole
    /// directory again.
    /// </summary>
    private const int PageFilesMax = 20_000;

    /// <summary>An unfinished file of this age was left by a process that died.</summary>
    private static readonly TimeSpan UnfinishedAgeMax = TimeSpan.FromHours(1);

    public string Address { get; } = Path.GetFullPath(root);

    public Task<DestinationPage> ListPage(string folder, string after, CancellationToken cancelled) =>
        TryIfExists(folder, DestinationPage.Empty, path =>
        {
            DestinationFile[] files =
            [
                .. Directory.EnumerateFiles(path).Select(static file => Path.GetFileName(file))
                    .Where(name => !name.StartsWith('.') && string.CompareOrdinal(name, after) > 0)
                    .Order(StringComparer.Ordinal)
                    .Select(name => TryStat(new FileInfo(Path.Combine(path, name)))).OfType<DestinationFile>()
                    .Take(PageFilesMax),
            ];
            return new DestinationPage(files, IsLast: files.Length < PageFilesMax);
        });

    public Task<IReadOnlyList<string>> Folders(string folder, CancellationToken cancelled) => TryIfExists<IReadOnlyList<string>>(folder, [], static path =>
        [.. new DirectoryInfo(path).EnumerateDirectories().Select(static inner => inner.Name).Order(StringComparer.Ordinal)]);

    public Task<bool> Read(string name, Stream into, CancellationToken cancelled) => TryIfExists(name, false, path =>
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        file.CopyTo(into);
        return true;
    });

    public Task Write(string name, ArraySegment<byte> content, CancellationToken cancelled) => Try(name, path =>
    {
        using LocalDisk folder = LocalDisk.OpenDirectory(Path.GetDirectoryName(path)!);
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

    public Task Delete(string name, CancellationToken cancelled) => TryIfExists(name, true, static path =>
    {
        File.Delete(path);
        return true;
    });

    /// <summary>Recursively deletes the temporary files that crashed writers left in a folder.</summary>
    internal Task RemoveUnfinished(string folder) => Try(folder, static path =>
    {
        foreach (FileInfo file in Directory.Exists(path) ? new DirectoryInfo(path).EnumerateFiles(UnfinishedPrefix + "*", SearchOption.AllDirectories) : [])
        {
            if (DateTime.UtcNow - file.LastWriteTimeUtc > UnfinishedAgeMax)
                file.Delete();
        }
        return true;
    });

    public void Dispose()
    {
    }

    /// <summary>Returns a file's name and size, or null if it was deleted after the listing.</summary>
    private static DestinationFile? TryStat(FileInfo file)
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

    /// <summary>
    /// Runs a file operation, and returns a fallback value if the path does not exist. It avoids File.Exists, which
    /// also returns false on errors. That would lose data, because a node deletes its snapshot of any backup that it
    /// cannot find.
    /// </summary>
    private Task<T> TryIfExists<T>(string name, T fallback, Func<string, T> call) => Try(name, path =>
    {
        try
        {
            return call(path);
        }
        catch (IOException error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            RequireRoot();
            return fallback;
        }
    });

    private Task<T> Try<T>(string name, Func<string, T> call)
    {
        if (name.Split('/', Path.DirectorySeparatorChar).Contains("..") || Path.IsPathRooted(name)
            || name.Contains('\0', StringComparison.Ordinal))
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
