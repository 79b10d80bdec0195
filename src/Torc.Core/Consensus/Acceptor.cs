namespace Torc.Core.Consensus;

/// <summary>
/// A Paxos acceptor that votes on the successor of this node's cluster map. A reply is sent only when the state that it
/// reports is durable: <see cref="TakeUnsaved"/> returns the state to save, and <see cref="TakeAnswer"/> releases a
/// reply only after <see cref="OnSaved"/> has confirmed that state or a later one.
/// </summary>
/// <remarks>
/// Rejections wait too, because they reveal a promise. The algorithm is from Lamport's "Paxos Made Simple", with one
/// instance per epoch. There is no log and no leader, because maps rarely change. A node votes only if the map lists it
/// with its current birth (data directory ID), because a wiped voter has forgotten its promises.
/// </remarks>
public sealed class Acceptor
{
    /// <summary>
    /// The maximum number of replies that wait for the disk. Further messages are dropped, which Paxos tolerates.
    /// </summary>
    public const int WaitingMax = 64;

    private readonly Voter _self;
    private readonly Queue<(ulong StateNumber, Answer Answer)> _waiting = new();
    private Electorate _electorate;
    private AcceptorState _state;
    private ulong _stateNumber, _lastTakenForSaving, _saved;

    /// <param name="self">This node and the birth of its data directory.</param>
    /// <param name="electorate">The voters of the map that this node has persisted.</param>
    /// <param name="saved">The state that was saved before the last restart, or null.</param>
    public Acceptor(Voter self, Electorate electorate, AcceptorState? saved)
    {
        _self = self;
        _electorate = electorate;
        _state = saved is not null && saved.Epoch == electorate.Epoch && saved.Birth == self.Birth ? saved : Blank(electorate);
    }

    public ulong Epoch => _electorate.Epoch;

    public bool IsVoter => _electorate.IndexOf(_self) >= 0;

    /// <summary>The successor of the map that this voter has accepted last, or empty.</summary>
    public ReadOnlyMemory<byte> AcceptedValue => _state.Value;

    /// <summary>
    /// Moves to a newer map, which must be durable. Older promises are discarded, because requests for the old epoch
    /// are now answered with the new epoch.
    /// </summary>
    public void Advance(Electorate electorate)
    {
        Check.That(electorate.Epoch > _electorate.Epoch);
        _electorate = electorate;
        _state = Blank(electorate);
        _stateNumber++;
        _waiting.Clear();
    }

    /// <summary>Handles a <see cref="ConsensusKind.Prepare"/> or <see cref="ConsensusKind.Accept"/> message.</summary>
    /// <param name="message">The proposer's request.</param>
    /// <param name="from">The node to reply to.</param>
    public void Receive(ConsensusMessage message, ushort from)
    {
        if (message.Kind is not (ConsensusKind.Prepare or ConsensusKind.Accept) || _waiting.Count >= WaitingMax)
            return;
        if (message.Epoch != _electorate.Epoch)
        {
            // This reply reveals no promise, only the epoch of the map, which is already durable.
            QueueReply(from, new ConsensusMessage(ConsensusKind.OtherEpoch, _electorate.Epoch, _self, message.Ballot, Ballot.None, default));
            return;
        }
        if (!IsVoter || message.Ballot == Ballot.None)
            return;
        if (message.Ballot < _state.Promised)
            Reply(ConsensusKind.Preempted, message.Ballot, _state.Promised, default, from);
        else if (message.Kind == ConsensusKind.Prepare)
            Promise(message.Ballot, from);
        else if (!message.Value.IsEmpty)
            Accept(message, from);
    }

    /// <summary>
    /// Returns true if the state has changed since the last call. The caller must save it, and pass its number to
    /// <see cref="OnSaved"/>.
    /// </summary>
    public bool TakeUnsaved(out AcceptorState state, out ulong number)
    {
        state = _state;
        number = _stateNumber;
        bool isNew = _stateNumber > _lastTakenForSaving;
        _lastTakenForSaving = _stateNumber;
        return isNew;
    }

    /// <summary>
    /// Reports that the state with this number is durable, and that no earlier state will overwrite it. Intermediate
    /// states may be skipped.
    /// </summary>
    public void OnSaved(ulong number)
    {
        Check.That(number <= _lastTakenForSaving);
        _saved = Math.Max(_saved, number);
    }

    /// <summary>Dequeues the next reply if its state is durable.</summary>
    public bool TakeAnswer(out ushort to, out ConsensusMessage message)
    {
        bool isReady = _waiting.TryPeek(out (ulong StateNumber, Answer Answer) next) && next.StateNumber <= _saved;
        if (isReady)
            _waiting.Dequeue();
        to = isReady ? next.Answer.To : (ushort)0;
        message = isReady ? next.Answer.Message : null!;
        return isReady;
    }

    private void Promise(Ballot ballot, ushort from)
    {
        if (ballot > _state.Promised)
            SetState(_state with { Promised = ballot });
        Reply(ConsensusKind.Promised, ballot, _state.Accepted, _state.Value, from);
    }

    private void Accept(ConsensusMessage message, ushort from)
    {
        if (_state.Accepted != message.Ballot)
            SetState(_state with { Promised = message.Ballot, Accepted = message.Ballot, Value = message.Value });
        Check.That(_state.Value.Span.SequenceEqual(message.Value.Span));
        Reply(ConsensusKind.Accepted, message.Ballot, message.Ballot, default, from);
    }

    private void SetState(AcceptorState state)
    {
        _state = state;
        _stateNumber++;
    }

    private void Reply(ConsensusKind kind, Ballot ballot, Ballot accepted, ReadOnlyMemory<byte> value, ushort to) =>
        QueueReply(to, new ConsensusMessage(kind, _electorate.Epoch, _self, ballot, accepted, value));

    private void QueueReply(ushort to, ConsensusMessage message) => _waiting.Enqueue((_stateNumber, new Answer(to, message)));

    private AcceptorState Blank(Electorate electorate) => new(electorate.Epoch, _self.Birth, Ballot.None, Ballot.None, default);

    private readonly record struct Answer(ushort To, ConsensusMessage Message);
}
