using System.Text;
using Microsoft.Win32.SafeHandles;
using Torc.Platform.Disks;
using Torc.Platform.Text;
using Torc.Services.Backups.Repository;

namespace Torc.Cli.Restore;

/// <summary>
/// The private directory that holds the local copy of a backup. Its name follows from the source, so that the same
/// command finds the copy after a failure or a kill. There is no journal of the download: a piece's name contains its
/// checksum, so the copy itself shows which pieces it has.
/// </summary>
internal sealed class WorkDirectory : IDisposable
{
    private const string VarTmp = "/var/tmp", LockName = "lock";
    private const string Advice = "choose another directory with --work-dir";
    private const int NameDigits = 24;

    private readonly FileStream _lock;
    private readonly bool _canBeFoundAgain;
    private bool _isKept;

    private WorkDirectory(string path, bool canBeFoundAgain)
    {
        Path = path;
        _canBeFoundAgain = canBeFoundAgain;
        if (OperatingSystem.IsWindows())
            Directory.CreateDirectory(path);
        else
            Directory.CreateDirectory(path, DurableFile.OwnerOnly | UnixFileMode.UserExecute);
        if (!FileSystem.IsPrivateDirectory(path))
            throw new IOException($"other users have access to {path}");
        _lock = new FileStream($"{path}/{LockName}", FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        HasEarlierCopy = HasData;
    }

    /// <summary>TMPDIR, or else Linux's /var/tmp, which unlike /tmp is rarely kept in memory.</summary>
    internal static string DefaultParent =>
        OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable("TMPDIR") is null && Directory.Exists(VarTmp)
            ? VarTmp
            : System.IO.Path.GetTempPath();

    internal string Path { get; }

    /// <summary>Whether an interrupted run left a download in this directory.</summary>
    internal bool HasEarlierCopy { get; }

    private bool HasData => new DirectoryInfo(Path).EnumerateFiles().Any(static file => file.Length > 0);

    /// <param name="parent">The parent directory, or null for <see cref="DefaultParent"/>.</param>
    /// <param name="source">Identifies the runs that may share a copy.</param>
    internal static WorkDirectory Open(string? parent, string source)
    {
        parent ??= DefaultParent;
        if (!Directory.Exists(parent))
            throw new RestoreException($"there is no directory {parent}: use --work-dir with an existing directory");
        string path = System.IO.Path.Combine(parent, $"torc-restore-{NameOf($"{ProcessUser.Name} {source}")}");
        try
        {
            try
            {
                return new WorkDirectory(path, canBeFoundAgain: true);
            }
            catch (IOException) when (Directory.Exists(path))
            {
                // Another restore is using the directory, or another user created it.
                return new WorkDirectory($"{path}-{System.IO.Path.GetRandomFileName()}", canBeFoundAgain: false);
            }
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw Unwritable(parent, error);
        }
    }

    internal static RestoreException Unwritable(string directory, Exception error) =>
        new($"the copy of the backup cannot be written to {directory} ({error.Message.TrimEnd('.')}): {Advice}");

    /// <summary>Removes the files that only an earlier run needed, and checks the free space.</summary>
    internal void Prepare(IEnumerable<string> keys, long bytes)
    {
        HashSet<string> wanted = [LockName, .. keys.Select(NameOf)];
        long available = 0;
        foreach (FileInfo file in new DirectoryInfo(Path).GetFiles())
        {
            if (wanted.Contains(file.Name))
                available += file.Length;
            else
                file.Delete();
        }
        available += FileSystem.DriveOf(Path).AvailableFreeSpace;
        if (available <= bytes)
        {
            throw new RestoreException($"a copy of the backup needs {ByteSize.Format(bytes)}, but "
                + $"{System.IO.Path.GetDirectoryName(Path)} has only {ByteSize.Format(available)} free: {Advice}");
        }
    }

    /// <param name="key">
    /// The file's identifier. It comes from the backup and is untrusted, so its hash is used as the file name.
    /// </param>
    internal SafeFileHandle OpenFile(string key) =>
        File.OpenHandle($"{Path}/{NameOf(key)}", FileMode.OpenOrCreate, FileAccess.ReadWrite);

    /// <summary>Keeps the copy for the next run. False if there is nothing that the next run could use.</summary>
    internal bool TryKeep() => _isKept = _canBeFoundAgain && HasData;

    public void Dispose()
    {
        if (OperatingSystem.IsWindows())
            _lock.Dispose(); // Windows cannot delete a locked file.
        using (_lock)
        {
            if (!_isKept && Directory.Exists(Path))
                Directory.Delete(Path, recursive: true);
        }
    }

    private static string NameOf(string key) => ChecksummedJson.Checksum(Encoding.UTF8.GetBytes(key))[..NameDigits];
}
