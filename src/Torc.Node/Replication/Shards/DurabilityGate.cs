using System.Collections.Concurrent;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.Shards;

/// <summary>How durable a log record must be before it may be revealed to a client or a peer.</summary>
public enum GateMode
{
    /// <summary>There is no log to wait for.</summary>
    Open,

    /// <summary>The operating system has the record, so it survives a killed process.</summary>
    UntilWritten,

    /// <summary>The disk has the record, so it survives a power loss.</summary>
    UntilSynced,
}

/// <summary>
/// What the host must do with a turn's gated effects, which are the replies and peer messages that depend on the log. A
/// turn is one batch of inputs that a shard handles under its lock. A frame is a network packet of peer messages, and
/// the outbox collects a turn's output.
/// </summary>
public enum GateDecision
{
    /// <summary>The turn has no gated effects.</summary>
    Nothing,

    /// <summary>Send the frames and deliver the replies now.</summary>
    Release,

    /// <summary>Deliver the replies now, and hold the rest, because older frames are still waiting.</summary>
    ReleaseReplies,

    /// <summary>Hold everything.</summary>
    Hold,
}

/// <summary>
/// A turn that waits for the log. State is any data that the host (server or simulator) needs to deliver it.
/// </summary>
public readonly record struct HeldTurn(Outbox Outbox, object? State);

/// <summary>
/// Holds the replies and peer messages of one shard's turns until the log is safe up to each turn's
/// <see cref="Outbox.RequiredLogOffset"/>. The server and the simulator both use it. It is the last stop of a request:
/// <see cref="Routing.RequestReplies"/> puts the reply into the outbox, and the host passes that outbox here.
/// </summary>
/// <remarks>
/// Held turns leave in order, and neither gated frames nor keyspace notifications overtake them.
/// The gate takes no lock, so that a turn never waits for a thread that is sending. Instead, the host calls
/// <see cref="Decide"/> and <see cref="Hold"/> from one thread at a time, <see cref="TryRelease"/> from one thread at
/// a time, and <see cref="Advance"/> under the shard's lock. These three groups may run concurrently.
/// <see cref="FailReplies"/> belongs to both of the first two.
/// </remarks>
/// <param name="mode">What a turn waits for.</param>
/// <param name="repliesMayOvertake">Whether replies that are safe may leave while older turns still wait.</param>
/// <param name="sendFrames">Sends the gated frames of a turn that <see cref="TryRelease"/> releases.</param>
public sealed class DurabilityGate(GateMode mode, bool repliesMayOvertake, Action<Outbox> sendFrames)
{
    private const string HungReadError =
        "TIMEOUT the read did not complete: this node's disk does not respond; try again through another node";

    private const string HungWriteError = "TIMEOUT the outcome of the write is not known: this node's disk does not "
        + "respond; read the key through another node before you retry";

    private readonly ConcurrentQueue<HeldTurn> _held = new();
    // Kept outside the queue, because peeking stops a ConcurrentQueue from reusing its memory.
    private HeldTurn _oldest;
    private int _heldCount;
    private long _heldBytes;
    private long _safeOffset;
    private long _revealableOffset = long.MaxValue;

    public bool HoldsAny => Volatile.Read(ref _heldCount) > 0;

    /// <summary>The size of the replies and frames that are waiting.</summary>
    public long HeldBytes => Interlocked.Read(ref _heldBytes);

    /// <summary>Whether output waits for a revocation and not for the log, so only a turn can release it.</summary>
    public bool AwaitsRevocation => Interlocked.Read(ref _revealableOffset) < Interlocked.Read(ref _safeOffset);

    public static GateMode ModeFor(StorageOptions storage)
    {
        if (storage.Mode != StorageMode.Log)
            return GateMode.Open;
        return storage.Durability == Durability.Always ? GateMode.UntilSynced : GateMode.UntilWritten;
    }

    /// <summary>Records how far the log has been written and synced.</summary>
    public void Advance(long writtenOffset, long durableOffset) =>
        Interlocked.Exchange(ref _safeOffset, mode == GateMode.UntilSynced ? durableOffset : writtenOffset);

    /// <summary>
    /// Treats the records beyond <see cref="Shard.RevealableOffset"/> as not yet safe. Call it after each turn, under
    /// the shard's lock. Returns true if the limit has risen, so that held turns may be due.
    /// </summary>
    public bool Limit(long revealableOffset) => revealableOffset != _revealableOffset
        && Interlocked.Exchange(ref _revealableOffset, revealableOffset) < revealableOffset;

    /// <summary>Whether the log has been written or synced, as the mode requires, up to the given offset.</summary>
    public bool IsOpen(long barrier) => mode == GateMode.Open
        || (barrier <= Interlocked.Read(ref _safeOffset) && barrier <= Interlocked.Read(ref _revealableOffset));

    public GateDecision Decide(Outbox outbox)
    {
        if (!outbox.HasGated)
            return GateDecision.Nothing;
        if (!IsOpen(outbox.RequiredLogOffset))
            return GateDecision.Hold;
        if (!HoldsAny)
            return GateDecision.Release;
        if (!repliesMayOvertake || outbox.KeyEvents.Length > 0)
            return GateDecision.Hold;
        return outbox.GatedNodes.Count == 0 ? GateDecision.Release : GateDecision.ReleaseReplies;
    }

    /// <summary>Takes ownership of the outbox until <see cref="TryRelease"/> returns it.</summary>
    public void Hold(Outbox outbox, object? state = null)
    {
        Interlocked.Increment(ref _heldCount);
        Interlocked.Add(ref _heldBytes, outbox.Bytes);
        _held.Enqueue(new HeldTurn(outbox, state));
    }

    /// <summary>
    /// Releases the oldest turn if the log is safe for it. Its frames have been sent when this returns, and the
    /// caller delivers its replies.
    /// </summary>
    public bool TryRelease(out HeldTurn turn)
    {
        turn = default;
        if (_oldest.Outbox is null && !_held.TryDequeue(out _oldest))
            return false;
        if (!IsOpen(_oldest.Outbox.RequiredLogOffset))
            return false;
        turn = _oldest;
        _oldest = default;
        long bytes = turn.Outbox.Bytes;

        // The turn counts as held until its frames are sent, or the frames of a concurrent turn could overtake them.
        sendFrames(turn.Outbox);
        Interlocked.Decrement(ref _heldCount);
        Interlocked.Add(ref _heldBytes, -bytes);
        return true;
    }

    /// <summary>
    /// Gives up on the held replies, because the disk has hung (<see cref="Shard.HasSyncTimedOut"/>). Frames and
    /// notifications keep waiting, all in the oldest outbox, so that a long hang takes no more memory than their bytes.
    /// </summary>
    /// <param name="errors">Receives an error in place of each reply, for the host to deliver at once.</param>
    /// <param name="recycle">Takes the outboxes that the gate no longer needs.</param>
    public void FailReplies(Outbox errors, Action<Outbox> recycle)
    {
        if (_oldest.Outbox is null && !_held.TryDequeue(out _oldest))
            return;
        Outbox kept = _oldest.Outbox;
        long bytesBefore = kept.Bytes;
        kept.Replies.RemoveAll(reply => TryFail(reply.Request, errors));
        while (_held.TryDequeue(out HeldTurn later))
        {
            bytesBefore += later.Outbox.Bytes;
            later.Outbox.Replies.RemoveAll(reply => TryFail(reply.Request, errors));
            kept.AddGated(later.Outbox);
            recycle(later.Outbox);
            Interlocked.Decrement(ref _heldCount);
        }
        Interlocked.Add(ref _heldBytes, kept.Bytes - bytesBefore);
    }

    private static bool TryFail(Request request, Outbox errors)
    {
        if (ReferenceEquals(request.Spec.Name, HoldCommands.WaitUntilLogged))
            return false; // any answer would release the reply of a transaction that is not durable
        request.Work?.OnLogTimedOut();
        int start = errors.ReplyBytes.Length;
        errors.ReplyBytes.Error(request.Spec.IsWrite ? HungWriteError : HungReadError);
        errors.Replies.Add(new SessionReply(request, start, errors.ReplyBytes.Length - start));
        return true;
    }
}
