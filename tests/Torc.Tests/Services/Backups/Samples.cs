using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Uploads;

namespace Torc.Tests.Services.Backups;

/// <summary>Builds cluster maps, snapshots and folders for backup tests.</summary>
internal static class Samples
{
    internal const int Partitions = 8;

    internal static int[] AllPartitions => [.. Enumerable.Range(0, Partitions)];

    internal static BackupFolder FolderIn(TemporaryDirectory directory) =>
        new(
            new DirectoryDestination(Directory.CreateDirectory(directory.File("place")).FullName),
            BackupFolder.NameOf(7), TestContext.Current.CancellationToken);

    /// <summary>Creates a cluster map in which every node is a replica of every partition.</summary>
    internal static ClusterMap Map(
        int nodes, ConsistencyLevel write = ConsistencyLevel.Quorum, int dataCenters = 1) => Planner.Create(
        [.. Enumerable.Range(0, nodes).Select(id => new NodeInfo(
            (ushort)id, $"host:{id + 1}", "host", 1, 2, $"dc{id % dataCenters}", "", 1, (ulong)id + 100))],
        Partitions, nodes, [new KeyspaceSettings(0, ConsistencyLevel.Quorum, write)], out _);

    internal static NodeSnapshot Snapshot(ClusterMap map, int node, int[]? inSync = null) =>
        new(BackupFolder.NameOf(map.Nodes[node]), (ushort)node, 1, 4096, NodeLogs.Encode(map),
            [new ShardSnapshot(0, 0, inSync ?? AllPartitions, [])]);
}
