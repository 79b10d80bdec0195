using Torc.Commands.Sketches;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.BloomFilters;

/// <summary>A long BF.LOADCHUNK. It first reads the layout, to refuse a chunk that does not fit one layer.</summary>
internal sealed class BloomChunkPlan() : LongChunkPlan(BloomChunks.Load)
{
    public override void Start(PlanContext context)
    {
        Request request = NewRequest(context, BloomChunks.Scan, iterator: 0);
        request.ReadLevel = request.WriteLevel;
        context.Issue(request);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        long iterator = ArgumentText.Integer(context.Arguments[2]);
        if (part == 0 && !ReplyReader.IsError(reply)
            && BloomChunks.Locate(LayoutIn(reply), iterator, context.Arguments[3].Length, context.Reply) is null)
            context.Finish();
        else
            base.OnReply(context, part, reply);
    }

    private static BloomLayout LayoutIn(ReadOnlySpan<byte> reply)
    {
        var reader = new ReplyReader(reply);
        reader.ArrayHeader();
        reader.Integer();
        return BloomLayout.ReadScanHeader(reader.Bulk())!;
    }
}
