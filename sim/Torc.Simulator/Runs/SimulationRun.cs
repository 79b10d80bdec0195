using System.Text;
using Torc.Base;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Replication;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Simulator.Absences;
using Torc.Simulator.BlockingPops;
using Torc.Simulator.Bounds;
using Torc.Simulator.Caches;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Counters;
using Torc.Simulator.Defects;
using Torc.Simulator.Faults;
using Torc.Simulator.Feeds;
using Torc.Simulator.Indexes;
using Torc.Simulator.Leases;
using Torc.Simulator.Ledgers;
using Torc.Simulator.Network;
using Torc.Simulator.Paging;
using Torc.Simulator.Pipelines;
using Torc.Simulator.Policies;
using Torc.Simulator.Queues;
using Torc.Simulator.Time;
using Torc.Simulator.Topology;
using Torc.Simulator.Transactions;
using Torc.Storage.Memory;

namespace Torc.Simulator.Runs;

/// <summary>
/// Executes a <see cref="RunPlan"/>. In the safety phase, clients run while faults are injected and a simulated
/// operator changes the topology. Then all faults are healed, and the cluster must converge: topology changes must
/// finish, every key must be readable at level ALL, and all replicas must be in sync and agree. Finally, the checkers
/// verify the recorded history.
/// </summary>
public sealed class SimulationRun
{
    private const long ConvergenceMicrosMax = 60_000_000;
    private const long DelayedMessageMicrosMax = 3_000_000;
    private const long StepMicros = 100_000;
    private const int ViolationsPerCheckerMax = 4;
    private const int ConvergenceInvariant = 10, WatchInvariant = 19;

    /// <summary>
    /// The time allowed for garbage collecting paged collections, in operation timeouts. A lease on an old tree, a wait
    /// for its readers and a postponed sweep can each take up to 30.
    /// </summary>
    private const int CleanupTimeoutsMax = 100;
    private const int GroupsAtOnce = 50;
    private static readonly CommandTable Commands = CommandFamilies.CreateTable();

    private readonly RunPlan _plan;
    private readonly EventQueue _queue = new();
    private readonly SimulatedNetwork _network;
    private readonly History _history;

    /// <summary>
    /// The history of the keys that are checked for linearizability. Only <see cref="OrderChecker"/> uses it.
    /// </summary>
    private readonly History _ordered;
    private readonly RunObserver _observer;
    private readonly FaultInjector _injector;
    private readonly TreeSampling _trees;
    private readonly Machines _machines;
    private readonly Operator _operator;
    private readonly List<SimulatedClient> _clients = [];
    private readonly TransactionClients _transactions;
    private readonly TransactionChecker _transactionChecker;
    private readonly LedgerClients _ledger;
    private readonly Sites.SiteClients _siteClients;
    private readonly PipelineClients _pipelines;
    private readonly QueueClients _jobs;
    private readonly ListClients _lists;
    private readonly CountClients _counts;
    private readonly CacheClients _caches;
    private readonly IndexClients _indexes;
    private readonly SiblingClients _siblings;
    private readonly LeaseClients _leases;
    private readonly CollectionClient[] _collections;
    private readonly FeedClients? _feeds;
    private readonly AbsenceChecker? _absence;
    private readonly NodeChecker _nodes;
    private readonly List<Violation> _violations = [];
    private bool _hasCheckedOrphans;
    private bool _hasFinishedUpgrade;

    private SimulationRun(RunPlan plan)
    {
        _plan = plan;
        RunSettings settings = SettingsOf(plan);
        var random = new SeededRandom(plan.Seed);
        _network = new SimulatedNetwork(_queue, random.Fork("network"), settings.Network);
        _history = new History(settings.ReplicationFactor, ClusterContext.EpochWallMs);
        _ordered = new History(settings.ReplicationFactor, ClusterContext.EpochWallMs);
        var placements = new PlacementLog();
        _machines = new Machines(placements);
        _injector = new FaultInjector(settings, _queue, _network, _machines, _history.Losses);
        _observer = new RunObserver(settings, _queue, _history, placements, _injector.IsCorrupted);
        _operator = new Operator(settings, _queue, _machines, placements, _history.Losses, random.Fork("operator"));
        _trees = new TreeSampling(_machines, node => _injector.IsCorrupted(node) || _observer.HasSeenCorruption(node));
        _nodes = new NodeChecker(_machines, _injector.IsCorrupted);
        FormationSettings formation = plan.Defect switch
        {
            Defect.HintCountsInStrictQuorum => (settings with { Sloppy = true }).Formation,
            Defect.PolicyIgnored => (settings with { HasPolicies = false }).Formation,
            _ => settings.Formation,
        };
        CommandTable commands = FeedRuns.Exercises(plan.Defect) ? BrokenFeedCommands.CreateTable(plan.Defect) : Commands;
        var context = new ClusterContext(settings, formation, _queue, _network, commands, _observer, plan.Defect)
        {
            Members = () => [.. placements.Newest?.Nodes.Select(node => node.PeerAddress) ?? []],
            OnOpened = settings.Paging.IsAny ? machine => _nodes.CheckReachable(machine, _queue.NowMicros) : null,
        };
        for (int machine = 0; machine < RunPlan.MachinesOf(settings); machine++)
            _machines.Add(new SimulatedMachine(machine, context, random.Fork($"machine {machine}")));
        var clients = new ClientContext(settings.Workload, _queue, _network, _history, () => _machines.InService, ReportBadReply, plan.Defect);
        ClientContext ordered = clients with { History = _ordered, Options = OrderedWorkloadOf(settings) };
        var callers = new CallerContext(_queue, _network, () => _machines.InService, ReportBadReply, plan.Defect);
        _transactions = new TransactionClients(plan, callers, random.Fork("units"), ClusterContext.EpochWallMs);
        LedgerWorkload ledger = settings.HasLedger ? settings.Ledger : LedgerWorkload.None;
        _ledger = new LedgerClients(ledger, callers, random.Fork("ledger"));
        _siteClients = new Sites.SiteClients(plan, callers, random.Fork("site clients"));
        PipelineWorkload pipelines = settings.HasLedger ? settings.Pipelines : PipelineWorkload.None;
        _pipelines = new PipelineClients(pipelines, callers, random.Fork("pipelines"));
        _jobs = new QueueClients(settings.HasLedger ? settings.Queues : QueueWorkload.None, callers, random.Fork("jobs"));
        _lists = new ListClients(plan, callers, random.Fork("lists"));
        _counts = new CountClients(plan, callers, random.Fork("counts"));
        _caches = new CacheClients(settings, callers, random.Fork("caches"));
        _indexes = new IndexClients(settings.Indexes, callers, random.Fork("indexes"));
        _siblings = new SiblingClients(plan, callers, random.Fork("siblings"));
        _leases = new LeaseClients(settings.LeaseClients, callers, random.Fork("leases"));
        _feeds = settings.Feeds is { } feeds ? new FeedClients(feeds, callers, _machines, random.Fork("feeds")) : null;
        _absence = settings.Absence is { } away ? new(plan, away, callers, random.Fork("churn")) : null;
        const int Kinds = (int)CollectionKind.PendingEntries;
        int firstKind = random.Fork("collection kinds").Below(Kinds);
        _collections = [.. Enumerable.Range(0, settings.CollectionClients).Select(client => new CollectionClient(
            client,
            (CollectionKind)(client == 0 && settings.Paging.HasConsumerGroup ? Kinds : (firstKind + client) % Kinds),
            settings.Paging, callers, random.Fork($"collection {client}")))];
        _transactionChecker = new TransactionChecker((group, since) => TransactionPlan.KeysOf(group).Min(key => IntactUntil(key, since)));
        foreach (int client in plan.Clients.Where(static client => client < RunPlan.FirstTransactionClient))
        {
            bool isOrdered = client >= RunPlan.FirstOrderedClient;
            _clients.Add(new SimulatedClient(
                isOrdered ? ordered : clients, client, random.Fork($"client {client}"),
                isOrdered ? (ConsistencyLevel.Quorum, ConsistencyLevel.Quorum) : (settings.ReadLevel, settings.WriteLevel),
                number => plan.IsDropped(client, number)));
        }
    }

    private static WorkloadOptions OrderedWorkloadOf(RunSettings settings) =>
        settings.Ordered == OrderedCommands.All ? settings.OrderedWorkload : settings.OrderedWorkload with { WriteWeight = 0, DeleteWeight = 0 };

    /// <summary>
    /// Returns the plan's settings. For <see cref="Defect.HintDroppedBeforeAck"/>, fallback nodes get no space for
    /// hints, and the defect turns their refusals into acknowledgments. If clients write below their database's level,
    /// only a cache leaves out absent nodes.
    /// </summary>
    private static RunSettings SettingsOf(RunPlan plan)
    {
        NodeOptions node = plan.Defect switch
        {
            Defect.HintDroppedBeforeAck => plan.Settings.Node with { HintBytesPerTargetMax = 0 },
            Defect.CoverageIgnored => plan.Settings.Node with { AbsentNodes = AbsentNodePolicy.Skip },
            _ => plan.Settings.Node,
        };
        bool waits = plan.Settings.HasWritesBelowDatabaseLevel && node.Eviction == EvictionPolicy.None;
        return plan.Settings with { Node = waits ? node with { AbsentNodes = AbsentNodePolicy.Wait } : node };
    }

    public static RunResult Run(RunPlan plan)
    {
        long nativeBytes = NativeMemoryCounter.BytesOfThread;
        var run = new SimulationRun(plan);
        try
        {
            run.RunPhases();
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // Any exception is a bug, which its stack trace identifies.
            run._violations.Add(new Violation(0, $"at {run._queue.NowMicros} us: {failure.GetType().Name}: {failure.Message}\n{failure.StackTrace}"));
        }
        run.StopMachines();
        if (NativeMemoryCounter.BytesOfThread - nativeBytes is not 0 and long leaked)
            run._violations.Add(new Violation(0, $"the run leaked {leaked} bytes of native memory"));
        return run.MakeResult();
    }

    private void RunPhases()
    {
        foreach (SimulatedMachine machine in _machines.All.Take(_plan.Settings.Nodes))
            _machines.Install(machine);
        foreach (SimulatedClient client in _clients)
            client.Start();
        _transactions.Start();
        _ledger.Start();
        _siteClients.Start();
        _pipelines.Start();
        _jobs.Start();
        _lists.Start();
        _counts.Start();
        _caches.Start();
        _indexes.Start();
        _siblings.Start();
        _leases.Start();
        _feeds?.Start();
        _absence?.Start();
        Array.ForEach(_collections, static client => client.Start());
        _injector.Schedule(_plan.Faults);
        _operator.Schedule(_plan.Changes);
        while (_queue.NowMicros < _plan.DurationMicros)
            Step();
        _hasFinishedUpgrade = _plan.Settings.IsUpgraded && _plan.Settings.OldLevel < _plan.Settings.LevelMax
            && _observer.Placements.Newest?.Level == _plan.Settings.LevelMax;
        foreach (SimulatedClient client in _clients)
            client.Stop();
        _transactions.Stop();
        _ledger.Stop();
        _siteClients.Stop();
        _pipelines.Stop();
        _jobs.Stop();
        _lists.Stop();
        _counts.Stop();
        _caches.Stop();
        _indexes.Stop();
        _siblings.Stop();
        _leases.Stop();
        _feeds?.Stop();
        _absence?.Stop();
        Array.ForEach(_collections, static client => client.Stop());
        _injector.HealAll();
        _operator.Heal();
        if (Converge("topology changes did not finish", () => _operator.IsDone)
            && Converge("the cluster did not get back in sync", IsInSync)
            && Converge("not every hint was delivered", HasNoHints))
            ReadEverything();
        if (_plan.Settings.Paging.AwaitsCleanup && _violations.Count == 0)
            AwaitCleanup();
        var bounds = new BoundsChecker(_queue, [.. _machines.Members], _plan.Settings);
        if (_violations.Count == 0 && bounds.Run() is { } excess)
            _violations.Add(excess);
        // A node ignores noise both when it publishes the agreed time and when it corrects its clock.
        _history.ClockErrorMsMax = _injector.ClockErrorMsMax + (2 * AgreedClock.NoiseMs);
        _observer.MarkOperations();
        CheckAll();
    }

    /// <summary>
    /// Runs the simulation until the condition holds. On a timeout, records a violation and returns false.
    /// </summary>
    private bool Converge(string what, Func<bool> condition, long microsMax = ConvergenceMicrosMax)
    {
        long deadline = _queue.NowMicros + microsMax;
        while (!condition())
        {
            if (_queue.NowMicros >= deadline)
            {
                _violations.Add(new Violation(ConvergenceInvariant, $"{what} within {microsMax / 1_000_000} s: {DescribeMachines()}"));
                return false;
            }
            Step();
        }
        return true;
    }

    private void Step()
    {
        _queue.RunUntil(_queue.NowMicros + StepMicros);
        foreach (SimulatedMachine machine in _machines.InService)
        {
            if (machine.Host is { } host)
                _observer.Sample(machine.Id, host);
        }
        _trees.Sample(_queue.NowMicros);
        if (_plan.Settings.Paging.IsAny)
            _nodes.Sample(_queue.NowMicros);
    }

    /// <summary>
    /// Waits until paged collections are garbage collected, and then checks for orphaned tree nodes. It skips the
    /// sampling of <see cref="Step"/>, because the wait may take several simulated minutes.
    /// </summary>
    private void AwaitCleanup()
    {
        long timeoutMicros = _plan.Settings.Node.OperationTimeoutMs * Instant.MicrosPerMs;
        long deadline = _queue.NowMicros + ConvergenceMicrosMax + (CleanupTimeoutsMax * timeoutMicros);
        while (_nodes.FindPendingCleanup() is { } pending)
        {
            if (_queue.NowMicros >= deadline)
            {
                _violations.Add(new Violation(NodeChecker.Invariant, $"the cleanup of nodes did not end: {pending}"));
                return;
            }
            _queue.RunUntil(_queue.NowMicros + StepMicros);
        }
        foreach (SimulatedMachine machine in _machines.Members)
            _nodes.CheckReachable(machine, _queue.NowMicros);
        _nodes.CheckNoOrphans();
        _hasCheckedOrphans = true;
    }

    private bool IsInSync() => _observer.Placements.Newest is { } map && _machines.AreInSync(map);

    private bool HasNoHints() => _machines.Members.All(machine => machine.Host is { } host && host.Shards.All(shard => shard.Shard.HintBytes.Count == 0));

    /// <summary>
    /// Returns whether all members see each other as responsive and in sync. Only then do they choose the same
    /// coordinator for a key, which <see cref="ServingTrial"/> requires.
    /// </summary>
    private bool IsHealthy() => _queue.NowMicros >= _plan.DurationMicros + DelayedMessageMicrosMax
        && _machines.Members.All(static machine => machine.Host?.Node.View is { Map: { } map } view
            && view.Peers.All(peer => peer.Responsiveness == Responsiveness.Responsive
                && peer.Sickness is Sickness.None or Sickness.SlowDisk
                && Enumerable.Range(0, map.PartitionCount).All(partition =>
                    !map.IsReplica(partition, peer.Node.Id) || view.IsPeerInSync(peer.Node.Id, partition))));

    private bool IsQuiet() => _lists.IsQuiet && _counts.IsQuiet && _siblings.IsQuiet && _pipelines.IsQuiet
        && Array.TrueForAll(_collections, static client => client.IsDone);

    private bool HasNoLocks() => _machines.Members.All(static machine => machine.Host is { } host
        && host.Shards.All(static shard =>
            shard.Shard.Commits is { IsIdle: true, Parts.IsEmpty: true, WriteClaims.IsEmpty: true }
            && shard.Shard.Queues.IsEmpty));

    private void ReadEverything()
    {
        _history.HintsDeliveredMicros = _queue.NowMicros;
        if (!ReadKeys(_history) || !ReadKeys(_ordered) || !ReadTransactionKeys() || !Converge("clients did not finish", IsQuiet))
            return;
        _absence?.Audit();
        if (!Converge("the keys could not be listed", () => _absence?.IsAudited != false))
            return;
        if (_feeds is not null && !CheckFeeds(_feeds))
            return;
        if (_plan.Settings.WaitingClients > 0 && !Converge("nodes did not see each other as healthy", IsHealthy))
            return;
        _lists.Finish([.. _machines.Members], _injector.ClockErrorMsMax);
        _jobs.Read();
        _counts.Read();
        _siblings.Read();
        if (Converge("lists, counters or carts could not be read, or blocked clients were not served",
                () => _lists.IsDone && _counts.IsRead && _siblings.IsRead)
            && Converge("the job queue could not be read", () => _jobs.IsRead)
            && Converge("locks or claims of transactions remain", HasNoLocks)
            && Converge("the replicas did not agree", () => _operator.IsDone && IsInSync() && !Disagreements().Any()) && _plan.Settings.Indexes.Clients > 0)
            CheckIndexes();
    }

    private bool CheckFeeds(FeedClients feeds)
    {
        feeds.BeginCheck();
        long microsMax = ConvergenceMicrosMax + FeedRuns.ExtraAuditMicros(_plan.DurationMicros);
        if (!Converge("the feed did not start, or could not be read", () => feeds.IsChecked, microsMax))
            _violations.Add(new Violation(ConvergenceInvariant, feeds.LastFailures));
        _violations.AddRange(feeds.Violations);
        foreach ((FaultKind kind, int count) in _injector.Counts)
            feeds.Coverage.Add($"faults {kind}", kind == FaultKind.Wipe ? _injector.WipedMachines : count);
        feeds.Coverage.Add("faults topology changes", _observer.Placements.ChangesEnded);
        feeds.Coverage.Add("changes envelopes", _observer.Envelopes.Sent);
        return _violations.Count == 0;
    }

    /// <summary>
    /// Checks that the indexes match their rows as soon as they are built, and that watchers converge to the store's
    /// values.
    /// </summary>
    private void CheckIndexes()
    {
        if (Converge("indexes were not built", () => _indexes.IsQuiet && IsInSync() && _machines.Members.All(IndexChecker.IsIdle)))
            _violations.AddRange(_machines.Members.SelectMany(IndexChecker.Check).Take(ViolationsPerCheckerMax));
        if (_observer.Placements.Newest!.Level < ClusterLevel.PrefixIndexes)
            return; // The cluster never reached the level that supports watchers.
        _indexes.Watchers.ForEach(static watcher => watcher.Compare());
        // Allow extra time, because a watcher of all keys may have to read thousands of them one by one from a slow
        // disk.
        if (!Converge("watchers did not converge to the store's values",
            () => _indexes.Watchers.TrueForAll(static watcher => watcher.Difference is null), 4 * ConvergenceMicrosMax))
            _violations.AddRange(_indexes.Watchers.Select(static watcher => watcher.Difference)
                .OfType<string>()
                .Select(static difference => new Violation(WatchInvariant, $"a watcher differs from the store: {difference}")));
    }

    /// <summary>
    /// Reads the key groups of the transaction workload. Each batch of groups has its own timeout, because a
    /// transaction may take 100 ms with a slow network or slow disks.
    /// </summary>
    private bool ReadTransactionKeys() => _transactions.Groups.Chunk(GroupsAtOnce).All(groups =>
    {
        _transactions.Read(groups);
        return Converge("not every group of keys could be read", () => _transactions.IsDone);
    });

    private bool ReadKeys(History history) =>
        history.Operations.Select(operation => operation.Key).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)
            .GroupBy(Operation.KeyspaceOf).All(keys => ReadKeyspace(history, keys));

    /// <summary>
    /// Uses several connections, because a value in hundreds of tiny chunks takes seconds to load from a slow disk,
    /// and holds up the keys behind it.
    /// </summary>
    private bool ReadKeyspace(History history, IGrouping<int, string> keys)
    {
        const int Connections = 4;
        int[] members = [.. _machines.Members.Select(static machine => machine.Id)];
        var readers = new VerifyingReader[Connections];
        for (int reader = 0; reader < Connections; reader++)
        {
            readers[reader] = new VerifyingReader(_queue, _network, history, members, keys.Key, ReportBadReply);
            readers[reader].Start(keys.Where((_, index) => index % Connections == reader));
        }
        return Converge("not every key could be read at level ALL", () => readers.All(static reader => reader.IsDone));
    }

    private IEnumerable<Violation> Disagreements()
    {
        var rows = new List<ReplicaRow>();
        var trees = new List<ReplicaTree>();
        var leftovers = new List<(int Node, int Partition)>();
        foreach (SimulatedMachine machine in _machines.Members)
        {
            if (machine.Host is not { } host || !host.Node.View.IsFormed)
                return [new Violation(ConvergenceInvariant, $"machine {machine.Id} is down, or knows no map")];
            var contents = new ReplicaContents(host.Node.Identity.Self.Id, rows, trees, leftovers);
            foreach (ShardHost shard in host.Shards)
                contents.Collect(shard.Shard, machine.Disks[shard.Shard.Index], host.Node);
        }
        return AgreementChecker.Check(rows, _observer.ReplicasOf)
            .Concat(TreeChecker.Check(trees))
            .Concat(leftovers.Select(leftover => new Violation(ConvergenceInvariant,
                $"node {leftover.Node} keeps rows of partition {leftover.Partition}, which it no longer replicates")));
    }

    private void CheckAll()
    {
        IEnumerable<Violation>[] found =
        [
            StaleReadChecker.Check(_history),
            AppendChecker.Check(_history),
            ExpiryChecker.Check(_history),
            _leases.Checker.Check(_injector.ClockErrorMsMax),
            OrderChecker.Check(_ordered.Operations, new OrderOptions
            {
                WithPlainWrites = _plan.Settings.Ordered == OrderedCommands.All,
                MayRepeatWrites = _plan.Settings.MayRepeatWrites,
                CheckUntilMicros = IntactUntil,
            }),
            _transactions.Check(_transactionChecker),
            _siteClients.Violations,
            _ledger.Check(mayHaveLost: LedgerCalls.Accounts.Any(key => IntactUntil(key, 0) < long.MaxValue - 1)),
            _pipelines.Check(key => IntactUntil(key, 0), HasCountedHints),
            _jobs.Check(mayHaveLost: _jobs.Keys.Any(key => IntactUntil(key, 0) < long.MaxValue - 1)),
            _lists.Check(list => IntactUntil(list, 0) != long.MaxValue - 1),
            _counts.Check(mayHaveLost: _history.Losses.Excuses(1, 0, _queue.NowMicros)),
            _siblings.Check(mayHaveLost: _history.Losses.Excuses(1, 0, _queue.NowMicros)),
            _caches.Check(key => HasCountedHints ? -1 : IntactUntil(key, 0)),
            _indexes.Check(key => IntactUntil(key, 0)),
            _collections.SelectMany(client => client.Check(key => IntactUntil(key, 0))),
            _absence?.Violations ?? [],
            _nodes.Violations,
            _observer.Stamps.Violations,
            _observer.Quorums.Violations,
            _observer.Arrivals.Violations,
            _observer.Votes.Violations,
            _observer.Queues.Violations,
            _observer.Maps.Violations,
            _trees.Violations,
            _observer.Fences.Violations,
            DiffersAfterHealing ? Disagreements() : [],
        ];
        foreach (IEnumerable<Violation> ofOneChecker in found)
            _violations.AddRange(ofOneChecker.Take(ViolationsPerCheckerMax));
    }

    /// <summary>
    /// Returns the time up to which a key's replies can be checked: just before the first fault, since the key's first
    /// use, that may have destroyed data on a quorum of its replicas.
    /// </summary>
    private long IntactUntil(IReadOnlyList<Operation> operations) => IntactUntil(operations[0].Key, operations[0].InvokedMicros);

    private long IntactUntil(string key, long sinceMicros)
    {
        if (_observer.Placements.Newest is not { } map)
            return long.MaxValue;
        int replicas = _observer.Placements.ReplicasMin(map.PartitionOf(Slots.Of(Encoding.UTF8.GetBytes(key))));
        return _history.Losses.FirstSimultaneousLoss(Levels.Required(ConsistencyLevel.Quorum, replicas), sinceMicros) - 1;
    }

    private bool HasCountedHints =>
        _plan.Settings.Sloppy && _observer.Counts.ContainsKey(nameof(NodeEventKind.HintStored));

    private bool DiffersAfterHealing => _observer.Placements.Newest is not null && _violations.Exists(violation => violation.Invariant == ConvergenceInvariant);

    private string DescribeMachines()
    {
        ClusterMap? map = _observer.Placements.Newest;
        string cluster = map is null
            ? "no map"
            : $"epoch {map.Epoch}{(map.IsChanging ? " changing" : "")}, voters {string.Join(' ', map.Voters)}{DescribeMoves(map)}";
        return $"{cluster}; " + string.Join("; ", _machines.InService.Select(machine => machine.Host is not { } host
            ? $"machine {machine.Id} is down"
            : $"machine {machine.Id} {host.Node.View.Membership} node {host.Node.Identity.Self.Id} "
                + $"epoch {host.Node.View.Map?.Epoch} in-sync {RunObserver.IsInSync(host.Node)} "
                + $"up [{string.Join(' ', host.Node.View.Peers.Where(peer => host.Node.View.IsUp(peer.Node.Id)).Select(peer => peer.Node.Id))}]"));
    }

    /// <summary>
    /// Lists the current and target replicas of each partition that is moving or not in sync. A question mark follows
    /// each replica that is not in sync.
    /// </summary>
    private string DescribeMoves(ClusterMap map)
    {
        var text = new StringBuilder();
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            PartitionReplicaSets sets = _observer.Placements.SetsOf(map.Epoch, partition);
            string members = string.Join(' ', sets.Members.Select(node => IsInSyncOn(map, node, partition) ? $"{node}" : $"{node}?"));
            if (map.MoveOf(partition) is { } move)
                text.Append($", partition {partition} {move.Stage}: {members} to {string.Join(' ', move.Replicas.ToArray())}");
            else if (members.Contains('?', StringComparison.Ordinal))
                text.Append($", partition {partition}: {members}");
        }
        return text.ToString();
    }

    private bool IsInSyncOn(ClusterMap map, int node, int partition) =>
        map.NodeOf((ushort)node) is { } listed && _machines.Of(listed).Host is { } host
        && host.Node.IsInSyncHere(partition);

    private void ReportBadReply(string what)
    {
        if (_violations.Count < ViolationsPerCheckerMax)
            _violations.Add(new Violation(0, $"at {_queue.NowMicros} us: {what}"));
    }

    private void StopMachines()
    {
        foreach (SimulatedMachine machine in _machines.All)
            machine.Host?.Stop();
    }

    private string[] TraceOf(string? key) => key is null
        ? []
        : [.. _history.On(key).Select(static operation => operation.ToString()), .. _feeds?.TraceOf(key) ?? []];

    private bool IsCrossSite(int from, int to) =>
        from < _plan.Settings.Nodes && to < _plan.Settings.Nodes && from % _plan.Settings.DataCenters != to % _plan.Settings.DataCenters;

    private IEnumerable<Operation> AllOperations => _history.Operations.Concat(_ordered.Operations).Concat(_transactions.Transactions);

    private PagingCoverage CountPaging() => _machines.All.Aggregate(
        new PagingCoverage
        {
            CheckedReads = _collections.Sum(static client => client.CheckedReads),
            OrphanChecks = _hasCheckedOrphans ? 1 : 0,
            HeightMax = _nodes.HeightMax,
        },
        static (sum, machine) =>
            sum.Plus(machine.Paging).Plus(machine.Host is { } host ? PagingCoverage.Of(host, isCrash: false) : new()));

    private RunResult MakeResult() => new(
        _plan,
        _queue.Hash,
        _queue.EventsRun,
        _queue.NowMicros,
        _violations,
        AllOperations.GroupBy(operation => operation.Outcome).ToDictionary(group => group.Key, group => group.Count()),
        _injector.Counts,
        _observer.Counts)
    {
        Changes = _operator.Counts,
        Maps = _observer.Placements.MapCount,
        ChangesEnded = _observer.Placements.ChangesEnded,
        Waits = $"{_lists.Calls.Count(static call => call.Taken is not null)} elements taken by {_lists.Calls.Count(static call => call.Pushed is null)} calls",
        Transactions = $"{_transactionChecker.Groups} key groups with transactions, of which {_transactionChecker.TooHard} were too hard to check",
        LedgerCalls = _ledger.Succeeded,
        SiteCalls = _siteClients.Succeeded,
        PipelineReads = _pipelines.Reads,
        QueueMoves = _jobs.Moves,
        Routes = _observer.CountRoutes(),
        LocalReads = _observer.LocalReads,
        HasFinishedUpgrade = _hasFinishedUpgrade,
        Paging = CountPaging(),
        Feeds = _feeds?.Coverage,
        Envelopes = _observer.Envelopes,
        Conflicts = _siblings.Conflicts,
        Counted = _counts.Acknowledged,
        FoundEvicted = _caches.Missed,
        Leases = _leases.Checker.Count,
        Queries = _indexes.Answered,
        Watched = (_indexes.Watchers.Sum(static watcher => watcher.Answers), _indexes.Watchers.Sum(static watcher => watcher.Resets)),
        Coalesced = _observer.Coalesced,
        Flushes = _history.Flushes.Count(static flush => flush.Outcome == OperationOutcome.Done),
        CrossSiteBytes = _network.BytesSent.Where(link => IsCrossSite(link.Key.From, link.Key.To)).Sum(link => link.Value),
        KeyTrace = TraceOf(_violations.Find(violation => violation.Key.Length > 0)?.Key),
        Latencies = [.. _history.Operations.Where(operation => operation.Outcome is OperationOutcome.Done or OperationOutcome.NotApplied)
            .Select(operation => (operation.InvokedMicros, operation.CompletedMicros - operation.InvokedMicros))],
        OperationsPerClient = AllOperations.GroupBy(operation => operation.Observer).ToDictionary(group => group.Key, group => group.Count()),
    };
}
