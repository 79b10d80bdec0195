using System.Runtime.InteropServices;

namespace Torc.Platform.Disks;

/// <summary>
/// The calls of the C library for files and the process on Linux. .NET's own file types are not used for data:
/// <c>RandomAccess.FlushToDisk</c> and <c>FileStream.Flush(true)</c> swallow the error of a failed fsync.
/// Numbers are those of x86-64 and arm64 Linux, which agree for everything named here.
/// </summary>
internal static partial class Libc
{
    internal const int ReadOnly = 0;
    internal const int ReadWrite = 2;
    internal const int CreateIfMissing = 0x40; // O_CREAT
    internal const int MustBeNew = 0x80; // O_EXCL
    internal const int CloseOnExecute = 0x80000;

    internal const int Interrupted = 4;
    internal const int InputOutputError = 5;
    internal const int WouldBlock = 11;
    internal const int FileExists = 17;
    internal const int TooManyFilesOfSystem = 23;
    internal const int TooManyFiles = 24;
    internal const int InvalidArgument = 22;
    internal const int NoSpaceLeft = 28;
    internal const int NotImplemented = 38;
    internal const int NoData = 61;
    internal const int BadMessage = 74;
    internal const int NotSupported = 95;
    internal const int NoBuffers = 105;
    internal const int StructureNeedsCleaning = 117;
    internal const int RemoteInputOutputError = 121;
    internal const int QuotaExceeded = 122;

    /// <summary>
    /// RWF_NOWAIT, a flag of <see cref="ReadAtWith"/>: fail instead of blocking if the data is not in the page cache.
    /// </summary>
    internal const int WithoutWaiting = 8;

    /// <summary>POSIX_FADV_WILLNEED: read the range into the page cache asynchronously.</summary>
    internal const int WillNeed = 3;

    /// <summary>POSIX_FADV_DONTNEED: remove clean pages from the page cache.</summary>
    internal const int DontNeed = 4;

    internal const int SeekEnd = 2;
    internal const int LockExclusive = 2;
    internal const int LockWithoutWaiting = 4;

    /// <summary>
    /// The permissions of new data files (0640): read and write for the owner, and read for the group.
    /// </summary>
    internal const uint DataFileMode = 0b110_100_000;

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int Open(string path, int flags, uint mode);

    [LibraryImport("libc", EntryPoint = "openat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int OpenAt(int directory, string name, int flags, uint mode);

    [LibraryImport("libc", EntryPoint = "close", SetLastError = true)]
    internal static partial int Close(int file);

    [LibraryImport("libc", EntryPoint = "pwrite", SetLastError = true)]
    internal static unsafe partial nint WriteAt(int file, byte* bytes, nint count, long offset);

    [LibraryImport("libc", EntryPoint = "pread", SetLastError = true)]
    internal static unsafe partial nint ReadAt(int file, byte* bytes, nint count, long offset);

    [LibraryImport("libc", EntryPoint = "preadv2", SetLastError = true)]
    internal static unsafe partial nint ReadAtWith(int file, Buffer* buffers, int count, long offset, int flags);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    internal static partial int SyncData(int file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    internal static partial int Sync(int file);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    internal static partial int Allocate(int file, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    internal static partial int Advise(int file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "ftruncate", SetLastError = true)]
    internal static partial int SetLength(int file, long length);

    [LibraryImport("libc", EntryPoint = "lseek", SetLastError = true)]
    internal static partial long Seek(int file, long offset, int origin);

    [LibraryImport("libc", EntryPoint = "renameat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int RenameAt(int fromDirectory, string from, int toDirectory, string to);

    [LibraryImport("libc", EntryPoint = "unlinkat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int DeleteAt(int directory, string name, int flags);

    [LibraryImport("libc", EntryPoint = "link", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int Link(string from, string to);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    internal static partial int Lock(int file, int operation);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int Stat(int directory, string path, int flags, uint fields, byte* result);

    /// <summary>Whether a path is a Unix socket. A symbolic link is not followed. See statx(2).</summary>
    internal static unsafe bool IsSocket(string path)
    {
        const int workingDirectory = -100, noFollow = 0x100, typeField = 1;
        const int resultBytes = 256, modeOffset = 28, typeMask = 0xF000, socketType = 0xC000;
        byte* result = stackalloc byte[resultBytes];
        return Stat(workingDirectory, path, noFollow, typeField, result) == 0
            && (*(ushort*)(result + modeOffset) & typeMask) == socketType;
    }

    /// <summary>Resolves every symbolic link in a path. Returns null if that fails.</summary>
    internal static unsafe string? RealPath(string path)
    {
        const int pathBytesMax = 4096;
        byte* resolved = stackalloc byte[pathBytesMax];
        return Marshal.PtrToStringUTF8(Resolve(path, resolved));
    }

    [LibraryImport("libc", EntryPoint = "realpath", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial nint Resolve(string path, byte* resolved);

    [LibraryImport("libc", EntryPoint = "memfd_create", SetLastError = true)]
    internal static partial int CreateMemoryFile([MarshalAs(UnmanagedType.LPUTF8Str)] string name, uint flags);

    [LibraryImport("libc", EntryPoint = "_exit")]
    internal static partial void ExitNow(int code);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    internal static partial uint UserId();

    /// <summary>Whether a path is this user's directory, closed to others, and not a symbolic link.</summary>
    internal static unsafe bool IsPrivateDirectory(string path)
    {
        const int workingDirectory = -100, noFollow = 0x100, typeModeAndOwner = 1 | 2 | 8;
        const int resultBytes = 256, ownerOffset = 20, modeOffset = 28;
        const int typeMask = 0xF000, directoryType = 0x4000, groupAndOthers = 0x3F;
        byte* result = stackalloc byte[resultBytes];
        return Stat(workingDirectory, path, noFollow, typeModeAndOwner, result) == 0
            && (*(ushort*)(result + modeOffset) & (typeMask | groupAndOthers)) == directoryType
            && *(uint*)(result + ownerOffset) == UserId();
    }

    [LibraryImport("libc", EntryPoint = "fstatvfs", SetLastError = true)]
    internal static partial int Space(int file, out FileSystemSpace space);

    [LibraryImport("libc", EntryPoint = "getrlimit", SetLastError = true)]
    private static unsafe partial int Limits(int resource, ulong* softAndHard);

    /// <summary>How many descriptors this process may have.</summary>
    internal static unsafe long OpenFilesMax()
    {
        const int openFiles = 7; // RLIMIT_NOFILE
        ulong* softAndHard = stackalloc ulong[2];
        return Limits(openFiles, softAndHard) == 0 ? (long)Math.Min(softAndHard[0], long.MaxValue) : long.MaxValue;
    }

    /// <summary>The error number of the last call that failed on this thread.</summary>
    internal static int LastError => Marshal.GetLastPInvokeError();

    /// <summary>Formats an error number, for example as <c>No space left on device (errno 28)</c>.</summary>
    internal static string Describe(int error) => $"{Marshal.GetPInvokeErrorMessage(error)} (errno {error})";

    /// <summary>True for the errors that mean "this device has no room", not "this device is broken".</summary>
    internal static bool IsFull(int error) => error is NoSpaceLeft or QuotaExceeded;

    /// <summary>
    /// True for errors that mean that the data is unreadable: a bad sector, a failed checksum or a damaged file system.
    /// </summary>
    internal static bool IsUnreadable(int error) =>
        error is InputOutputError or NoData or BadMessage or StructureNeedsCleaning or RemoteInputOutputError;

    /// <summary>struct iovec.</summary>
    internal unsafe struct Buffer
    {
        internal byte* Bytes;
        internal nint Count;
    }

    /// <summary>struct statvfs of 64-bit Linux (glibc and musl).</summary>
    [StructLayout(LayoutKind.Sequential, Size = 112)]
    internal struct FileSystemSpace
    {
        internal ulong BlockSize;
        internal ulong FragmentSize;
        internal ulong Blocks;
        internal ulong FreeBlocks;
        internal ulong AvailableBlocks;
    }
}
