using Torc.Core.Maps;

namespace Torc.Core.Membership;

/// <summary>
/// The settings for forming a cluster, which must match on all its initial members (the first nodes).
/// </summary>
/// <param name="FirstNodes">
/// The peer addresses of the first nodes in ordinal order. A node's ID is its index. Empty for a node that joins an
/// existing cluster.
/// </param>
/// <param name="PartitionCount">A power of two, fixed for the cluster's life. Null selects the default.</param>
/// <param name="WantedReplicas">The replication factor, either cluster-wide or per data center.</param>
/// <param name="Keyspaces">The initial database settings, such as the default consistency levels.</param>
public sealed record FormationSettings(
    IReadOnlyList<string> FirstNodes, int? PartitionCount, ReplicationFactor WantedReplicas,
    IReadOnlyList<KeyspaceSettings> Keyspaces)
{
    public const int DefaultPartitions = 1_024;

    /// <summary>
    /// The default below <see cref="ClusterLevel.ManyPartitions"/>. It stands for an unset count in
    /// <see cref="Digest"/>, so that nodes of all versions accept each other when they run with default settings.
    /// </summary>
    public const int LegacyPartitions = 256;

    /// <summary>The settings that <see cref="Digest"/> covers, for error messages.</summary>
    public const string ComparedSettings = "first nodes, partitions (set it on all first nodes or on none), "
        + "replication factor, consistency levels or cluster name";

    /// <summary>The peer addresses through which this node joins or rediscovers its cluster.</summary>
    public IReadOnlyList<string> Seeds { get; init; } = [];

    /// <summary>
    /// For an existing member, the original first nodes of its cluster, even if the setting has changed since. A wiped
    /// first node must be started with this same list, because the list determines its ID.
    /// </summary>
    public IReadOnlyList<string>? OriginalFirstNodes { get; init; }

    /// <summary>An optional name that distinguishes clusters with the same addresses.</summary>
    public string Name { get; init; } = "";

    /// <summary>
    /// The highest <see cref="ClusterLevel"/> that this node allows. It may differ between nodes, and the first map
    /// gets the lowest value.
    /// </summary>
    public byte LevelMax { get; init; } = ClusterLevel.Newest;

    /// <summary>A cluster gets <see cref="DefaultPartitions"/> only if this holds for all its first nodes.</summary>
    public bool AllowsDefaultPartitions => PartitionCount is null && LevelMax >= ClusterLevel.ManyPartitions;

    /// <summary>The most partitions that a node without a map has to be prepared for.</summary>
    public int PartitionsMax => PartitionCount ?? (FirstNodes.Count == 1 ? DefaultPartitions : Slots.Count);

    /// <summary>Why a node with these settings cannot use the map's partitions, or null if it can.</summary>
    public string? FindPartitionProblem(ClusterMap map) =>
        map.PartitionCount == PartitionCount || (PartitionCount is null && map.PartitionCount <= PartitionsMax)
            ? null
            : $"the cluster has {map.PartitionCount} partitions and this node was started for {PartitionsMax}; "
                + PartitionRemedy(map);

    /// <summary>
    /// Advises how to fix the partition count. A first node's <see cref="Digest"/> must match that of the members, and
    /// an unset count hashes differently from an explicit default. So if they left the count unset, this node must too.
    /// </summary>
    private string PartitionRemedy(ClusterMap map) =>
        FirstNodes.Count > 0 && PartitionCount == LegacyPartitions && map.PartitionCount == DefaultPartitions
            ? "start it without the partitions setting"
            : $"start it with --partitions {map.PartitionCount}";

    /// <summary>
    /// Hashes the settings, so that nodes with different settings never form a cluster. Returns 0 if there are no first
    /// nodes.
    /// </summary>
    public ulong Digest()
    {
        IReadOnlyList<string> founders = OriginalFirstNodes ?? FirstNodes;
        if (founders.Count == 0)
            return 0;
        using var bytes = new ByteWriter();
        bytes.WriteUInt32((uint)founders.Count);
        foreach (string address in founders)
            bytes.WriteBlob(System.Text.Encoding.UTF8.GetBytes(address));
        bytes.WriteUInt32((uint)(PartitionCount ?? LegacyPartitions));
        bytes.WriteUInt32((uint)WantedReplicas.Total);
        if (WantedReplicas.IsByDataCenter)
            bytes.WriteBlob(System.Text.Encoding.UTF8.GetBytes(WantedReplicas.ToString()));
        foreach (KeyspaceSettings keyspace in Keyspaces)
            ClusterMapCodec.WriteKeyspace(bytes, keyspace);
        if (Name.Length > 0)
            bytes.WriteBlob(System.Text.Encoding.UTF8.GetBytes(Name));
        return Math.Max(StableHash.Hash64(bytes.Written), 1);
    }
}
