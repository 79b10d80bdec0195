using Torc.Storage.Disk;

namespace Torc.Platform.Disks;

/// <summary>
/// The <see cref="LocalDisk"/> for portable mode. Its files survive a killed process, but not always a power loss,
/// because .NET cannot sync a directory.
/// </summary>
internal sealed class PortableDisk(string path) : LocalDisk(path)
{
    public override long FreeBytes
    {
        get
        {
            try
            {
                return FileSystem.DriveOf(FullPath).AvailableFreeSpace;
            }
            catch (Exception error) when (FileErrors.IsFileError(error))
            {
                throw FileErrors.Failure("reading the free space", FullPath, error);
            }
        }
    }

    public override IDiskFile Open(string name)
    {
        try
        {
            return new PortableFile(PathOf(name), FileMode.Open);
        }
        catch (Exception error) when (FileErrors.IsFileError(error))
        {
            throw FileErrors.Failure("open", PathOf(name), error);
        }
    }

    public override DiskOutcome Create(string name, long length, out IDiskFile? file)
    {
        file = null;
        PortableFile? created = null;
        try
        {
            created = new PortableFile(PathOf(name), FileMode.CreateNew);
            if (created.FillWithZeros(length) == DiskOutcome.Done)
            {
                file = created;
                return DiskOutcome.Done;
            }
        }
        catch (Exception error) when (FileErrors.IsFileError(error))
        {
            return FileErrors.FullOrThrow("create", PathOf(name), error);
        }
        finally
        {
            if (file is null)
                created?.Dispose();
        }
        Delete(name);
        return DiskOutcome.Full;
    }

    public override DiskOutcome Allocate(string name, long length, out IDiskFile? file) =>
        Create(name, length, out file);

    public override void Rename(string from, string to) => ChangeEntry($"rename to {to}", from, source =>
    {
        if (Directory.Exists(source))
            Directory.Move(source, PathOf(to));
        else
            File.Move(source, PathOf(to), overwrite: true);
    });

    public override void Delete(string name) => ChangeEntry("delete", name, static file =>
        File.Delete(File.Exists(file) ? file : throw new FileNotFoundException("the file does not exist")));

    public override void SyncDirectory()
    {
        // .NET cannot open a directory, so the system writes the entries whenever it chooses.
    }

    public override void Dispose()
    {
        // The directory is not kept open.
    }

    private string PathOf(string name) => Path.Combine(FullPath, CheckedName(name));

    /// <summary>Retries on Windows, where a virus scanner that has a file open blocks renames and deletions.</summary>
    private void ChangeEntry(string operation, string name, Action<string> change)
    {
        const int pauseMs = 20, triesMax = 100;
        for (int tries = 1; ; tries++)
        {
            try
            {
                change(PathOf(name));
                return;
            }
            catch (Exception error) when (FileErrors.IsFileError(error))
            {
                bool mayBeOpen = error is UnauthorizedAccessException || FileErrors.IsLocked(error);
                if (!OperatingSystem.IsWindows() || !mayBeOpen || tries == triesMax)
                    throw FileErrors.Failure(operation, PathOf(name), error);
            }
            Thread.Sleep(pauseMs);
        }
    }
}
