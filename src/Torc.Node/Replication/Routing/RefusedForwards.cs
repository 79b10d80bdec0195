using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Routing;

/// <summary>
/// Reroutes the requests that a coordinator has refused (<see cref="ForwardOperation"/>), without reordering them.
/// </summary>
/// <remarks>
/// A connection can have several requests for one key in flight. When one is refused, later ones may still run; for
/// example, a node with a wrong clock still serves reads. So a refused request waits until all requests of its
/// connection and key (its <see cref="ForwardSequence"/>) are answered, and the refused ones are then resent in order. If a
/// later write has run, the earlier request stays refused, because resending it would reorder the two.
/// <para>
/// A connection sends a write without waiting for earlier writes of the key if it expects the same coordinator for all
/// of them (<see cref="Clients.Sessions.KeyOrder"/>). A write that ends up at a different node is called rerouted.
/// Later writes of its sequence could overtake it at the expected coordinator, so they wait here too.
/// </para>
/// </remarks>
internal sealed class RefusedForwards(OperationTable operations)
{
    private readonly List<ForwardOperation> _waiting = []; // sorted by operation number
    private readonly Dictionary<ForwardSequence, int> _reroutedCounts = [];
    private Request? _resumed; // the request being resent, which stays first in its sequence if it is routed again

    /// <summary>No request is being rerouted.</summary>
    public bool IsEmpty => _reroutedCounts.Count == 0;

    /// <summary>Whether a client's write could overtake an earlier one if it went to this coordinator now.</summary>
    public bool CouldOvertake(Request request, int coordinator) => FollowsRerouted(request)
        || (coordinator != request.Coordinator && request != _resumed && ForwardSequence.IsOrdered(request)
            && operations.IsForwarding(ForwardSequence.Of(request)));

    /// <summary>Whether a client's write has to wait for a rerouted one, whichever coordinator it goes to.</summary>
    public bool FollowsRerouted(Request request) => _reroutedCounts.Count > 0 && request != _resumed
        && ForwardSequence.IsOrdered(request) && _reroutedCounts.ContainsKey(ForwardSequence.Of(request));

    /// <summary>Adjusts the number of rerouted writes in a sequence.</summary>
    public void CountRerouted(in ForwardSequence sequence, int delta)
    {
        int count = _reroutedCounts.GetValueOrDefault(sequence) + delta;
        if (count == 0)
            _reroutedCounts.Remove(sequence);
        else
            _reroutedCounts[sequence] = count;
    }

    /// <summary>
    /// Handles a coordinator's reply. Returns true if the request will be resent, in which case the reply must not be
    /// passed to the client.
    /// </summary>
    public bool Defer(ForwardOperation answered, in ForwardReply reply)
    {
        if (reply.Refused)
        {
            Add(answered, reply.Reply);
            return true;
        }
        if (!HasWaiting(answered.Sequence, before: answered.Number))
            return false;
        if (answered.ChangesNothing)
        {
            Add(answered, default); // retry the read, because it overtook an earlier request
            return true;
        }
        RefuseBefore(answered);
        return false;
    }

    /// <summary>
    /// Defers a write whose coordinator has failed, or that was not sent because it could overtake an earlier write.
    /// </summary>
    public void Defer(ForwardOperation unanswered) => Add(unanswered, default);

    /// <summary>
    /// Defers a request that no replica can coordinate now, with the error to return if none becomes available.
    /// </summary>
    public void Defer(ForwardOperation unsent, byte[] refusal) => Add(unsent, refusal);

    /// <summary>
    /// Fails the waiting requests that precede a write which has or may have run, because resending them would reorder
    /// the sequence.
    /// </summary>
    public void RefuseBefore(ForwardOperation write)
    {
        if (_waiting.Count == 0)
            return;
        foreach (ForwardOperation earlier in _waiting.FindAll(waiting => IsBefore(waiting, write)))
        {
            _waiting.Remove(earlier);
            earlier.Refuse();
        }
    }

    /// <summary>Resends the waiting requests of a sequence, in order, once none of its requests is in flight.</summary>
    public void Resume(in ForwardSequence sequence)
    {
        if (!HasWaiting(sequence) || operations.IsForwarding(sequence))
            return;
        MarkPossiblyOvertaken(sequence);
        int? target = null;
        bool followsLocalSet = false; // the others could overtake an exclusive SET that now runs on this node
        for (int index = 0; index < _waiting.Count;)
        {
            ForwardOperation waiting = _waiting[index];
            if (waiting.Sequence != sequence)
            {
                index++;
                continue;
            }
            int next = followsLocalSet ? target!.Value : waiting.NextCoordinator();
            if (next == Router.None && waiting.TryWaitForMove())
                return;
            if (target is not null && next != target && operations.IsForwarding(sequence))
                return; // a request for another node waits until those ahead of it are answered
            target = next;
            _waiting.RemoveAt(index);
            _resumed = waiting.KeyRequest;
            followsLocalSet |= waiting.IsExclusive && next != Router.None;
            waiting.Resend(next);
            _resumed = null;
            if (waiting.IsExclusive)
                return;
        }
    }

    /// <summary>Marks the waiting writes that precede a write whose outcome is unknown.</summary>
    private void MarkPossiblyOvertaken(in ForwardSequence sequence)
    {
        bool isLaterInDoubt = false;
        for (int index = _waiting.Count - 1; index >= 0; index--)
        {
            ForwardOperation waiting = _waiting[index];
            if (waiting.Sequence != sequence || !ForwardSequence.IsOrdered(waiting.KeyRequest!))
                continue;
            if (isLaterInDoubt)
                waiting.OnLaterWriteInDoubt();
            isLaterInDoubt |= waiting.KeyRequest!.MayBeApplied;
        }
    }

    public void Forget(ForwardOperation ended) => _waiting.Remove(ended);

    public bool HasWaiting(in ForwardSequence sequence, ulong before = ulong.MaxValue)
    {
        foreach (ForwardOperation waiting in _waiting)
        {
            if (waiting.Sequence == sequence)
                return waiting.Number < before;
        }
        return false;
    }

    private static bool IsBefore(ForwardOperation waiting, ForwardOperation answered) =>
        waiting.Sequence == answered.Sequence && waiting.Number < answered.Number;

    private void Add(ForwardOperation answered, ReadOnlySpan<byte> refusal)
    {
        answered.Wait(refusal);
        int index = _waiting.FindLastIndex(waiting => waiting.Number < answered.Number) + 1;
        _waiting.Insert(index, answered);
    }
}
