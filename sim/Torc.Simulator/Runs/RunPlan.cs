using System.Collections.Immutable;
using Torc.Base;
using Torc.Commands;
using Torc.Simulator.Clients;
using Torc.Simulator.Faults;
using Torc.Simulator.Ledgers;
using Torc.Simulator.Paging;
using Torc.Simulator.Pipelines;
using Torc.Simulator.Queues;
using Torc.Simulator.Topology;

namespace Torc.Simulator.Runs;

/// <summary>
/// The full description of a simulation run: the same plan always produces the same events. A plan is derived from a
/// seed, and shrinking a failing run removes parts of it.
/// </summary>
public sealed record RunPlan
{
    private const double MixedShardsShare = 0.3;

    public required ulong Seed { get; init; }

    /// <summary>The length of the safety phase, during which clients run and faults are injected.</summary>
    public required long DurationMicros { get; init; }

    public required RunSettings Settings { get; init; }

    public required ImmutableArray<Fault> Faults { get; init; }

    /// <summary>The topology changes that the simulated operator requests.</summary>
    public ImmutableArray<PlannedChange> Changes { get; init; } = [];

    /// <summary>The lowest number of the clients whose keys are checked for linearizability.</summary>
    public const int FirstOrderedClient = 100;

    /// <summary>The lowest number of the clients that send transactions.</summary>
    public const int FirstTransactionClient = 200;

    /// <summary>The lowest number of the clients that block on lists.</summary>
    public const int FirstWaitingClient = 300;

    /// <summary>The lowest number of the clients that increment counters in several data centers.</summary>
    public const int FirstCountingClient = 500;

    public static bool SendsTransactions(int client) => client is >= FirstTransactionClient and < FirstWaitingClient;

    /// <summary>The numbers of the clients in the run.</summary>
    public required ImmutableArray<int> Clients { get; init; }

    /// <summary>
    /// The operations that shrinking has removed, as ranges [First, End) of a client's operation numbers.
    /// </summary>
    public ImmutableArray<(int Client, int First, int End)> DroppedOperations { get; init; } = [];

    public Defect Defect { get; init; }

    public static RunPlan Draw(
        ulong seed, long durationMicros, Defect defect = Defect.None, bool changes = false,
            OrderedCommands? ordered = null, bool transactions = false, bool cache = false, bool indexes = false,
            bool policies = false,
        bool? paging = null)
    {
        if (Absences.AbsenceRuns.Exercises(defect))
            return Of(seed, Absences.AbsenceRuns.Draw(seed, defect), durationMicros) with { Defect = defect };
        RunSettings settings = Provocation.Of(defect, RunSettings.Draw(new SeededRandom(seed), changes, transactions, mayHaveHotKeys: defect == Defect.None));
        if (defect == Defect.None)
            settings = WithMixedShardsAndLedger(settings, new SeededRandom(seed)) with { RestartsEachNode = true };
        if (paging == true)
            // The older releases do not page.
            settings = settings with { OldLevel = Upgrades.LastReleaseLevel };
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
        if (defect == Defect.None)
            settings = WithPendingBlocks(settings, new SeededRandom(seed).Fork("pending blocks"));
        return Of(seed, settings, durationMicros) with { Defect = defect };
    }

    /// <summary>Usually moves the pending entries of even the smallest consumer groups into blocks.</summary>
    private static RunSettings WithPendingBlocks(RunSettings settings, SeededRandom random)
    {
        CommandOptions commands = (CommandOptions?)settings.Node.Families ?? CommandOptions.Default;
        int inlineMax = random.Chance(0.25) ? commands.InlinePendingMax : random.Below(6);
        return settings with
        {
            Node = settings.Node with { Families = commands with { InlinePendingMax = inlineMax } },
            Paging = settings.Paging.IsAny
                ? settings.Paging with { HasConsumerGroup = random.Chance(0.5) }
                : settings.Paging,
        };
    }

    private static RunSettings WithMixedShardsAndLedger(RunSettings settings, SeededRandom random) => settings with
    {
        HasMixedShards = random.Fork("mixed shards").Chance(MixedShardsShare),
        Ledger = settings.Transactions.Clients > 0 ? new LedgerWorkload() : LedgerWorkload.None,
        Pipelines = settings.Transactions.Clients > 0 ? new PipelineWorkload() : PipelineWorkload.None,
        Queues = settings.Transactions.Clients > 0
            ? new QueueWorkload { IsTagged = random.Fork("queue").Chance(0.5) }
            : QueueWorkload.None,
    };

    /// <summary>
    /// Creates a plan with the given settings. The faults and topology changes still come from the seed.
    /// </summary>
    public static RunPlan Of(ulong seed, RunSettings settings, long durationMicros)
    {
        var random = new SeededRandom(seed);
        IReadOnlyList<Fault> faults = settings.ChecksSiteOutages
            ? [.. Sites.SiteOutages.Plan(settings, random.Fork("site outages"), durationMicros)]
            : settings.Absence?.Plan(settings.Nodes, random.Fork("absence plan"), durationMicros)
                ?? Fault.Plan(settings.Faults, random.Fork("fault plan"), MachinesOf(settings), durationMicros);
        return new RunPlan
        {
            Seed = seed,
            DurationMicros = durationMicros,
            Settings = settings,
            Faults = settings is { IsUpgraded: true, RestartsEachNode: true }
                ? [.. Upgrades.WithRestarts(faults, settings.Nodes, random.Fork("restarts"), durationMicros)]
                : [.. faults],
            Changes = [.. PlannedChange.Plan(settings.Changes, random.Fork("change plan"), durationMicros)],
            Clients = [.. Enumerable.Range(0, settings.Workload.Clients), .. Enumerable.Range(FirstOrderedClient, settings.OrderedClients),
                .. Enumerable.Range(FirstTransactionClient, settings.TransactionClientCount), .. Enumerable.Range(FirstWaitingClient, settings.WaitingClients),
                .. Enumerable.Range(FirstCountingClient, settings.CountingClients)],
        };
    }

    /// <summary>Returns the total number of machines that a run may use, including spares.</summary>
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
