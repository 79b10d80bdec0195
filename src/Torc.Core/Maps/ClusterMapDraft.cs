using System.Diagnostics.CodeAnalysis;
using Torc.Core.Feeds;

namespace Torc.Core.Maps;

/// <summary>A mutable builder for a <see cref="ClusterMap"/>, which is validated when the map is created.</summary>
internal sealed class ClusterMapDraft
{
    public required byte Level { get; set; } // the feature version that all members support

    public required ulong ClusterId { get; set; }

    public required ulong Epoch { get; set; }

    public required ReplicationFactor WantedReplicas { get; set; }

    public bool SkipsAbsentNodes { get; set; }

    public required NodeInfo[] Nodes { get; set; }

    public required RemovedNode[] Removed { get; set; }

    public required ushort[] Voters { get; set; }

    public required KeyspaceSettings[] Keyspaces { get; set; } // the settings of each database

    /// <summary>The number under which each database's rows are stored, which SWAPDB changes.</summary>
    public DatabaseMapping StorageIds { get; set; } = DatabaseMapping.Identity;

    public ReadOnlyMemory<byte> Users { get; set; }

    public ReadOnlyMemory<byte> Indexes { get; set; }

    public ReadOnlyMemory<byte> Scaling { get; set; } // the autoscaler's encoded policy and state

    public FailoverHistory Failovers { get; set; } = FailoverHistory.None;

    public FeedTable Feeds { get; set; } = FeedTable.None;

    /// <summary>The node IDs of each partition's replicas.</summary>
    public required ushort[][] Replicas { get; init; }

    /// <summary>The planned or pending move of each partition, or null.</summary>
    public required ReplicaMove?[] Moves { get; init; }

    public required ulong[] PartitionEpochs { get; init; }

    /// <summary>Returns a copy of a map with the next epoch.</summary>
    public static ClusterMapDraft SuccessorOf(ClusterMap map)
    {
        var draft = new ClusterMapDraft
        {
            Level = map.Level,
            ClusterId = map.ClusterId,
            Epoch = map.Epoch + 1,
            WantedReplicas = map.WantedReplicas,
            SkipsAbsentNodes = map.SkipsAbsentNodes,
            Nodes = [.. map.Nodes],
            Removed = [.. map.Removed],
            Voters = [.. map.Voters],
            Keyspaces = [.. map.Keyspaces],
            StorageIds = map.StorageIds,
            Users = map.Users,
            Indexes = map.Indexes,
            Scaling = map.Scaling,
            Failovers = map.Failovers,
            Feeds = map.Feeds,
            Replicas = new ushort[map.PartitionCount][],
            Moves = new ReplicaMove?[map.PartitionCount],
            PartitionEpochs = new ulong[map.PartitionCount],
        };
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            draft.Replicas[partition] = map.ReplicasOf(partition).ToArray();
            draft.Moves[partition] = map.MoveOf(partition);
            draft.PartitionEpochs[partition] = map.EpochOf(partition);
        }
        return draft;
    }

    /// <summary>Creates the map. Throws if the draft is invalid, which is a bug in the caller.</summary>
    public ClusterMap ToMap()
    {
        string? fault = ClusterMapRules.FindFault(this);
        return fault is null ? new ClusterMap(this) : throw new InvariantException($"Invalid cluster map: {fault}");
    }

    /// <summary>Creates a map from untrusted input. Returns false if the draft is invalid.</summary>
    public bool TryToMap([NotNullWhen(true)] out ClusterMap? map)
    {
        map = ClusterMapRules.FindFault(this) is null ? new ClusterMap(this) : null;
        return map is not null;
    }
}
