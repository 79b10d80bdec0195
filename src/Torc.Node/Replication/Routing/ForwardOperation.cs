using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Routing;

/// <summary>
/// A sequence of requests that must stay in order: those of one connection or one peer on one key. Keys whose hashes
/// collide share a sequence.
/// </summary>
internal readonly record struct ForwardSequence(Session? Session, ushort Origin, ulong DbKeyHash)
{
    public static ForwardSequence Of(Request request) => new(request.Session, request.OriginNode, request.DbKeyHash);

    /// <summary>
    /// Returns whether the request is a client's write. A connection can have several writes of a key in flight, so
    /// forwarding must keep their order.
    /// </summary>
    public static bool IsOrdered(Request request) => request.Session is not null
        && request.Kind is CommandKind.Write or CommandKind.ReadModifyWrite && !RequestRouting.IsCommit(request);
}

/// <summary>
/// Waits for another node to coordinate a request, and passes its reply to <see cref="RequestReplies"/>.
/// <see cref="RequestRouting"/> starts it.
/// </summary>
/// <remarks>
/// A refused request was not applied, so it is offered to another replica (<see cref="RefusedForwards"/>). If the
/// coordinator fails instead, the request is resent only if it changes nothing, or has a request ID
/// (<see cref="ReadModifyWriteOperation"/>) or a version (<see cref="ForwardedSets"/>). Any other write ends with
/// TIMEOUT, because it may have been applied, and resending it could apply it twice. <see cref="StalledForwards"/> acts
/// before the coordinator counts as failed.
/// </remarks>
internal sealed class ForwardOperation(ShardForRouting shard) : Operation(shard)
{
    private readonly List<ushort> _excluded = [];
    private readonly DirectRead _directRead = new(shard); // a read whose quorum this node checks itself
    private Request _request = null!;
    private long _startedMicros;
    private ushort _node;
    private int _forwards; // attempts so far
    private byte[]? _refusal; // the most recent refusal
    private DirectRead? _direct; // null unless the current attempt is a direct read
    private bool _hasRequestId;
    private bool _wasRetried;
    private bool _wasLate; // it has timed out once already
    private bool _isRerouted;
    private bool _isHedged; // the coordinator has stalled, so a duplicate goes to another one
    private bool _isOffer; // the receiver must commit in one round trip or decline
    private bool _waitsForMove;

    private ShardForRouting Shard { get; } = shard;

    public ForwardSequence Sequence { get; private set; }

    /// <summary>Whether the request concerns a hold, a transaction's lock at the key's coordinator.</summary>
    public bool IsForHold { get; private set; }

    /// <summary>
    /// Whether the operation may return to its pool. That requires an answer to the first attempt, because retries
    /// leave references to the operation, and change fields that are not reset for reuse.
    /// </summary>
    public bool IsReusable { get; private set; }

    public override Request? KeyRequest => _request;

    /// <summary>Whether the request waits in <see cref="RefusedForwards"/> instead of being in flight.</summary>
    public bool IsWaiting { get; private set; }

    public bool ChangesNothing => _request.Kind is CommandKind.Read or CommandKind.Lock or CommandKind.Chunk
        or CommandKind.PartitionCount or CommandKind.PartitionScan;

    /// <summary>
    /// Whether this update is sent without a request ID, for example because this node's map shows a single replica.
    /// A coordinator whose map shows a move assigns an ID itself, but a retry from this node would lack that ID.
    /// </summary>
    private bool IsUpdateWithoutId => _request.Kind == CommandKind.ReadModifyWrite && !_hasRequestId;

    public ushort Coordinator => _node;

    /// <summary>
    /// The time since forwarding began. If the request already had an ID, the time since it got that ID is added, up to
    /// the delay after which a write is hedged (also sent to a second coordinator).
    /// </summary>
    public long AgeMs => (Shard.Now.MonotonicMicros - _startedMicros) / Instant.MicrosPerMs;

    /// <summary>Whether this is a SET for which its connection's later writes of the key have to wait.</summary>
    public bool IsExclusive { get; private set; }

    /// <summary>
    /// Whether this is such a SET, and too few replicas are left to find out its outcome. It then fails at once,
    /// because its connection's next SETs could succeed in a sloppy quorum.
    /// </summary>
    public bool HasLostMajority => IsExclusive && !ForwardedSets.HasMajority(Shard, _request.Partition);

    public bool CanHedge => (_hasRequestId || !_request.SenderVersion.IsNone)
        && !_isHedged && _request.Session is not null && !RequestRouting.IsCommit(_request);

    /// <summary>
    /// The first coordinator's reply to a hedged request: null while it is pending, empty if that attempt failed.
    /// </summary>
    public byte[]? OriginalCoordinatorReply { get; private set; }

    public void Assign(Request request)
    {
        _request = request;
        _startedMicros = Shard.Now.MonotonicMicros;
        _node = 0;
        _forwards = 0;
        _direct = null;
        _hasRequestId = false;
        Sequence = ForwardSequence.Of(request);
        IsForHold = request.Kind == CommandKind.Lock;
        IsReusable = false;
    }

    /// <summary>Keeps a pooled operation from holding on to a session or a large reply.</summary>
    public void Clear()
    {
        _directRead.Reset();
        _request = null!;
        Sequence = default;
    }

    public override void Prefetch() => CpuCache.Prefetch(_request, Request.PrefetchBytes);

    /// <summary>
    /// Gives the write a request ID, so that it is applied only once even if several coordinators run it.
    /// </summary>
    public void AssignRequestId()
    {
        _hasRequestId = true;
        if (_request.RequestId is { IsNone: false, HasTime: true } earlier)
        {
            long ageMs = Shard.Now.WallMs - (long)(earlier.Number >> Version.CounterBits);
            _startedMicros -= Math.Clamp(ageMs, 0, HedgedWrites.DelayMs) * Instant.MicrosPerMs;
        }
        Shard.InDoubt.AssignId(_request);
        _request.Attempt.WasForwarded = true;
    }

    /// <summary>
    /// Records whether the write is going to a node other than the coordinator that its connection expected. If so,
    /// later writes of its sequence wait, so that they cannot overtake it (<see cref="RefusedForwards"/>).
    /// </summary>
    public void SetRerouted(bool isRerouted)
    {
        isRerouted |= IsExclusive;
        if (isRerouted == _isRerouted || (isRerouted && !ForwardSequence.IsOrdered(_request)))
            return;
        _isRerouted = isRerouted;
        Shard.RefusedForwards.CountRerouted(Sequence, isRerouted ? 1 : -1);
    }

    /// <summary>Sends the first attempt, which is the only one that can be a <see cref="DirectRead"/>.</summary>
    public void Begin(ushort node) => Send(node, _directRead.TryBegin(_request, node, Id) ? _directRead : null);

    /// <summary>Sends a SET in a form that can be hedged (<see cref="ForwardedSets"/>).</summary>
    public void BeginSet(ushort node)
    {
        IsExclusive = true;
        SetRerouted(true);
        if (Shard.OneRound.IsContended(_request.DbKeyHash))
        {
            ContinueAsUpdate();
            return;
        }
        ForwardedSets.AssignVersion(Shard, _request, node);
        Send(node);
    }

    private void ContinueAsUpdate()
    {
        ForgetVersion();
        _request.Kind = CommandKind.ReadModifyWrite;
        _startedMicros = Shard.Now.MonotonicMicros; // the delay of a hedge counts from the request ID
        AssignRequestId();
        _forwards = 0;
        Shard.RefusedForwards.Defer(this);
        Shard.RefusedForwards.Resume(Sequence);
    }

    private void OnOutdated(ulong newerStamp)
    {
        Shard.Clock.Observe(new Version(newerStamp, 0));
        Shard.OneRound.MarkContended(_request.DbKeyHash);
        ContinueAsUpdate();
    }

    /// <summary>
    /// Offers the write to a replica, which either commits it in one Paxos round trip or declines it. A declined write
    /// goes to the key's usual coordinator, so later writes of the sequence wait in order not to arrive there first.
    /// </summary>
    public void BeginOffer(ushort proposer)
    {
        SetRerouted(true);
        Send(proposer, isOffer: true);
    }

    private void Send(ushort node, DirectRead? direct = null, bool isOffer = false)
    {
        _isOffer = isOffer;
        _direct = direct;
        _node = node;
        _forwards++;
        Shard.HoldLocations.OnRouted(_request, node);
        PeerBuffer to = Shard.Outbox.Immediate(node);
        if (!_hasRequestId)
        {
            ForwardMessage.Write(to, Id, _request, isDirectRead: direct is not null);
            return;
        }
        if (!_request.MayBeApplied)
            PrepareFirstAttempt();
        // Rows record the IDs of applied requests to detect retries. Report which IDs the row must keep: those from
        // this node's oldest unanswered request on, and older ones that were resent and may still be running.
        ulong first = Shard.InDoubt.FirstUnsettledToReport(_request, out ReadOnlySpan<ulong> repeated);
        IdentifiedForwardMessage.Write(to, Id, _request, Shard.View.Map!.Level, first, repeated, isOffer);
    }

    private void PrepareFirstAttempt()
    {
        if (_request.Session is not null)
        {
            _request.Attempt.FirstEpoch = Shard.View.Map!.EpochOf(_request.Partition); // earlier ones were refused
        }
        else if (_request.Attempt.FirstEpoch < Shard.OldestOverlappingEpochOf(_request.Partition))
        {
            // The message gets this node's epoch, so it could not show how outdated a request from another node is.
            _request.MayBeApplied = true;
            _request.Attempt.FirstEpoch = null;
        }
    }

    public override void OnForwardReply(ushort from, in ForwardReply reply)
    {
        if (from != _node || IsWaiting)
            return;
        if (reply.Unconfirmed is { } row)
        {
            _direct?.OnCoordinatorReply(reply.Reply, row);
            AdvanceDirectRead();
            return;
        }
        _request.MayBeApplied |= reply.MayBeApplied;
        if (_isHedged)
            OriginalCoordinatorReply = reply.Refused || CoalescedWrites.IsTimeoutReply(reply.Reply) ? [] : reply.Reply.ToArray();
        else if (_isOffer && reply.Refused)
            ForwardNormally();
        else if (reply.OutdatedBy is { } newerStamp && _request.Session is not null)
            OnOutdated(newerStamp);
        else if (reply.MayBeApplied && !_request.SenderVersion.IsNone)
            HedgeOrFail("its coordinator could not finish it");
        else if (reply.MayBeApplied && IsUpdateWithoutId)
            Fail("its coordinator could not finish it");
        else if (!Shard.RefusedForwards.Defer(this, reply))
            RelayReply(reply);
        else if (TryRenew(reply) || !RetriesOnTick)
            Shard.RefusedForwards.Resume(Sequence);
    }

    /// <summary>
    /// Makes a request start afresh if its coordinator has refused it only because a long command on the key is making
    /// progress (<see cref="PausedRequests"/>).
    /// </summary>
    private bool TryRenew(in ForwardReply reply)
    {
        if (!reply.Refused || _request is not { Session: not null, MayBeApplied: false, RequestId.HasTime: true }
            || !ReplyReader.IsError(reply.Reply) || !PausedRequests.IsError(ReplyReader.ErrorText(reply.Reply)))
            return false;
        _excluded.Remove(_node);
        _forwards--;
        _startedMicros = Shard.Now.MonotonicMicros;
        Shard.InDoubt.ReassignId(_request);
        DeadlineMicros =
            Shard.Deadline(Shard.Options.TimeoutMsFor(_request.IsClientRead, Shard.Options.ForwardTimeoutMs));
        return true;
    }

    public override void OnReadReply(ushort from, in ReadReply reply)
    {
        _direct?.OnWitnessReply(from, reply);
        AdvanceDirectRead();
    }

    private void AdvanceDirectRead()
    {
        if (_direct is { IsConfirmed: true })
        {
            if (!_request.Spec.Has(CommandFlags.Internal))
                Shard.KeyStats.CountLookup(_direct.FoundKey);
            OnForwardReply(_node, new ForwardReply { Reply = _direct.Reply });
        }
        else if (_direct is { HasFailed: true })
        {
            ForwardNormally();
        }
    }

    /// <summary>Forwards the request in the ordinary way after a direct read or an offer has failed.</summary>
    private void ForwardNormally()
    {
        _forwards--; // this attempt does not count as a refusal
        Shard.RefusedForwards.Defer(this);
        Shard.RefusedForwards.Resume(Sequence);
    }

    /// <summary>
    /// Whether a write that may have been applied has used up its immediate retries. It is then retried once per tick.
    /// </summary>
    private bool RetriesOnTick => _request.MayBeApplied && _forwards >= Shard.Options.ForwardsMax;

    public override void OnTick()
    {
        if (_hasRequestId && !_isHedged && HasLostMajority)
        {
            GiveUp("a majority of its replicas is down");
        }
        else if (!IsWaiting)
        {
            Shard.Stalls.Watch(_node);
            _direct?.OnTick();
            AdvanceDirectRead();
        }
        else if (_waitsForMove || TryWaitForMove())
        {
            _waitsForMove = false;
            _excluded.Clear();
            _forwards = 0;
            Shard.RefusedForwards.Resume(Sequence);
        }
        else if (RetriesOnTick)
        {
            Shard.RefusedForwards.Resume(Sequence);
        }
    }

    /// <summary>
    /// Called when no replica is left to coordinate the request. Returns true if all replicas should be tried again on
    /// the next tick, because the partition is moving and nodes receive the new map at different times.
    /// </summary>
    public bool TryWaitForMove() => _waitsForMove =
        _refusal.AsSpan().StartsWith("-UNAVAILABLE "u8) && AgeMs < Shard.Options.ForwardTimeoutMs / 2
        && (Shard.HasJustMoved(_request.Partition)
            || (Shard.View.Map!.IsMoving(_request.Partition) && AgeMs < Shard.Options.MoveSettlingMs));

    /// <summary>
    /// Moves a read-only request to another coordinator. A request for a hold fails instead, and its transaction asks
    /// again under a new ID.
    /// </summary>
    public void LeaveStalledCoordinator()
    {
        if (HoldCommands.IsHold(_request.Spec))
        {
            Shard.HoldLocations.OnAbandoned(_request, _node);
            Shard.Replies.SendReady(_request, HoldCommands.WaitTimedOutReply);
            End();
        }
        else if (CoordinatorWithout(_excluded) is not Router.None and int next && !Shard.View.IsStalled((ushort)next))
        {
            _forwards--; // a stall does not count as a refusal
            Resend(next);
        }
    }

    /// <summary>From now on, <see cref="HedgedWrites"/> decides how the request ends.</summary>
    public void BeginHedging()
    {
        _isHedged = true;
        DeadlineMicros = long.MaxValue;
        SetRerouted(true);
        if (!_request.SenderVersion.IsNone)
            _request.RequestId = RequestId.OfWrite(_request.SenderVersion);
    }

    /// <summary>Handles a plain write whose coordinator may have applied it, and will not report the outcome.</summary>
    private void HedgeOrFail(string why)
    {
        if (!CanHedge)
        {
            Fail(why);
            return;
        }
        OriginalCoordinatorReply = [];
        new HedgedWrites(Shard, new Queue<ForwardOperation>([this])).Begin();
    }

    /// <summary>Sends the final reply. If this node ran the hedge, the reply must wait for the local log.</summary>
    public void EndHedging(ReadOnlySpan<byte> reply, bool isLocal)
    {
        if (isLocal)
            Shard.Outbox.RequireDurable(Shard.Store.AppendedOffset);
        Shard.Replies.Send(_request, reply, refused: false, isReady: !isLocal);
        End();
    }

    public override void OnPeerDown(ushort node)
    {
        if (node != _node || IsWaiting)
        {
            _direct?.OnPeerDown(node);
            AdvanceDirectRead();
            return;
        }
        Shard.HoldLocations.OnAbandoned(_request, _node);
        _excluded.Add(_node);
        if (_isHedged)
            OriginalCoordinatorReply ??= [];
        else if (_hasRequestId)
            TryAnotherCoordinator();
        else if (ChangesNothing && NextCoordinator() is not Router.None and int next)
            Resend(next);
        else
            HedgeOrFail($"its coordinator, node {node}, went down");
    }

    public override void OnTimeout()
    {
        if (_hasRequestId && !IsWaiting && !_wasLate)
        {
            _wasLate = true;
            _excluded.Add(_node);
            DeadlineMicros = Shard.Deadline(Shard.Options.ForwardTimeoutMs);
            TryAnotherCoordinator();
            return;
        }
        GiveUp("its coordinator did not answer in time");
    }

    private void GiveUp(string why)
    {
        Shard.RefusedForwards.Forget(this);
        if (!IsWaiting)
            Shard.HoldLocations.OnAbandoned(_request, _node);
        if (IsWaiting && _refusal is not null)
            Refuse();
        else
            Fail(why);
    }

    /// <summary>
    /// Retries a write whose coordinator may have applied it but cannot report the outcome. Later requests of the
    /// sequence follow it to the new coordinator, in order.
    /// </summary>
    private void TryAnotherCoordinator()
    {
        _request.MayBeApplied = true;
        Shard.RefusedForwards.Defer(this);
        Shard.RefusedForwards.Resume(Sequence);
    }

    /// <summary>
    /// Suspends the request until it is resent. The refusal is empty if the request was deferred for another reason,
    /// for example because it overtook an earlier write.
    /// </summary>
    public void Wait(ReadOnlySpan<byte> refusal)
    {
        IsWaiting = true;
        _wasRetried = true;
        _direct = null;
        SetRerouted(true);
        ForgetVersion();
        Shard.Operations.AssignNewId(this);
        if (refusal.IsEmpty)
            return;
        _refusal = refusal.ToArray();
        _excluded.Add(_node);
    }

    /// <summary>A refused SET is resent without a version, which may have been the reason for the refusal.</summary>
    private void ForgetVersion()
    {
        if (_request.Session is null || _request.SenderVersion.IsNone)
            return;
        _request.Attempt.SenderVersion = Version.None;
        _request.Attempt.FirstEpoch = null;
    }

    /// <summary>Makes the retry read a quorum, and fail if a later write of its sequence has overtaken it.</summary>
    public void OnLaterWriteInDoubt()
    {
        if (!_hasRequestId || Shard.View.Map!.Level < ClusterLevel.OrderedRetries)
            return;
        _request.MayBeApplied = true;
        _request.Attempt.MayBeOvertaken = true;
    }

    /// <summary>Returns the next coordinator to try, which may be this node, or <see cref="Router.None"/>.</summary>
    public int NextCoordinator()
    {
        if (Shard.DivertedWrites.MustDivertOrQueue(_request))
            return Shard.View.Self;
        int next = _forwards >= Shard.Options.ForwardsMax ? Router.None : CoordinatorWithout(_excluded);
        return next == Router.None && _request.MayBeApplied ? CoordinatorWithout([]) : next;
    }

    private int CoordinatorWithout(List<ushort> excluded) => Router.Coordinator(
        Shard.View, _request.RoutedKind, _request.Partition, Shard.CanServe(_request), _request.HasLocalLevel,
        CollectionsMarshal.AsSpan(excluded));

    /// <param name="next">The result of <see cref="NextCoordinator"/>.</param>
    public void Resend(int next)
    {
        IsWaiting = false;
        _wasRetried = true;
        if (next == Router.None)
        {
            Refuse();
        }
        else if (next == Shard.View.Self)
        {
            Leave();
            Shard.RunHere(_request);
        }
        else
        {
            SetRerouted(next != _request.Coordinator);
            Shard.Operations.AssignNewId(this);
            Send((ushort)next);
        }
    }

    /// <summary>Ends a request that no coordinator will run, with the last refusal or with TIMEOUT.</summary>
    public void Refuse()
    {
        if (_refusal is null || _request.MayBeApplied)
        {
            Fail("no other replica can coordinate it");
            return;
        }
        Shard.Replies.Send(_request, _refusal, refused: true);
        End();
    }

    /// <summary>
    /// Passes the coordinator's reply on. The coordinator has already waited for its own log, so the reply need not
    /// wait for the local log.
    /// </summary>
    private void RelayReply(in ForwardReply reply)
    {
        Shard.Replies.SendReady(_request, reply.Reply);
        End();
        IsReusable = !_wasRetried;
    }

    public void Fail(string why)
    {
        if (!ChangesNothing)
            Shard.RefusedForwards.RefuseBefore(this);
        Shard.Emit(new NodeEvent(NodeEventKind.TimedOut, _request.Partition));
        string error = ChangesNothing
            ? $"TIMEOUT the {(_request.Spec.IsWrite ? "write" : "read")} did not complete: {why}; try again"
            : $"TIMEOUT the outcome of the write is not known: {why}; read the key before you retry";
        Shard.Replies.Error(_request, error, refused: ChangesNothing);
        End();
    }

    private void End()
    {
        Leave();
        Shard.RefusedForwards.Resume(Sequence);
    }

    private void Leave()
    {
        IsExclusive = false;
        SetRerouted(false);
        Unregister();
    }
}
