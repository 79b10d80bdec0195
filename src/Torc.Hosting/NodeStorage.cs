using System.Security.Cryptography;
using Torc.Base;
using Torc.Core.Consensus;
using Torc.Core.Maps;
using Torc.Platform.Data;
using Torc.Platform.Disks;
using Torc.Platform.Encryption;
using Torc.Platform.Settings;
using Torc.Storage.Disk;
using Torc.Storage.Log;

namespace Torc.Hosting;

/// <summary>
/// Stores a node's identity, cluster map and votes in its data directory. The identity includes the node's
/// <i>birth</i>, a random ID chosen when the directory is created. With <c>storage = memory</c> nothing is stored, so
/// the node gets a new birth at every start, which shows the cluster that it has lost its data.
/// </summary>
internal sealed class NodeStorage : IDisposable
{
    private readonly SeededRandom _random = new(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
    private readonly DataDirectory? _directory;
    private readonly List<LocalDisk> _disks = [];
    private Identity _identity;

    private NodeStorage(SettingValues settings)
    {
        int shards = settings.Get(SettingTable.Shards) is > 0 and int given
            ? given
            : Math.Min(settings.EventLoops, SettingTable.ShardsMax);
        var options = new DataDirectoryOptions(settings.FirstNodes.ToString(), (ushort)shards, settings.Get(SettingTable.SegmentBytes));
        if (settings.Get(SettingTable.Storage) == StorageChoice.Log)
        {
            // Read the keys first, so that no directory is created if they are unavailable.
            KeyRing keys = KeySource.Read(settings);
            _directory = DataDirectory.Open(settings.Get(SettingTable.Data), options, _random);
            _directory.UseKeys(keys);
        }
        Encryption = _directory?.Encryption ?? new NodeEncryption(KeyRing.Empty);
        _identity = _directory?.Identity ?? DataDirectory.CreateIdentity(options, _random);
        Map = DecodeMap(_identity.Map.Span, _directory?.Path);
        Vote = _directory?.ReadVote(isAlone: Map is { Voters.Count: 1 });
        if (Map is null)
            settings.CheckListedInFirstNodes();
        NodeId = FindId(Map, Identity.Birth, settings, Name);
    }

    /// <summary>The directory's path for use in messages, or "memory" if there is none.</summary>
    internal string Name => _directory?.Path ?? "memory";

    /// <summary>The path of the data directory, or null if there is none.</summary>
    internal string? DataPath => _directory?.Path;

    internal DataDirectory? Directory => _directory;

    internal Identity Identity => _directory?.Identity ?? _identity;

    internal NodeEncryption Encryption { get; }

    /// <summary>The map of the last run, or null.</summary>
    internal ClusterMap? Map { get; }

    /// <summary>
    /// The node's ID, found by its birth in the saved cluster map. Without a map, it is the node's index in
    /// <c>--first-nodes</c>, or <see cref="NodeInfo.NoId"/> if the node has yet to join.
    /// </summary>
    internal ushort NodeId { get; }

    /// <summary>The last vote of an earlier run, or null.</summary>
    internal AcceptorState? Vote { get; }

    /// <summary>Whether no earlier run has stored anything here.</summary>
    internal bool IsNew => _directory?.IsNew ?? true;

    /// <summary>Locks and checks the directory; changes nothing in it.</summary>
    internal static NodeStorage Open(SettingValues settings)
    {
        LegacyDataPath.Check(settings);
        return new NodeStorage(settings);
    }

    /// <summary>Persists this run's incarnation number. Call it before the node issues any timestamp.</summary>
    internal void BeginStart()
    {
        if (_directory is null)
            _identity = _identity.WithNextStart((uint)_random.Next());
        else
            _directory.RecordStart(_random);
    }

    internal void SaveMap(ClusterMap map)
    {
        using var bytes = new ByteWriter();
        map.Encode(bytes);
        if (_directory is null)
            _identity = _identity.WithMap(bytes.Written);
        else
            _directory.SaveMap(bytes.Written);
    }

    /// <summary>
    /// Persists a consensus vote. An in-memory node need not, because it restarts with a new birth, which is not bound
    /// by earlier votes.
    /// </summary>
    internal void SaveVote(AcceptorState vote) => _directory?.SaveVote(vote);

    /// <summary>
    /// Whether disk space is reserved, so that maps and votes can be saved even when the disk is full.
    /// </summary>
    internal bool HasReservedDiskSpace => _directory?.HasReservedDiskSpace ?? true;

    /// <summary>Reserves disk space for maps and votes, as far as space is available.</summary>
    internal void ReserveDiskSpace() => _directory?.ReserveDiskSpace();

    /// <summary>Whether the saved map has at least this level, so that older versions refuse the directory.</summary>
    internal bool HasSavedLevel(byte level) => Identity.Map.Span is [var saved, ..] && saved >= level;

    /// <summary>Creates the journal for shared syncs. Returns null without a directory, or on a full disk.</summary>
    internal SyncJournal? TryCreateJournal() => _directory?.TryCreateJournal((uint)_random.Next());

    /// <summary>
    /// Returns the disk for one shard's log. An in-memory shard gets a placeholder, which it never uses.
    /// </summary>
    internal IDisk ShardDisk(int shard)
    {
        if (_directory is not null)
            return _directory.ShardDisk(shard);
        LocalDisk disk = LocalDisk.OpenDirectory(Path.GetTempPath());
        _disks.Add(disk);
        return disk;
    }

    public void Dispose()
    {
        foreach (LocalDisk disk in _disks)
            disk.Dispose();
        _directory?.Dispose();
    }

    private static ushort FindId(ClusterMap? map, ulong birth, SettingValues settings, string path)
    {
        if (map is null)
            return settings.FirstNodeIndex is >= 0 and int index ? (ushort)index : NodeInfo.NoId;
        if (map.Nodes.FirstOrDefault(node => node.Birth == birth) is { } listed)
            return listed.Id;
        if (map.Failovers.LostNodes.FirstOrDefault(node => node.Birth == birth) is { } lost)
            return lost.Id;
        foreach (RemovedNode removed in map.Removed)
        {
            if (removed.Birth == birth)
                return removed.Id;
        }
        // The map lists a wiped node under its old birth until the cluster readmits it.
        return map.Nodes.FirstOrDefault(node => node.PeerAddress == settings.PeerAddress.ToString())?.Id ?? throw new DataDirectoryException(
            $"{path}: this node lost its data and has not been readmitted to its cluster yet. The cluster recognizes "
                + $"it by its peer address, and no member has the address {settings.PeerAddress}. Nothing was changed. "
                + "Start the node once more with its previous address.");
    }

    private static ClusterMap? DecodeMap(ReadOnlySpan<byte> bytes, string? path)
    {
        if (bytes.IsEmpty)
            return null;
        if (bytes[0] > ClusterLevel.Newest)
            throw new DataDirectoryException(
                $"{path}: the data belongs to a cluster at level {bytes[0]}, but this version of Torc supports only "
                + $"levels up to {ClusterLevel.Newest}. Nothing was changed. Use a version at least as new as the one "
                + "that last ran here.");
        return ClusterMap.TryDecode(bytes, out ClusterMap? map)
            ? map
            : throw new DataDirectoryException(
                $"{path}: the cluster map cannot be read. Nothing was changed. Use the Torc version that created this "
                + "directory.");
    }
}
