// Runs a query over many partitions, on the node that received the command. It sends each partition to one in-sync
// replica, and collects the partial results.
//
// TaskLayout groups the partitions by shard into assignments. In each assignment one replica (the worker) computes the
// result, and a TaskComparison checks that enough others (the witnesses) have the same data. A task is a single request
// to a worker or witness.
//
// Invariant: each partition is in exactly one place, which is a running assignment, an assignment that waits for its
// shard, the list to retry at the next tick, or a partial result that was accepted. If any replica refuses an
// assignment, all of it is abandoned and assigned again, and late replies to it are ignored. No row is therefore
// counted twice or left out.

using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>Receives the partial result of some partitions. It may keep a reference to the bytes.</summary>
internal delegate void PartialResultHandler(ReadOnlySpan<ushort> partitions, ReadOnlyMemory<byte> partial);

/// <summary>A query in progress. Its owner passes replies to it until <see cref="IsFinished"/> is true.</summary>
internal sealed class ScatterGatherQuery(PlanContext context, GatherOptions options, PartialResultHandler onPartialResult)
{
    private readonly record struct PendingTask(TaskComparison Comparison, TaskLocation Location, ulong Id, int Part);

    private readonly List<PendingTask> _pending = [];
    private readonly List<TaskComparison> _comparisons = [];
    private readonly List<TaskAssignment> _waiting = [];
    private readonly List<ushort> _unassigned = [];
    private readonly ConsistencyLevel _level = options.Level ?? context.Call.ReadLevel;
    private readonly long _deadlineMicros = context.Session.Now.MonotonicMicros + (options.TimeoutMs * Instant.MicrosPerMs);
    private readonly long _wallMs = context.Session.View.Clock.Correct(context.Session.Now).EarliestMs;
    private AvoidedReplicas? _refusals;
    private string? _lastRefusal; // the error text of the last refused task
    // The number of the pending request that waits for the next timer tick, or -1.
    private int _tickPart = -1;

    /// <summary>
    /// Whether the query has ended: all partial results were delivered, it failed with an <see cref="Error"/>, or it
    /// was canceled.
    /// </summary>
    public bool IsFinished { get; private set; }

    /// <summary>The complete error message for the client, or null.</summary>
    public string? Error { get; private set; }

    /// <summary>
    /// Whether the query was canceled because its owner's <see cref="GatherOptions.IsOutdated"/> callback returned
    /// true.
    /// </summary>
    public bool IsOutdated { get; private set; }

    private Session Session => context.Session;

    private long MsLeft => (_deadlineMicros - Session.Now.MonotonicMicros + Instant.MicrosPerMs - 1) / Instant.MicrosPerMs;

    public static string TimeoutError(long timeoutMs, string limit) =>
        $"TIMEOUT the query did not finish within {timeoutMs} ms ({limit})";

    public void Start()
    {
        Session.QueryStartedMicros = Session.Now.MonotonicMicros;
        ApplyLayout(Session.Node.TaskLayouts.InitialLayout(Session.Node, _level, options));
        Advance();
    }

    /// <summary>Handles a reply. Replies to the plan's other requests are ignored.</summary>
    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (IsFinished)
            return;
        int at = _pending.Count - 1;
        while (at >= 0 && _pending[at].Part != part)
            at--;
        if (at >= 0)
        {
            PendingTask pending = _pending[at];
            _pending.RemoveAt(at);
            OnAnswer(pending, TaskReply.Read(reply));
        }
        else if (part == _tickPart)
        {
            OnTick(reply);
        }
        Advance();
    }

    /// <summary>Ends the query, and cancels its tasks on the replicas.</summary>
    public void Cancel()
    {
        (IsFinished, Session.QueryStartedMicros) = (true, 0);
        while (_comparisons.Count > 0)
            Abandon(_comparisons[^1]);
    }

    public void Fail(string error)
    {
        Error ??= error;
        Cancel();
    }

    internal void SendTask(TaskComparison comparison, TaskLocation location, TaskPurpose purpose, ReadOnlyMemory<byte> keys)
    {
        var task = new TaskRequest(purpose, location.Node, location.Partitions)
        {
            Id = Session.NextUniqueId(),
            NeededEpoch = comparison.Assignment.NeededEpoch,
            KnownEpoch = comparison.Assignment.KnownEpoch,
            Argument = options.Argument,
            WallMs = _wallMs,
            MsLeft = (int)Math.Max(MsLeft, 1),
            Keys = keys,
        };
        int part = TaskCommand.Issue(context, task, addedArguments: options.AddedArguments);
        _pending.Add(new PendingTask(comparison, location, task.Id, part));
    }

    internal void OnComputed(TaskComparison comparison, ReadOnlyMemory<byte> partial)
    {
        _comparisons.Remove(comparison);
        onPartialResult(comparison.Assignment.Worker.Partitions, partial);
    }

    private void OnAnswer(in PendingTask pending, TaskReply answer)
    {
        (TaskComparison comparison, TaskLocation location) = (pending.Comparison, pending.Location);
        switch (answer.Status)
        {
            case GatherStatus.Done:
                comparison.OnDone(location, answer, Session.Now.MonotonicMicros);
                return;
            case GatherStatus.Failed:
                Fail(answer.Text);
                return;
            case GatherStatus.Misdirected: // the task assumed the wrong shard count
                Session.Node.TaskLayouts.RecordShardCount(location.Node, answer.Shards);
                break;
            default:
                _refusals ??= new AvoidedReplicas();
                _lastRefusal = MsLeft > 0 ? answer.Text : _lastRefusal;
                foreach (ushort partition in answer.Refused ?? location.Partitions)
                    (location.Node == comparison.Assignment.Worker.Node ? _refusals.Workers : _refusals.Witnesses)
                        .Add((location.Node, partition));
                break;
        }
        Abandon(comparison);
        Assign(comparison.Assignment.Worker.Partitions);
    }

    private void OnTick(ReadOnlySpan<byte> reply)
    {
        _tickPart = -1;
        if (ReplyReader.IsError(reply))
        {
            Fail(ReplyReader.ErrorText(reply).Text());
            return;
        }
        // Witnesses get as long as an ordinary read waits before it asks another replica, plus one round trip between
        // sites (data centers).
        int waitMs = Session.View.AddWanRoundTrips(Session.Node.Options.SpeculativeReadMs, 1);
        long lateMicros = Session.Now.MonotonicMicros - (waitMs * Instant.MicrosPerMs);
        foreach (TaskComparison comparison in _comparisons.FindAll(comparison => comparison.WorkerRepliedMicros <= lateMicros))
            AvoidSlowNodes(comparison, static _ => true);
        foreach (TaskComparison comparison in _comparisons.FindAll(WaitsForStalledNode))
            AvoidSlowNodes(comparison, Session.View.IsStalled);
        if (_unassigned.Count == 0 || IsFinished)
            return;
        ushort[] unassigned = [.. _unassigned.Order()];
        _unassigned.Clear();
        _refusals?.Workers.Clear();
        _refusals?.Witnesses.Clear();
        Assign(unassigned);
    }

    /// <summary>Restarts an assignment on other replicas, if that avoids all slow nodes.</summary>
    private void AvoidSlowNodes(TaskComparison comparison, Func<ushort, bool> isSlow)
    {
        _refusals ??= new AvoidedReplicas();
        ushort[] slow = [.. _pending
            .Where(pending => pending.Comparison == comparison)
            .Select(static pending => pending.Location.Node)];
        _refusals.Slow.UnionWith(slow.Where(isSlow));
        var layout = new TaskLayout(
            Session.Node, Session.View, _level, comparison.Assignment.Worker.Partitions, options, _refusals);
        if (IsFinished || layout.UnmetQuorumSize > 0 || layout.Unassigned.Count > 0
            || layout.Assignments.Exists(assignment => assignment.Witnesses.Append(assignment.Worker)
            .Any(location => _refusals.Slow.Contains(location.Node))))
            return;
        Abandon(comparison);
        ApplyLayout(layout);
    }

    private bool WaitsForStalledNode(TaskComparison comparison) => Session.View.HasStalledPeer
        && _pending.Exists(pending => pending.Comparison == comparison && Session.View.IsStalled(pending.Location.Node));

    private bool MayBeDelayed(TaskComparison comparison) => comparison.WorkerRepliedMicros is not null
        || _pending.Exists(pending => pending.Comparison == comparison && pending.Location.Node != Session.View.Self);

    private void Assign(ushort[] partitions)
    {
        IsOutdated = options.IsOutdated?.Invoke() ?? false;
        if (IsOutdated)
            Cancel();
        else
            ApplyLayout(new TaskLayout(Session.Node, Session.View, _level, partitions, options, _refusals));
    }

    private string UnavailableError(int required) =>
        $"UNAVAILABLE the query needs {required} {(required == 1 ? "replica" : "replicas")} of every partition and "
        + "fewer can answer; "
        + ((required > 1 && !Levels.IsLocal(_level) ? Session.View.OutageAdvice : null)
            ?? "wait for nodes to come back")
        + (required > 1 && options.Level is null ? ", or read at a lower level (TORC.CONSISTENCY)" : "");

    private void ApplyLayout(TaskLayout layout)
    {
        if (layout.UnmetQuorumSize > 0)
            Fail(UnavailableError(layout.UnmetQuorumSize));
        else if (layout.Unassigned.Count > 0 && _lastRefusal?.StartsWith("OOM", StringComparison.Ordinal) == true)
            Fail(_lastRefusal);
        _waiting.AddRange(layout.Assignments);
        _unassigned.AddRange(layout.Unassigned);
    }

    private void Advance()
    {
        if (_comparisons.Count == 0 && _waiting.Count == 0 && _unassigned.Count == 0)
            (IsFinished, Session.QueryStartedMicros) = (true, 0);
        if (!IsFinished && MsLeft <= 0)
            Fail(TimeoutError(options.TimeoutMs, options.TimeoutHint)
                + (_lastRefusal is null
                ? ""
                : $": {_lastRefusal[(_lastRefusal.IndexOf(' ', StringComparison.Ordinal) + 1)..]}"));
        if (IsFinished)
            return;
        _waiting.RemoveAll(TryStart);
        if (_tickPart < 0 && (_unassigned.Count > 0 || _comparisons.Exists(MayBeDelayed)))
            _tickPart = context.IssueToPartition(context.NewRequest(InternalCommands.AwaitTick), 0);
    }

    private bool TryStart(TaskAssignment assignment)
    {
        if (options.PartitionsMax < int.MaxValue
            && _comparisons.Exists(comparison => AreAtOneShard(comparison.Assignment.Worker, assignment.Worker)))
            return false;
        _comparisons.Add(new TaskComparison(this, assignment));
        _comparisons[^1].Start(options.ComparesReplicasFirst);
        return true;
    }

    private bool AreAtOneShard(TaskLocation one, TaskLocation other) =>
        one.Node == other.Node
            && (one.Partitions[0] - other.Partitions[0])
            % (Session.Node.TaskLayouts.ShardCountOf(one.Node) ?? Session.Node.Shards.Count) == 0;

    private void Abandon(TaskComparison comparison)
    {
        _comparisons.Remove(comparison);
        foreach (PendingTask pending in _pending.FindAll(pending => pending.Comparison == comparison))
            TaskCommand.Issue(
                context,
                new TaskRequest(TaskPurpose.Cancel, pending.Location.Node, pending.Location.Partitions[..1])
                {
                    Id = pending.Id
                });
        _pending.RemoveAll(pending => pending.Comparison == comparison);
    }
}
