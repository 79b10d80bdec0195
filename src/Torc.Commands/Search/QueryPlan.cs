using Torc.Commands.Search.Indexes;
using Torc.Core.Replication;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Protocols.Resp;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Commands.Search;

/// <summary>
/// Queries all partitions of an index, merges their partial results and writes the reply. It restarts if the index
/// changes during the query.
/// </summary>
internal class QueryPlan(IndexQueryParser parse) : CommandPlan
{
    /// <summary>The timeout error ends with this hint at how to raise the limit.</summary>
    private const string TimeoutHint = "TIMEOUT, or the setting search-timeout";

    private ScatterGatherQuery? _gather;
    private long _startedMicros;
    private int _timeoutMs;
    private bool _asksOneReplica;

    protected IndexEntry Index { get; private set; } = null!;

    protected IndexQuery ParsedQuery { get; private set; } = null!;

    protected Partial Merged { get; private set; } = null!;

    protected virtual KeyRights RequiredRights => KeyRights.Read;

    public override void Start(PlanContext context)
    {
        _startedMicros = context.Session.Now.MonotonicMicros;
        Begin(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        _gather!.OnReply(part, reply);
        FinishIfDone(context);
    }

    public override void OnClosed(PlanContext context) => _gather?.Cancel();

    /// <summary>Called when all partial results have been merged into <see cref="Merged"/>.</summary>
    protected virtual void OnGathered(PlanContext context)
    {
        if (context.Call.Spec.Name == "ft.profile")
            Profile.Write(context.Reply, context.Call.Protocol, ParsedQuery, Merged, MsSinceStart(context));
        else
            Merged.WriteReply(context.Reply, context.Call.Protocol);
        context.Finish();
    }

    protected virtual GatherOptions AdjustOptions(GatherOptions options) => options;

    /// <summary>Fails the command and returns false if it has timed out.</summary>
    protected bool IsInTime(PlanContext context)
    {
        if (MsSinceStart(context) <= _timeoutMs)
            return true;
        Fail(context, ScatterGatherQuery.TimeoutError(_timeoutMs, TimeoutHint));
        return false;
    }

    protected static void Fail(PlanContext context, string error)
    {
        context.Reply.Clear();
        context.Reply.Error(error);
        context.Finish();
    }

    protected double MsSinceStart(PlanContext context) => (context.Session.Now.MonotonicMicros - _startedMicros) / (double)Instant.MicrosPerMs;

    private void Begin(PlanContext context, bool isKnownToBeBuilt = false)
    {
        IndexOptions options = context.Session.Node.Options.Search;
        if (NamedIndex.Find(context.Session, context.Call, context.Reply, needed: RequiredRights) is not { } index)
        {
            context.Finish();
            return;
        }
        SearchLimits limits = options.LimitsAt(context.Session.View.Map!.Level);
        if (options.DefaultDialect is not null)
            limits = limits with { DefaultDialect = options.DefaultDialect };
        if (!parse(index.Definition, context.Arguments, limits, out IndexQuery? query, out string? error)
            || (options.HasStrictFields && !query.TryMakeStrict(out query, out error)))
        {
            Fail(context, error);
            return;
        }
        (Index, ParsedQuery, Merged) = (index, query, query.NewPartial());
        _timeoutMs = (query.TimeoutMs ?? options.TimeoutMs) is > 0 and < IndexOptions.TimeoutMsMax and long given ? (int)given : IndexOptions.TimeoutMsMax;
        // FT.INFO asks only one replica while any index is unbuilt or unloaded. The replicas' document counts differ
        // during a build, so comparing them would only start needless repairs.
        _asksOneReplica = query is InfoQuery && !isKnownToBeBuilt
            && context.Session.Node.Indexes.Stats is not { Unbuilt: 0, Unloaded: 0 };
        var gatherOptions = new GatherOptions(_timeoutMs)
        {
            Argument = index.Revision,
            // The replicas parse the command again, and their own default dialects may differ.
            AddedArguments = options.DefaultDialect is not null && query.Query.Options.ChosenDialect is { } dialect
                ? ["DIALECT"u8.ToArray(), [(byte)('0' + dialect)]]
                : null,
            TimeoutHint = TimeoutHint,
            Level = _asksOneReplica ? ConsistencyLevel.One : null,
            IsOutdated = () => NamedIndex.CatalogOf(context.Session).Indexes.GetValueOrDefault(index.Name)?.Revision != index.Revision,
        };
        _gather = new ScatterGatherQuery(context, AdjustOptions(gatherOptions), MergePartial);
        _gather.Start();
        FinishIfDone(context);
    }

    private void MergePartial(ReadOnlySpan<ushort> partitions, ReadOnlyMemory<byte> bytes)
    {
        if (ParsedQuery.Decode(bytes.Span) is { } partial)
            Merged.Merge(partial);
        else
            _gather!.Fail(TaskCommand.MalformedError);
    }

    private void FinishIfDone(PlanContext context)
    {
        if (!_gather!.IsFinished)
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
