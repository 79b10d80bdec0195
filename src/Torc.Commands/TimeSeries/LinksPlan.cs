using Torc.Commands.TimeSeries.Samples;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.TimeSeries;

/// <summary>
/// A command that needs the links between its series and their roll-ups (the downsampled series of TS.CREATERULE). A
/// key can be deleted or renamed without notifying the series linked to it, so a link is valid only if both ends record
/// it. The plan therefore reads the series first, and then the series that they link to.
/// </summary>
internal abstract class LinksPlan : PartsPlan
{
    private readonly SortedDictionary<byte[], SeriesLinks?> _links = new(BytesComparer.Instance);
    private List<byte[]> _requestedKeys = [];
    private byte[]? _refusal;
    private int _phase;

    /// <summary>The number of leading arguments that are keys.</summary>
    protected abstract int KeyCount { get; }

    /// <summary>
    /// The full reply of <see cref="RollUpCommands.ReadHead"/> for the first key: its metadata and statistics.
    /// </summary>
    protected byte[] FirstKeyHeadReply { get; private set; } = [];

    /// <summary>
    /// The valid links of each key. Phases 0 and 1 read and verify them, and the subclass's own phases follow.
    /// </summary>
    protected SeriesLinks[] Links { get; private set; } = [];

    public override void Start(PlanContext context) => ReadHeads(context, [.. Enumerable.Range(1, KeyCount).Select(position => context.Arguments[position].ToArray())]);

    /// <summary>Writes the reply and finishes, or begins a phase of <see cref="IssueStep"/>.</summary>
    protected abstract void OnLinksRead(PlanContext context);

    protected virtual void IssueStep(PlanContext context, int part) =>
        throw new InvariantException("the command has no steps");

    /// <summary>Receives the reply to a request of <see cref="IssueStep"/>.</summary>
    protected virtual void OnStep(ReadOnlySpan<byte> reply)
    {
    }

    /// <summary>Writes the reply and finishes, or begins another phase of <see cref="IssueStep"/>.</summary>
    protected virtual void OnStepsDone(PlanContext context)
    {
        context.Reply.Ok();
        context.Finish();
    }

    protected sealed override bool IsExpectedError(ReadOnlySpan<byte> reply) => _phase < 2 && SeriesAccess.IsNoSeriesError(reply);

    protected sealed override void Issue(PlanContext context, int part)
    {
        if (_phase >= 2)
        {
            IssueStep(context, part);
            return;
        }
        Request request = context.NewRequest(RollUpCommands.ReadHead);
        request.Arguments.Add(_requestedKeys[part]);
        if (_phase == 0 && part == 0)
            request.Arguments.Add("ALL"u8);
        context.Issue(request);
    }

    protected sealed override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_phase >= 2)
            OnStep(reply);
        else
            _links[_requestedKeys[part]] = ReplyReader.IsError(reply) ? null : SeriesLinks.Of(_requestedKeys[part], RollUpCommands.ParseHead(reply).Links);
        if (_phase == 0 && ReplyReader.IsError(reply))
            _refusal ??= reply.ToArray();
        if (_phase == 0 && part == 0)
            FirstKeyHeadReply = reply.ToArray();
    }

    protected sealed override void OnAllDone(PlanContext context)
    {
        if (_refusal is not null)
        {
            context.Reply.Write(_refusal);
            context.Finish();
        }
        else if (++_phase > 2)
        {
            OnStepsDone(context);
        }
        else if (_phase == 1)
        {
            Links = [.. _requestedKeys.Select(key => _links[key]!)];
            ReadHeads(context, [.. Links
                .SelectMany(static links => links.Rules.Select(static rule => rule.Target).Append(links.Source))
                .OfType<byte[]>()
                .Where(key => !_links.ContainsKey(key))]);
        }
        else
        {
            foreach (SeriesLinks links in Links)
            {
                links.Rules.RemoveAll(rule => _links[rule.Target]?.IsRollUpOf(links.OwnKey) != true);
                links.Source = links.Source is { } source && _links[source]?.RuleFor(links.OwnKey) is not null ? source : null;
            }
            OnLinksRead(context);
        }
    }

    private void ReadHeads(PlanContext context, List<byte[]> keys) => Begin(context, (_requestedKeys = keys).Count);
}
