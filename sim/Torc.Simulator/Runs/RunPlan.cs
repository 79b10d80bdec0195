using System.Collections.Immutable;
using Torc.Base;
using Torc.Simulator.Changes;
using Torc.Simulator.Clients;
using Torc.Simulator.Faults;
using Torc.Simulator.Ledgers;
using Torc.Simulator.Paging;
using Torc.Simulator.Pipelines;
using Torc.Simulator.Queues;

namespace Torc.Simulator.Runs;

/// <summary>
/// Exactly one run: the same plan gives the same events. Everything follows from the seed; a shrunk plan says what is left
/// out of it.
/// </summary>
public sealed record RunPlan
{
    private const double MixedShardsShare = 0.3;

    public required ulong Seed { get; init; }

    /// <summary>Length of the safety phase.</summary>
    public required long DurationMicros { get; init; }

    public required RunSettings Settings { get; init; }

    public required ImmutableArray<Fault> Faults { get; init; }

    /// <summary>What the operator asks for.</summary>
    public ImmutableArray<PlannedChange> Changes { get; init; } = [];

    /// <summary>Clients from this number on have keys that are held to one order.</summary>
    public const int FirstOrderedClient = 100;

    /// <summary>From this number on they send units of commands.</summary>
    public const int FirstUnitClient = 200;

    /// <summary>And from this number on they wait for elements of lists.</summary>
    public const int FirstWaitingClient = 300;

    /// <summary>From this number on they count in several data centres.</summary>
    public const int FirstCountingClient = 500;

    public static bool SendsUnits(int client) => client is >= FirstUnitClient and < FirstWaitingClient;

    /// <summary>Clients that take part.</summary>
    public required ImmutableArray<int> Clients { get; init; }

    /// <summary>Operations left out: of a client, the numbers in [First, End).</summary>
    public ImmutableArray<(int Client, int First, int End)> DroppedOperations { get; init; } = [];

    public Defect Defect { get; init; }

    public static RunPlan Draw(
        ulong seed, long durationMicros, Defect defect = Defect.None, bool changes = false, OrderedCommands? ordered = null, bool units = false, bool cache = false, bool indexes = false, bool policies = false,
        bool? paging = null)
    {
        RunSettings settings = Provocation.Of(defect, RunSettings.Draw(new SeededRandom(seed), changes, units, mayHaveHotKeys: defect == Defect.None));
        if (defect == Defect.None)
            settings = WithMixedShardsAndLedger(settings, new SeededRandom(seed));
        if (paging == true)
            settings = settings with { IsUpgraded = false }; // few upgrades reach the level that pages
        if (paging ?? (defect == Defect.None && new SeededRandom(seed).Fork("paging").Chance(PagingWorkload.Share)))
            settings = PagingWorkload.Into(settings, new SeededRandom(seed).Fork("paging settings"));
        if (ordered is { } commands)
            settings = settings with { Ordered = commands };
        if (cache)
            settings = Caches.CacheWorkload.Into(settings, new SeededRandom(seed).Fork("cache"));
        if (indexes)
            settings = Indexes.IndexWorkload.Into(settings, new SeededRandom(seed).Fork("indexes"));
        if (policies)
            settings = Policies.PolicyRuns.Into(settings, seed);
        return Of(seed, settings, durationMicros) with { Defect = defect };
    }

    private static RunSettings WithMixedShardsAndLedger(RunSettings settings, SeededRandom random) => settings with
    {
        HasMixedShards = random.Fork("mixed shards").Chance(MixedShardsShare),
        Ledger = settings.Units.Clients > 0 ? new LedgerWorkload() : LedgerWorkload.None,
        Pipelines = settings.Units.Clients > 0 ? new PipelineWorkload() : PipelineWorkload.None,
        Queues = settings.Units.Clients > 0
            ? new QueueWorkload { IsTagged = random.Fork("queue").Chance(0.5) }
            : QueueWorkload.None,
    };

    /// <summary>A run with settings that were not drawn.</summary>
    public static RunPlan Of(ulong seed, RunSettings settings, long durationMicros)
    {
        var random = new SeededRandom(seed);
        return new RunPlan
        {
            Seed = seed,
            DurationMicros = durationMicros,
            Settings = settings,
            Faults = settings.ChecksSiteOutages
                ? [.. Sites.SiteOutages.Plan(settings, random.Fork("site outages"), durationMicros)]
                : [.. Fault.Plan(settings.Faults, random.Fork("fault plan"), MachinesOf(settings), durationMicros)],
            Changes = [.. PlannedChange.Plan(settings.Changes, random.Fork("change plan"), durationMicros)],
            Clients = [.. Enumerable.Range(0, settings.Workload.Clients), .. Enumerable.Range(FirstOrderedClient, settings.OrderedClients),
                .. Enumerable.Range(FirstUnitClient, settings.UnitClients), .. Enumerable.Range(FirstWaitingClient, settings.WaitingClients),
                .. Enumerable.Range(FirstCountingClient, settings.CountingClients)],
        };
    }

    /// <summary>Machines that a run may have in all.</summary>
    public static int MachinesOf(RunSettings settings) => settings.Nodes + (settings.Changes.IsAny ? settings.Changes.NewMachinesMax : 0);

    public bool IsDropped(int client, int operation)
    {
        foreach ((int dropped, int first, int end) in DroppedOperations)
        {
            if (dropped == client && first <= operation && operation < end)
                return true;
        }
        return false;
    }
}
