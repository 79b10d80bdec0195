using Torc.Core.Feeds;
using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Feeds;

/// <summary>
/// TORC.FEED SETTLED. A committed change is either in its key's outbox or in the stream, so all earlier changes are in
/// their streams once a quorum has found no outbox in any page of any partition. The pages need not be empty at the
/// same time, so a page is scanned again if a later change, such as an expiry, is passing through it.
/// </summary>
internal sealed class SettledFeedsPlan : PartsPlan
{
    private const int ScanBudgetRecords = 1_024, RepeatsMax = 8;

    private readonly record struct Page(ushort Partition, ulong From, int Repeats);

    private List<Page> _pages = [], _nextPages = [];
    private bool _isSettled = true;

    public override void Start(PlanContext context)
    {
        _pages = [.. Enumerable.Range(0, context.Session.Node.PartitionCount)
            .Select(static partition => new Page((ushort)partition, From: 0, Repeats: 0))];
        Begin(context, _pages.Count);
    }

    protected override void Issue(PlanContext context, int part)
    {
        Request request = context.NewRequest(InternalCommands.Scan);
        request.Keyspace = FeedKeys.OutboxKeyspace;
        request.ReadLevel = ConsistencyLevel.Quorum;
        NumberArgument.Add(request.Arguments, _pages[part].From);
        NumberArgument.Add(request.Arguments, ScanBudgetRecords);
        context.IssueToPartition(request, _pages[part].Partition);
    }

    protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        var reader = new ReplyReader(reply);
        Page page = _pages[part];
        bool hasOutboxes = reader.ArrayHeader() > 1;
        if (hasOutboxes && page.Repeats == RepeatsMax)
            _isSettled = false;
        else if (hasOutboxes)
            _nextPages.Add(page with { Repeats = page.Repeats + 1 });
        else if (reader.BulkNumber() is > 0 and ulong next)
            _nextPages.Add(page with { From = next, Repeats = 0 });
    }

    protected override void OnAllDone(PlanContext context)
    {
        if (_isSettled && _nextPages.Count > 0)
        {
            _pages = _nextPages;
            _nextPages = [];
            Begin(context, _pages.Count);
            return;
        }
        context.Reply.Integer(_isSettled ? 1 : 0);
        context.Finish();
    }
}
