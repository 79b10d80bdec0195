using Torc.Commands.Search;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.SqlScans;

namespace Torc.Commands.Sql;

/// <summary>
/// <c>TORC.ROWS INDEX</c> and <c>PREFIX</c>: gathers the partial results of a range of partitions and returns them
/// unchanged.
/// </summary>
internal sealed class RowsPlan(bool usesIndex) : CommandPlan, IUnblockable
{
    private const int NameAt = 2, RangeAt = RowsQuery.ScanArgumentIndex + 1;
    private const long ReplyBytesMax = 64 << 20;

    private readonly List<ReadOnlyMemory<byte>> _partials = [];
    private PlanContext _context = null!;
    private ScatterGatherQuery? _gather;
    private long _bytes;

    public override void Start(PlanContext context)
    {
        _context = context;
        CommandBuffer arguments = context.Arguments;
        IReadOnlyList<ushort> all = context.Session.Node.AllPartitions;
        if (!ArgumentText.TryInteger(arguments[RangeAt], out long first) || !ArgumentText.TryInteger(arguments[RangeAt + 1], out long count)
            || !ArgumentText.TryInteger(arguments[RangeAt + 2], out long timeoutMs)
            || first < 0 || count < 1 || first > all.Count - count || timeoutMs is < 1 or > int.MaxValue)
        {
            context.Reply.Error(RowsQuery.InvalidScanError);
            context.Finish();
            return;
        }
        var options = new GatherOptions((int)timeoutMs)
        {
            TimeoutHint = "sql-timeout-ms",
            Partitions = count == all.Count ? null : [.. all.Skip((int)first).Take((int)count)]
        };
        if (usesIndex && NamedIndex.Find(context.Session, context.Call, context.Reply, NameAt) is { } index)
            options = options with
            {
                Argument = index.Revision,
                IsOutdated = () =>
                    NamedIndex.CatalogOf(context.Session).Indexes.GetValueOrDefault(index.Name)?.Revision
                    != index.Revision
            };
        else if (!usesIndex && context.Session.Login.TryAuthorizePrefix(context.Call, arguments[NameAt], KeyRights.Read, context.Reply))
            options = options with { BalancesAcrossReplicas = true, ComparesReplicasFirst = true };
        else
            context.Finish();
        if (context.Finished)
            return;
        _gather = new ScatterGatherQuery(context, options, AddPartial);
        _gather.Start();
        FinishIfDone();
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        _gather!.OnReply(part, reply);
        FinishIfDone();
    }

    public override void OnClosed(PlanContext context) => _gather?.Cancel();

    public void Unblock(bool withError)
    {
        _gather!.Fail("UNBLOCKED client unblocked via CLIENT UNBLOCK");
        FinishIfDone();
    }

    private void AddPartial(ReadOnlySpan<ushort> partitions, ReadOnlyMemory<byte> partial)
    {
        _partials.Add(partial);
        if ((_bytes += partial.Length) > ReplyBytesMax)
            _gather!.Fail(RowScan.TooLargeError);
    }

    private void FinishIfDone()
    {
        if (!_gather!.IsFinished)
            return;
        if ((_gather.IsOutdated ? "UNAVAILABLE the index changed during the query; try again" : _gather.Error) is { } error)
        {
            _context.Reply.Error(error);
        }
        else
        {
            _context.Reply.ArrayHeader(_partials.Count);
            foreach (ReadOnlyMemory<byte> partial in _partials)
                _context.Reply.Bulk(partial.Span);
        }
        _context.Finish();
    }
}
