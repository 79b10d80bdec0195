using Torc.Base;
using Torc.Core.Feeds;
using Torc.Core.Replication;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Topology;

namespace Torc.Simulator.Feeds;

/// <summary>Creates and drops the feeds of a <see cref="FeedWorkload"/>, runs its clients, and checks them.</summary>
internal sealed class FeedClients(FeedWorkload workload, CallerContext context, Machines machines, SeededRandom random)
{
    private const int DrainInvariant = 32, ViolationsPerCheckerMax = 2, Audits = 7;
    private const long FirstAuditMicros = 400_000, SlowPauseMicros = 500_000;

    /// <summary>
    /// If the feed starts only after the faults have ended, the writers continue for this long after its start.
    /// </summary>
    private const long LateWritesMicros = 500_000;

    private readonly FeedWriters _writers = new(workload, context, random.Fork("writers"));
    private readonly FeedCaller _operator = new(context, client: 0, random.Fork("operator"));
    private readonly FeedCaller _auditor = new(context, client: 1, random.Fork("auditor"), ConsistencyLevel.All);
    private readonly List<FeedConsumer> _consumers = [];
    private FeedAudit? _audit;
    private bool _isStopped;

    public FeedCoverage Coverage { get; } = new();

    public bool IsChecked { get; private set; }

    public IReadOnlyList<Violation> Violations { get; private set; } = [];

    public string LastFailures => $"last failures: {_operator.LastFailure}; {_auditor.LastFailure}";

    private bool HasSnapshot => workload.SnapshotMicros > 0;

    public void Start()
    {
        if (HasSnapshot)
            _writers.Start();
        _operator.After(workload.SnapshotMicros, CreateFullFeed);
    }

    public void Stop()
    {
        _isStopped = true;
        _consumers.ForEach(static consumer => consumer.PauseMeanMicros = FeedCaller.RetryMicros);
        if (_writers.HasFeedStarted)
            _writers.Stop();
    }

    /// <summary>
    /// Audits the feeds, and retries with backoff while there are violations, because entries, expiries and consumers
    /// may still be lagging. Retrying cannot hide a wrong entry, because the full feed is never trimmed.
    /// </summary>
    public void BeginCheck(int attempt = 0) => _auditor.After(FirstAuditMicros << Math.Max(attempt - 1, 0), () =>
    {
        if (!_writers.IsQuiet)
        {
            BeginCheck();
            return;
        }
        var audit = new FeedAudit(_auditor);
        audit.Read(workload.Streams, _writers.Changes.Select(static one => one.Key).Distinct(), () =>
            Check(audit, attempt));
    });

    /// <summary>The writes and entries of a key.</summary>
    public IEnumerable<string> TraceOf(string key) =>
    [
        .. _writers.Changes.Where(change => change.Key == key).Select(static change => $"{change}"),
        .. _audit?.EntriesByKey[key].Select(static entry => $"{entry}") ?? [],
    ];

    private void CreateFullFeed()
    {
        string options = $"PREFIX {FeedWorkload.Prefix} STREAMS {workload.Streams} VALUES both";
        string command = $"TORC.FEED CREATE {FeedWorkload.FullFeed} {options}{(HasSnapshot ? " SNAPSHOT" : "")}";
        _operator.Call(command.Split(' '), reply =>
        {
            // If the OK reply was lost, only the members' cluster maps show whether the feed has started.
            if (Succeeded(reply, "already exists") || machines.Members.All(HasFullFeed))
                OnStarted();
            else
                _operator.After(FeedCaller.RetryMicros, CreateFullFeed);
        });
    }

    private static bool HasFullFeed(SimulatedMachine machine) =>
        machine.PersistedMap?.Feeds.Find(FeedWorkload.FullFeed) is { HasStreams: true };

    private void OnStarted()
    {
        Coverage.Add(_isStopped ? "feeds started after the faults" : "feeds started before the faults ended");
        _writers.HasFeedStarted = true;
        if (!HasSnapshot)
            _writers.Start();
        if (_isStopped)
            _operator.After(LateWritesMicros, _writers.Stop);
        AddConsumer(FeedWorkload.FullFeed, random.Below(workload.Streams), usesGroup: false, pauseMicros: 60_000);
        AddConsumer(FeedWorkload.FullFeed, random.Below(workload.Streams), usesGroup: true, pauseMicros: 120_000);
        if (_isStopped || workload.ShortOptions.Count == 0)
            return;
        ChangeShortFeed(creates: true);
        AddConsumer(FeedWorkload.ShortFeed, stream: 0, usesGroup: false, pauseMicros: 40_000);
        AddConsumer(FeedWorkload.ShortFeed, stream: 0, usesGroup: false, SlowPauseMicros);
        AddConsumer(FeedWorkload.ShortFeed, stream: 0, usesGroup: true, SlowPauseMicros);
    }

    private void ChangeShortFeed(bool creates)
    {
        if (_isStopped)
            return;
        string[] command = creates
            ? ["TORC.FEED", "CREATE", FeedWorkload.ShortFeed, .. workload.ShortOptions]
            : ["TORC.FEED", "DROP", FeedWorkload.ShortFeed];
        _operator.Call(command, reply =>
        {
            if (Succeeded(reply, "already exists", "no such feed", "was dropped while"))
                Coverage.Add(creates ? "feeds short ones created" : "feeds dropped");
            double pause = random.Exponential(creates ? workload.ShortLifeMeanMicros : FeedCaller.RetryMicros);
            _operator.After((long)pause, () => ChangeShortFeed(!creates));
        });
    }

    private bool Succeeded(RespValue reply, params string[] errorsOfRetries)
    {
        if (reply.IsError && !errorsOfRetries.Any(error => reply.Text.Contains(error, StringComparison.Ordinal)))
            context.ReportBadReply($"TORC.FEED answered {reply}");
        return !reply.IsError;
    }

    private void AddConsumer(string feed, int stream, bool usesGroup, long pauseMicros)
    {
        SeededRandom own = random.Fork($"consumer {_consumers.Count}");
        var caller = new FeedCaller(context, client: 2 + _consumers.Count, own);
        _consumers.Add(new(feed, stream, caller, own) { UsesGroup = usesGroup, PauseMeanMicros = pauseMicros });
        _consumers[^1].Start();
    }

    private void Check(FeedAudit audit, int attempt)
    {
        var capture = new CaptureChecker(_writers.Changes, audit.EntriesByKey);
        IEnumerable<Violation>[] found =
        [
            audit.Errors.Select(static error => new Violation(ConsumerChecker.Invariant, $"the audit got {error}")),
            capture.Check(),
            ReplayChecker.Check(audit, HasSnapshot),
            new ConsumerChecker(_consumers, audit).Check(),
            machines.Members.SelectMany(FindUnfinished).Select(static what => new Violation(DrainInvariant, what)),
        ];
        _audit = audit;
        Violations = [.. found.SelectMany(static violations => violations.Take(ViolationsPerCheckerMax))];
        if (Violations.Count > 0 && attempt + 1 < Audits)
        {
            BeginCheck(attempt + 1);
            return;
        }
        IsChecked = true;
        _consumers.ForEach(static consumer => consumer.Stop());
        Count(audit, capture);
    }

    private static IEnumerable<string> FindUnfinished(SimulatedMachine machine)
    {
        if (machine.Host is not { Node.View.Map: { } map } host)
            return [$"machine {machine.Id} is down"];
        IEnumerable<string> outboxes =
            from shard in host.Shards
            from partition in Enumerable.Range(0, map.PartitionCount)
            where shard.Shard.Store.Counts(FeedKeys.OutboxKeyspace, (ushort)partition).Live > 0
            select $"machine {machine.Id} still has outboxes in partition {partition}";
        return map.Feeds.All.Where(static feed => feed.State != FeedState.Active)
            .Select(static feed => $"feed {feed.Name} is still in the state {feed.StateName}").Concat(outboxes);
    }

    private void Count(FeedAudit audit, CaptureChecker capture)
    {
        foreach (ReadEntry entry in audit.Streams.Values.SelectMany(static entries => entries))
            Coverage.Add($"entries {(entry.IsTruncated ? "truncated" : entry.Event)}");
        foreach (SentChange change in _writers.Changes.Where(static change => change.Write.MustBeCaptured))
        {
            Coverage.Add(change.Outcome switch
            {
                OperationOutcome.Done => change.Write.Retries > 0 ? "changes retried" : "changes acknowledged",
                OperationOutcome.NotApplied => "changes without effect",
                OperationOutcome.Refused => $"refusals {change.Write.Error!.Split(' ')[0]}",
                _ => capture.Identified.ContainsKey(change) ? "changes unknown but found" : "changes unknown",
            });
        }
        foreach (FeedConsumer consumer in _consumers)
        {
            string kind = consumer.UsesGroup ? "groups" : "readers";
            Coverage.Add($"{kind} entries", consumer.Sessions.Sum(static session => session.Entries.Count));
            foreach (string error in consumer.Sessions.Select(static session => session.Error).OfType<string>())
                Coverage.Add($"{kind} {error.Split(' ')[0]}");
        }
    }
}
