// Opens a link between two nodes, before any PeerFrame is read. LinkPolicy decides whether a peer is acceptable.
//
//   dialer                          acceptor
//   greeting  ------------------->
//             <-------------------  greeting
//   proof     ------------------->                  only with a cluster secret: 32 bytes each way (ClusterSecret)
//             <-------------------  proof
//   frames    <------------------>  frames
//
// The acceptor greets second, because its PeerGreeting includes what it knows about the dialer. It sends its proof only
// after the dialer's, so merely connecting reveals no keyed hash. Either both sides have a secret or neither has: a
// node with a secret refuses a peer that claims to have none, so the check cannot be negotiated away. A refused dialer
// still receives the acceptor's greeting, from which it may work out the reason.
//
// While the secret is being rotated, a node knows two secrets. The dialer proves one, and tries the other on its next
// connection if that fails. The acceptor accepts either, and proves the one that the dialer used. A node with two
// secrets can therefore link to nodes that have one, and still sends no proof in reply to an unauthenticated peer.

using Torc.Core.Maps;

namespace Torc.Node.Cluster.Links;

public enum LinkHandshakeOutcome
{
    NeedMore,

    /// <summary>
    /// <see cref="LinkHandshake.Peer"/> is accepted, and is authenticated if the cluster has a secret.
    /// </summary>
    Done,

    /// <summary>The connection must be closed. <see cref="LinkHandshake.Problem"/> gives the reason.</summary>
    Refused,
}

/// <summary>
/// One side of the handshake of one link, without its socket. It reads at most <see cref="BytesMax"/> bytes from the
/// peer, and the host enforces a time limit.
/// </summary>
/// <param name="own">This node's greeting, with a nonce that is unique to the connection.</param>
/// <param name="secret">
/// The cluster secret, or null if there is none. During a rotation, this is the secret that a dialer proves.
/// </param>
/// <param name="expected">The node that was dialed, or null if its ID is unknown or the peer dialed.</param>
/// <param name="policy">Decides which peers are acceptable.</param>
/// <param name="dialsAnyone">Whether this side dialed an address and accepts any node ID there.</param>
public sealed class LinkHandshake(
    PeerGreeting own, ClusterSecret? secret, ushort? expected, LinkPolicy policy, bool dialsAnyone = false)
{
    /// <summary>The most bytes that a peer may send before it is authenticated.</summary>
    public const int BytesMax = PeerGreeting.BytesMax + ClusterSecret.ProofBytes;

    private PeerGreeting _own = own with { HasSecret = secret is not null };
    private readonly byte[] _pending = new byte[Math.Max(PeerGreeting.BytesMax, ClusterSecret.ProofBytes)];
    private byte[] _ownBytes = [], _peerBytes = []; // kept as sent, because a newer version may add unknown fields
    private int _pendingBytes;
    private ClusterSecret? _proved; // the accepted secret that the peer has proved

    /// <summary>Additional secrets that the acceptor allows during a rotation.</summary>
    public IReadOnlyList<ClusterSecret> AlsoAccepted { get; init; } = [];

    /// <summary>
    /// Whether this side dialed and sent its proof, but has received no matching proof. The peer may have a different
    /// secret.
    /// </summary>
    public bool IsSecretInDoubt { get; private set; }

    /// <summary>The peer's greeting, once it is accepted. Do not trust it until the handshake is done.</summary>
    public PeerGreeting? Peer { get; private set; }

    /// <summary>Why the peer was refused, in a few words.</summary>
    public string Problem { get; private set; } = "";

    /// <summary>
    /// Whether the link was refused because of either node's log. Either the log was rolled back, and the link can open
    /// once its node has started to catch up (<see cref="Torc.Node.Cluster.Control.LogPositions"/>), or another process
    /// runs with a copy of the log.
    /// </summary>
    public bool IsLogRefusal { get; private set; }

    /// <summary>Whether the peer's greeting shows that this node's log was rolled back.</summary>
    public bool OwnLogRolledBack { get; private set; }

    /// <summary>
    /// Whether the peer has accepted another process that runs with a copy of this node's data directory
    /// (<see cref="KnownRuns"/>).
    /// </summary>
    public bool IsReplaced { get; private set; }

    /// <summary>
    /// Whether a member dialed a joining node that has not learned its ID yet. The member drops that connection and
    /// dials again, which is a normal part of a join.
    /// </summary>
    public bool IsJoinInProgress { get; private set; }

    /// <summary>The error to report if the peer closes the connection at this stage.</summary>
    public string ProblemWhenClosed => Peer is null
        ? "the peer closed the connection before the handshake"
        : $"{Peer.Name} closed the connection instead of proving the cluster secret; do both nodes have the same one?";

    private bool IsDialer => expected is not null || dialsAnyone;

    /// <summary>Whether the peer is not a member, and so receives only cluster maps.</summary>
    public bool IsGuest => policy.IsGuest(Peer!);

    /// <summary>Writes the dialer's greeting. The acceptor sends nothing until it has received that greeting.</summary>
    public void Start(ByteWriter to)
    {
        if (IsDialer)
            Greet(expected, to);
    }

    /// <summary>
    /// Consumes bytes from the front of <paramref name="input"/>, never past the end of the handshake, and writes any
    /// response to <paramref name="output"/>.
    /// </summary>
    public LinkHandshakeOutcome Step(ref ReadOnlySpan<byte> input, ByteWriter output)
    {
        Check.That(Problem.Length == 0);
        if (Peer is null)
        {
            bool complete = Fill(ref input, PeerGreeting.LengthOf(default))
                && Fill(ref input, PeerGreeting.LengthOf(_pending.AsSpan(0, _pendingBytes)));
            PeerGreeting? greeting = PeerGreeting.TryDecode(_pending.AsSpan(0, _pendingBytes), out string problem);
            if (greeting is null && !complete && problem.Length == 0)
                return LinkHandshakeOutcome.NeedMore;
            if (!IsDialer)
                Greet(greeting?.Node, output, greeting);
            if (greeting is null)
                return Refuse(problem);
            if (FindProblem(greeting) is { } refusal)
                return Refuse(refusal);
            Peer = greeting;
            IsJoinInProgress = !IsDialer && _own.Node == NodeInfo.NoId;
            _peerBytes = _pending[.._pendingBytes];
            _pendingBytes = 0;
            if (secret is null)
                return Conclude();
            IsSecretInDoubt = IsDialer;
            if (IsDialer)
                WriteProof(output);
        }
        if (!Fill(ref input, ClusterSecret.ProofBytes))
            return LinkHandshakeOutcome.NeedMore;
        IsJoinInProgress = false;
        if (!VerifyPeerProof())
            return Refuse($"{Peer.Name} has a different cluster secret");
        IsSecretInDoubt = false;
        if (!IsDialer)
            WriteProof(output);
        return Conclude();
    }

    private void Greet(ushort? peer, ByteWriter to, PeerGreeting? received = null)
    {
        _own = _own with { LogOfPeer = peer is { } node ? policy.Logs.GetValueOrDefault(node) : default };
        if (received is not null && policy.IsReplaced(received))
            _own = _own with { LogOfPeer = LogPosition.ReplacedBy(policy.Runs[received.Node]) };
        int start = to.Length;
        _own.Encode(to);
        _ownBytes = to.Written[start..].ToArray();
    }

    /// <summary>
    /// Checks both logs for a rollback or a clone. This follows authentication, because it trusts the peer's claims
    /// about this node's log.
    /// </summary>
    private LinkHandshakeOutcome Conclude()
    {
        IsReplaced = Peer!.LogOfPeer.IndicatesReplacement(_own);
        if (IsReplaced)
            return RefuseLog(
                $"node {Peer.Node} has accepted another process that runs with a copy of this node's data directory");
        if (policy.IsReplaced(Peer))
            return RefuseLog(
                $"two processes run with copies of the data directory of node {Peer.Node}; "
                + $"stop process {Peer.ProcessId}, which is at the other end of this link");
        // LogOfPeer is the last log position that the peer heard from this node, and its incarnation identifies the run
        // (process start) that reported it. A node that sets LogMayLackWrites is already catching up, so it is not
        // refused again.
        OwnLogRolledBack = !_own.LogMayLackWrites && Peer.LogOfPeer.IsBeyondLogOf(_own);
        if (OwnLogRolledBack)
            return RefuseLog(
                $"the log of this node ended at {_own.Runs.OffsetRecoveredAfter(Peer.LogOfPeer.Incarnation)} when it started, "
                + $"but it had reported {Peer.LogOfPeer.Offset} to node {Peer.Node}");
        LogPosition reported = policy.Logs.GetValueOrDefault(Peer.Node);
        return Peer.LogMayLackWrites || !reported.IsBeyondLogOf(Peer)
            ? LinkHandshakeOutcome.Done
            : RefuseLog(
                $"the log of node {Peer.Node} ended at {Peer.Runs.OffsetRecoveredAfter(reported.Incarnation)} when it started, "
                + $"but it had reported {reported.Offset}; it has lost the end of its log and will catch up");
    }

    private LinkHandshakeOutcome RefuseLog(string problem)
    {
        IsLogRefusal = true;
        return Refuse(problem);
    }

    /// <summary>Verifies the peer's proof against every accepted secret, without stopping at the first match.</summary>
    private bool VerifyPeerProof()
    {
        ClusterSecret? proved = null;
        ReadOnlySpan<byte> proof = _pending.AsSpan(0, ClusterSecret.ProofBytes);
        foreach (ClusterSecret candidate in IsDialer ? [secret!] : AlsoAccepted.Prepend(secret!))
        {
            if (candidate.Verify(!IsDialer, IsDialer ? _ownBytes : _peerBytes, IsDialer ? _peerBytes : _ownBytes, proof))
                proved = candidate;
        }
        _proved = proved;
        return proved is not null;
    }

    private void WriteProof(ByteWriter output)
    {
        Span<byte> proof = stackalloc byte[ClusterSecret.ProofBytes];
        (_proved ?? secret)!.Prove(IsDialer, IsDialer ? _ownBytes : _peerBytes, IsDialer ? _peerBytes : _ownBytes, proof);
        output.Write(proof);
    }

    private string? FindProblem(PeerGreeting greeting)
    {
        if (policy.FindProblem(_own, greeting) is { } problem)
            return problem;
        // Accept a removed node, recognized by its ID or its birth (data directory ID), even if it answers at another
        // node's address, so that it learns of its removal.
        if (expected is { } wanted && greeting.Node != wanted && !policy.IsFenced(greeting.Node, greeting.Birth))
        {
            IsJoinInProgress = greeting.Node == NodeInfo.NoId;
            return $"{greeting.Name} answers at the address of node {wanted}";
        }
        if (greeting.HasSecret == _own.HasSecret)
            return null;
        return greeting.HasSecret
            ? $"{greeting.Name} requires a cluster secret, but this node has none"
            : $"{greeting.Name} has no cluster secret, and this node has one";
    }

    private LinkHandshakeOutcome Refuse(string problem)
    {
        Problem = problem;
        return LinkHandshakeOutcome.Refused;
    }

    private bool Fill(ref ReadOnlySpan<byte> input, int wanted)
    {
        int taken = Math.Clamp(wanted - _pendingBytes, 0, input.Length);
        input[..taken].CopyTo(_pending.AsSpan(_pendingBytes));
        input = input[taken..];
        _pendingBytes += taken;
        return _pendingBytes >= wanted;
    }
}
