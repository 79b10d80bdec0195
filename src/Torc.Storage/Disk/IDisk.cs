namespace Torc.Storage.Disk;

/// <summary>The result of a disk operation, including the failures that callers are expected to handle.</summary>
public enum DiskOutcome
{
    Done,

    /// <summary>No space (or quota) left; nothing that was durable before is harmed.</summary>
    Full,

    /// <summary>The bytes could not be read (EIO, or beyond the end of the file).</summary>
    ReadFailed,
}

/// <summary>
/// A sync or write failed for a reason other than a full disk, or recovery could not read data that it needs. The state
/// of the disk is unknown, so the node stops. A failed sync is never retried, because the kernel drops the dirty pages
/// that it could not write.
/// </summary>
public class DiskFailedException : Exception
{
    public DiskFailedException(string message)
        : base(message)
    {
    }

    public DiskFailedException(string message, Exception inner)
        : base(message, inner)
    {
    }
}

/// <summary>A file of a directory: its name (no path) and its length in bytes.</summary>
public readonly record struct DiskFileInfo(string Name, long Length);

/// <summary>
/// The storage engine's view of one directory. LocalDisk implements it with files, and the simulator in memory with
/// fault injection. Names are plain file names. Calls block, so except during recovery the engine makes them outside
/// the shard's lock. Writes are not durable until <see cref="IDiskFile.Sync"/>, and creations, renames and deletions
/// not until <see cref="SyncDirectory"/>. Any failure other than a documented outcome throws
/// <see cref="DiskFailedException"/>.
/// </summary>
public interface IDisk
{
    /// <summary>The files of the directory, ordered by name (ordinal).</summary>
    IReadOnlyList<DiskFileInfo> List();

    /// <summary>Opens an existing file for reading and writing.</summary>
    IDiskFile Open(string name);

    /// <summary>
    /// Creates a file and writes <paramref name="length"/> zero bytes, so that the space is really allocated. It never
    /// replaces an existing file.
    /// </summary>
    DiskOutcome Create(string name, long length, out IDiskFile? file);

    /// <summary>
    /// Like <see cref="Create"/>, but may reserve the space without writing the zeros. That makes creation much cheaper
    /// and the first syncs more expensive, so it suits files that are rarely synced.
    /// </summary>
    DiskOutcome Allocate(string name, long length, out IDiskFile? file) => Create(name, length, out file);

    void Rename(string from, string to);

    void Delete(string name);

    /// <summary>
    /// Called before a segment is removed. Returns false if its file is still needed under another name (for example by
    /// a backup), in which case the store must delete it instead of reusing it.
    /// </summary>
    /// <param name="usedBytes">The end offset of the segment's last record.</param>
    bool ReleaseForReuse(string name, int usedBytes) => true;

    /// <summary>Makes creations, renames and deletions so far durable.</summary>
    void SyncDirectory();

    /// <summary>Bytes that can still be written before <see cref="DiskOutcome.Full"/>.</summary>
    long FreeBytes { get; }
}

/// <summary>An open file of an <see cref="IDisk"/>.</summary>
public interface IDiskFile : IDisposable
{
    long Length { get; }

    /// <summary>
    /// Whether a new file would be stored differently, for example with another encryption key. The store compacts such
    /// a segment regardless of how much of it is live.
    /// </summary>
    bool IsOutdated => false;

    /// <summary>
    /// Writes at an offset, growing the file if needed. If the disk is full, the write may be partial.
    /// </summary>
    DiskOutcome Write(long offset, ReadOnlySpan<byte> data);

    /// <summary>Turns bytes into those that <see cref="Write"/> stores for them at an offset.</summary>
    void Encode(long offset, Span<byte> data)
    {
    }

    /// <summary>Fills the entire span, or returns <see cref="DiskOutcome.ReadFailed"/>.</summary>
    DiskOutcome Read(long offset, Span<byte> into);

    /// <summary>
    /// Fills the entire span from the page cache. Returns false if the data is not fully cached or the OS does not
    /// support such reads. A miss may start readahead, which can block if the disk's queue is full.
    /// </summary>
    bool TryReadCached(long offset, Span<byte> into) => false;

    /// <summary>Makes all writes to this file durable.</summary>
    void Sync();

    /// <summary>
    /// Discards the system's cached copy of a synced range, so that the next read shows what the disk holds. Returns
    /// false if the file has no such cache.
    /// </summary>
    bool TryDropCache(long offset, long byteCount) => false;

    /// <summary>Shortens or lengthens (with zeros) the file.</summary>
    DiskOutcome SetLength(long length);
}
