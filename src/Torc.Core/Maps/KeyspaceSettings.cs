using Torc.Core.Replication;

namespace Torc.Core.Maps;

/// <summary>The settings of a database. A connection may override the default consistency levels.</summary>
/// <param name="Id">The database number, from 0 to 15.</param>
/// <param name="Read">The default consistency level of reads.</param>
/// <param name="Write">The default consistency level of writes.</param>
/// <param name="Sloppy">
/// Whether hints count toward the consistency level of a plain write when too few replicas are up (sloppy quorum).
/// </param>
/// <param name="Policy">The conflict policy for concurrent writes.</param>
public sealed record KeyspaceSettings(byte Id, ConsistencyLevel Read, ConsistencyLevel Write, bool Sloppy = true, KeyspacePolicy Policy = KeyspacePolicy.Lww)
{
    /// <summary>
    /// A keyspace is a storage namespace. Keyspaces 0 to 15 are the databases, and the rest are internal.
    /// </summary>
    public const int UserKeyspacesMax = 16;

    /// <summary>
    /// Holds the outboxes, which queue each key's changes for a change feed. Its rows are replicated, repaired and
    /// committed like those of a database, but clients cannot select it, and it has no settings, flushes, eviction or
    /// notifications.
    /// </summary>
    public const byte OutboxId = UserKeyspacesMax;

    /// <summary>The keyspaces below this number hold ordinary rows: the databases, and the outboxes.</summary>
    public const int DataKeyspacesMax = OutboxId + 1;

    /// <summary>Holds the chunks of values that are too large for one log record. It is local to this node.</summary>
    public const byte ChunksId = 252;

    /// <summary>Holds the tree nodes of paged values, in the partition of their key.</summary>
    public const byte TreeNodesId = 251;

    /// <summary>Holds the lost writes of active-active databases. It is local to this node.</summary>
    public const byte ConflictsId = 250;

    /// <summary>Says which key owns the chunks of a renamed value. It is local to this node.</summary>
    public const byte ChunkOwnersId = 249;

    /// <summary>Holds the hints that this node keeps for replicas that are down. It is local to this node.</summary>
    public const byte HintsId = 253;

    /// <summary>Holds replicated system rows, such as each partition's FLUSHDB watermark for each database.</summary>
    public const byte SystemId = 254;

    /// <summary>Holds unreplicated node state, such as which partitions are catching up.</summary>
    public const byte LocalId = 255;

    /// <summary>The epoch of the map that fenced the database for a change of its policy; 0 if none has.</summary>
    public ulong FenceEpoch { get; init; }

    /// <summary>
    /// How strictly a connection's pipelined commands are ordered by default. Any value other than Bulk needs
    /// <see cref="ClusterLevel.PipelineOrders"/>.
    /// </summary>
    public PipelineOrder PipelineOrder { get; init; }

    /// <summary>
    /// Whether sloppy quorums have been turned off after the cluster was created. Earlier writes may then still exist
    /// only on one replica and in hints. It needs <see cref="ClusterLevel.SloppyQuorumChanges"/>.
    /// </summary>
    public bool WasSloppy { get; init; }

    /// <summary>Any value other than Off needs <see cref="ClusterLevel.LocalReads"/>.</summary>
    public LocalReadsState LocalReads { get; init; }

    /// <summary>Whether a hint may ever have counted toward a write of the database.</summary>
    public bool MayHaveSloppyWrites => Sloppy || WasSloppy;

    /// <summary>
    /// Changes the policy. Switching to active-active sets the default levels to LOCAL_QUORUM, and switching away
    /// resets them to QUORUM.
    /// </summary>
    public KeyspaceSettings WithPolicy(KeyspacePolicy policy)
    {
        bool isLocal = policy == KeyspacePolicy.ActiveActive;
        if (isLocal == (Policy == KeyspacePolicy.ActiveActive))
            return this with { Policy = policy };
        ConsistencyLevel level = isLocal ? ConsistencyLevel.LocalQuorum : ConsistencyLevel.Quorum;
        return this with { Policy = policy, Read = level, Write = level };
    }

    /// <summary>
    /// The defaults for connections, in the syntax of TORC.CLUSTER KEYSPACE. The default pipeline order is omitted.
    /// </summary>
    public string DescribeDefaults() => $"READ {Levels.NameOf(Read)} WRITE {Levels.NameOf(Write)}"
        + (PipelineOrder == PipelineOrder.Bulk ? "" : $" PIPELINE-ORDER {PipelineOrders.NameOf(PipelineOrder)}");
}
