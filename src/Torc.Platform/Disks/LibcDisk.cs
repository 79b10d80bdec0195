using Torc.Storage.Disk;

namespace Torc.Platform.Disks;

/// <summary>
/// The <see cref="LocalDisk"/> for Linux. Every libc call is checked. Errors that the storage engine can
/// handle are returned as a <see cref="DiskOutcome"/>, and all others throw a <see cref="DiskFailedException"/> that
/// names the file, the call and the error. The directory is kept open, so renaming a parent does not affect access to
/// the files. Thread-safe, because the system calls take explicit offsets and names, and there is no other state.
/// </summary>
internal sealed class LibcDisk(string path) : LocalDisk(path)
{
    private readonly int _directory = Descriptor(path);
    private bool _disposed;

    public override long FreeBytes
    {
        get
        {
            if (Libc.Space(_directory, out Libc.FileSystemSpace space) != 0)
                throw Failure("statvfs", ".");
            ulong bytes = space.AvailableBlocks * space.FragmentSize;
            return (long)Math.Min(bytes, long.MaxValue);
        }
    }

    public override IDiskFile Open(string name)
    {
        int file = OpenAt(name, Libc.ReadWrite | Libc.CloseOnExecute, 0);
        return file >= 0 ? new LibcFile(Path.Combine(FullPath, name), file) : throw Failure("open", name);
    }

    public override DiskOutcome Create(string name, long length, out IDiskFile? file) =>
        Make(name, length, writesZeros: true, out file);

    public override DiskOutcome Allocate(string name, long length, out IDiskFile? file) =>
        Make(name, length, writesZeros: false, out file);

    private DiskOutcome Make(string name, long length, bool writesZeros, out IDiskFile? file)
    {
        file = null;
        const int flags = Libc.ReadWrite | Libc.CreateIfMissing | Libc.MustBeNew | Libc.CloseOnExecute;
        int descriptor = OpenAt(name, flags, Libc.DataFileMode);
        if (descriptor < 0)
            return Libc.IsFull(Libc.LastError) ? DiskOutcome.Full : throw Failure("create", name);
        var created = new LibcFile(Path.Combine(FullPath, name), descriptor);
        DiskOutcome outcome;
        try
        {
            outcome = created.Preallocate(length, writesZeros);
        }
        catch (DiskFailedException)
        {
            created.Dispose();
            throw;
        }
        if (outcome == DiskOutcome.Done)
        {
            file = created;
            return DiskOutcome.Done;
        }
        created.Dispose();
        Delete(name);
        return outcome;
    }

    public override void Rename(string from, string to)
    {
        if (Retry(() => Libc.RenameAt(_directory, CheckedName(from), _directory, CheckedName(to))) != 0)
            throw Failure($"rename to {to}", from);
    }

    public override void Delete(string name)
    {
        if (Retry(() => Libc.DeleteAt(_directory, CheckedName(name), 0)) != 0)
            throw Failure("delete", name);
    }

    /// <summary>
    /// Syncs the directory. A failed sync is never retried, because the kernel may have discarded the data that it
    /// could not write.
    /// </summary>
    public override void SyncDirectory()
    {
        if (Libc.Sync(_directory) != 0)
            throw Failure("sync of the directory", ".");
    }

    public override void Dispose()
    {
        if (_disposed)
            return;
        _disposed = true;
        _ = Libc.Close(_directory);
    }

    /// <summary>Retries a call that fails with EINTR. Must not be used for syncs or for close.</summary>
    internal static int Retry(Func<int> call)
    {
        int result;
        do
            result = call();
        while (result < 0 && Libc.LastError == Libc.Interrupted);
        return result;
    }

    /// <summary>
    /// Opens a file. If no file descriptor is available, retries for a few seconds, because closing client connections
    /// keep freeing descriptors.
    /// </summary>
    private int OpenAt(string name, int flags, uint mode)
    {
        const int pauseMs = 20, triesMax = 250;
        string plain = CheckedName(name);
        for (int tries = 1; ; tries++)
        {
            int file = Retry(() => Libc.OpenAt(_directory, plain, flags, mode));
            if (file >= 0 || tries == triesMax || Libc.LastError is not (Libc.TooManyFiles or Libc.TooManyFilesOfSystem))
                return file;
            Thread.Sleep(pauseMs);
        }
    }

    private static int Descriptor(string path)
    {
        int descriptor = Retry(() => Libc.Open(path, Libc.ReadOnly | Libc.CloseOnExecute, 0));
        return descriptor >= 0
            ? descriptor
            : throw new DiskFailedException($"the directory {path} cannot be opened: {Libc.Describe(Libc.LastError)}");
    }

    private DiskFailedException Failure(string call, string name)
    {
        int error = Libc.LastError;
        return new DiskFailedException($"{call} of {Path.Combine(FullPath, name)} failed: {Libc.Describe(error)}");
    }
}
