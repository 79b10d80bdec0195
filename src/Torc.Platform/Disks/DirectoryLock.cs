using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Storage.Disk;

namespace Torc.Platform.Disks;

/// <summary>
/// Restricts a data directory to one process, with an exclusive flock on the file <c>LOCK</c>. The kernel releases the
/// lock however the process exits, so it never goes stale. The file contains the owner's process ID, which is used only
/// in error messages.
/// </summary>
public sealed class DirectoryLock : IDisposable
{
    public const string FileName = "LOCK";
    private const int ProcessIdBytesMax = 32;
    private readonly IDiskFile _file;

    private DirectoryLock(IDiskFile file) => _file = file;

    /// <summary>Takes the lock, or returns null and the process id of the holder (0 when it cannot be read).</summary>
    public static DirectoryLock? TryTake(string directory, out int holder)
    {
        holder = 0;
        string path = Path.Combine(Path.GetFullPath(directory), FileName);
        if (PortableMode.IsOn)
            return TryOpenExclusively(path);
        const int flags = Libc.ReadWrite | Libc.CreateIfMissing | Libc.CloseOnExecute;
        int descriptor = LibcDisk.Retry(() => Libc.Open(path, flags, Libc.DataFileMode));
        if (descriptor < 0)
            throw new DiskFailedException($"{path} cannot be opened: {Libc.Describe(Libc.LastError)}");
        var file = new LibcFile(path, descriptor);
        if (LibcDisk.Retry(() => Libc.Lock(descriptor, Libc.LockExclusive | Libc.LockWithoutWaiting)) == 0)
        {
            WriteProcessId(file);
            return new DirectoryLock(file);
        }
        int error = Libc.LastError;
        if (error == Libc.WouldBlock)
            holder = ReadProcessId(file);
        file.Dispose();
        return error == Libc.WouldBlock ? null : throw new DiskFailedException($"lock of {path} failed: {Libc.Describe(error)}");
    }

    public void Dispose() => _file.Dispose();

    /// <summary>
    /// The portable lock, which .NET implements with the same flock except on Windows. It also keeps .NET from reading
    /// the holder's process ID.
    /// </summary>
    private static DirectoryLock? TryOpenExclusively(string path)
    {
        try
        {
            var file = new PortableFile(path, FileMode.OpenOrCreate, FileShare.None);
            WriteProcessId(file);
            return new DirectoryLock(file);
        }
        catch (Exception error) when (FileErrors.IsFileError(error))
        {
            return FileErrors.IsLocked(error)
                ? null
                : throw new DiskFailedException($"{path} cannot be opened: {error.Message}", error);
        }
    }

    private static void WriteProcessId(IDiskFile file)
    {
        // Ignore a full disk, because the process ID is used only in another process's error message.
        if (file.SetLength(0) == DiskOutcome.Done)
            _ = file.Write(0, Encoding.ASCII.GetBytes($"{Environment.ProcessId}\n"));
    }

    private static int ReadProcessId(LibcFile file)
    {
        int length = (int)Math.Min(file.Length, ProcessIdBytesMax);
        Span<byte> bytes = stackalloc byte[ProcessIdBytesMax];
        if (file.Read(0, bytes[..length]) != DiskOutcome.Done)
            return 0;
        string text = Encoding.ASCII.GetString(bytes[..length]).Trim();
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int processId) ? processId : 0;
    }
}
