using Torc.Base;
using Torc.Simulator.Faults;

namespace Torc.Simulator.Runs;

/// <summary>
/// Rolling upgrades in simulated runs. The initial nodes support only the cluster level of a release until their first
/// restart. They run the current code at that level; the system tests run the released builds.
/// </summary>
public static class Upgrades
{
    /// <summary>The newest cluster level of the last release.</summary>
    public const byte LastReleaseLevel = 9;

    private const double LastReleaseShare = 0.75;

    /// <summary>The share of a run in which the restarts begin. The rest runs at the new level.</summary>
    private const double RestartsFrom = 0.2, RestartsUntil = 0.7;

    private const long DownMicrosMin = 10_000, DownMicrosMax = 500_000;

    private static readonly byte[] OlderReleaseLevels = [3, 5, 7];

    public static byte DrawLevel(SeededRandom random) => random.Chance(LastReleaseShare)
        ? LastReleaseLevel
        : OlderReleaseLevels[random.Below(OlderReleaseLevels.Length)];

    public static RunSettings FromLastRelease(RunSettings settings) =>
        settings with { IsUpgraded = true, OldLevel = LastReleaseLevel, RestartsEachNode = true };

    /// <summary>
    /// Adds a graceful restart of each initial node, because random faults often leave a node running, and the level
    /// then never rises.
    /// </summary>
    public static IEnumerable<Fault> WithRestarts(
        IReadOnlyList<Fault> faults, int nodes, SeededRandom random, long durationMicros)
    {
        long first = (long)(RestartsFrom * durationMicros);
        long interval = (long)((RestartsUntil - RestartsFrom) * durationMicros / nodes);
        IEnumerable<Fault> restarts = Enumerable.Range(0, nodes).Select(node => new Fault(
            faults.Count + node, FaultKind.Stop, first + (node * interval),
            random.Between(DownMicrosMin, DownMicrosMax), node, node, random.Next()));
        return faults.Concat(restarts).OrderBy(static fault => fault.AtMicros);
    }
}
