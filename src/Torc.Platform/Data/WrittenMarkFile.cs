// Keeps the WrittenMark of each shard in shared memory, so that a node that does not sync every write can tell a killed
// process, which loses nothing, from a power loss. Shared memory outlives a process but not the machine, and updating
// it needs no system call. Comparing boot IDs would not be enough, because a volume can lose its cached writes while
// the machine keeps running.
//
//   incarnation u64 | for each shard: written offset i64
//
// The file is optional. Without it, the node catches up from its peers after an unclean end.

using System.Buffers.Binary;
using System.IO.MemoryMappedFiles;
using System.Text;
using Torc.Base;
using Torc.Platform.Disks;
using Torc.Storage;

namespace Torc.Platform.Data;

internal sealed class WrittenMarkFile : IDisposable
{
    private const string SharedMemory = "/dev/shm";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly string _path;
    private readonly MemoryMappedFile _mapping;
    private readonly MemoryMappedViewAccessor _view;

    private WrittenMarkFile(string path, FileStream file)
    {
        _path = path;
        _mapping = MemoryMappedFile.CreateFromFile(
            file, mapName: null, capacity: 0, MemoryMappedFileAccess.ReadWrite, HandleInheritability.None,
            leaveOpen: false);
        _view = _mapping.CreateViewAccessor();
    }

    /// <summary>
    /// The file of a data directory, or null if this system has no place for it that is only in memory. A systemd
    /// service uses its runtime directory, because RemoveIPC clears its shared memory.
    /// </summary>
    internal static string? PathFor(string directory)
    {
        string folder = Environment.GetEnvironmentVariable("RUNTIME_DIRECTORY") is { Length: > 0 } runtime
            ? runtime.Split(':')[0]
            : SharedMemory;
        return PortableMode.IsOn || !Directory.Exists(folder) || FileSystem.FormatOf(folder) != "tmpfs"
            ? null
            : Path.Combine(folder, $"torc-{StableHash.Hash64(Encoding.UTF8.GetBytes(directory)):x16}");
    }

    /// <summary>Returns the marks that an earlier run left, by shard, or none.</summary>
    internal static WrittenMark[] Read(string path, int shards)
    {
        byte[] bytes = new byte[OffsetOf(shards)];
        try
        {
            // Anyone can create files in shared memory. A node that is running has the file locked.
            if (!OperatingSystem.IsLinux() || new FileInfo(path) is not { Exists: true, UnixFileMode: OwnerOnly } found
                || found.Length != bytes.Length)
                return [];
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.None);
            file.ReadExactly(bytes);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return [];
        }
        ulong incarnation = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        return
        [
            .. Enumerable.Range(0, shards).Select(shard =>
                new WrittenMark(incarnation, BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(OffsetOf(shard))))),
        ];
    }

    /// <summary>Replaces the file with one whose marks prove nothing yet. Returns null if that fails.</summary>
    internal static WrittenMarkFile? TryCreate(string path, ulong incarnation, int shards)
    {
        if (!OperatingSystem.IsLinux())
            return null;
        byte[] bytes = new byte[OffsetOf(shards)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, incarnation);
        for (int shard = 0; shard < shards; shard++)
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(OffsetOf(shard)), long.MaxValue);
        FileStream? file = null;
        try
        {
            File.Delete(path);
            file = new FileStream(path, new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.ReadWrite,
                Share = FileShare.None,
                BufferSize = 0,
                UnixCreateMode = OwnerOnly,
            });
            file.Write(bytes); // allocates the memory, so that a later store cannot fail
            return new WrittenMarkFile(path, file);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            file?.Dispose();
            return null;
        }
    }

    /// <summary>Sets a shard's mark, with one aligned store. Shards may call it concurrently.</summary>
    internal void Set(int shard, long writtenOffset) => _view.Write(OffsetOf(shard), writtenOffset);

    /// <summary>Frees the memory. Call it when the logs have been closed cleanly.</summary>
    internal void Delete()
    {
        try
        {
            File.Delete(_path);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The next run replaces the file.
        }
    }

    public void Dispose()
    {
        _view.Dispose();
        _mapping.Dispose();
    }

    private static int OffsetOf(int shard) => sizeof(ulong) + (shard * sizeof(long));
}
