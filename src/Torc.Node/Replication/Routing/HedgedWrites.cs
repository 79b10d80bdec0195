// Gets one connection's read-modify-writes on one key, or its SET (ForwardedSets), past a stalled coordinator. Each is
// sent to another coordinator too, with the same request ID. That second attempt is a hedge. Hedges run one at a time,
// which keeps their order. A coordinator is stalled if it has stopped answering but does not count as down yet.
//
// The first attempt is not abandoned, because a stall is often short and a hedge cannot always learn the result. A row
// records the ID and reply of each applied request, but a long reply may have reached no replica that still answers
// (LongReplies). In such a case the client gets the first coordinator's reply instead of TIMEOUT. That reply is used
// only if it matches the row's reference, or no hedge has written. Otherwise it could report that nothing changed,
// although the hedge has applied the command.

using System.Runtime.InteropServices;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Routing;

internal sealed class HedgedWrites(ShardForRouting shard, Queue<ForwardOperation> writes) : Operation(shard)
{
    /// <summary>A request is hedged no sooner than this after it got its ID.</summary>
    public const int DelayMs = 200;

    private readonly List<ushort> _refusers = [];
    private Phase _phase;
    private ushort _node;
    private bool _mayHaveWritten; // a hedge may have applied the first write in the queue
    private bool _hasOvertaken; // an earlier write in the queue ended without the first coordinator's reply
    private byte[]? _reference; // the first write in the queue was applied, and this refers to its long reply

    private ShardForRouting Shard { get; } = shard;

    private enum Phase
    {
        Unsent,
        Sent,

        /// <summary>The hedge could not determine the result, so only the first coordinator can provide it.</summary>
        Undecided,

        /// <summary>The hedge's <see cref="OutcomeCheck"/> has already waited for that coordinator.</summary>
        GivenUp,
    }

    /// <summary>
    /// Returns the version that every hedge of an update writes above. A shard's hybrid clock advances past each
    /// version that it receives. So a shard whose clock is still lower has received neither a hedge nor a write that
    /// overwrote one.
    /// </summary>
    public static Version MinVersionOf(RequestId id) => new(id.Number + ((ulong)DelayMs << Version.CounterBits), 0);

    public void Begin()
    {
        foreach (ForwardOperation write in writes)
            write.BeginHedging();
        Shard.Operations.Add(this, long.MaxValue);
        Advance();
    }

    public override void OnTick()
    {
        if (_phase == Phase.Sent)
        {
            Shard.Stalls.Watch(_node);
            if (Shard.View.IsStalled(_node) && Shard.StalledForwards.CanAvoidStalls(writes.Peek().KeyRequest!))
                Abandon();
        }
        Advance();
    }

    public override void OnPeerDown(ushort node)
    {
        if (_phase == Phase.Sent && node == _node)
            Abandon();
    }

    public override void OnTimeout() => Abandon();

    public override void OnForwardReply(ushort from, in ForwardReply reply)
    {
        if (_phase != Phase.Sent || from != _node)
            return;
        if (LongReplies.IsReference(reply.Reply))
        {
            _reference = reply.Reply.ToArray();
            _refusers.Add(from);
            EndAttempt(NextCoordinator(writes.Peek().KeyRequest!) is null ? Phase.Undecided : Phase.Unsent);
            return;
        }
        if (!reply.Refused)
        {
            _hasOvertaken = true;
            TakeFirst().EndHedging(reply.Reply, isLocal: from == Shard.View.Self);
            Advance();
            return;
        }
        _mayHaveWritten |= reply.MayBeApplied;
        _refusers.Add(from);
        bool hasWaited = writes.Peek().AgeMs >= OutcomeCheck.PatienceMs(Shard.Options);
        EndAttempt(
            !CoalescedWrites.IsTimeoutReply(reply.Reply) ? Phase.Unsent : hasWaited ? Phase.GivenUp : Phase.Undecided);
    }

    private void Advance()
    {
        while (writes.TryPeek(out ForwardOperation? write))
        {
            long ageMs = write.AgeMs;
            bool isLost = _phase == Phase.GivenUp
                || (_phase == Phase.Undecided && (_mayHaveWritten || write.OriginalCoordinatorReply is not null))
                || (write.OriginalCoordinatorReply is [] && write.HasLostMajority);
            if (_phase != Phase.Sent && CanUse(write.OriginalCoordinatorReply))
            {
                TakeFirst().EndHedging(write.OriginalCoordinatorReply, isLocal: false);
            }
            else if (isLost || ageMs >= 2L * Shard.Options.ForwardTimeoutMs)
            {
                _hasOvertaken = true;
                TakeFirst().Fail("its coordinator did not answer in time");
            }
            else
            {
                if (_phase == Phase.Unsent && ageMs >= DelayMs)
                    Send(write.KeyRequest!);
                return;
            }
        }
        Unregister();
    }

    /// <summary>
    /// Returns whether the first coordinator's reply can go to the client. If a hedge has applied an earlier write in
    /// the queue, that coordinator may have computed this reply without it, for example nil for an LPOP that follows an
    /// LPUSH. The reply is then used only if this write's hedge is undecided and the reply is too long for the row to
    /// have recorded it.
    /// </summary>
    private bool CanUse(byte[]? firstReply) => firstReply is { Length: > 0 } && (_reference is not null
        ? _reference.SequenceEqual(LongReplies.ReferenceTo(firstReply))
        : !_mayHaveWritten && (!_hasOvertaken
            || (_phase == Phase.Undecided && firstReply.Length > ReadModifyWriteOperation.RecordedReplyBytesMax)));

    private ushort? NextCoordinator(Request request)
    {
        int node = Router.Coordinator(
            Shard.View, request.RoutedKind, request.Partition, Shard.CanServe(request), request.HasLocalLevel,
            CollectionsMarshal.AsSpan(_refusers));
        return node == Router.None || Shard.View.IsStalled((ushort)node) ? null : (ushort)node;
    }

    private void Send(Request request)
    {
        if (NextCoordinator(request) is not { } node)
        {
            _refusers.Clear();
            return;
        }
        _node = node;
        _phase = Phase.Sent;
        DeadlineMicros = Shard.Deadline(Shard.Options.ForwardTimeoutMs);
        request.MayBeApplied = true;
        // Report which request IDs the row must keep to detect retries: those from this node's oldest unanswered
        // request on, and older ones that were resent and may still be running.
        ulong first = Shard.InDoubt.FirstUnsettledToReport(request, out ReadOnlySpan<ulong> repeated);
        using var body = new ByteWriter();
        IdentifiedForwardMessage.WriteBody(body, Id, request, Shard.View.Map!.Level, first, repeated, isHedge: true);
        Shard.StalledForwards.SendHedge(_node, request.Partition, body.Written);
    }

    private void Abandon()
    {
        _mayHaveWritten = true;
        EndAttempt(Phase.Unsent);
    }

    private void EndAttempt(Phase next)
    {
        _phase = next;
        DeadlineMicros = long.MaxValue;
        Shard.Operations.AssignNewId(this);
    }

    private ForwardOperation TakeFirst()
    {
        EndAttempt(Phase.Unsent);
        _mayHaveWritten = false;
        _reference = null;
        _refusers.Clear();
        return writes.Dequeue();
    }
}
