using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Operations;

/// <summary>
/// The last step of every request in a shard. It sends the reply to a local client through the turn's outbox, to a
/// forwarding node in a <see cref="ForwardReply"/>, or directly to an <see cref="IRequestOwner"/>. The
/// <see cref="DurabilityGate"/> then holds the outbox until the log is safe.
/// </summary>
/// <remarks>
/// One peer answer or one command can complete very many requests, so <see cref="NodeOptions.ReplyBytesMax"/> limits
/// the reply bytes of a turn. Further replies are replaced by errors.
/// </remarks>
internal sealed class RequestReplies(Shard shard, RequestRouting routing)
{
    private readonly int _bytesMax = shard.Options.ReplyBytesMax;
    private readonly ByteWriter _forwarded = new();
    private int _start;

    /// <summary>Where to write a request's reply; <see cref="End"/> sends it.</summary>
    public ByteWriter Begin(Request request)
    {
        ByteWriter target = request.Session is null ? _forwarded : shard.Outbox.ReplyBytes;
        if (request.Session is null)
            _forwarded.Clear();
        _start = target.Length;
        return target;
    }

    /// <param name="request">To be answered.</param>
    /// <param name="refused">The reply proves that nothing was applied.</param>
    /// <param name="isReady">It tells of no record here, and need not wait for the log.</param>
    /// <param name="unconfirmed">See <see cref="ForwardReply.Unconfirmed"/>.</param>
    public void End(Request request, bool refused = false, bool isReady = false, UnconfirmedRow? unconfirmed = null)
    {
        shard.InDoubt.Ended(request);
        if (request.Session is not null)
        {
            Outbox outbox = shard.Outbox;
            if (request.IsWatched && NotifyWatchers(request, outbox.ReplyBytes.Written[_start..], isReady))
            {
                outbox.ReplyBytes.Truncate(_start);
                return;
            }
            if (_start > _bytesMax)
                Drop(request, outbox.ReplyBytes, _start);
            (isReady ? outbox.ReadyReplies : outbox.Replies).Add(new SessionReply(request, _start, outbox.ReplyBytes.Length - _start));
            return;
        }
        if (request.Owner is { } owner)
        {
            owner.OnEnded(request, _forwarded.Written);
            return;
        }
        int waitingBytes = request.OriginNode == shard.View.Self ? 0 : shard.Outbox.Gated(request.OriginNode).Length;
        if (waitingBytes > _bytesMax || _forwarded.Length > PeerFrame.PayloadBytesMax)
            Drop(request, _forwarded, 0);
        routing.AnswerForwarded(request, refused, _forwarded.Written, isReady, unconfirmed);
    }

    public void Send(Request request, ReadOnlySpan<byte> reply, bool refused, bool isReady = false)
    {
        Begin(request).Write(reply);
        End(request, refused, isReady);
    }

    /// <summary>Answers at once, whatever the log has: only for what no client is told by this.</summary>
    public void SendReady(Request request, ReadOnlySpan<byte> reply)
    {
        if (request.Session is null)
        {
            Send(request, reply, refused: false);
            return;
        }
        shard.InDoubt.Ended(request);
        if (request.IsWatched && NotifyWatchers(request, reply, isReady: true))
            return;
        ByteWriter bytes = shard.Outbox.ReplyBytes;
        shard.Outbox.ReadyReplies.Add(new SessionReply(request, bytes.Length, reply.Length));
        bytes.Write(reply);
    }

    /// <param name="request">To be answered.</param>
    /// <param name="error">What its client is told.</param>
    /// <param name="refused">
    /// It proves that nothing was applied: unless another run of the request may have made the change.
    /// </param>
    public void Error(Request request, string error, bool refused)
    {
        // The client's node offers a refused change to another coordinator. It must not when only this one knows its
        // name.
        if (refused && request is { MayBeApplied: true } and ({ Session: not null } or { Attempt.IsUpgraded: true }))
            (error, refused) = ($"TIMEOUT the outcome is not known: {error}", false);
        Begin(request).Error(error);
        End(request, refused);
    }

    /// <summary>The replies before it in this turn are too large already.</summary>
    private static void Drop(Request request, ByteWriter target, int start)
    {
        target.Truncate(start);
        target.Error(request.Spec.IsWrite
            ? "TIMEOUT too many large replies were ready at once, so this one was dropped; the write may have been "
                + "applied, so read the key before you retry"
            : "BUSY too many large replies were ready at once, so this one was dropped; request less data at a time");
    }

    /// <summary>
    /// A request that <see cref="Request.IsWatched"/> is answered. True: no client waits for this reply.
    /// </summary>
    /// <param name="request">Of this node.</param>
    /// <param name="reply">Valid during the call.</param>
    /// <param name="isReady">Another node coordinated it: it tells of no record here.</param>
    private bool NotifyWatchers(Request request, ReadOnlySpan<byte> reply, bool isReady)
    {
        if (request.SampleWeight > 0)
            shard.Sampler.OnReply(request, reply.Length);
        IReplyListener? taker = request.ReplyListener;
        request.ReplyListener = null;
        taker?.OnReply(request, reply, isReady);
        return request.IsCoalesced;
    }
}
