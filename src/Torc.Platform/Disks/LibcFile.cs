using Torc.Base;
using Torc.Storage.Disk;

namespace Torc.Platform.Disks;

/// <summary>
/// One open file. Writes and reads carry their offset, so any number of threads may use it; the storage engine
/// promises that writes of one region do not race. The length is kept here because asking for it is a system call.
/// </summary>
internal sealed class LibcFile(string path, int descriptor) : IDiskFile
{
    private const int ZerosBytes = 1 << 20, SmallWriteBytes = 16 << 10, AheadBytes = 256 << 10;
    private static readonly byte[] Zeros = GC.AllocateArray<byte>(ZerosBytes, pinned: true);
    private static int _open;
    private long _length = LengthOf(path, descriptor);
    private long _cachedTo; // The end of the last readahead. Races are harmless.
    private int _disposed;

    /// <summary>The number of instances that are currently open in this process.</summary>
    internal static int OpenCount => Volatile.Read(ref _open);

    public long Length => Interlocked.Read(ref _length);

    public DiskOutcome Write(long offset, ReadOnlySpan<byte> data)
    {
        Check.That(offset >= 0);
        if (data.Length <= SmallWriteBytes)
            CacheAhead(offset);
        while (!data.IsEmpty)
        {
            nint written = WriteOnce(offset, data);
            if (written < 0)
            {
                int error = Libc.LastError;
                if (error == Libc.Interrupted)
                    continue;
                return Libc.IsFull(error) ? DiskOutcome.Full : throw Failure("write", error, offset);
            }
            if (written == 0)
                throw new DiskFailedException(
                    $"write to {path} at offset {offset} wrote none of its {data.Length} bytes");
            offset += written;
            data = data[(int)written..];
            Grow(offset);
        }
        return DiskOutcome.Done;
    }

    public DiskOutcome Read(long offset, Span<byte> into)
    {
        Check.That(offset >= 0);
        while (!into.IsEmpty)
        {
            nint got = ReadOnce(offset, into);
            if (got < 0)
            {
                int error = Libc.LastError;
                if (error == Libc.Interrupted)
                    continue;
                return Libc.IsUnreadable(error) ? DiskOutcome.ReadFailed : throw Failure("read", error, offset);
            }
            if (got == 0)
                return DiskOutcome.ReadFailed;
            offset += got;
            into = into[(int)got..];
        }
        return DiskOutcome.Done;
    }

    public unsafe bool TryReadCached(long offset, Span<byte> into)
    {
        fixed (byte* bytes = into)
        {
            var buffer = new Libc.Buffer { Bytes = bytes, Count = into.Length };
            return Libc.ReadAtWith(descriptor, &buffer, 1, offset, Libc.WithoutWaiting) == into.Length;
        }
    }

    /// <summary>
    /// Calls fdatasync without retrying. Any failure stops the node, including EINTR, because the state of the data is
    /// then unknown.
    /// </summary>
    public void Sync()
    {
        if (Libc.SyncData(descriptor) != 0)
            throw Failure("sync", Libc.LastError, null);
    }

    public bool TryDropCache(long offset, long byteCount)
    {
        // The kernel keeps a cached page that is only partly in the range, and such a page may be a huge page.
        const long hugePageBytes = 2 << 20;
        long from = offset & -hugePageBytes;
        long to = (offset + byteCount + hugePageBytes - 1) & -hugePageBytes;
        return Libc.Advise(descriptor, from, to - from, Libc.DontNeed) == 0;
    }

    public DiskOutcome SetLength(long length)
    {
        while (Libc.SetLength(descriptor, length) != 0)
        {
            int error = Libc.LastError;
            if (error == Libc.Interrupted)
                continue;
            return Libc.IsFull(error) ? DiskOutcome.Full : throw Failure($"resize to {length} bytes", error, null);
        }
        Interlocked.Exchange(ref _length, length);
        return DiskOutcome.Done;
    }

    public void Dispose()
    {
        // Ignore the result of close, because callers that need durability have already synced.
        if (Interlocked.Exchange(ref _disposed, 1) == 0)
        {
            _ = Libc.Close(descriptor);
            Interlocked.Decrement(ref _open);
        }
    }

    /// <summary>
    /// Preallocates the file with fallocate, which detects a full disk immediately and limits fragmentation, and then
    /// fills it with zeros. Syncing overwritten blocks needs no file system metadata update, so it is several times
    /// faster than syncing new blocks. If <paramref name="writesZeros"/> is false, zeros are written only if fallocate
    /// is unsupported.
    /// </summary>
    internal DiskOutcome Preallocate(long length, bool writesZeros)
    {
        if (length == 0)
            return DiskOutcome.Done;
        while (Libc.Allocate(descriptor, 0, 0, length) != 0)
        {
            int error = Libc.LastError;
            if (error == Libc.Interrupted)
                continue;
            if (Libc.IsFull(error))
                return DiskOutcome.Full;
            if (error is Libc.NotSupported or Libc.InvalidArgument or Libc.NotImplemented)
            {
                writesZeros = true;
                break;
            }
            throw Failure("allocation", error, null);
        }
        if (!writesZeros)
        {
            Grow(length);
            return DiskOutcome.Done;
        }
        for (long offset = 0; offset < length; offset += ZerosBytes)
        {
            int count = (int)Math.Min(ZerosBytes, length - offset);
            if (Write(offset, Zeros.AsSpan(0, count)) == DiskOutcome.Full)
                return DiskOutcome.Full;
        }
        return DiskOutcome.Done;
    }

    private static long LengthOf(string path, int descriptor)
    {
        long length = Libc.Seek(descriptor, 0, Libc.SeekEnd);
        if (length < 0)
            throw new DiskFailedException($"the length of {path} cannot be read: {Libc.Describe(Libc.LastError)}");
        Interlocked.Increment(ref _open);
        return length;
    }

    /// <summary>
    /// Reads ahead of small writes. The kernel must read an uncached block before it can write part of it. A log file
    /// is zero-filled long before its use and may have left the page cache, so small appends would otherwise wait for
    /// the disk at every block.
    /// </summary>
    private void CacheAhead(long offset)
    {
        long ahead = _cachedTo - offset;
        if (ahead is > AheadBytes / 2 and <= AheadBytes || Length - offset <= SmallWriteBytes)
            return;
        _cachedTo = offset + AheadBytes;
        _ = Libc.Advise(descriptor, offset, AheadBytes, Libc.WillNeed);
    }

    private unsafe nint WriteOnce(long offset, ReadOnlySpan<byte> data)
    {
        fixed (byte* bytes = data)
            return Libc.WriteAt(descriptor, bytes, data.Length, offset);
    }

    private unsafe nint ReadOnce(long offset, Span<byte> into)
    {
        fixed (byte* bytes = into)
            return Libc.ReadAt(descriptor, bytes, into.Length, offset);
    }

    private void Grow(long end)
    {
        long seen = Interlocked.Read(ref _length);
        while (end > seen)
        {
            long found = Interlocked.CompareExchange(ref _length, end, seen);
            if (found == seen)
                return;
            seen = found;
        }
    }

    private DiskFailedException Failure(string call, int error, long? offset) =>
        new($"{call} of {path}{(offset is null ? "" : $" at offset {offset}")} failed: {Libc.Describe(error)}");
}
