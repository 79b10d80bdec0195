using System.Globalization;

namespace Torc.Simulator.Capacity;

/// <summary>The highest rate at which a cluster met the latency bound, and what its nodes did at that rate.</summary>
/// <param name="CpuShares">The share of the time that each node's CPU was busy.</param>
/// <param name="SocketCalls">Socket reads and writes per request, on all nodes together.</param>
/// <param name="Messages">Messages between shards per request.</param>
/// <param name="WrongReads">Reads that missed an acknowledged write.</param>
public sealed record CapacityResult(
    CapacityPlan Plan, double PerSecond, IReadOnlyList<double> CpuShares, double SocketCalls, double Messages,
    IReadOnlyList<string> WrongReads)
{
    /// <summary><c>bench/comparison/nodes.py</c> reads these columns.</summary>
    public const string Heading = "seed  nodes  requests/s  ratio  cpu-mean  cpu-max  socket-calls  messages";

    /// <summary>One row below <see cref="Heading"/>, and a line for each wrong read.</summary>
    /// <param name="baseline">The result that the ratio refers to.</param>
    public string Report(CapacityResult baseline) => string.Create(
        CultureInfo.InvariantCulture,
        $"{Plan.Seed,4}  {Plan.Nodes,5}  {PerSecond,10:F0}  {PerSecond / baseline.PerSecond,5:F2}  "
            + $"{CpuShares.Average(),8:F2}  {CpuShares.Max(),7:F2}  {SocketCalls,12:F2}  {Messages,8:F2}\n")
        + string.Concat(WrongReads.Select(static read => $"FAILED: {read}\n"));
}
