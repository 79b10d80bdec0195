using Torc.Core.Feeds;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds.Relay;
using Torc.Protocols.Resp;

namespace Torc.Commands.Feeds;

/// <summary>
/// Runs <see cref="RelaySteps.Move"/>, which moves change feed entries from outboxes (hidden per-key lists) to the
/// feed's stream. A transaction commits even if a step fails, so entries are removed from their outboxes only after the
/// stream has accepted them.
/// </summary>
internal sealed class RelayPlan : PartsPlan
{
    private const int StreamAt = 1, FeedAt = 2, OutboxesAt = 3;

    private readonly ByteWriter _entries = new();
    private readonly List<(int At, int Count)> _taken = [];
    private Phase _phase;

    private enum Phase
    {
        Peeking,
        Trimming,
        Appending,
        Emptying,
    }

    public override void Start(PlanContext context) => Begin(context, context.Arguments.Count - OutboxesAt);

    protected override void Issue(PlanContext context, int part)
    {
        Request step;
        switch (_phase)
        {
            case Phase.Peeking:
                step = OutboxRequest(context, RelaySteps.Peek, OutboxesAt + part, BytesMax(context));
                break;
            case Phase.Trimming:
                step = StreamRequest(context, RelaySteps.Trim);
                NumberArgument.Add(step.Arguments, (ulong)_entries.Length);
                break;
            case Phase.Appending:
                step = StreamRequest(context, RelaySteps.Append);
                step.Arguments.Add(_entries.Written);
                break;
            default:
                step = OutboxRequest(context, "ltrim", _taken[part].At, _taken[part].Count);
                step.Arguments.Add("-1"u8);
                break;
        }
        context.Issue(step);
    }

    protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_phase == Phase.Peeking && new PeekedEntries(reply) is { Count: > 0 } peeked
            && peeked.TryAddTo(_entries, BytesMax(context)))
            _taken.Add((OutboxesAt + part, peeked.Count));
    }

    protected override void OnAllDone(PlanContext context)
    {
        if (_phase != Phase.Emptying && _taken.Count > 0)
        {
            Begin(context, ++_phase == Phase.Emptying ? _taken.Count : 1);
            return;
        }
        _entries.Dispose();
        context.Reply.Ok();
        context.Finish();
    }

    private static int BytesMax(PlanContext context) =>
        RelaySteps.BytesMaxOf(context.Session.Node.Shards[0].RecordBytesMax);

    private static Request OutboxRequest(PlanContext context, string command, int at, int number)
    {
        Request step = context.NewRequest(command);
        step.Keyspace = FeedKeys.OutboxKeyspace;
        step.Arguments.Add(context.Arguments[at]);
        NumberArgument.Add(step.Arguments, (ulong)number);
        return step;
    }

    private static Request StreamRequest(PlanContext context, string command)
    {
        Request step = context.NewRequest(command);
        step.Arguments.Add(context.Arguments[StreamAt]);
        step.Arguments.Add(context.Arguments[FeedAt]);
        return step;
    }
}
