using System.Collections.Immutable;
using Torc.Core.Maps;

namespace Torc.Core.Scaling;

/// <summary>
/// The autoscaler's task in progress. The values are persisted and sent to peers, so they must not change.
/// </summary>
public enum ScalingTask : byte
{
    None = 0,

    /// <summary>The provisioner is asked for <see cref="ScalingState.OrderedNodes"/> nodes.</summary>
    Ordering = 1,

    /// <summary>
    /// The provisioner has started nodes at <see cref="ScalingState.Addresses"/>, which have not asked to join yet.
    /// </summary>
    AwaitingNodes = 2,

    /// <summary>
    /// Some of the started nodes are joining. The others remain in <see cref="ScalingState.Addresses"/>.
    /// </summary>
    Joining = 3,

    /// <summary>Placement weight, and with it partitions, is moving from one node to another.</summary>
    MovingWeight = 4,

    /// <summary>The members at <see cref="ScalingState.Addresses"/> are leaving.</summary>
    Draining = 5,

    /// <summary>
    /// The provisioner is asked to terminate the nodes at <see cref="ScalingState.Addresses"/>, which have left.
    /// </summary>
    Releasing = 6,

    /// <summary>
    /// Like <see cref="Releasing"/>, but for nodes that never joined. Their addresses come only from the provisioner,
    /// so such a node could be a member that advertises a different address.
    /// </summary>
    ReleasingUnjoined = 7,

    /// <summary>A rebalance is moving partitions. This requires <see cref="ClusterLevel.Rebalancing"/>.</summary>
    Rebalancing = 8,
}

/// <summary>A history entry that describes an action of the autoscaler or the operator.</summary>
public sealed record ScalingNote(long WallMs, string Text);

/// <summary>
/// The weight that a node had before the autoscaler first changed it, or <see cref="Pinned"/> if the operator set the
/// weight and the autoscaler must not change it.
/// </summary>
public sealed record OriginalWeight(ushort Node, int Weight)
{
    public const int Pinned = 0;
}

/// <summary>
/// The state that an autoscaling controller needs in order to take over from its predecessor. It is part of the cluster
/// map, so the voters commit every step, and a topology change is committed atomically with the record that the
/// autoscaler started it.
/// </summary>
public sealed record ScalingState
{
    public const int NotesMax = 12;
    public const int NoteLengthMax = 500;

    public static ScalingState Unused { get; } = new();

    public ScalingPolicy Policy { get; init; } = new();

    public ushort Controller { get; init; } = NodeInfo.NoId; // the member that runs the autoscaler

    public ScalingTask Task { get; init; }

    /// <summary>
    /// The number of closed orders for new nodes. The next order's ID is derived from it, so a retried order keeps its
    /// ID.
    /// </summary>
    public uint ClosedOrders { get; init; }

    /// <summary>
    /// The number of provisioner calls that the voters have authorized. Each call is made once, by the process that
    /// proposed it.
    /// </summary>
    public uint AuthorizedCalls { get; init; }

    /// <summary>The number of provisioner calls for the current task.</summary>
    public int Attempts { get; init; }

    /// <summary>
    /// The number of nodes in the open order. It is kept when the autoscaler gives up, because the provisioner may have
    /// started the nodes anyway.
    /// </summary>
    public int OrderedNodes { get; init; }

    /// <summary>Members with this node ID or a higher one joined after the latest order was first placed.</summary>
    public ushort FirstNodeIdAfterOrder { get; init; }

    /// <summary>Peer addresses; see <see cref="ScalingTask"/>.</summary>
    public ImmutableArray<string> Addresses { get; init; } = [];

    /// <summary>The members that the autoscaler added, oldest first. It drains only these members.</summary>
    public ImmutableArray<ushort> AddedNodes { get; init; } = [];

    public ImmutableArray<OriginalWeight> OriginalWeights { get; init; } = [];

    /// <summary>
    /// The mean CPU usage when nodes were last added to meet the p99 latency goal, or 0 if that has not happened.
    /// <see cref="NodesAtHighLatency"/> is the cluster size at that time. The cluster shrinks back to that size only under a
    /// lower load.
    /// </summary>
    public int CpuPercentAtHighLatency { get; init; }

    public int NodesAtHighLatency { get; init; }

    /// <summary>The recent history, oldest first.</summary>
    public ImmutableArray<ScalingNote> Notes { get; init; } = [];

    /// <summary>Whether the task is a topology change, so that a change in progress is not the operator's.</summary>
    internal bool IsChangingTopology =>
        Task is ScalingTask.Joining or ScalingTask.MovingWeight or ScalingTask.Draining or ScalingTask.Rebalancing;

    /// <summary>
    /// Decodes the state in a map. Returns <see cref="Unused"/> if the state is missing or malformed.
    /// </summary>
    public static ScalingState Of(ClusterMap? map) => map is { Scaling.IsEmpty: false } ? ScalingStateCodec.Read(map.Scaling.Span) ?? Unused : Unused;

    public ScalingState WithNote(long wallMs, string text) =>
        this with { Notes = [.. Notes.TakeLast(NotesMax - 1), new ScalingNote(wallMs, text[..Math.Min(text.Length, NoteLengthMax)])] };

    internal ScalingState WithoutTask() => this with { Task = ScalingTask.None, Attempts = 0, Addresses = [] };
}
