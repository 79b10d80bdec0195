// Gets one connection's read-modify-writes on one key past a stalled coordinator. Each is sent to another coordinator
// too, with the same request ID. That second attempt is a hedge. Hedges run one at a time, which keeps their order. A
// coordinator is stalled if it has stopped answering but does not count as down yet.
//
// The first attempt is not simply abandoned, as it is when its coordinator goes down, because a stall is often short
// and a hedge cannot always learn the result (a long reply is not recorded in the row, for example). The client then
// gets the first coordinator's reply instead of TIMEOUT. That reply counts only if no hedge has written, because
// otherwise "nothing to do" could be the answer to a command that took effect.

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
    private bool _hasOvertaken; // a hedge has answered an earlier write

    private ShardForRouting Shard { get; } = shard;

    private enum Phase
    {
        Unsent,
        Sent,

        /// <summary>The hedge could not determine the result, so only the first coordinator can provide it.</summary>
        Undecided,
    }

    /// <summary>
    /// A hedge writes only above this version. A shard whose clock is still below it has therefore seen neither a hedge
    /// of the request nor a write that replaced one, however much the wall clocks differ.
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
        if (!reply.Refused)
        {
            _hasOvertaken = true;
            TakeFirst().EndHedging(reply.Reply, isLocal: from == Shard.View.Self);
            Advance();
            return;
        }
        _mayHaveWritten |= reply.MayBeApplied;
        _refusers.Add(from);
        EndAttempt(CoalescedWrites.IsTimeoutReply(reply.Reply) ? Phase.Undecided : Phase.Unsent);
    }

    private void Advance()
    {
        while (writes.TryPeek(out ForwardOperation? write))
        {
            long ageMs = write.AgeMs;
            bool isLost = _phase == Phase.Undecided && (_mayHaveWritten || write.OriginalCoordinatorReply is not null);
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
    /// Returns whether the first coordinator's reply can go to the client. That coordinator may have found nothing to
    /// do before a hedge applied an earlier write of the pipeline. Its reply would then be out of order, so it is used
    /// only if the row records the request but the reply was too long to record.
    /// </summary>
    private bool CanUse(byte[]? firstReply) => firstReply is { Length: > 0 } && !_mayHaveWritten
        && (!_hasOvertaken
            || (_phase == Phase.Undecided && firstReply.Length > ReadModifyWriteOperation.RecordedReplyBytesMax));

    private void Send(Request request)
    {
        int node = Router.Coordinator(
            Shard.View, request.RoutedKind, request.Partition, Shard.CanServe(request), request.HasLocalLevel,
            CollectionsMarshal.AsSpan(_refusers));
        if (node == Router.None || Shard.View.IsStalled((ushort)node))
        {
            _refusers.Clear();
            return;
        }
        _node = (ushort)node;
        _phase = Phase.Sent;
        DeadlineMicros = Shard.Deadline(Shard.Options.ForwardTimeoutMs);
        request.MayBeApplied = true;
        // Tells the coordinator which of this node's requests may still run, so that the row keeps their IDs.
        ulong first = Shard.InDoubt.FirstUnsettledToReport(request, out ReadOnlySpan<ulong> repeated);
        using var body = new ByteWriter();
        IdentifiedForwardMessage.WriteBody(body, Id, request, first, repeated, isHedge: true);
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
        _refusers.Clear();
        return writes.Dequeue();
    }
}
