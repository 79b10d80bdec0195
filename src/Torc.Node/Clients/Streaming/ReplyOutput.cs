using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Streaming;

/// <summary>
/// Writes the reply of a <see cref="LongCommand"/> directly to the connection, no faster than the client reads it.
/// </summary>
/// <remarks>
/// RESP cannot report an error in the middle of a reply, so a failure after the first byte closes the connection.
/// Pushed messages must not split the reply either, so they collect in the plan's own reply buffer, which follows it.
/// </remarks>
internal sealed class ReplyOutput(PlanSteps steps)
{
    /// <summary>The connection is closed if more pushed messages than this wait for the end of the reply.</summary>
    private const int DeferredBytesMax = 32 << 20;

    private PlanContext Context => steps.Context;

    private Session Session => steps.Context.Session;

    /// <summary>Whether so many pushed messages are waiting that the reply has to be given up.</summary>
    public bool DelaysTooMuch => Context.StreamedBytes > 0 && Context.Reply.Length > DeferredBytesMax;

    /// <summary>
    /// The <see cref="LongCommand"/> that sends its parts in order. Each is a handle, or literal bytes.
    /// </summary>
    public static IEnumerable<PlanStep> Relay(PlanSteps steps, IReadOnlyList<byte[]> parts) =>
        steps.Output.Relay(parts, skippedBytes: 0);

    /// <summary>Sends parts in order, without the first bytes of those that are handles.</summary>
    public IEnumerable<PlanStep> Relay(IReadOnlyList<byte[]> parts, int skippedBytes)
    {
        ReplyFetcher?[] fetchers =
            [.. parts.Select(part => ReplyHandle.Is(part) ? new ReplyFetcher(steps, ReplyHandle.Read(part)) : null)];
        yield return PlanStep.Run(AwaitRoom()); // a reply that waits for its turn holds no piece
        var piece = new ByteWriter();
        foreach ((int index, ReplyFetcher? fetcher) in fetchers.Index())
        {
            if (fetcher is null)
                piece.Write(parts[index]);
            for (int skipped = skippedBytes; fetcher is { IsAtEnd: false };)
            {
                int start = piece.Length;
                yield return fetcher.Read(piece);
                skipped -= Remove(piece, start, skipped);
                yield return Send(piece);
            }
        }
        yield return Send(piece);
        piece.Dispose();
    }

    /// <summary>Sends the bytes when the client is ready for them, and clears the buffer.</summary>
    public PlanStep Send(ByteWriter piece) => piece.Length == 0 ? default : PlanStep.Run(SendWhenReady(piece));

    /// <summary>Ends the reply after the last step. The plan finishes, unless the connection has to close.</summary>
    public void End()
    {
        if (steps.Error is not null && Context.StreamedBytes > 0)
        {
            Session.CutReply();
            return;
        }
        if (Context.StreamedBytes > 0)
            Session.Broker.DeferredPushBuffer = null;
        if (steps.Error is { } error)
        {
            Context.Reply.Clear();
            Context.Reply.Error(error);
        }
        Context.Finish();
    }

    /// <summary>Removes up to a number of bytes at an offset, and returns how many there were.</summary>
    private static int Remove(ByteWriter bytes, int start, int countMax)
    {
        int count = Math.Min(countMax, bytes.Length - start);
        if (count == 0)
            return 0;
        bytes.Written[(start + count)..].CopyTo(bytes.Patch(start, bytes.Length - start));
        bytes.Truncate(bytes.Length - count);
        return count;
    }

    private IEnumerable<PlanStep> SendWhenReady(ByteWriter piece)
    {
        yield return PlanStep.Run(AwaitRoom());
        Session.Output.Write(piece.Written);
        Session.Login.Throttle?.ChargeBytes(piece.Length, Session.Now);
        Session.Broker.DeferredPushBuffer = Context.Reply;
        Context.StreamedBytes += piece.Length;
        piece.Clear();
    }

    /// <summary>Waits until the client can take a piece. The command ends if nobody will read its reply.</summary>
    private IEnumerable<PlanStep> AwaitRoom()
    {
        yield return PlanStep.Until(() => Context.Call.IsMuted || Session.IsNextToReply(Context.Call));
        while (!Context.Call.IsMuted && Session.OutputProbe?.Invoke() == OutputState.Full)
            yield return steps.Sleep();
        if (Context.Call.IsMuted || Session.OutputProbe?.Invoke() == OutputState.Closed)
            yield return steps.Stop();
    }
}
