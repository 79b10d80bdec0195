using Torc.Base;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Sites;

/// <summary>After a time without faults, each of three sites in turn is killed, frozen or cut off.</summary>
internal static class SiteOutages
{
    private const int Sites = 3;
    private const long FirstMicros = 25_000_000, PeriodMicros = 15_000_000;
    private const long OutageMicros = 6_000_000, RecoveryMicros = 7_000_000;

    private static readonly FaultKind[] Kinds = [FaultKind.Kill, FaultKind.Pause, FaultKind.CutBothWays];

    public static List<Fault> Plan(RunSettings settings, SeededRandom random, long durationMicros)
    {
        List<Fault> faults = [];
        int site = random.Below(Sites);
        for (long at = FirstMicros; at < durationMicros && settings.DataCenters == Sites; at += PeriodMicros)
        {
            site = (site + 1) % Sites;
            FaultKind kind = Kinds[random.Below(Kinds.Length)];
            ILookup<bool, int> isLost = Enumerable.Range(0, settings.Nodes).ToLookup(node => node % Sites == site);
            foreach (int node in isLost[true])
            {
                foreach (int other in kind == FaultKind.CutBothWays ? isLost[false] : isLost[false].Take(1))
                    faults.Add(new Fault(faults.Count, kind, at, OutageMicros, node, other, random.Next()));
            }
        }
        return faults;
    }

    /// <summary>Returns whether a node's own site was down or recovering at any time in the interval.</summary>
    public static bool Affect(IEnumerable<Fault> faults, int node, long fromMicros, long toMicros) => faults.Any(
        fault => fault.Node % Sites == node % Sites && toMicros >= fault.AtMicros
            && fromMicros <= fault.AtMicros + fault.DurationMicros + RecoveryMicros);
}
