// Empties databases that have a change feed. An ordinary flush only raises a watermark in each partition, which would
// remove the feed's streams and record no entries. So this scans the partitions and runs DEL for each key, and the feed
// records the deletion of a covered key like any other. Each partition is scanned once, in hash order, so the flush
// ends even while clients keep adding keys.
//
// A watermark also deletes the keys that its quorum has not seen, such as those written at ONE or with a sloppy quorum.
// To find those, the scans and the deletes have to read all replicas, whatever the connection's levels are.

using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <param name="context">The context of the flush, which must have no request in flight.</param>
/// <param name="partitions">The partitions to empty.</param>
/// <param name="hasDeleted">Whether the command has already flushed other databases.</param>
internal sealed class KeyByKeyFlush(
    PlanContext context, IEnumerable<(byte Database, ushort Partition)> partitions, bool hasDeleted)
{
    private const int ScansMax = 16, ScanBudgetRecords = 256;

    private readonly record struct Page(byte Database, ushort Partition, ulong From);

    private readonly Queue<Page> _pages =
        new(partitions.Select(static each => new Page(each.Database, each.Partition, 0)));
    private readonly Dictionary<int, Page> _scans = []; // by part number
    private readonly Queue<(byte Database, byte[] Key)> _keys = new();
    private bool _mayHaveDeleted = hasDeleted;
    private string? _error;

    /// <summary>Issues requests, or finishes the command when there are none left.</summary>
    public void Advance()
    {
        while (_error is null && context.Outstanding < PartsPlan.PartsOutstandingMax)
        {
            if (_keys.TryDequeue(out (byte Database, byte[] Key) next))
                Delete(next.Database, next.Key);
            else if (_scans.Count < ScansMax && _pages.TryDequeue(out Page page))
                Scan(page);
            else
                break;
        }
        if (context.Outstanding > 0)
            return;
        if (_error is null)
            context.Reply.Ok();
        else if (_mayHaveDeleted)
            context.Reply.Error($"TIMEOUT some keys may be left, so flush again; the first error was: {_error}");
        else
            context.Reply.Error(_error);
        context.Finish();
    }

    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        bool isScan = _scans.Remove(part, out Page page), isError = ReplyReader.IsError(reply);
        _mayHaveDeleted |= !isScan && (!isError || reply.StartsWith("-TIMEOUT"u8));
        if (isError)
            _error ??= ReplyReader.ErrorText(reply).Text();
        else if (isScan)
            TakeKeys(page, reply);
        Advance();
    }

    private void Scan(Page page)
    {
        Request request = context.NewRequest(InternalCommands.Scan);
        request.Keyspace = page.Database;
        request.ReadLevel = ConsistencyLevel.All;
        NumberArgument.Add(request.Arguments, page.From);
        NumberArgument.Add(request.Arguments, ScanBudgetRecords);
        _scans.Add(context.IssueToPartition(request, page.Partition), page);
    }

    private void TakeKeys(Page page, ReadOnlySpan<byte> reply)
    {
        var reader = new ReplyReader(reply);
        int count = reader.ArrayHeader() - 1;
        if (reader.BulkNumber() is > 0 and ulong next)
            _pages.Enqueue(page with { From = next });
        for (int index = 0; index < count; index++)
        {
            ReadOnlySpan<byte> key = reader.Bulk();
            if (context.Session.View.Map!.Feeds.OwnerOfStream(key)?.Database != page.Database)
                _keys.Enqueue((page.Database, key.ToArray()));
        }
    }

    private void Delete(byte database, byte[] key)
    {
        Request request = context.NewRequest("del");
        request.Keyspace = database;
        request.WriteLevel = ConsistencyLevel.All; // DEL reads at its write level, and ignores a key that it misses
        request.Arguments.Add(key);
        context.Issue(request);
    }
}
