using Torc.Core.Clocks;

namespace Torc.Core.Consensus;

public enum ProposalOutcome
{
    /// <summary>Nothing was proposed yet.</summary>
    Idle,

    Running,

    /// <summary>A majority accepted <see cref="Proposer.Decided"/>, which may be another proposer's value.</summary>
    Decided,

    /// <summary>
    /// A voter already has a newer map. The caller should fetch it and check whether the change is still needed.
    /// </summary>
    Overtaken,

    /// <summary>
    /// No attempt reached a majority. A later proposer may still find the value accepted and get it decided.
    /// </summary>
    GaveUp,
}

/// <summary>
/// A Paxos proposer for one cluster map epoch. It first collects promises from a majority. If any of those voters has
/// accepted a value, the value with the highest ballot replaces this node's own. It then asks a majority to accept.
/// <code>
///  Idle ──Propose──► preparing ──majority promised──► accepting ──majority accepted──► Decided
///                        ▲  └──── preempted or timed out ──┘
///                        └── pause, higher round ──┘              after AttemptsMax ──► GaveUp
/// </code>
/// </summary>
/// <remarks>
/// A process must use the same instance for all its proposals in an epoch, so that rounds only increase and no ballot
/// is used for two values. Each voter counts once, and only if its birth (data directory ID) matches the map.
/// </remarks>
public sealed class Proposer
{
    private readonly Voter _self;
    private readonly Actor _actor;
    private readonly Electorate _electorate;
    private readonly ProposerTunables _tunables;
    private readonly SeededRandom _random;
    private readonly Queue<(ushort To, ConsensusMessage Message)> _outbox = new();
    private Phase _phase;
    private ulong _round, _highestSeen;
    private int _attempts;
    private uint _answered; // one bit for each voter that has replied in this phase
    private Ballot _highestAccepted;
    private ReadOnlyMemory<byte> _own, _value; // this node's value, and the one that this attempt proposes
    private long _wakeMicros;

    /// <param name="self">This node; it need not be a voter.</param>
    /// <param name="actor">Identifies this process, and must be unique across restarts.</param>
    /// <param name="electorate">The voters.</param>
    /// <param name="tunables">Timeouts and limits.</param>
    /// <param name="random">The source of backoff jitter.</param>
    public Proposer(Voter self, Actor actor, Electorate electorate, ProposerTunables tunables, SeededRandom random)
    {
        Check.That(actor.NodeId == self.Node);
        _self = self;
        _actor = actor;
        _electorate = electorate;
        _tunables = tunables;
        _random = random;
    }

    private enum Phase
    {
        Idle,
        Preparing,
        Accepting,
        Pausing,
    }

    public ulong Epoch => _electorate.Epoch;

    public ProposalOutcome Outcome { get; private set; }

    /// <summary>The decided value; empty until then.</summary>
    public ReadOnlyMemory<byte> Decided { get; private set; }

    /// <summary>
    /// The ID of a voter that replied from an older epoch and needs the current map before it can vote, or -1.
    /// </summary>
    public int VoterBehind { get; private set; } = -1;

    /// <summary>Proposes a value. It may be called again after <see cref="ProposalOutcome.GaveUp"/>.</summary>
    public void Propose(ReadOnlyMemory<byte> value, Instant now)
    {
        Check.That(Outcome is ProposalOutcome.Idle or ProposalOutcome.GaveUp);
        Check.That(value.Length is > 0 and <= ConsensusMessage.ValueBytesMax);
        Outcome = ProposalOutcome.Running;
        _own = value;
        _attempts = 0;
        Prepare(now);
    }

    /// <summary>Handles a voter's reply, or another proposer's announcement of the decision.</summary>
    public void Receive(ConsensusMessage message, Instant now)
    {
        int voter = _electorate.IndexOf(message.Sender);
        if (message.Kind == ConsensusKind.Decided && message.Epoch == Epoch && Outcome != ProposalOutcome.Decided)
            Decide(message.Value);
        if (Outcome != ProposalOutcome.Running || voter < 0 || message.Ballot != CurrentBallot || _phase is Phase.Pausing)
            return;
        switch (message.Kind)
        {
            case ConsensusKind.OtherEpoch when message.Epoch > Epoch:
                End(ProposalOutcome.Overtaken);
                break;
            case ConsensusKind.OtherEpoch when message.Epoch < Epoch:
                VoterBehind = message.Sender.Node;
                break;
            case ConsensusKind.Preempted when message.Epoch == Epoch && message.Accepted > CurrentBallot:
                _highestSeen = Math.Max(_highestSeen, message.Accepted.Round);
                Pause(now);
                break;
            case ConsensusKind.Promised when message.Epoch == Epoch && _phase == Phase.Preparing:
                OnPromise(message, voter, now);
                break;
            case ConsensusKind.Accepted when message.Epoch == Epoch && _phase == Phase.Accepting && IsMajorityWith(voter):
                Decide(_value);
                Broadcast(ConsensusKind.Decided, _value);
                break;
        }
    }

    /// <summary>Times out the current attempt, or starts the next one when the backoff has ended.</summary>
    public void Tick(Instant now)
    {
        if (Outcome != ProposalOutcome.Running || now.MonotonicMicros < _wakeMicros)
            return;
        if (_phase == Phase.Pausing)
            Prepare(now);
        else
            Pause(now);
    }

    /// <summary>Dequeues the next message to send.</summary>
    public bool TakeMessage(out ushort to, out ConsensusMessage message)
    {
        bool hasMessage = _outbox.TryDequeue(out (ushort To, ConsensusMessage Message) next);
        (to, message) = next;
        return hasMessage;
    }

    private Ballot CurrentBallot => new(_round, _actor);

    private void Prepare(Instant now)
    {
        _attempts++;
        _round = Math.Max(_round, _highestSeen) + 1;
        _answered = 0;
        _highestAccepted = Ballot.None;
        _value = _own;
        _phase = Phase.Preparing;
        _wakeMicros = now.MonotonicMicros + _tunables.AttemptTimeoutMs * Instant.MicrosPerMs;
        Broadcast(ConsensusKind.Prepare, default);
    }

    private void OnPromise(ConsensusMessage message, int voter, Instant now)
    {
        if (message.Accepted > _highestAccepted)
        {
            _highestAccepted = message.Accepted;
            _value = message.Value;
        }
        if (!IsMajorityWith(voter))
            return;
        _answered = 0;
        _phase = Phase.Accepting;
        _wakeMicros = now.MonotonicMicros + _tunables.AttemptTimeoutMs * Instant.MicrosPerMs;
        Broadcast(ConsensusKind.Accept, _value);
    }

    private bool IsMajorityWith(int voter)
    {
        _answered |= 1u << voter;
        return System.Numerics.BitOperations.PopCount(_answered) >= _electorate.Majority;
    }

    private void Pause(Instant now)
    {
        if (_attempts >= _tunables.AttemptsMax)
        {
            End(ProposalOutcome.GaveUp);
            return;
        }
        _phase = Phase.Pausing;
        _outbox.Clear();
        long longest = Math.Min(_tunables.BackoffMaxMs, (long)_tunables.BackoffMs << Math.Min(_attempts, 20));
        _wakeMicros = now.MonotonicMicros + _random.Between(0, longest + 1) * Instant.MicrosPerMs;
    }

    private void Decide(ReadOnlyMemory<byte> value)
    {
        Decided = value;
        End(ProposalOutcome.Decided);
    }

    private void End(ProposalOutcome outcome)
    {
        Outcome = outcome;
        _phase = Phase.Idle;
        _outbox.Clear();
    }

    private void Broadcast(ConsensusKind kind, ReadOnlyMemory<byte> value)
    {
        var message = new ConsensusMessage(kind, Epoch, _self, CurrentBallot, Ballot.None, value);
        foreach (Voter voter in _electorate.Voters)
            _outbox.Enqueue((voter.Node, message));
    }
}
