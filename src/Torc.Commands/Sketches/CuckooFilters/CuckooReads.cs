using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sketches.CuckooFilters;

/// <summary>
/// CF.EXISTS, CF.MEXISTS, CF.COUNT, CF.INFO and CF.DEBUG. As in Redis, a key of another type contains no items.
/// </summary>
internal static class CuckooReads
{
    /// <summary>The overhead that Redis includes in the size of a filter.</summary>
    private const int FilterOverheadBytes = 40, SubFilterOverheadBytes = 16;

    public static void OnExists(in ReadContext context)
    {
        bool isFilter = IsFilter(context);
        using BlockRow row = isFilter ? new BlockRow(context.Row) : default;
        CuckooFilter filter = isFilter ? new CuckooFilter(row) : default;
        for (int at = 2; at < context.Arguments.Count; at++)
            context.Reply.Boolean(isFilter && filter.Contains(context.Arguments[at]), context.Request.Protocol);
    }

    public static void OnExistsMany(in ReadContext context)
    {
        context.Reply.ArrayHeader(context.Arguments.Count - 2);
        OnExists(context);
    }

    public static void OnCount(in ReadContext context)
    {
        bool isFilter = IsFilter(context);
        using BlockRow row = isFilter ? new BlockRow(context.Row) : default;
        context.Reply.Integer(isFilter ? new CuckooFilter(row).Count(context.Arguments[2]) : 0);
    }

    public static void OnInfo(in ReadContext context)
    {
        if (HeadOf(context) is not { } head)
            return;
        ByteWriter reply = context.Reply;
        reply.MapHeader(8, context.Request.Protocol);
        reply.InfoField("Size", FilterOverheadBytes + (head.SubFilterCount * SubFilterOverheadBytes) + head.Bytes);
        reply.InfoField("Number of buckets", head.Buckets);
        reply.InfoField("Number of filters", head.SubFilterCount);
        reply.InfoField("Number of items inserted", head.Items);
        reply.InfoField("Number of items deleted", head.Deletes);
        reply.InfoField("Bucket size", head.BucketSize);
        reply.InfoField("Expansion rate", head.Expansion);
        reply.InfoField("Max iterations", head.IterationsMax);
    }

    public static void OnDebug(in ReadContext context)
    {
        if (HeadOf(context) is not { } head)
            return;
        context.Reply.Bulk($"bktsize:{head.BucketSize} buckets:{head.Buckets} items:{head.Items} "
            + $"deletes:{head.Deletes} filters:{head.SubFilterCount} max_iterations:{head.IterationsMax} "
            + $"expansion:{head.Expansion}");
    }

    private static bool IsFilter(scoped in ReadContext context) => context.IsLive && context.Row.Kind == RowKind.Cuckoo;

    private static CuckooHead? HeadOf(scoped in ReadContext context)
    {
        if (!context.Holds(RowKind.Cuckoo, CuckooWrites.MissingError))
            return null;
        using var row = new BlockRow(context.Row);
        return CuckooHead.Read(row.Element(0));
    }
}
