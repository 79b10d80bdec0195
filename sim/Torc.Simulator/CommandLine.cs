using System.Globalization;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node;
using Torc.Simulator.Batches;
using Torc.Simulator.Capacity;
using Torc.Simulator.Clients;
using Torc.Simulator.Feeds;
using Torc.Simulator.LargeClusters;
using Torc.Simulator.Ledgers;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;
using Torc.Simulator.Sites;

namespace Torc.Simulator;

/// <summary>The simulator's command-line options.</summary>
public sealed record CommandLine
{
    public const string Help = """
        Runs clusters of Torc in virtual time, with faults, and checks the invariants.

          --seed N            run one seed (default 1)
          --seeds A..B        run the seeds from A to B
          --mix GROUP         take turns among the kinds of run in a group: all, keys, transactions, storage, topology
                              or sites. Each line of the output starts with the options that replay it
          --for-seconds S     start no more seeds after S seconds of real time, once each kind of run has had one
          --every-route       fail if one of the write routes was never taken
          --jobs N            run N seeds in parallel (default: one for each processor)
          --minutes M         simulated minutes of faults per seed (default 1, or 0.1 with --feeds)
          --defect NAME       switch on a deliberate defect: the run must fail
          --provoke NAME      use the faults and settings that expose a defect, but not the defect: the run must not fail
          --changes           change the cluster's members in every run, not only with some seeds
          --rebalance         like --changes, with frequent rebalances; with --capacity: rebalance before measuring
          --transactions      add transactions, and clients that block on lists, to every run (alias: --units)
          --only-transactions like --transactions, without the other clients, so it is cheaper (alias: --only-units)
          --healthy           no faults: transactions compete while nodes join and leave, and none may fail or stall
          --feeds             write keys that change feeds cover, and check the feeds and their consumers
          --clocks            give a minority of the nodes wrong clocks, and check that no key or lock ends early
          --absence           keep a node or a site away while keys come and go, and kill another when it returns
          --nodes N           start with N nodes in one data center, with up to three replicas and no rolling upgrade
          --sites 2,2,1       use sites with these numbers of replicas, 30 to 150 ms apart; with --healthy: lose each of
                              three sites in turn, and let no command fail in the others
          --shards N          give each node N shards
          --reshard           give a node a random number of shards at each restart
          --upgrade           upgrade the nodes one by one from the last release's cluster level, in every run
          --level N           keep the cluster at level N
          --full-mesh-max N   open links on demand in clusters of more than N nodes, and close idle ones quickly
          --cache             give the nodes little memory, and fill them with keys that they evict
          --indexes           keep indexes, and have clients query and watch them while they change their documents
          --paging            page collections in every run, instead of in seven out of ten
          --no-paging         page them in no run, which is several times faster
          --local-reads       turn on local reads, with three replicas in one data center
          --policies          add a linearizable database and one with siblings; 15 seeds cover all pairs of six fault types
          --order-writes      check racing SET, DEL, EXPIRE and PERSIST for linearizability too, along with GET,
                              INCR, APPEND, SET NX and GETDEL
          --day               instead: run the autoscaler for 24 hours of rising and falling load, with node kills
          --active-active     instead: sites write an active-active database for 10 s, under cuts and node faults
          --sick-node         instead: make one node distant, slow, hung or frozen, and compare the progress of the
                              other nodes' clients with that beside a dead node; 36 seeds cover all faults and loads
          --failover          instead: lose one of two data centers under load, fail over, and fail back
          --large-cluster N   instead: form a cluster of N nodes (8 to 1024), load it, and silence and repair one node
          --capacity 3,10     instead: find the request rate that clusters of these sizes handle within a p99 latency
          --partitions N      with --capacity: the number of partitions (default 256)
          --keys N            with --capacity: the number of keys (default 10000 for each node)
          --p99-ms M          with --capacity: the bound on the p99 latency (default 1)
          --costs S,C,M       with --capacity: the microseconds of CPU for a socket call, a command and a message
          --grow-by N         with --capacity: start with three nodes, and add the others N at a time
          --node-down         with --capacity: measure while one node is down
          --any-node          with --capacity: send each request to a random node instead of the key's first replica
          --recovery 6,12     instead: measure how long clusters of these sizes take to remove a dead node
          --shrink-seconds S  the time limit for shrinking a failing run (default 60; 0 turns shrinking off)
          --verbose           print what each run exercised

        The same seed and minutes print the same event hash. Exit code 1: an invariant was broken.
        """;

    public ulong FirstSeed { get; init; } = 1;

    public ulong LastSeed { get; init; } = 1;

    /// <summary>The group of <see cref="RunKinds"/> whose options replace those that describe a run.</summary>
    public string? Mix { get; init; }

    /// <summary>The real time after which no more seeds are started.</summary>
    public double SecondsMax { get; init; } = double.PositiveInfinity;

    public bool NeedsEveryRoute { get; init; }

    public int Jobs { get; init; } = Environment.ProcessorCount;

    /// <summary>The simulated duration of the faults, or null for the default of the selected kind of run.</summary>
    public double? Minutes { get; init; }

    public Defect Defect { get; init; }

    /// <summary>
    /// The defect whose provoking faults and settings the run uses, whether or not the defect is injected.
    /// </summary>
    public Defect Provoked { get; init; }

    public double ShrinkSeconds { get; init; } = 60;

    public bool Verbose { get; init; }

    /// <summary>Each seed is a <see cref="Autoscaling.SimulatedDay"/>.</summary>
    public bool Day { get; init; }

    /// <summary>Each seed is a <see cref="Failovers.FailoverRun"/>.</summary>
    public bool Failover { get; init; }

    /// <summary>The cluster sizes to measure with <see cref="Capacity"/>, instead of running faults.</summary>
    public IReadOnlyList<int> CapacitySizes { get; init; } = [];

    public CapacityPlan Capacity { get; init; } = new();

    /// <summary>The cluster sizes to measure with <see cref="Recovery.RecoveryRun"/>.</summary>
    public IReadOnlyList<int> RecoverySizes { get; init; } = [];

    /// <summary>Each seed is a <see cref="SickNodes.SickNodeRun"/>.</summary>
    public bool HasSickNode { get; init; }

    /// <summary>Each seed is an <see cref="ActiveActive.ActiveActiveRun"/>.</summary>
    public bool IsActiveActive { get; init; }

    /// <summary>Whether every run includes topology changes, which a simulated operator requests.</summary>
    public bool Changes { get; init; }

    /// <summary>The operator also requests rebalances.</summary>
    public bool Rebalance { get; init; }

    /// <summary>Whether every run has clients that send transactions, and clients that block on lists.</summary>
    public bool Transactions { get; init; }

    /// <summary>The nodes of every run evict keys.</summary>
    public bool Cache { get; init; }

    /// <summary>Whether every run pages its collections, or none. By default, each seed decides.</summary>
    public bool? Paging { get; init; }

    public bool LocalReads { get; init; }

    /// <summary>Every run has indexes, and clients that query them.</summary>
    public bool Indexes { get; init; }

    /// <summary>Every run is one of <see cref="Simulator.Policies.PolicyRuns"/>.</summary>
    public bool Policies { get; init; }

    /// <summary>The commands to use on the keys that are checked for linearizability.</summary>
    public OrderedCommands? Ordered { get; init; }

    /// <summary>Only the clients of <see cref="Transactions"/> run.</summary>
    public bool OnlyTransactions { get; init; }

    /// <summary>Every run is one of <see cref="HealthyRuns"/>.</summary>
    public bool Healthy { get; init; }

    /// <summary>Every run is one of <see cref="FeedRuns"/>.</summary>
    public bool Feeds { get => field || FeedRuns.Exercises(Provoked); init; }

    /// <summary>Every run is one of <see cref="Leases.ClockRuns"/>.</summary>
    public bool Clocks { get; init; }

    /// <summary>Every run is one of <see cref="Absences.AbsenceRuns"/>.</summary>
    public bool Absence { get; init; }

    public int? Nodes { get; init; }

    /// <summary>The number of replicas in each site; see <see cref="SiteRuns"/>.</summary>
    public IReadOnlyList<int>? SiteReplicas { get; init; }

    public int? Shards { get; init; }

    public bool Reshards { get; init; }

    /// <summary>Every run is a rolling upgrade from the last release.</summary>
    public bool Upgrade { get; init; }

    public byte? Level { get; init; }

    public int? FullMeshNodesMax { get; init; }

    /// <summary>If set, each seed is a <see cref="LargeClusterRun"/> of this size.</summary>
    public int? LargeClusterNodes { get; init; }

    /// <summary>Builds the run plan for a seed, with these options applied.</summary>
    public RunPlan PlanOf(ulong seed)
    {
        long micros = (long)((Minutes ?? (Feeds ? FeedRuns.Minutes : 1)) * TimeSpan.MicrosecondsPerMinute);
        RunSettings drawn = Feeds ? FeedRuns.ForDuration(FeedRuns.Draw(seed, Provoked), micros)
            : Absence ? Absences.AbsenceRuns.Draw(seed)
            : Clocks ? Leases.ClockRuns.Draw(seed)
            : Healthy ? (SiteReplicas is null ? HealthyRuns.Draw(seed) : SiteRuns.Healthy(seed))
            : RunPlan.Draw(seed, micros, Provoked, Changes, Ordered, Transactions, Cache, Indexes, Policies, Paging).Settings;
        RunSettings settings = drawn with { LevelMax = Level ?? drawn.LevelMax };
        if (Reshards)
            settings = settings with { Reshards = true };
        if (SiteReplicas is not null)
            settings = SiteRuns.Into(settings, SiteReplicas, seed);
        if (Shards is { } shards)
            settings = settings with { Shards = shards, HasMixedShards = false };
        if (Ordered == OrderedCommands.All)
        {
            // A SET that reached its quorum through hints is not visible immediately.
            settings = settings with { Sloppy = false };
            if (seed % 2 == 1)
                settings = settings with { OrderedWorkload = settings.OrderedWorkload.WithRacingWrites() };
        }
        if (Rebalance)
            settings = settings with { Changes = settings.Changes.WithRebalances(), Partitions = 32 };
        if (FullMeshNodesMax is { } meshMax)
        {
            int idleMs = (int)new Base.SeededRandom(seed).Fork("idle links").Between(1, 1_000);
            NodeOptions node = settings.Node with { FullMeshNodesMax = meshMax, LinkIdleMs = idleMs };
            settings = settings with { Node = node };
        }
        if (OnlyTransactions)
        {
            WorkloadOptions idle = settings.Workload with { Clients = 0 };
            settings = settings with { Workload = idle, Ordered = OrderedCommands.None };
        }
        if (Nodes is { } nodes)
        {
            settings = settings with
            {
                Nodes = nodes,
                Replicas = Math.Min(nodes, 3),
                DataCenters = 1,
                ReadLevel = ConsistencyLevel.Quorum,
                WriteLevel = ConsistencyLevel.Quorum,
                IsUpgraded = false,
            };
        }
        if (LocalReads)
            settings = LocalReadRuns.Into(settings, seed);
        if (Upgrade)
            settings = Upgrades.FromLastRelease(settings);
        return RunPlan.Of(seed, settings, micros) with { Defect = Defect };
    }

    /// <summary>
    /// Parses the arguments. If they are invalid, returns null and explains why in <paramref name="problem"/>.
    /// </summary>
    public static CommandLine? TryParse(IReadOnlyList<string> arguments, out string problem)
    {
        var line = new CommandLine();
        problem = "";
        for (int index = 0; index < arguments.Count; index++)
        {
            if (line.With(arguments[index]) is { } switched)
            {
                line = switched;
                continue;
            }
            string value = index + 1 < arguments.Count ? arguments[index + 1] : "";
            if (line.With(arguments[index], value) is not { } next)
            {
                problem = $"invalid option or value '{arguments[index]} {value}'; "
                    + $"the defects are: {string.Join(", ", Enum.GetNames<Defect>())}";
                return null;
            }
            line = next;
            index++;
        }
        return line;
    }

    /// <summary>Applies an option that takes no value. Returns null if there is no such option.</summary>
    private CommandLine? With(string option) => option switch
    {
        "--verbose" => this with { Verbose = true },
        "--every-route" => this with { NeedsEveryRoute = true },
        "--upgrade" => this with { Upgrade = true },
        "--day" => this with { Day = true },
        "--sick-node" => this with { HasSickNode = true },
        "--failover" => this with { Failover = true },
        "--node-down" => this with { Capacity = Capacity with { HasNodeDown = true } },
        "--any-node" => this with { Capacity = Capacity with { GoesToOwner = false } },
        "--changes" => this with { Changes = true },
        "--rebalance" =>
            this with { Changes = true, Rebalance = true, Capacity = Capacity with { IsRebalanced = true } },
        "--active-active" => this with { IsActiveActive = true },
        "--cache" => this with { Cache = true },
        "--indexes" => this with { Indexes = true },
        "--local-reads" => this with { LocalReads = true },
        "--paging" => this with { Paging = true },
        "--no-paging" => this with { Paging = false },
        "--policies" => this with { Policies = true },
        "--reshard" => this with { Reshards = true },
        "--feeds" => this with { Feeds = true },
        "--clocks" => this with { Clocks = true },
        "--absence" => this with { Absence = true },
        "--healthy" => this with { Healthy = true },
        "--transactions" or "--units" => this with { Transactions = true },
        "--only-transactions" or "--only-units" => this with { Transactions = true, OnlyTransactions = true },
        "--order-writes" => this with { Ordered = OrderedCommands.All },
        _ => null,
    };

    private CommandLine? With(string option, string value)
    {
        bool isNumber = double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out double number);
        bool isSeed = ulong.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out ulong seed);
        string[] range = value.Split("..");
        return option switch
        {
            "--seed" when isSeed => this with { FirstSeed = seed, LastSeed = seed },
            "--seeds" when range.Length == 2 && ulong.TryParse(range[0], out ulong first) && ulong.TryParse(range[1], out ulong last) && first <= last =>
                this with { FirstSeed = first, LastSeed = last },
            "--mix" when RunKinds.Of(value).Length > 0 => this with { Mix = value },
            "--for-seconds" when isNumber && number >= 0 => this with { SecondsMax = number },
            "--jobs" when isSeed && seed is > 0 and <= 512 => this with { Jobs = (int)seed },
            "--nodes" when isSeed && seed is > 0 and <= 16 => this with { Nodes = (int)seed },
            "--sites" when SiteRuns.ParseLayout(value) is { } replicas => this with { SiteReplicas = replicas },
            "--capacity" when ParseSizes(value) is { } sizes => this with { CapacitySizes = sizes },
            "--partitions" when isSeed && seed <= ClusterMap.PartitionsMax && ulong.IsPow2(seed) =>
                this with { Capacity = Capacity with { Partitions = (int)seed } },
            "--grow-by" when isSeed && seed is > 0 and <= CapacityPlan.NodesMax =>
                this with { Capacity = Capacity with { NodesPerJoin = (int)seed } },
            "--keys" when isSeed && seed is > 0 and <= int.MaxValue =>
                this with { Capacity = Capacity with { Keys = (int)seed } },
            "--recovery" when ParseSizes(value) is { } sizes && sizes.Min() > CapacityPlan.NodesMin =>
                this with { RecoverySizes = sizes },
            "--costs" when ProcessorCosts.TryParse(value) is { } costs =>
                this with { Capacity = Capacity with { Costs = costs } },
            "--p99-ms" when isNumber && number is >= 0.1 and <= 1_000 =>
                this with { Capacity = Capacity with { P99Micros = (long)(number * 1_000) } },
            "--shards" when isSeed && seed is > 0 and <= 16 => this with { Shards = (int)seed },
            "--level" when isSeed && seed is >= ClusterLevel.Oldest and <= ClusterLevel.Newest =>
                this with { Level = (byte)seed, Capacity = Capacity with { Level = (byte)seed } },
            "--full-mesh-max" when isSeed && seed is > 0 and <= ClusterMap.NodesMax =>
                this with { FullMeshNodesMax = (int)seed },
            "--large-cluster" when isSeed && seed is >= LargeClusterRun.NodesMin and <= ClusterMap.NodesMax =>
                this with { LargeClusterNodes = (int)seed },
            "--minutes" when isNumber && number > 0 => this with { Minutes = number },
            "--shrink-seconds" when isNumber => this with { ShrinkSeconds = number },
            "--defect" when Enum.TryParse(value, ignoreCase: true, out Defect defect) => this with { Defect = defect, Provoked = defect },
            "--provoke" when Enum.TryParse(value, ignoreCase: true, out Defect defect) => this with { Provoked = defect },
            _ => null,
        };
    }

    private static int[]? ParseSizes(string list)
    {
        int[] sizes = [.. list.Split(',').Select(static word => int.TryParse(word, out int size) ? size : 0)];
        return sizes.All(static size => size is >= CapacityPlan.NodesMin and <= CapacityPlan.NodesMax) ? sizes : null;
    }
}
