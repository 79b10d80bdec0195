using Torc.Core.Replication;

namespace Torc.Core.Maps;

/// <summary>The default consistency levels of a keyspace, of which a connection may ask for others, and how it treats replicas that are down.</summary>
/// <param name="Id">0 to 15.</param>
/// <param name="Read">Default level of reads.</param>
/// <param name="Write">Default level of writes.</param>
/// <param name="Sloppy">A hint that a fallback keeps for a replica that is down counts towards the level of a plain write.</param>
/// <param name="Policy">What becomes of writes that meet.</param>
public sealed record KeyspaceSettings(byte Id, ConsistencyLevel Read, ConsistencyLevel Write, bool Sloppy = true, KeyspacePolicy Policy = KeyspacePolicy.Lww)
{
    /// <summary>Users' keyspaces are 0 to 15.</summary>
    public const int UserKeyspacesMax = 16;

    /// <summary>
    /// Holds the outboxes of change feeds. Its rows are replicated, repaired and committed like those of a database,
    /// but clients cannot select it, and it has no settings, flushes, eviction or notifications.
    /// </summary>
    public const byte OutboxId = UserKeyspacesMax;

    /// <summary>The keyspaces below this number hold ordinary rows: the databases, and the outboxes.</summary>
    public const int DataKeyspacesMax = OutboxId + 1;

    /// <summary>Records of this node only: the parts of values that no single record holds.</summary>
    public const byte PartsId = 252;

    /// <summary>Holds the nodes of paged values, in the partition of their key.</summary>
    public const byte NodesId = 251;

    /// <summary>Rows of this node only: writes that it keeps for replicas that are down.</summary>
    public const byte HintsId = 253;

    /// <summary>Replicated rows of the cluster itself: per partition the floor of a FLUSHDB for each keyspace.</summary>
    public const byte SystemId = 254;

    /// <summary>Rows of this node only, never replicated: which partitions are incomplete.</summary>
    public const byte LocalId = 255;

    /// <summary>The epoch of the map that fenced the database for a change of its policy; 0 if none has.</summary>
    public ulong FenceEpoch { get; init; }

    /// <summary>The default for connections. Any other order than bulk needs cluster level 8.</summary>
    public PipelineOrder PipelineOrder { get; init; }

    /// <summary>Changes the policy. Active-active comes with local default levels, which end with it.</summary>
    public KeyspaceSettings WithPolicy(KeyspacePolicy policy)
    {
        bool isLocal = policy == KeyspacePolicy.ActiveActive;
        if (isLocal == (Policy == KeyspacePolicy.ActiveActive))
            return this with { Policy = policy };
        ConsistencyLevel level = isLocal ? ConsistencyLevel.LocalQuorum : ConsistencyLevel.Quorum;
        return this with { Policy = policy, Read = level, Write = level };
    }

    /// <summary>The defaults for connections, as TORC.CLUSTER KEYSPACE takes them. It omits the order bulk.</summary>
    public string DescribeDefaults() => $"READ {Levels.NameOf(Read)} WRITE {Levels.NameOf(Write)}"
        + (PipelineOrder == PipelineOrder.Bulk ? "" : $" PIPELINE-ORDER {PipelineOrders.NameOf(PipelineOrder)}");
}
