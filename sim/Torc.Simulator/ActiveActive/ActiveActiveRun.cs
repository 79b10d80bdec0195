using System.Text;
using Torc.Base;
using Torc.Core.Replication;
using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Simulator.Bounds;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;
using Torc.Simulator.Network;
using Torc.Simulator.Paging;
using Torc.Simulator.Runs;
using Torc.Storage;

namespace Torc.Simulator.ActiveActive;

/// <summary>What an <see cref="ActiveActiveRun"/> exercised, and the invariants that it broke.</summary>
public sealed record ActiveActiveResult(ulong Seed, string Summary, IReadOnlyList<Violation> Violations)
{
    /// <summary>The summary, and the first violation of each invariant.</summary>
    public string Report() => $"seed {Seed}: {(Violations.Count == 0 ? "ok" : "FAILED")}, {Summary}" + string.Concat(
        Violations.DistinctBy(static broken => broken.Invariant).Select(static broken => $"\n  {broken}"));
}

/// <summary>
/// Two or three sites write an active-active database while they are cut off from each other and nodes fail. After the
/// faults, the replicas must converge without the help of reads, and <see cref="SiteChecker"/> judges the history.
/// </summary>
public sealed class ActiveActiveRun
{
    private const long DurationMicros = 10_000_000, ConvergenceMicrosMax = 60_000_000, StepMicros = 500_000;
    private const long PollMicros = 10_000;
    internal const int ConvergenceInvariant = 10;

    private readonly LoadedCluster _cluster;
    private readonly int _sites;
    private readonly List<TorcNode> _processes;

    private ActiveActiveRun(LoadedCluster cluster, int sites, List<TorcNode> processes)
    {
        _cluster = cluster;
        _sites = sites;
        _processes = processes;
    }

    public static ActiveActiveResult Run(ulong seed, Defect defect = Defect.None)
    {
        RunSettings settings = RandomSettings(new SeededRandom(seed).Fork("sites"), defect);
        List<TorcNode> processes = []; // including those that have ended, for their conflict logs
        try
        {
            using var cluster = new LoadedCluster(settings, null, seed, host => processes.Add(host.Node), defect);
            return new ActiveActiveRun(cluster, settings.DataCenters, processes).RunAndCheck(seed, settings);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return new ActiveActiveResult(seed, "an exception", [new Violation(0, failure.ToString())]);
        }
    }

    private static RunSettings RandomSettings(SeededRandom random, Defect defect)
    {
        (int Sites, int Nodes, int Replicas)[] layouts =
            [(2, 6, 6), (2, 6, 6), (2, 6, 6), (2, 8, 6), (2, 5, 5), (2, 4, 2), (3, 7, 7)];
        (int sites, int nodes, int replicas) = layouts[random.Below(layouts.Length)];
        var node = new NodeOptions
        {
            PeerSilenceMs = (int)random.Between(1_000, 3_000),
            HeartbeatIntervalMs = 250,
            RelaysWrites = random.Chance(0.7),
            TombstoneAgeMs = random.Between(500, 10_000),
            AbsenceMs = (int)random.Fork("absence").Between(100, 2_000),
            LeaveOutBytesMin = 0,
        };
        var settings = new RunSettings
        {
            IsActiveActive = defect != Defect.PolicyIgnored,
            DataCenters = sites,
            Nodes = nodes,
            Replicas = replicas,
            Partitions = 1 << random.Below(3),
            Shards = 1 + (random.Below(4) / 3),
            Node = random.Chance(0.25) ? node with { ChunkedRowBytesMin = 400, ChunkBytes = 200 } : node,
            Storage = new StorageOptions
            {
                SegmentBytes = 1 << 18,
                Durability = Durability.Always,
                LargeRows = new LargeCollections(random.Chance(0.5) ? 200 : 16_384),
            },
            Network = new NetworkOptions { SpikeChance = 0, GiveUpMaxMs = 5_000 },
            InitialSkewMsMax = random.Between(0, 200),
        };
        return random.Chance(0.2) ? PagingWorkload.Into(settings, random) : settings;
    }

    private ActiveActiveResult RunAndCheck(ulong seed, RunSettings settings)
    {
        SeededRandom random = _cluster.Random.Fork("faults");
        long oneWayMicros = random.Between(15_000, 50_000);
        var faults = new SiteFaults(_cluster, _sites, random);
        faults.SetDistance(oneWayMicros);
        faults.Schedule(_cluster.Queue.NowMicros + DurationMicros);
        SiteCall[] calls = RunClients();
        if (AwaitConvergence() is { } difference)
            return new ActiveActiveResult(seed, "no convergence", [difference]);

        IGrouping<TokenKey, SiteCall>[] keys = [.. calls.GroupBy(static call => call.Key)];
        string[][] values = [.. keys.Select(key => key.Key.TokensIn(ReadFinalValue(key.Key)))];
        var checker = new SiteChecker(faults, CollectReports());
        checker.CheckAvailability(calls);
        checker.CheckLatency(calls, 2 * oneWayMicros);
        foreach ((IGrouping<TokenKey, SiteCall> key, string[] value) in keys.Zip(values))
            checker.CheckKey(key.Key, [.. key], value);
        SiteCall[] writes = [.. calls.Where(static call => call.IsAcknowledgedAdd)];
        string paging = settings.Paging.IsAny
            ? $"{calls.Count(static call => call.OverlapsPaging)} of {calls.Length} calls during paging, "
            : "";
        string summary = $"{_cluster.Map.Nodes.Count} nodes in {_sites} sites, {faults.Cuts.Count} cuts, "
            + $"{faults.LocalFaults.Count} other faults, {writes.Length} writes ({writes.Count(checker.IsDuringCut)} "
            + $"during cuts, {writes.Count(static call => call.Action == SiteAction.AddGlobally)} global, "
            + $"{checker.LostWrites} lost), {paging}hash {_cluster.Queue.Hash:x16}";
        if (new BoundsChecker(_cluster.Queue, _cluster.Machines.All, settings).Run() is { } excess)
            return new ActiveActiveResult(seed, summary, [.. checker.Violations, excess]);
        return new ActiveActiveResult(seed, summary, checker.Violations);
    }

    private SiteCall[] RunClients()
    {
        List<SiteClient> clients = [];
        for (int number = 0; number < _sites * SiteClient.PerSite; number++)
            clients.Add(new SiteClient(_cluster.Callers, number, _sites, _cluster.Random.Fork($"client {number}")));
        clients.ForEach(static client => client.Start());
        for (long elapsed = 0; elapsed < DurationMicros; elapsed += PollMicros)
        {
            _cluster.Run(PollMicros);
            clients.ForEach(client => client.NotePaging(IsBeingPaged));
        }
        clients.ForEach(static client => client.Stop());
        Check.That(_cluster.RunUntil(() => !clients.Exists(static client => client.IsBusy), ConvergenceMicrosMax));
        return [.. clients.SelectMany(static client => client.Calls)];
    }

    private bool IsBeingPaged(TokenKey key)
    {
        ulong dbKeyHash = Request.DbKeyHashOf(keyspace: 0, StableHash.Hash64(Encoding.UTF8.GetBytes(key.Name)));
        return _cluster.Machines.All.SelectMany(static machine => machine.Host?.Node.Shards ?? [])
            .Any(shard => shard.KeyGate.HolderOf(dbKeyHash)?.Request.Spec.Name == NameOrderCommand.Name);
    }

    private Violation? AwaitConvergence()
    {
        for (long waited = 0; ; waited += StepMicros)
        {
            _cluster.Run(StepMicros);
            Violation? difference = FindDifference();
            if (difference is null || waited >= ConvergenceMicrosMax)
                return difference;
        }
    }

    private Violation? FindDifference()
    {
        if (!_cluster.IsInSync)
            return new Violation(ConvergenceInvariant, "some nodes are down or catching up");
        if (_cluster.Machines.All.Any(static machine => machine.Host!.Node.Shards.Any(shard => !shard.Locks.IsEmpty)))
            return new Violation(ConvergenceInvariant, "some keys are still locked");
        return AgreementChecker.Check(_cluster.CollectRows(), partition => [.. _cluster.Map.ReplicasOf(partition)])
            .FirstOrDefault();
    }

    private RespValue ReadFinalValue(TokenKey key)
    {
        var reader = new Caller(_cluster.Callers, _sites * SiteClient.PerSite, _cluster.Random.Fork(key.Name))
        {
            Level = ConsistencyLevel.One,
        };
        RespValue? value = null;
        reader.Connect(SiteClient.TimeoutMicros,
            () => reader.Call([key.Read], SiteClient.TimeoutMicros, replies => value = replies?[0]));
        _cluster.RunUntil(() => value is not null, SiteClient.TimeoutMicros);
        reader.Disconnect();
        return value is { IsError: false } ? value : throw new InvariantException($"cannot read {key.Name}: {value}");
    }

    private Dictionary<(string Key, int Site), long> CollectReports() => (
        from node in _processes
        from shard in node.Shards
        from conflict in shard.Conflicts.Log.Entries
        let site = SimulatedMachine.IdOf(node.Identity.Self.PeerAddress) % _sites
        group conflict.Writes by (Encoding.UTF8.GetString(conflict.Name), site))
        .ToDictionary(static writes => writes.Key, static writes => writes.Sum());
}
