using Torc.Base;

namespace Torc.Simulator.Faults;

/// <summary>
/// A fault schedule for three nodes. Nodes 0 and 1 cannot reach each other, so each needs node 2, the bridge, for a
/// quorum. The bridge fails at regular intervals. Node 0 is cut off from it from just before each failure until well
/// after its restart, so node 1 always reaches the restarted bridge first.
/// </summary>
internal static class BridgeFaults
{
    private const int LateNode = 0;
    private const int EarlyNode = 1;
    private const int Bridge = 2;
    private const long DownMicros = 10_000;

    /// <summary>The time of the first fault, by which the cluster has formed and all replicas are in sync.</summary>
    private const long StartMicros = 1_000_000;

    public static IReadOnlyList<Fault> Plan(FaultOptions options, SeededRandom random, long durationMicros)
    {
        var faults = new List<Fault>();
        Add(FaultKind.CutBothWays, StartMicros, durationMicros, LateNode, EarlyNode);
        for (long at = StartMicros + options.IntervalMeanMicros; at < durationMicros; at += options.IntervalMeanMicros)
        {
            Add(FaultKind.CutOneWay, at, options.DurationMicrosMax, LateNode, Bridge);
            Add(options.Kinds[random.Below(options.Kinds.Count)], at + DownMicros, DownMicros, Bridge, LateNode);
        }
        return faults;

        void Add(FaultKind kind, long atMicros, long forMicros, int node, int other) =>
            faults.Add(new Fault(faults.Count, kind, atMicros, forMicros, node, other, random.Next()));
    }
}
