using Torc.Base;
using Torc.Storage.Disk;

namespace Torc.Platform.Disks;

/// <summary>
/// Writes files that are named by a path, such as settings, users and certificates, so that they survive a power loss.
/// Syncing a file is not enough: a new or renamed entry is durable only once its directory is synced too. Files on an
/// <see cref="IDisk"/> use <see cref="ReplacedFile"/> instead. Failures are an <see cref="IOException"/> or an
/// <see cref="UnauthorizedAccessException"/>.
/// </summary>
internal static class DurableFile
{
    internal const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    internal const UnixFileMode Public = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>Creates the directory and its missing parents, and syncs the parent of each.</summary>
    internal static void CreateDirectory(string path)
    {
        try
        {
            LocalDisk.OpenDirectory(path).Dispose();
        }
        catch (DiskFailedException error)
        {
            throw new IOException(error.Message, error);
        }
    }

    /// <summary>Creates or replaces a file atomically. Its directory must exist.</summary>
    internal static void Replace(string path, ReadOnlySpan<byte> bytes, UnixFileMode mode)
    {
        string target = Path.GetFullPath(path);
        string temporary = ReplacedFile.TemporaryNameOf(target);
        try
        {
            File.Delete(temporary); // a leftover would keep its own permissions
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            if (!OperatingSystem.IsWindows())
                options.UnixCreateMode = mode;
            using (var file = new FileStream(temporary, options))
            {
                file.Write(bytes);
                Sync(file);
            }
            using LocalDisk directory = LocalDisk.OpenDirectory(Path.GetDirectoryName(target)!);
            directory.Rename(Path.GetFileName(temporary), Path.GetFileName(target));
            directory.SyncDirectory();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or DiskFailedException)
        {
            FileSystem.TryDelete(temporary);
            if (error is DiskFailedException)
                throw new IOException(error.Message, error);
            throw;
        }
    }

    /// <summary>Use this instead of <c>FileStream.Flush(true)</c>, which ignores a failed fsync.</summary>
    internal static void Sync(FileStream file)
    {
        file.Flush(flushToDisk: PortableMode.IsOn);
        if (PortableMode.IsOn || Libc.Sync((int)file.SafeFileHandle.DangerousGetHandle()) == 0)
            return;
        string cause = Libc.Describe(Libc.LastError);
        throw new IOException($"sync of {file.Name} failed: {cause}");
    }

    /// <summary>Renames a synced file within its directory, and syncs the directory.</summary>
    internal static void Rename(string from, string to, bool overwrite)
    {
        File.Move(from, to, overwrite);
        try
        {
            using LocalDisk directory = LocalDisk.OpenDirectory(Path.GetDirectoryName(Path.GetFullPath(to))!);
            directory.SyncDirectory();
        }
        catch (DiskFailedException error)
        {
            throw new IOException(error.Message, error);
        }
    }
}
