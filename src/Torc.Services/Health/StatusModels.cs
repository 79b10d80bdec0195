using System.Text.Json.Serialization;
using Torc.Platform.Tls;

namespace Torc.Services.Health;

/// <summary>
/// The status of one node, as returned by <c>GET /v1/node</c> and listed by <c>GET /v1/status</c>. The property names
/// and types are a public JSON API, so add new ones but never change existing ones.
/// </summary>
public sealed record NodeStatus
{
    public required int Id { get; init; }

    /// <summary>
    /// The node's state, such as starting, forming, up, down (not responding), or incomplete (up, but some replicas are
    /// still catching up).
    /// </summary>
    public required string State { get; init; }

    public required string PeerAddress { get; init; }

    public required string RespAddress { get; init; }

    public required string HttpAddress { get; init; }

    /// <summary>
    /// The address for cluster clients. Empty if the node has no cluster port, or has not connected to the answering
    /// node yet.
    /// </summary>
    public string ClusterAddress { get; init => field = value ?? ""; } = "";

    public required string DataCentre { get; init; }

    public required string Rack { get; init; }

    public required int Weight { get; init; }

    /// <summary>
    /// The process ID. This and the following properties are zero or empty if the node did not answer.
    /// </summary>
    public int ProcessId { get; init; }

    /// <summary>The version of the node's cluster map.</summary>
    public ulong Epoch { get; init; }

    /// <summary>Live keys of the node's replicas; the same key counts on each of its replicas.</summary>
    public long Keys { get; init; }

    /// <summary>The size of the live records.</summary>
    public long Bytes { get; init; }

    public long DiskBytes { get; init; }

    public int Partitions { get; init; }

    public int IncompletePartitions { get; init; }

    public int Clients { get; init; }

    public long UptimeSeconds { get; init; }

    public string Version { get; init; } = "";

    public string Durability { get; init; } = "";

    public string Storage { get; init; } = "";

    /// <summary>
    /// How far each other data center lags behind the writes that this node coordinated. Older versions report none.
    /// </summary>
    public IReadOnlyList<LagStatus> RemoteDataCentres { get; init => field = value ?? []; } = [];

    /// <summary>A one-line description of the node's problem, or empty.</summary>
    public string Problem { get; init; } = "";

    /// <summary>
    /// One line for each issue that needs attention but does not stop the node, such as an unprotected port or an
    /// expiring certificate.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; init => field = value ?? []; } = [];

    /// <summary>The TLS status, or null if no port uses TLS.</summary>
    public TlsStatus? Tls { get; init; }

    /// <summary>Load and resource usage. Null if the node is not serving yet, or runs an older version.</summary>
    public NodeVitals? Vitals { get; init; }
}

/// <summary>
/// The replication lag of a data center: the age of the oldest write that one of its replicas has not acknowledged, and
/// the size of the hints stored for it.
/// </summary>
public sealed record LagStatus(string DataCentre, double BehindSeconds, long HintBytes);

/// <summary>The cluster as one node sees it: <c>GET /v1/status</c>.</summary>
public sealed record ClusterStatus
{
    /// <summary>The cluster's identity in hexadecimal; empty until it is formed.</summary>
    public required string ClusterId { get; init; }

    public required ulong Epoch { get; init; }

    /// <summary>The id of the node that answered.</summary>
    public required int AnsweredBy { get; init; }

    public required int ReplicationFactor { get; init; }

    /// <summary>
    /// The replication factor as text: "3", or per data center as in "dc1:3,dc2:2". Older versions leave it empty.
    /// </summary>
    public string Copies { get; init => field = value ?? ""; } = "";

    public required int Partitions { get; init; }

    public required IReadOnlyList<NodeStatus> Nodes { get; init; }

    /// <summary>
    /// The answering node's summary of membership and availability. Null if it is not a member, or runs an older
    /// version.
    /// </summary>
    public ClusterSummary? Outlook { get; init; }

    /// <summary>The busy keys that are slow because they have no hash tag.</summary>
    public IReadOnlyList<UntaggedKeysStatus> UntaggedKeys { get; init => field = value ?? []; } = [];

    /// <summary>The overall health assessment. Older versions leave it null.</summary>
    public Verdict? Verdict { get; init; }
}

/// <summary>Busy keys that are used together but stored apart. Names are escaped as in redis-cli.</summary>
/// <param name="Prefix">Empty if the keys have no common prefix, or if there are no examples.</param>
/// <param name="Examples">A few of the keys, excluding those that the requesting user may not read.</param>
public sealed record UntaggedKeysStatus(int Database, string Prefix, IReadOnlyList<string> Examples);

/// <summary>One partition and the nodes that hold it, in order of preference.</summary>
public sealed record PartitionStatus(int Partition, int FirstSlot, int LastSlot, IReadOnlyList<int> Replicas)
{
    /// <summary>The replicas after the current topology change. Omitted if the partition is not moving.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<int>? Next { get; init; }
}

/// <summary>A node's share of the partitions.</summary>
/// <param name="Replicas">The number of partitions that the node stores.</param>
/// <param name="Firsts">The number of partitions for which the node is the first (preferred) replica.</param>
public sealed record ShareStatus(int Node, string RespAddress, string DataCentre, string Rack, int Weight, int Replicas, int Firsts);

/// <summary>The assignment of partitions to nodes: <c>GET /v1/ring</c>.</summary>
public sealed record RingStatus
{
    public required string ClusterId { get; init; }

    public required ulong Epoch { get; init; }

    public required int ReplicationFactor { get; init; }

    /// <summary>
    /// The replication factor as text: "3", or per data center as in "dc1:3,dc2:2". Older versions leave it empty.
    /// </summary>
    public string Copies { get; init => field = value ?? ""; } = "";

    public required IReadOnlyList<ShareStatus> Nodes { get; init; }

    public required IReadOnlyList<PartitionStatus> Partitions { get; init; }
}

/// <summary>The source-generated JSON serializers for the status types.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(NodeStatus))]
[JsonSerializable(typeof(ClusterStatus))]
[JsonSerializable(typeof(RingStatus))]
internal sealed partial class StatusJson : JsonSerializerContext;
