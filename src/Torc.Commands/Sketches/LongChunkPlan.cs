using Torc.Commands.Dumps;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Sketches;

/// <summary>
/// Splits a long LOADCHUNK into several, because Redis's chunks of 16 MB exceed what one write may add to a value. The
/// last piece goes first, so that a chunk that overruns the filter is refused before anything has changed.
/// </summary>
/// <param name="load">The name of the command.</param>
internal class LongChunkPlan(string load) : CommandPlan
{
    /// <summary>The most bytes that one step reads or writes. They fit in one write even with 1 MB segments.</summary>
    public const int ChunkBytesMax = 128 << 10;

    /// <summary>The iterator of the header. That of any other chunk is 1 plus the offset at which it ends.</summary>
    public const long HeaderIterator = 1;

    private int _sentBytes;

    public override void Start(PlanContext context) => SendPiece(context);

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (!ReplyReader.IsError(reply) && _sentBytes < context.Arguments[3].Length)
        {
            SendPiece(context);
            return;
        }
        context.Reply.Write(reply);
        context.Finish();
    }

    protected static Request NewRequest(PlanContext context, string command, long iterator)
    {
        Request request = context.NewRequest(command);
        request.Arguments.Add(context.Arguments[1]);
        request.Arguments.Add(DumpReader.ToDecimalBytes(iterator));
        return request;
    }

    private void SendPiece(PlanContext context)
    {
        ReadOnlySpan<byte> rest = context.Arguments[3][..^_sentBytes];
        int length = Math.Min(rest.Length, ChunkBytesMax);
        Request request = NewRequest(context, load, ArgumentText.Integer(context.Arguments[2]) - _sentBytes);
        request.Arguments.Add(rest[^length..]);
        _sentBytes += length;
        context.Issue(request);
    }
}
