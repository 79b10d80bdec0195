using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Routing;

/// <summary>
/// The last step of every request in a shard. It sends the reply to a local client, to a forwarding node in a
/// <see cref="ForwardReply"/>, or directly to an <see cref="IRequestOwner"/>. Replies collect in the outbox, the output
/// buffer of the shard's current turn (batch of inputs), which the <see cref="DurabilityGate"/> holds back until the
/// log is durable.
/// </summary>
/// <remarks>
/// One peer answer or one command can complete very many requests, so <see cref="NodeOptions.ReplyBytesMax"/> limits
/// the reply bytes of a turn. Further replies are replaced by errors.
/// </remarks>
internal sealed class RequestReplies(ShardForRouting shard, RequestRouting routing)
{
    private readonly int _bytesMax = shard.Options.ReplyBytesMax;
    private readonly ByteWriter _forwarded = new(); // the reply to a request without a local client
    private int _start;

    public void TrimBuffers(int retainedBytesMax) => _forwarded.ClearAndTrim(retainedBytesMax);

    /// <summary>Returns the buffer for a request's reply. <see cref="End"/> sends it.</summary>
    public ByteWriter Begin(Request request)
    {
        ByteWriter target = request.Session is null ? _forwarded : shard.Outbox.ReplyBytes;
        if (request.Session is null)
            _forwarded.Clear();
        _start = target.Length;
        return target;
    }

    /// <param name="request">The request to answer.</param>
    /// <param name="refused">The reply proves that nothing was applied.</param>
    /// <param name="isReady">
    /// The reply depends on no local write that a crash could lose, and so need not wait for the log.
    /// </param>
    /// <param name="unconfirmed">
    /// The row behind a read's reply, if the forwarding node must still confirm it with a quorum.
    /// </param>
    public void End(Request request, bool refused = false, bool isReady = false, UnconfirmedRow? unconfirmed = null)
    {
        shard.InDoubt.OnAnswered(request); // its request ID is no longer in progress
        request.Steps = null;
        (ByteWriter target, int start) = request.Session is null ? (_forwarded, 0) : (shard.Outbox.ReplyBytes, _start);
        if (shard.LongReplies.Resolve(request, target.Written[start..]) is { } resolved)
        {
            target.Truncate(start);
            target.Write(resolved);
        }
        if (request.Session is not null)
        {
            Outbox outbox = shard.Outbox;
            if (request.IsReplyObserved && NotifyWatchers(request, outbox.ReplyBytes.Written[_start..], isReady))
            {
                outbox.ReplyBytes.Truncate(_start);
                return;
            }
            if (_start > _bytesMax)
                Drop(request, outbox.ReplyBytes, _start);
            (isReady ? outbox.ReadyReplies : outbox.Replies)
                .Add(new SessionReply(request, _start, outbox.ReplyBytes.Length - _start));
            return;
        }
        if (request.Owner is { } owner)
        {
            owner.OnEnded(request, _forwarded.Written);
            return;
        }
        long waitingBytes = WaitingBytesFor(request.OriginNode, isReady);
        if (waitingBytes > _bytesMax || _forwarded.Length > PeerFrame.PayloadBytesMax)
            Drop(request, _forwarded, 0);
        routing.AnswerForwarded(request, refused, _forwarded.Written, isReady, unconfirmed);
    }

    /// <summary>The output of this turn for a node. A reply that is ready may join either of its buffers.</summary>
    private long WaitingBytesFor(ushort node, bool isReady) => node == shard.View.Self
        ? 0
        : (long)shard.Outbox.WhenDurable(node).Length + (isReady ? shard.Outbox.Immediate(node).Length : 0);

    public void Send(Request request, ReadOnlySpan<byte> reply, bool refused, bool isReady = false)
    {
        Begin(request).Write(reply);
        End(request, refused, isReady);
    }

    /// <summary>
    /// Sends a reply to a local client without waiting for the log. The reply must not depend on a local write that a
    /// crash could lose.
    /// </summary>
    public void SendReady(Request request, ReadOnlySpan<byte> reply)
    {
        if (request.Session is null)
        {
            Send(request, reply, refused: false);
            return;
        }
        shard.InDoubt.OnAnswered(request);
        if (shard.LongReplies.Resolve(request, reply) is { } resolved)
            reply = resolved;
        if (request.IsReplyObserved && NotifyWatchers(request, reply, isReady: true))
            return;
        ByteWriter bytes = shard.Outbox.ReplyBytes;
        shard.Outbox.ReadyReplies.Add(new SessionReply(request, bytes.Length, reply.Length));
        bytes.Write(reply);
    }

    /// <param name="request">The request to answer.</param>
    /// <param name="error">The error message for the client.</param>
    /// <param name="refused">
    /// The error proves that nothing was applied, unless another attempt of the request may have been.
    /// </param>
    public void Error(Request request, string error, bool refused)
    {
        // A refusal invites a retry. If the write may have been applied, that is safe only with the same request ID. A
        // local client does not know the ID, and neither does a forwarding node if this node assigned the ID when it
        // upgraded the write from a local to a global quorum. Both get TIMEOUT instead.
        if (refused && request is { MayBeApplied: true }
            and ({ Session: not null } or { Attempt.IsUpgradedToGlobalQuorum: true }))
            (error, refused) = ($"TIMEOUT the outcome is not known: {error}", false);
        shard.InDoubt.OnFailed(request);
        Begin(request).Error(error);
        End(request, refused);
    }

    /// <summary>Replaces a reply with an error, because the replies of this turn exceed the size limit.</summary>
    private static void Drop(Request request, ByteWriter target, int start)
    {
        target.Truncate(start);
        target.Error(request.Spec.IsWrite
            ? "TIMEOUT too many large replies were ready at once, so this one was dropped; the write may have been "
                + "applied, so read the key before you retry"
            : "BUSY too many large replies were ready at once, so this one was dropped; request less data at a time");
    }

    /// <summary>
    /// Passes the reply of a request with <see cref="Request.IsReplyObserved"/> to hot-key sampling and coalescing. Returns
    /// true for a coalesced request, which stands for several clients' requests, and whose listener answers them.
    /// </summary>
    /// <param name="request">A request that originated on this node.</param>
    /// <param name="reply">The reply, which is valid only during the call.</param>
    /// <param name="isReady">
    /// Another node coordinated the request, so the reply need not wait for the local log.
    /// </param>
    private bool NotifyWatchers(Request request, ReadOnlySpan<byte> reply, bool isReady)
    {
        if (request.SampleWeight > 0)
            shard.Sampler.OnReply(request, reply.Length);
        IReplyListener? listener = request.ReplyListener;
        request.ReplyListener = null;
        listener?.OnReply(request, reply, isReady);
        return request.IsCoalesced;
    }
}
