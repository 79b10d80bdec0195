using Torc.Base;

namespace Torc.Simulator.Faults;

public enum FaultKind
{
    /// <summary>The process is killed and started again later.</summary>
    Kill,

    /// <summary>The process shuts down gracefully, and is started again later.</summary>
    Stop,

    /// <summary>One machine loses power.</summary>
    PowerLoss,

    /// <summary>All machines lose power at once.</summary>
    PowerLossEverywhere,

    /// <summary>A machine comes back with empty disks.</summary>
    Wipe,

    /// <summary>A process freezes for a while, as in a SIGSTOP, a long GC pause or a VM migration.</summary>
    Pause,

    /// <summary>Traffic from one node to another is blocked, while the other direction still works.</summary>
    CutOneWay,
    CutBothWays,

    /// <summary>A node loses all its peers; clients still reach it.</summary>
    Isolate,

    /// <summary>A link repeatedly fails and recovers.</summary>
    Flap,
    SlowLink,

    /// <summary>Some of a node's connections break, and their in-flight data is lost.</summary>
    BreakConnections,
    ClockJump,
    DiskFull,
    SyncFailure,
    ReadFailure,

    /// <summary>Random bits on a disk are flipped.</summary>
    FlipBits,

    /// <summary>A machine's disks have extra latency.</summary>
    SlowDisk,
}

/// <summary>
/// A scheduled fault. It has its own <see cref="Seed"/>, so that it stays the same when other faults are dropped to
/// shrink a failing run.
/// </summary>
public sealed record Fault(int Number, FaultKind Kind, long AtMicros, long DurationMicros, int Node, int OtherNode, ulong Seed)
{
    public override string ToString() =>
        $"{Number}: {AtMicros / 1e6:F3} s {Kind} node {Node}, other {OtherNode}, for {DurationMicros / 1e6:F3} s";

    /// <summary>Generates the faults of a run, in chronological order.</summary>
    public static IReadOnlyList<Fault> Plan(FaultOptions options, SeededRandom random, int nodes, long durationMicros)
    {
        if (options.TargetsBridge)
            return BridgeFaults.Plan(options, random, durationMicros);
        var faults = new List<Fault>();
        for (long at = options.StartMicros; ;)
        {
            at += 1 + (long)random.Exponential(options.IntervalMeanMicros);
            if (at >= durationMicros || options.Kinds.Count == 0)
                return faults;
            int node = random.Below(nodes);
            FaultKind kind = options.Kinds[random.Below(options.Kinds.Count)];
            faults.Add(new Fault(
                faults.Count,
                kind,
                at,
                Math.Min(random.Between(10_000, options.DurationMicrosMax), kind == FaultKind.Kill ? options.KillMicrosMax : long.MaxValue),
                node,
                nodes == 1 ? node : (node + 1 + random.Below(nodes - 1)) % nodes,
                random.Next()));
        }
    }
}
