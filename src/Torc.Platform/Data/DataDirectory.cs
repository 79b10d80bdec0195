using Torc.Base;
using Torc.Core.Consensus;
using Torc.Platform.Disks;
using Torc.Platform.Encryption;
using Torc.Storage.Disk;
using Torc.Storage.Log;

namespace Torc.Platform.Data;

/// <summary>The settings that a data directory is created with or checked against.</summary>
/// <param name="FirstNodes">
/// The peer addresses of the nodes that create the cluster, sorted and comma-separated.
/// </param>
/// <param name="ShardCount">The number of shards for a new directory.</param>
/// <param name="SegmentBytes">The log segment size for a new directory.</param>
public sealed record DataDirectoryOptions(string FirstNodes, ushort ShardCount, long SegmentBytes);

/// <summary>
/// A node's data directory, locked by this process. It contains the node's identity, its consensus vote, disk space
/// reserved for those two files, and one subdirectory for each shard's log.
/// <see cref="Open"/> changes nothing but the lock file. <see cref="RecordStart"/> persists this run's incarnation
/// number, and must return before the node issues any timestamp.
/// </summary>
public sealed class DataDirectory : IDisposable
{
    /// <summary>Every log syncs its own file when the journal is full, so this bounds those syncs.</summary>
    private const int JournalBytes = 2 << 20;

    private readonly DirectoryLock _lock;
    private readonly LocalDisk _disk;
    private readonly SpaceReserve _reserve;
    private readonly List<LocalDisk> _shardDisks = [];
    private readonly Identity _found;

    private DataDirectory(string path, DirectoryLock directoryLock, LocalDisk disk, Identity found, bool isNew)
    {
        Path = path;
        _lock = directoryLock;
        _disk = disk;
        _reserve = new SpaceReserve(disk);
        _found = found;
        Identity = found;
        IsNew = isNew;
    }

    public string Path { get; }

    public Identity Identity { get; private set; }

    internal NodeEncryption Encryption { get; private set; } = new(KeyRing.Empty);

    /// <summary>
    /// Called before a log segment is removed (<see cref="IDisk.ReleaseForReuse"/>), for the shard disks that are opened after
    /// it is set. It receives the shard, the file's name on disk and its used bytes, and returns whether the file may
    /// be reused.
    /// </summary>
    internal Func<int, string, int, bool>? BeforeSegmentRemoval { get; set; }

    internal long FreeBytes => _disk.FreeBytes;

    /// <summary>True if the directory was empty, so that it has never held an acknowledged write.</summary>
    public bool IsNew { get; }

    /// <summary>
    /// Locks the directory and reads its identity. Throws <see cref="DataDirectoryException"/> when another process
    /// has it, when it belongs to another cluster (<see cref="ClusterMembershipCheck"/>) or format, or when it holds files that are not Torc's.
    /// </summary>
    public static DataDirectory Open(string path, DataDirectoryOptions options, SeededRandom random)
    {
        string full = System.IO.Path.GetFullPath(path);
        RefuseForeignFiles(full);
        LocalDisk disk = LocalDisk.OpenDirectory(full);
        DirectoryLock? directoryLock = null;
        try
        {
            directoryLock = DirectoryLock.TryTake(full, out int holder)
                ?? throw new DataDirectoryException(
                    $"{full} is in use by {(holder == 0 ? "another process" : $"process {holder}")}. Stop that node, or start this one with another --data.");
            Identity? identity = IdentityFile.Read(disk, full);
            if (identity is not null && ClusterMembershipCheck.FindProblem(full, identity, options.FirstNodes) is { } problem)
                throw new DataDirectoryException(problem);
            if (identity is { Map.IsEmpty: true })
                // The list may still change, because the cluster has not formed yet.
                identity = identity with { FirstNodes = options.FirstNodes };
            return new DataDirectory(full, directoryLock, disk, identity ?? CreateIdentity(options, random), identity is null);
        }
        catch
        {
            directoryLock?.Dispose();
            disk.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Sets the encryption keys, without changing any file. Call it before <see cref="RecordStart"/>. Throws
    /// <see cref="DataDirectoryException"/> if a file needs a key that is missing.
    /// </summary>
    internal void UseKeys(KeyRing keys)
    {
        Encryption = new NodeEncryption(keys);
        foreach (string path in Enumerable.Range(0, Identity.ShardCount).Select(LogPath).Where(Directory.Exists))
        {
            using LocalDisk disk = LocalDisk.OpenDirectory(path);
            Encryption.Check(disk, path);
        }

        string LogPath(int shard)
        {
            string newPath = System.IO.Path.Combine(Path, ShardSwitch.NewFolderOf(shard));
            return Identity.IsSwitchingShards && Directory.Exists(newPath) ? newPath : ShardPath(shard);
        }
    }

    /// <summary>Completes the logs from the last run's journal. Call it at every start, before they are read.</summary>
    internal void ReplayJournal()
    {
        SyncJournal.Replay(_disk, OpenLog);
        CloseShardDisks();

        LocalDisk? OpenLog(int shard)
        {
            if (!Directory.Exists(ShardPath(shard)))
                return null;
            _shardDisks.Add(LocalDisk.OpenDirectory(ShardPath(shard)));
            return _shardDisks[^1];
        }
    }

    /// <summary>Creates the journal through which shards share their syncs. Returns null if the disk is full.</summary>
    internal SyncJournal? TryCreateJournal(uint salt) => SyncJournal.TryCreate(_disk, JournalBytes, salt);

    /// <summary>Deletes the journal, which must exist. Every log must have synced its own files.</summary>
    internal void DeleteJournal() => SyncJournal.Delete(_disk);

    /// <summary>
    /// Completes or undoes an interrupted change of the shard count, and rewrites the logs if the count differs. Call
    /// it at every start, before <see cref="ShardDisk"/>.
    /// </summary>
    internal void ChangeShardCount(int count, ShardSwitch.Copier copy)
    {
        using var folders = new LogFolders(Path, _disk, Encryption);
        new ShardSwitch(folders, Replace).Run(Identity, count, copy);
    }

    /// <summary>Increments the start counter, and persists the new incarnation number.</summary>
    public void RecordStart(SeededRandom random)
    {
        Identity next = _found.WithNextStart((uint)random.Next()).WithEncryption(Encryption.IsInUse);

        // Write the vote file first, so that a directory with an identity always has a vote file too.
        if (IsNew || (next.HasVoteFile && !_found.HasVoteFile && ReadVote(isAlone: false) is null))
            SaveVote(VoteFile.None);
        Replace(next);
    }

    /// <summary>Makes a newer cluster map durable.</summary>
    public void SaveMap(ReadOnlySpan<byte> map) => Replace(Identity.WithMap(map));

    /// <summary>
    /// Reads this node's last promise or accepted proposal as a voter. Returns null if there is none.
    /// </summary>
    /// <param name="isAlone">
    /// Whether this node is the only voter in its map. A missing vote file is then tolerated, because no other node
    /// relies on its promises.
    /// </param>
    public AcceptorState? ReadVote(bool isAlone) => IsNew ? null : VoteFile.Read(_disk, Path, mayBeMissing: isAlone || !Identity.HasVoteFile);

    /// <summary>Makes a vote durable.</summary>
    public void SaveVote(AcceptorState vote)
    {
        if (_reserve.Write(VoteFile.FileName, VoteFile.Encode(vote)) != DiskOutcome.Done)
            throw new DataDirectoryException($"{Path} has no space to save the node's vote. Free some space.");
    }

    /// <summary>Whether the space that lets maps and votes be saved on a full disk is fully reserved.</summary>
    public bool HasReservedDiskSpace => _reserve.IsFullyReserved;

    /// <summary>Reserves space for maps and votes, as far as free space allows.</summary>
    public void ReserveDiskSpace() => _reserve.TryFill();

    /// <summary>
    /// Opens the disk for one shard's log, creating its folder if necessary. This object owns the disk.
    /// </summary>
    public IDisk ShardDisk(int shard)
    {
        Check.That(shard >= 0 && shard < Identity.ShardCount && !Identity.IsSwitchingShards);
        LocalDisk disk = LocalDisk.OpenDirectory(ShardPath(shard));
        if (BeforeSegmentRemoval is { } retiring)
            disk.Retiring = (name, usedBytes) => retiring(shard, name, usedBytes);
        _shardDisks.Add(disk);
        return Encryption.Wrap(disk, ShardPath(shard));
    }

    public void Dispose()
    {
        CloseShardDisks();
        _reserve.Dispose();
        _disk.Dispose();
        _lock.Dispose();
    }

    internal string ShardPath(int shard) => System.IO.Path.Combine(Path, ShardSwitch.FolderOf(shard));

    internal static Identity CreateIdentity(DataDirectoryOptions options, SeededRandom random)
    {
        uint birth = (uint)random.Next(); // the directory's ID, by which the cluster detects a wiped node
        return new Identity
        {
            Birth = birth,
            IncarnationSeed = birth,
            StartCounter = 0,
            ShardCount = options.ShardCount,
            SegmentBytes = options.SegmentBytes,
            FirstNodes = options.FirstNodes,
            Map = ReadOnlyMemory<byte>.Empty,
        };
    }

    /// <summary>
    /// Requires a directory without an identity file to be empty, so that a mistyped --data never mixes Torc's files
    /// with others.
    /// </summary>
    private static void RefuseForeignFiles(string path)
    {
        if (!Directory.Exists(path))
        {
            if (File.Exists(path))
                throw new DataDirectoryException($"{path} is a file. Set --data to a directory.");
            return;
        }
        try
        {
            bool identified = File.Exists(System.IO.Path.Combine(path, IdentityFile.FileName));
            string? foreign = identified ? null : Directory.EnumerateFileSystemEntries(path)
                .Select(System.IO.Path.GetFileName)
                .Where(static name => name is not (DirectoryLock.FileName or IdentityFile.TemporaryName or VoteFile.FileName or VoteFile.TemporaryName
                    or SpaceReserve.FileName or "lost+found"))
                .Order(StringComparer.Ordinal)
                .FirstOrDefault();
            if (foreign is not null && FindRedisData(path) is { } redisData)
                throw new DataDirectoryException(
                    $"{path} contains Redis data, which Torc does not load at startup. Nothing was changed. Start the "
                        + $"node with an empty or new --data directory, then run 'torc import {redisData}'.");
            if (foreign is not null)
                throw new DataDirectoryException(
                    $"{path} is not a Torc data directory: it contains '{foreign}' but no {IdentityFile.FileName}. "
                        + "Nothing was changed. Set --data to an empty or new directory.");
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new DataDirectoryException(
                $"{path} cannot be read: {error.Message} Check its owner and permissions, or use another --data "
                + "directory.");
        }
    }

    /// <summary>
    /// Returns the path of Redis data in a directory, or null. Like Redis, it prefers append-only files, because they
    /// are newer than a snapshot.
    /// </summary>
    internal static string? FindRedisData(string path)
    {
        string[] patterns = ["appendonlydir", "*.aof", "dump.rdb", "*.rdb"];
        return patterns
            .SelectMany(pattern => Directory.EnumerateFileSystemEntries(path, pattern).Order(StringComparer.Ordinal))
            .FirstOrDefault();
    }

    private void CloseShardDisks()
    {
        foreach (LocalDisk disk in _shardDisks)
            disk.Dispose();
        _shardDisks.Clear();
    }

    private void Replace(Identity identity)
    {
        if (_reserve.Write(IdentityFile.FileName, IdentityFile.Encode(identity)) != DiskOutcome.Done)
            throw new DataDirectoryException(
                $"{Path} has no space to save the node's identity. Free some space and start the node again.");
        Identity = identity;
    }
}
