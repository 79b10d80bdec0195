using Torc.Core.Maps;

namespace Torc.Core.Membership;

/// <summary>What every first node must be told alike.</summary>
/// <param name="FirstNodes">Peer addresses of the first nodes in ascending ordinal order: a node's id is its index. None: the node makes no cluster, it joins one.</param>
/// <param name="PartitionCount">A power of two, fixed for the cluster's life. Null selects the default.</param>
/// <param name="Copies">Wanted of each key, in all or in each data centre.</param>
/// <param name="Keyspaces">Default consistency levels.</param>
public sealed record FormationSettings(
    IReadOnlyList<string> FirstNodes, int? PartitionCount, ReplicationFactor Copies,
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

    /// <summary>Peer addresses of members of the cluster that a node is to join, or to find again.</summary>
    public IReadOnlyList<string> Seeds { get; init; } = [];

    /// <summary>
    /// Of a member: the first nodes that made its cluster, whatever it was told since. A first node that lost its data has to name the same ones: they give it its id.
    /// </summary>
    public IReadOnlyList<string>? Founders { get; init; }

    /// <summary>Tells clusters apart that were given the same addresses. Empty: none.</summary>
    public string Name { get; init; } = "";

    /// <summary>The highest <see cref="ClusterLevel"/> that the node agrees to; need not be the same on each: the lowest one is that of the first map.</summary>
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
    /// A first node's <see cref="Digest"/> must match that of the members. If they use the default count, it would not
    /// match with that count set explicitly.
    /// </summary>
    private string PartitionRemedy(ClusterMap map) =>
        FirstNodes.Count > 0 && PartitionCount == LegacyPartitions && map.PartitionCount == DefaultPartitions
            ? "start it without the partitions setting"
            : $"start it with --partitions {map.PartitionCount}";

    /// <summary>Equal for equal settings: nodes that were told differently never form a cluster. 0 of a node that makes none.</summary>
    public ulong Digest()
    {
        IReadOnlyList<string> founders = Founders ?? FirstNodes;
        if (founders.Count == 0)
            return 0;
        using var bytes = new ByteWriter();
        bytes.WriteUInt32((uint)founders.Count);
        foreach (string address in founders)
            bytes.WriteBlob(System.Text.Encoding.UTF8.GetBytes(address));
        bytes.WriteUInt32((uint)(PartitionCount ?? LegacyPartitions));
        bytes.WriteUInt32((uint)Copies.Total);
        if (Copies.IsByDataCentre)
            bytes.WriteBlob(System.Text.Encoding.UTF8.GetBytes(Copies.ToString()));
        foreach (KeyspaceSettings keyspace in Keyspaces)
            ClusterMapCodec.WriteKeyspace(bytes, keyspace);
        if (Name.Length > 0)
            bytes.WriteBlob(System.Text.Encoding.UTF8.GetBytes(Name));
        return Math.Max(StableHash.Hash64(bytes.Written), 1);
    }
}
