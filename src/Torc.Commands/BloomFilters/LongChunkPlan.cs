using Torc.Commands.Dumps;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.BloomFilters;

/// <summary>
/// Splits a long BF.LOADCHUNK into several, because Redis's chunks of 16 MB exceed what one write may add to a value.
/// It first reads the layout, so that a chunk that does not fit the filter is refused before anything has changed.
/// </summary>
internal sealed class LongChunkPlan : CommandPlan
{
    private int _sentBytes;

    public override void Start(PlanContext context)
    {
        Request request = NewRequest(context, BloomChunks.Scan, iterator: 0);
        request.ReadLevel = request.WriteLevel;
        context.Issue(request);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        ReadOnlySpan<byte> rest = context.Arguments[3][_sentBytes..];
        long iterator = ArgumentText.Integer(context.Arguments[2]);
        if (ReplyReader.IsError(reply) || rest.IsEmpty)
        {
            context.Reply.Write(reply);
            context.Finish();
            return;
        }
        if (part == 0 && BloomChunks.Locate(LayoutIn(reply), iterator, rest.Length, context.Reply) is null)
        {
            context.Finish();
            return;
        }
        int length = Math.Min(rest.Length, BloomChunks.ChunkBytesMax);
        Request request = NewRequest(context, BloomChunks.Load, iterator - rest.Length + length);
        request.Arguments.Add(rest[..length]);
        _sentBytes += length;
        context.Issue(request);
    }

    private static BloomLayout LayoutIn(ReadOnlySpan<byte> reply)
    {
        var reader = new ReplyReader(reply);
        reader.ArrayHeader();
        reader.Integer();
        return BloomLayout.ReadScanHeader(reader.Bulk())!;
    }

    private static Request NewRequest(PlanContext context, string command, long iterator)
    {
        Request request = context.NewRequest(command);
        request.Arguments.Add(context.Arguments[1]);
        request.Arguments.Add(DumpReader.ToDecimalBytes(iterator));
        return request;
    }
}
