using Torc.Base;
using Torc.Core.Replication;
using Torc.Node.Replication.LocalReads;

namespace Torc.Simulator.Runs;

/// <summary>Turns on local reads in a run. The checkers are the same as for ordinary quorum reads.</summary>
internal static class LocalReadRuns
{
    public static RunSettings Into(RunSettings settings, ulong seed)
    {
        SeededRandom random = new SeededRandom(seed).Fork("local reads");
        var options = new LocalReadOptions
        {
            GrantsMax = random.Chance(0.25) ? 1 + random.Below(8) : new LocalReadOptions().GrantsMax,
            UnchangedMsMin = random.Chance(0.75) ? -1_000 : random.Below(250), // the clocks are not exact
        };
        return settings with
        {
            HasLocalReads = true,
            Nodes = Math.Max(settings.Nodes, 3),
            Replicas = 3,
            DataCenters = 1,
            ReadLevel = ConsistencyLevel.Quorum,
            WriteLevel = ConsistencyLevel.Quorum,
            IsUpgraded = false,
            Node = settings.Node with { LocalReads = options },
        };
    }
}
