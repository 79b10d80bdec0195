using Torc.Base;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Clients;
using Torc.Simulator.Faults;
using Torc.Simulator.Network;
using Torc.Simulator.Runs;
using Torc.Simulator.Topology;
using Torc.Storage;

namespace Torc.Simulator.Ledgers;

/// <summary>
/// Runs without faults, with the default timeouts, in which transactions compete for a few keys while nodes join and
/// leave. Other runs accept any refusal or timeout, so only these can find a deadlock that a timeout resolves.
/// </summary>
public static class HealthyRuns
{
    /// <summary>
    /// The limit on reply latency. It is half the timeout of a transaction's hold (reservation) on a key, so a deadlock
    /// that only this timeout resolves exceeds it.
    /// </summary>
    private const long ReplyMicrosMax = 1_000_000;

    private const int LargeRowBytesMin = 200;

    public static RunSettings Draw(ulong seed)
    {
        SeededRandom random = new SeededRandom(seed).Fork("healthy");
        return new RunSettings
        {
            Nodes = 3 + random.Below(4),
            Replicas = seed % 4 == 0 ? 1 : 3,
            Partitions = 16 << random.Below(3),
            Shards = 1 + random.Below(RunSettings.MixedShardsMax),
            HasMixedShards = random.Chance(0.7),
            HasPolicies = seed % 2 == 1,
            Storage = new StorageOptions { SegmentBytes = 1 << 20, LargeRows = new LargeCollections(LargeRowBytesMin) },
            Network = new NetworkOptions { SpikeChance = 0 },
            Faults = FaultOptions.None,
            Changes = new ChangeOptions
            {
                Kinds = [ChangeKind.Join, ChangeKind.Leave, ChangeKind.Weight],
                IntervalMeanMicros = 2_000_000,
            },
            Workload = new WorkloadOptions { Clients = 0 },
            Ordered = OrderedCommands.None,
            Ledger = new LedgerWorkload { Clients = 12, PauseMeanMicros = 20_000, ReplyMicrosMax = ReplyMicrosMax },
        };
    }
}
