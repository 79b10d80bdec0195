using Torc.Base;
using Torc.Simulator.Faults;

namespace Torc.Simulator.Absences;

public enum AbsenceKind
{
    Killed,
    Frozen,

    /// <summary>The absent nodes reach each other, and clients keep writing to them.</summary>
    CutOff,

    /// <summary>Like <see cref="CutOff"/>, but the links come back for moments.</summary>
    Flapping,
}

/// <summary>
/// The faults of one of the <see cref="AbsenceRuns"/>. Some nodes are away for most of the run. Just after they have
/// returned, a second node is killed, and stays down until the faults are healed.
/// </summary>
/// <param name="Kind">What happens to the absent nodes.</param>
/// <param name="Nodes">The absent nodes, with one bit for each.</param>
/// <param name="SecondNode">The node that fails during their catch-up.</param>
public sealed record Absence(AbsenceKind Kind, int Nodes, int SecondNode)
{
    private const long StartMicros = 5_000_000, SecondFailureMicros = 10_000_000;
    private const long SecondFailureDelayMicrosMax = 600_000;
    private const long CutMicrosMin = 2_000_000, CutMicrosMax = 7_000_000, FlapMicrosMax = 1_500_000;

    /// <summary>The time at which the absent nodes return in a run of this length.</summary>
    public static long EndMicros(long durationMicros) =>
        Math.Max(StartMicros + 1, durationMicros - SecondFailureMicros);

    /// <summary>The time by which the second node has failed.</summary>
    public static long SecondFailedMicros(long durationMicros) =>
        EndMicros(durationMicros) + SecondFailureDelayMicrosMax;

    /// <summary>
    /// Whether a run is long enough for both failures. A shorter run is not checked for availability.
    /// </summary>
    public static bool FitsIn(long durationMicros) => durationMicros > StartMicros + SecondFailureMicros;

    public bool Includes(int node) => (Nodes >> node & 1) != 0;

    public List<Fault> Plan(int nodes, SeededRandom random, long durationMicros)
    {
        List<Fault> faults = [];
        long end = EndMicros(durationMicros);
        for (long at = StartMicros; at < end;)
        {
            long micros = Kind == AbsenceKind.Flapping
                ? Math.Min(end - at, random.Between(CutMicrosMin, CutMicrosMax))
                : end - at;
            AddOutage(faults, nodes, at, micros, random);
            at += micros + random.Between(1, FlapMicrosMax);
        }
        long secondAt = end + random.Between(0, SecondFailureDelayMicrosMax);
        faults.Add(new Fault(faults.Count, FaultKind.Kill, secondAt, durationMicros, SecondNode, 0, random.Next()));
        return faults;
    }

    private void AddOutage(List<Fault> faults, int nodes, long atMicros, long micros, SeededRandom random)
    {
        FaultKind kind = Kind switch
        {
            AbsenceKind.Killed => FaultKind.Kill,
            AbsenceKind.Frozen => FaultKind.Pause,
            _ => FaultKind.CutBothWays,
        };
        ILookup<bool, int> isAbsent = Enumerable.Range(0, nodes).ToLookup(Includes);
        foreach (int node in isAbsent[true])
        {
            foreach (int other in kind == FaultKind.CutBothWays ? isAbsent[false] : isAbsent[false].Take(1))
                faults.Add(new Fault(faults.Count, kind, atMicros, micros, node, other, random.Next()));
        }
    }
}
