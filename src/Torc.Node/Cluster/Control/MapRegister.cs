using Torc.Core.Clocks;
using Torc.Core.Consensus;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>The state of this node's proposal.</summary>
public enum ProposalState
{
    None,
    Running,

    /// <summary>The proposed map is decided.</summary>
    Won,

    /// <summary>A different map was decided, so the caller must plan again from that map.</summary>
    Lost,

    /// <summary>No majority of the voters answered. The map may still be decided later, by whoever proposes next.</summary>
    Unreachable,
}

/// <summary>
/// Decides the next cluster map by consensus, with one Paxos instance per epoch. It holds this node's vote and its own
/// proposal for the successor of the current map. The messages are those of <see cref="Core.Consensus"/>. They travel
/// over peer links, except for those that the node sends to itself.
/// </summary>
/// <remarks>
/// A vote is sent only after it is durable: the host takes <see cref="Outbox.VoteToPersist"/>, saves the votes in
/// order, and calls <see cref="OnVoteSaved"/>. <see cref="ControlPlane"/> adopts a decided map in the same way as a map
/// that it receives through gossip.
/// </remarks>
public sealed class MapRegister
{
    private readonly Voter _self;
    private readonly Actor _actor; // identifies this run of the node, which makes its ballots unique
    private readonly SeededRandom _random;
    private readonly AcceptorState? _savedVote;
    private readonly ProposerTunables _tunables = new();
    private Acceptor? _acceptor;
    private Proposer? _proposer;
    private ClusterMap? _map;
    private ClusterMap? _decided;
    private byte[] _proposed = [];
    private (ReadOnlyMemory<byte> Value, ClusterMap? Map) _accepted; // caches the decoded map

    internal MapRegister(Voter self, Actor actor, SeededRandom random, AcceptorState? savedVote)
    {
        _self = self;
        _actor = actor;
        _random = random;
        _savedVote = savedVote;
    }

    /// <summary>The state of this node's latest proposal.</summary>
    public ProposalState Proposal { get; private set; }

    /// <summary>The ID of a voter that has an older map and must be sent the current one, or -1.</summary>
    public int VoterBehind => _proposer is { Outcome: ProposalOutcome.Running } running ? running.VoterBehind : -1;

    /// <summary>Adopts a map that is durable on this node. Further votes and proposals concern its successor.</summary>
    public void OnNewMap(ClusterMap map)
    {
        // The voters that decide this map's successor.
        Electorate electorate = Electorate.Of(map);
        if (_acceptor is null)
            _acceptor = new Acceptor(_self, electorate, _savedVote);
        else
            _acceptor.Advance(electorate);
        if (Proposal == ProposalState.Running)
            Proposal = IsProposed(map) ? ProposalState.Won : ProposalState.Lost;
        _map = map;
        _decided = null;
        _accepted = default;
        _proposer = new Proposer(_self, _actor, electorate, _tunables, _random.Fork($"proposals after epoch {map.Epoch}"));
    }

    /// <summary>Whether no proposal is running and no successor of the current map is known to be decided.</summary>
    public bool CanPropose =>
        Proposal != ProposalState.Running && _proposer?.Outcome is ProposalOutcome.Idle or ProposalOutcome.GaveUp;

    /// <summary>Returns the successor that this node has voted for, which may or may not be decided, or null.</summary>
    public ClusterMap? FindAccepted()
    {
        ReadOnlyMemory<byte> value = _acceptor?.AcceptedValue ?? default;
        if (!value.Equals(_accepted.Value))
            _accepted = (value, DecodeSuccessor(value.Span));
        return _accepted.Map;
    }

    /// <summary>Proposes the successor of the current map.</summary>
    public void Propose(ClusterMap next, Instant now)
    {
        Check.That(CanPropose && next.Epoch == _map!.Epoch + 1);
        using var bytes = new ByteWriter();
        next.Encode(bytes);
        _proposed = bytes.Written.ToArray();
        Proposal = ProposalState.Running;
        _proposer!.Propose(_proposed, now);
    }

    /// <summary>Handles a consensus message from a peer. Returns false if it is malformed.</summary>
    public bool TryReceive(ushort from, ReadOnlySpan<byte> body, Instant now)
    {
        if (!ConsensusMessage.TryDecode(body, out ConsensusMessage? message) || message.Sender.Node != from)
            return false;
        Receive(from, message, now);
        return true;
    }

    public void Tick(Instant now) => _proposer?.Tick(now);

    /// <summary>Called when the host has made the given vote and all earlier votes durable.</summary>
    public void OnVoteSaved(ulong number) => _acceptor!.OnSaved(number);

    /// <summary>
    /// Moves the proposer's and the acceptor's messages to the outbox, from which the host sends them. Call it after
    /// every batch of inputs.
    /// </summary>
    public void Flush(Instant now, Outbox outbox)
    {
        if (_acceptor is null)
            return;
        bool more = true;
        while (more)
        {
            more = false;
            while (_proposer!.TakeMessage(out ushort to, out ConsensusMessage request))
                more |= Send(to, request, now, outbox);
            while (_acceptor.TakeAnswer(out ushort to, out ConsensusMessage answer))
                more |= Send(to, answer, now, outbox);
        }
        if (_acceptor.TakeUnsaved(out AcceptorState vote, out ulong number))
            outbox.VoteToPersist = new Vote(vote, number);
        SettleProposal();
    }

    /// <summary>
    /// Returns and clears the decided successor of the current map, or returns null if none is known.
    /// </summary>
    public ClusterMap? TakeDecided()
    {
        ClusterMap? decided = _decided;
        _decided = null;
        return decided;
    }

    /// <summary>Sends a message. Returns true if it was addressed to this node and has been handled directly.</summary>
    private bool Send(ushort to, ConsensusMessage message, Instant now, Outbox outbox)
    {
        if (to == _self.Node)
        {
            Receive(to, message, now);
            return true;
        }
        ByteWriter body = outbox.Immediate(to).Begin(PeerMessageKind.Consensus, PeerFrame.ControlPartition);
        message.Encode(body);
        outbox.Immediate(to).End();
        return false;
    }

    private void Receive(ushort from, ConsensusMessage message, Instant now)
    {
        if (message.Kind is ConsensusKind.Prepare or ConsensusKind.Accept)
        {
            _acceptor?.Receive(message, from);
            return;
        }
        if (_proposer is null)
            return;
        bool wasDecided = _proposer.Outcome == ProposalOutcome.Decided;
        _proposer.Receive(message, now);
        if (!wasDecided && _proposer.Outcome == ProposalOutcome.Decided)
            OnDecided(_proposer.Decided.Span);
    }

    /// <summary>
    /// Stores the decided map. A value that cannot be decoded is ignored, because other nodes know its epoch, and
    /// gossip will deliver the map or its successor.
    /// </summary>
    private void OnDecided(ReadOnlySpan<byte> value) => _decided = DecodeSuccessor(value) ?? _decided;

    private ClusterMap? DecodeSuccessor(ReadOnlySpan<byte> value) =>
        ClusterMap.TryDecode(value, out ClusterMap? map)
        && map.ClusterId == _map!.ClusterId && map.Epoch == _map.Epoch + 1
            ? map
            : null;

    /// <summary>
    /// Updates <see cref="Proposal"/> from the proposer's outcome. If a voter already has a newer map, the result stays
    /// open until this node adopts that map, because it may be the proposed one.
    /// </summary>
    private void SettleProposal()
    {
        if (Proposal != ProposalState.Running)
            return;
        switch (_proposer!.Outcome)
        {
            case ProposalOutcome.Decided:
                Proposal = _proposer.Decided.Span.SequenceEqual(_proposed) ? ProposalState.Won : ProposalState.Lost;
                break;
            case ProposalOutcome.GaveUp:
                Proposal = ProposalState.Unreachable;
                break;
        }
    }

    private bool IsProposed(ClusterMap map)
    {
        using var bytes = new ByteWriter();
        map.Encode(bytes);
        return bytes.Written.SequenceEqual(_proposed);
    }
}
