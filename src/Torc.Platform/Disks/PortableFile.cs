using Microsoft.Win32.SafeHandles;
using Torc.Storage.Disk;

namespace Torc.Platform.Disks;

/// <summary>An open file of a <see cref="PortableDisk"/>. Thread-safe, because every call has its own offset.</summary>
internal sealed class PortableFile : IDiskFile
{
    /// <summary>Lets others read, rename and delete an open file, which Windows forbids by default.</summary>
    internal const FileShare ShareAll = FileShare.ReadWrite | FileShare.Delete;

    private static readonly byte[] Zeros = new byte[1 << 20];
    private readonly FileStream _stream;
    private readonly SafeFileHandle _handle;

    internal PortableFile(string path, FileMode mode, FileShare share = ShareAll)
    {
        _stream = OpenStream(path, mode, share);
        _handle = _stream.SafeFileHandle;
    }

    public long Length => RandomAccess.GetLength(_handle);

    /// <summary>Opens an unbuffered stream. A new file gets the permissions of a data file.</summary>
    internal static FileStream OpenStream(string path, FileMode mode, FileShare share = ShareAll)
    {
        FileStreamOptions options = new() { Mode = mode, Access = FileAccess.ReadWrite, Share = share, BufferSize = 0 };
        if (mode != FileMode.Open && !OperatingSystem.IsWindows())
            options.UnixCreateMode = (UnixFileMode)Libc.DataFileMode;
        return new FileStream(path, options);
    }

    public DiskOutcome Write(long offset, ReadOnlySpan<byte> data)
    {
        try
        {
            RandomAccess.Write(_handle, data, offset);
            return DiskOutcome.Done;
        }
        catch (Exception error) when (FileErrors.IsFileError(error))
        {
            return FileErrors.FullOrThrow("write", _stream.Name, error);
        }
    }

    public DiskOutcome Read(long offset, Span<byte> into)
    {
        try
        {
            while (!into.IsEmpty && RandomAccess.Read(_handle, into, offset) is > 0 and int count)
            {
                offset += count;
                into = into[count..];
            }
            return into.IsEmpty ? DiskOutcome.Done : DiskOutcome.ReadFailed;
        }
        catch (Exception error) when (FileErrors.IsFileError(error))
        {
            return FileErrors.IsUnreadable(error)
                ? DiskOutcome.ReadFailed
                : throw FileErrors.Failure("read", _stream.Name, error);
        }
    }

    /// <summary>Except on Windows, .NET does not report a failed sync.</summary>
    public void Sync()
    {
        try
        {
            RandomAccess.FlushToDisk(_handle);
        }
        catch (Exception error) when (FileErrors.IsFileError(error))
        {
            throw FileErrors.Failure("sync", _stream.Name, error);
        }
    }

    public DiskOutcome SetLength(long length)
    {
        try
        {
            RandomAccess.SetLength(_handle, length);
            return DiskOutcome.Done;
        }
        catch (Exception error) when (FileErrors.IsFileError(error))
        {
            return FileErrors.FullOrThrow($"resize to {length} bytes", _stream.Name, error);
        }
    }

    public void Dispose() => _stream.Dispose();

    internal DiskOutcome FillWithZeros(long length)
    {
        for (long offset = 0; offset < length; offset += Zeros.Length)
        {
            if (Write(offset, Zeros.AsSpan(0, (int)Math.Min(Zeros.Length, length - offset))) == DiskOutcome.Full)
                return DiskOutcome.Full;
        }
        return DiskOutcome.Done;
    }
}
