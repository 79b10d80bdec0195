using Torc.Storage.Disk;

namespace Torc.Platform.Disks;

/// <summary>
/// Classifies the exceptions of .NET's file APIs. Their HResult is a wrapped Win32 error on Windows, and the system's
/// own errno elsewhere.
/// </summary>
internal static class FileErrors
{
    private const int Win32Error = unchecked((int)0x8007_0000);
    private const int SharingViolation = Win32Error | 32, HandleDiskFull = Win32Error | 39, DiskFull = Win32Error | 112;
    private const int BadChecksum = Win32Error | 23, DeviceError = Win32Error | 1_117;
    private const int MacWouldBlock = 35, MacQuotaExceeded = 69, MacNotSupportedOnSocket = 102;
    private const int LinuxNoSuchDevice = 6;

    internal static bool IsFileError(Exception error) => error is IOException or UnauthorizedAccessException;

    /// <summary>Whether the device could not return the data, for example because of a bad sector.</summary>
    internal static bool IsUnreadable(Exception error) =>
        error.HResult is BadChecksum or DeviceError or Libc.InputOutputError;

    /// <summary>Whether another handle has the file open and does not share it.</summary>
    internal static bool IsLocked(Exception error) =>
        error.HResult == SharingViolation || IsErrno(error, Libc.WouldBlock, MacWouldBlock);

    /// <summary>Whether this is the error for opening a Unix socket as a file.</summary>
    internal static bool IsSocket(Exception error) => IsErrno(error, LinuxNoSuchDevice, MacNotSupportedOnSocket);

    /// <summary>Returns <see cref="DiskOutcome.Full"/> for a full disk, and throws for any other error.</summary>
    internal static DiskOutcome FullOrThrow(string operation, string path, Exception error)
    {
        bool isFull = error.HResult is DiskFull or HandleDiskFull or Libc.NoSpaceLeft
            || IsErrno(error, Libc.QuotaExceeded, MacQuotaExceeded);
        return isFull ? DiskOutcome.Full : throw Failure(operation, path, error);
    }

    internal static DiskFailedException Failure(string operation, string path, Exception error) =>
        new($"{operation} of {path} failed: {error.Message}", error);

    private static bool IsErrno(Exception error, int onLinux, int onMac) =>
        error.HResult == (OperatingSystem.IsLinux() ? onLinux : onMac);
}
