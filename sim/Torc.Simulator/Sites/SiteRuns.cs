using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Faults;
using Torc.Simulator.Network;
using Torc.Simulator.Runs;
using Torc.Storage;

namespace Torc.Simulator.Sites;

/// <summary>
/// Generates the settings of runs at <c>QUORUM</c> across data centers (sites) with round trips of 30 to 150 ms.
/// </summary>
public static class SiteRuns
{
    private const long RoundTripMicrosMin = 30_000, RoundTripMicrosMax = 150_000;
    private const int SpareNodesMax = 3, OperationTimeoutMsMin = 1_500, LargeRowBytesMin = 200;

    /// <summary>
    /// Parses the number of replicas in each site, as in "2,2,1". Returns null if the text is invalid.
    /// </summary>
    public static int[]? ParseLayout(string text)
    {
        int[] replicas = [.. text.Split(',').Select(static word => int.TryParse(word, out int count) ? count : 0)];
        return replicas.Length is 2 or 3 && replicas.All(static count => count is >= 1 and <= 3) ? replicas : null;
    }

    /// <summary>
    /// Returns settings with default timeouts and no random faults, so that <see cref="SiteClients"/> can treat every
    /// error as a violation.
    /// </summary>
    public static RunSettings Healthy(ulong seed)
    {
        SeededRandom random = new SeededRandom(seed).Fork("healthy sites");
        return new RunSettings
        {
            Shards = 1 + random.Below(3),
            HasMixedShards = random.Chance(0.3),
            Storage = new StorageOptions
            {
                SegmentBytes = 1 << 20,
                LargeRows = new LargeCollections(LargeRowBytesMin),
                Durability = random.Chance(0.5) ? Durability.Always : Durability.EverySecond,
            },
            Network = new NetworkOptions { SpikeChance = 0 },
            Faults = FaultOptions.None,
            Workload = new WorkloadOptions { Clients = 0 },
            Ordered = OrderedCommands.None,
            ChecksSiteOutages = true,
        };
    }

    /// <summary>Spreads a run's nodes over sites with the given numbers of replicas.</summary>
    public static RunSettings Into(RunSettings settings, IReadOnlyList<int> replicas, ulong seed)
    {
        SeededRandom random = new SeededRandom(seed).Fork("sites");
        int sites = replicas.Count;
        int nodesMin = replicas.Select((count, site) => ((count - 1) * sites) + site + 1).Max();
        List<DataCenterReplicas> placed =
            [.. replicas.Select((count, site) => new DataCenterReplicas(NameOf(site), count))];
        int timeoutMs = Math.Max(settings.Node.OperationTimeoutMs, OperationTimeoutMsMin);
        return settings with
        {
            Nodes = nodesMin + random.Below(SpareNodesMax + 1),
            DataCenters = sites,
            Replicas = ReplicationFactor.Of(placed, out string problem) ?? throw new InvariantException(problem),
            ReadLevel = ConsistencyLevel.Quorum,
            WriteLevel = ConsistencyLevel.Quorum,
            IsUpgraded = false,
            Node = settings.Node with { OperationTimeoutMs = timeoutMs },
            Network = settings.Network with { Sites = new SiteDistances(sites, Draw(), Draw(), Draw()) },
        };

        string NameOf(int site) => SimulatedMachine.DataCenterOf(site, sites);

        long Draw() => random.Between(RoundTripMicrosMin, RoundTripMicrosMax + 1);
    }
}
