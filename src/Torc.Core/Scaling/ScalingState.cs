using System.Collections.Immutable;
using Torc.Core.Maps;

namespace Torc.Core.Scaling;

/// <summary>What the controller is in the middle of. Persisted and sent: the numbers are frozen.</summary>
public enum ScalingTask : byte
{
    None = 0,

    /// <summary>The provisioner is asked for <see cref="ScalingState.Wanted"/> nodes.</summary>
    Ordering = 1,

    /// <summary>It has started nodes at <see cref="ScalingState.Addresses"/>, which have yet to ask to be let in.</summary>
    Awaiting = 2,

    /// <summary>Some of them join; the others are still in <see cref="ScalingState.Addresses"/>.</summary>
    Joining = 3,

    Weighing = 4,

    /// <summary>The members at <see cref="ScalingState.Addresses"/> leave.</summary>
    Draining = 5,

    /// <summary>The provisioner is asked to end the nodes at <see cref="ScalingState.Addresses"/>, which have left.</summary>
    GivingBack = 6,

    /// <summary>The same for nodes that never joined. Only the provisioner has told their addresses, and a member may know itself by another.</summary>
    Withdrawing = 7,

    /// <summary>Needs <see cref="ClusterLevel.Rebalancing"/>.</summary>
    Rebalancing = 8,
}

/// <summary>Something that the controller or the operator did, in words.</summary>
public sealed record ScalingNote(long WallMs, string Text);

/// <summary>The weight that a node had before the controller first changed it; <see cref="Kept"/> for one that the operator set, which stays.</summary>
public sealed record FirstWeight(ushort Node, int Weight)
{
    public const int Kept = 0;
}

/// <summary>
/// All that a controller has to know of those before it. It is a part of the cluster map, so the voters decide each step of it, and a change of the cluster
/// comes in one map with the note that the controller made it.
/// </summary>
public sealed record ScalingState
{
    public const int NotesMax = 12;
    public const int NoteLengthMax = 500;

    public static ScalingState Unused { get; } = new();

    public ScalingPolicy Policy { get; init; } = new();

    public ushort Controller { get; init; } = NodeInfo.NoId;

    public ScalingTask Task { get; init; }

    /// <summary>Orders that the provisioner has filled: so one that is repeated has the same number.</summary>
    public uint Orders { get; init; }

    /// <summary>Calls of the provisioner that the voters have allowed. Each is made once, by the process that proposed it.</summary>
    public uint Calls { get; init; }

    /// <summary>Those of them for the present task.</summary>
    public int Attempts { get; init; }

    /// <summary>Nodes of the order that is not filled. It outlasts giving up: the provisioner may have started them.</summary>
    public int Wanted { get; init; }

    /// <summary>Members from this id on came after the last order was first made.</summary>
    public ushort FirstIdOfOrder { get; init; }

    /// <summary>Peer addresses; see <see cref="ScalingTask"/>.</summary>
    public ImmutableArray<string> Addresses { get; init; } = [];

    /// <summary>Members that the controller added, oldest first. It drains no others.</summary>
    public ImmutableArray<ushort> Added { get; init; } = [];

    public ImmutableArray<FirstWeight> Weights { get; init; } = [];

    /// <summary>How busy the nodes were when the goal for p99 last asked for more, and how many they were; 0 when it has not. So few do again only for less load.</summary>
    public int StrainedPercent { get; init; }

    public int StrainedNodes { get; init; }

    /// <summary>Oldest first.</summary>
    public ImmutableArray<ScalingNote> Notes { get; init; } = [];

    /// <summary>Whether the task is a topology change, so that a change in progress is not the operator's.</summary>
    internal bool OwnsChange =>
        Task is ScalingTask.Joining or ScalingTask.Weighing or ScalingTask.Draining or ScalingTask.Rebalancing;

    /// <summary>What cannot be read counts as never used.</summary>
    public static ScalingState Of(ClusterMap? map) => map is { Scaling.IsEmpty: false } ? ScalingStateCodec.Read(map.Scaling.Span) ?? Unused : Unused;

    public ScalingState Noting(long wallMs, string text) =>
        this with { Notes = [.. Notes.TakeLast(NotesMax - 1), new ScalingNote(wallMs, text[..Math.Min(text.Length, NoteLengthMax)])] };

    internal ScalingState Idle() => this with { Task = ScalingTask.None, Attempts = 0, Addresses = [] };
}
