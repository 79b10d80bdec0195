// Runs a query over many partitions, on the node that received the command. It sends each partition to one in-sync
// replica, and collects the partial results.
//
// TaskLayout assigns the partitions to shards, and a TaskComparison follows each assignment. Its TaskRequests reach a
// shard's TaskDispatcher, where a TaskRun executes the command's ShardJob.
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

/// <summary>A query in progress. The command's plan passes replies to it until <see cref="IsOver"/> is true.</summary>
internal sealed class ScatterGatherQuery(PlanContext context, GatherOptions terms, PartialResultHandler take)
{
    private readonly record struct Asked(TaskComparison Share, TaskLocation Place, ulong Id, int Part);

    private readonly List<Asked> _asked = [];
    private readonly List<TaskComparison> _comparisons = [];
    private readonly List<TaskAssignment> _waiting = [];
    private readonly List<ushort> _left = [];
    private readonly ConsistencyLevel _level = terms.Level ?? context.Call.ReadLevel;
    private readonly long _deadlineMicros = context.Session.Now.MonotonicMicros + (terms.TimeoutMs * Instant.MicrosPerMs);
    private readonly long _wallMs = context.Session.View.Clock.Correct(context.Session.Now).WallMs;
    private TaskErrors? _refusals;
    private string? _lastRefusal; // the error text of the last refused task
    private int _tickPart = -1;

    /// <summary>
    /// Whether the query has ended: all partial results were delivered, it failed with an <see cref="Error"/>, or it
    /// was canceled.
    /// </summary>
    public bool IsOver { get; private set; }

    /// <summary>The complete error message for the client, or null.</summary>
    public string? Error { get; private set; }

    /// <summary>See <see cref="GatherOptions.IsOutdated"/>.</summary>
    public bool IsOutdated { get; private set; }

    private Session Session => context.Session;

    private long MsLeft => (_deadlineMicros - Session.Now.MonotonicMicros + Instant.MicrosPerMs - 1) / Instant.MicrosPerMs;

    public static string TimeoutError(long timeoutMs, string limit) =>
        $"TIMEOUT the query did not finish within {timeoutMs} ms ({limit})";

    public void Start()
    {
        Session.QueryStartedMicros = Session.Now.MonotonicMicros;
        Take(Session.Node.TaskLayouts.First(Session.Node, _level, terms));
        Advance();
    }

    /// <summary>Handles a reply. Replies to the plan's other requests are ignored.</summary>
    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (IsOver)
            return;
        int at = _asked.Count - 1;
        while (at >= 0 && _asked[at].Part != part)
            at--;
        if (at >= 0)
        {
            Asked asked = _asked[at];
            _asked.RemoveAt(at);
            OnAnswer(asked, TaskReply.Read(reply));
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
        (IsOver, Session.QueryStartedMicros) = (true, 0);
        while (_comparisons.Count > 0)
            Abandon(_comparisons[^1]);
    }

    public void Fail(string error)
    {
        Error ??= error;
        Cancel();
    }

    internal void Ask(TaskComparison share, TaskLocation place, TaskPurpose purpose, ReadOnlyMemory<byte> keys)
    {
        var order = new TaskRequest(purpose, place.Node, place.Partitions)
        {
            Id = Session.NextLockId(),
            NeededEpoch = share.Assignment.NeededEpoch,
            KnownEpoch = share.Assignment.KnownEpoch,
            Subject = terms.Subject,
            WallMs = _wallMs,
            MsLeft = (int)Math.Max(MsLeft, 1),
            Keys = keys,
        };
        _asked.Add(new Asked(share, place, order.Id, TaskCommand.Issue(context, order)));
    }

    internal void OnComputed(TaskComparison share, ReadOnlyMemory<byte> partial)
    {
        _comparisons.Remove(share);
        take(share.Assignment.Worker.Partitions, partial);
    }

    private void OnAnswer(in Asked asked, TaskReply answer)
    {
        (TaskComparison share, TaskLocation place) = (asked.Share, asked.Place);
        switch (answer.Status)
        {
            case GatherStatus.Done:
                share.OnDone(place, answer, Session.Now.MonotonicMicros);
                return;
            case GatherStatus.Failed:
                Fail(answer.Text);
                return;
            case GatherStatus.Misdirected:
                Session.Node.TaskLayouts.Learn(place.Node, answer.Shards);
                break;
            default:
                _refusals ??= new TaskErrors();
                _lastRefusal = MsLeft > 0 ? answer.Text : _lastRefusal;
                foreach (ushort partition in answer.Refused ?? place.Partitions)
                    (place.Node == share.Assignment.Worker.Node ? _refusals.Workers : _refusals.Witnesses).Add((place.Node, partition));
                break;
        }
        Abandon(share);
        Assign(share.Assignment.Worker.Partitions);
    }

    private void OnTick(ReadOnlySpan<byte> reply)
    {
        _tickPart = -1;
        if (ReplyReader.IsError(reply))
        {
            Fail(ReplyReader.ErrorText(reply).Text());
            return;
        }
        int patienceMs = Session.View.WithRoundTrips(Session.Node.Options.SpeculativeReadMs, 1);
        long lateMicros = Session.Now.MonotonicMicros - (patienceMs * Instant.MicrosPerMs);
        foreach (TaskComparison share in _comparisons.FindAll(share => share.WorkedMicros <= lateMicros))
            AvoidSlowNodes(share, static _ => true);
        foreach (TaskComparison share in _comparisons.FindAll(WaitsForStalledNode))
            AvoidSlowNodes(share, Session.View.IsStalled);
        if (_left.Count == 0 || IsOver)
            return;
        ushort[] left = [.. _left.Order()];
        _left.Clear();
        _refusals?.Workers.Clear();
        _refusals?.Witnesses.Clear();
        Assign(left);
    }

    /// <summary>Restarts an assignment on other replicas, if that avoids all slow nodes.</summary>
    private void AvoidSlowNodes(TaskComparison share, Func<ushort, bool> isSlow)
    {
        _refusals ??= new TaskErrors();
        ushort[] slow = [.. _asked.Where(asked => asked.Share == share).Select(static asked => asked.Place.Node)];
        _refusals.Slow.UnionWith(slow.Where(isSlow));
        var layout = new TaskLayout(Session.Node, Session.View, _level, share.Assignment.Worker.Partitions, terms, _refusals);
        if (IsOver || layout.Unmet > 0 || layout.Unassigned.Count > 0
            || layout.Assignments.Exists(piece => piece.Witnesses.Append(piece.Worker)
            .Any(place => _refusals.Slow.Contains(place.Node))))
            return;
        Abandon(share);
        Take(layout);
    }

    private bool WaitsForStalledNode(TaskComparison share) => Session.View.HasStalledPeer
        && _asked.Exists(asked => asked.Share == share && Session.View.IsStalled(asked.Place.Node));

    private bool MayBeDelayed(TaskComparison share) => share.WorkedMicros is not null
        || _asked.Exists(asked => asked.Share == share && asked.Place.Node != Session.View.Self);

    private void Assign(ushort[] partitions)
    {
        IsOutdated = terms.IsOutdated?.Invoke() ?? false;
        if (IsOutdated)
            Cancel();
        else
            Take(new TaskLayout(Session.Node, Session.View, _level, partitions, terms, _refusals));
    }

    private string UnavailableError(int required) =>
        $"UNAVAILABLE the query needs {required} {(required == 1 ? "replica" : "replicas")} of every partition and "
        + "fewer can answer; "
        + ((required > 1 && !Levels.IsLocal(_level) ? Session.View.OutageAdvice : null)
            ?? "wait for nodes to come back")
        + (required > 1 && terms.Level is null ? ", or read at a lower level (TORC.CONSISTENCY)" : "");

    private void Take(TaskLayout layout)
    {
        if (layout.Unmet > 0)
            Fail(UnavailableError(layout.Unmet));
        else if (layout.Unassigned.Count > 0 && _lastRefusal?.StartsWith("OOM", StringComparison.Ordinal) == true)
            Fail(_lastRefusal);
        _waiting.AddRange(layout.Assignments);
        _left.AddRange(layout.Unassigned);
    }

    private void Advance()
    {
        if (_comparisons.Count == 0 && _waiting.Count == 0 && _left.Count == 0)
            (IsOver, Session.QueryStartedMicros) = (true, 0);
        if (!IsOver && MsLeft <= 0)
            Fail(TimeoutError(terms.TimeoutMs, terms.TimeLimit)
                + (_lastRefusal is null
                ? ""
                : $": {_lastRefusal[(_lastRefusal.IndexOf(' ', StringComparison.Ordinal) + 1)..]}"));
        if (IsOver)
            return;
        _waiting.RemoveAll(TryStart);
        if (_tickPart < 0 && (_left.Count > 0 || _comparisons.Exists(MayBeDelayed)))
            _tickPart = context.IssueToPartition(context.NewRequest(InternalCommands.Tick), 0);
    }

    private bool TryStart(TaskAssignment piece)
    {
        if (terms.PartitionsMax < int.MaxValue && _comparisons.Exists(share => AreAtOneShard(share.Assignment.Worker, piece.Worker)))
            return false;
        _comparisons.Add(new TaskComparison(this, piece));
        _comparisons[^1].Start(terms.ComparesFirst);
        return true;
    }

    private bool AreAtOneShard(TaskLocation one, TaskLocation other) =>
        one.Node == other.Node && (one.Partitions[0] - other.Partitions[0]) % (Session.Node.TaskLayouts.ShardsOf(one.Node) ?? Session.Node.Shards.Count) == 0;

    private void Abandon(TaskComparison share)
    {
        _comparisons.Remove(share);
        foreach (Asked asked in _asked.FindAll(asked => asked.Share == share))
            TaskCommand.Issue(context, new TaskRequest(TaskPurpose.Cancel, asked.Place.Node, asked.Place.Partitions[..1]) { Id = asked.Id });
        _asked.RemoveAll(asked => asked.Share == share);
    }
}
