using Torc.Commands.Search.Indexes;
using Torc.Core.Replication;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Protocols.Resp;
using Torc.Search.Questions;
using Torc.Search.Running;

namespace Torc.Commands.Search;

/// <summary>
/// Queries all partitions of an index, merges their partial results and writes the reply. It restarts if the index
/// changes during the query.
/// </summary>
internal class QueryPlan(QuestionReader read) : CommandPlan
{
    private const string TimeLimit = "TIMEOUT, or the setting search-timeout";

    private ScatterGatherQuery? _gather;
    private long _startedMicros;
    private int _timeoutMs;
    private bool _asksOneReplica;

    protected IndexEntry Index { get; private set; } = null!;

    protected IndexQuery Question { get; private set; } = null!;

    protected Partial Merged { get; private set; } = null!;

    protected virtual KeyRights Needed => KeyRights.Read;

    public override void Start(PlanContext context)
    {
        _startedMicros = context.Session.Now.MonotonicMicros;
        Begin(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        _gather!.OnReply(part, reply);
        EndIfOver(context);
    }

    public override void OnClosed(PlanContext context) => _gather?.Cancel();

    /// <summary>Called when all partial results have been merged into <see cref="Merged"/>.</summary>
    protected virtual void OnGathered(PlanContext context)
    {
        if (context.Call.Spec.Name == "ft.profile")
            Profile.Write(context.Reply, context.Call.Protocol, Question, Merged, MsSinceStart(context));
        else
            Merged.WriteReply(context.Reply, context.Call.Protocol);
        context.Finish();
    }

    protected virtual GatherOptions Adjusted(GatherOptions terms) => terms;

    /// <summary>Fails the command and returns false if it has timed out.</summary>
    protected bool IsInTime(PlanContext context)
    {
        if (MsSinceStart(context) <= _timeoutMs)
            return true;
        Fail(context, ScatterGatherQuery.TimeoutError(_timeoutMs, TimeLimit));
        return false;
    }

    protected static void Fail(PlanContext context, string error)
    {
        context.Reply.Clear();
        context.Reply.Error(error);
        context.Finish();
    }

    private double MsSinceStart(PlanContext context) => (context.Session.Now.MonotonicMicros - _startedMicros) / (double)Instant.MicrosPerMs;

    private void Begin(PlanContext context, bool isKnownToBeBuilt = false)
    {
        IndexOptions options = context.Session.Node.Options.Search;
        if (NamedIndex.Find(context.Session, context.Call, context.Reply, needed: Needed) is not { } index)
        {
            context.Finish();
            return;
        }
        SearchLimits limits = options.LimitsAt(context.Session.View.Map!.Level);
        if (!read(index.Definition, context.Arguments, limits, out IndexQuery? question, out string? error)
            || (options.HasStrictFields && !question.TryMakeStrict(out question, out error)))
        {
            Fail(context, error);
            return;
        }
        (Index, Question, Merged) = (index, question, question.NewPartial());
        _timeoutMs = (question.TimeoutMs ?? options.TimeoutMs) is > 0 and < IndexOptions.TimeoutMsMax and long given ? (int)given : IndexOptions.TimeoutMsMax;
        // The replicas' counts differ during a build, so comparing them would only start needless repairs.
        _asksOneReplica = question is InfoQuery && !isKnownToBeBuilt
            && context.Session.Node.Indexes.Figures is not { Unbuilt: 0, GivenUp: 0 };
        var terms = new GatherOptions(_timeoutMs)
        {
            Subject = index.Revision,
            TimeLimit = TimeLimit,
            Level = _asksOneReplica ? ConsistencyLevel.One : null,
            IsOutdated = () => NamedIndex.CatalogOf(context.Session).Indexes.GetValueOrDefault(index.Name)?.Revision != index.Revision,
        };
        _gather = new ScatterGatherQuery(context, Adjusted(terms), Take);
        _gather.Start();
        EndIfOver(context);
    }

    private void Take(ReadOnlySpan<ushort> partitions, ReadOnlyMemory<byte> bytes)
    {
        if (Question.Decode(bytes.Span) is { } partial)
            Merged.Merge(partial);
        else
            _gather!.Fail(TaskCommand.MalformedError);
    }

    private void EndIfOver(PlanContext context)
    {
        if (!_gather!.IsOver)
            return;
        if (_gather.Error is { } error)
            Fail(context, error);
        else if (!_gather.IsOutdated && _asksOneReplica && Merged is InfoPartial { IsBuilding: false })
            Begin(context, isKnownToBeBuilt: true); // the node is building another index, or has just finished this one
        else if (!_gather.IsOutdated)
            OnGathered(context);
        else if (IsInTime(context))
            Begin(context);
    }
}
