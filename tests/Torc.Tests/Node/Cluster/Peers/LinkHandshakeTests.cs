using System.Buffers.Binary;
using System.Collections.Immutable;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;

namespace Torc.Tests.Node.Cluster.Peers;

/// <summary>
/// Tests the handshake between the node that dials and the node that accepts. They exchange greetings, and then proofs
/// that they know the cluster secret. In a greeting, the birth identifies the node's data directory, and the
/// incarnation identifies one run of its process.
/// </summary>
public sealed class LinkHandshakeTests
{
    private static readonly ClusterSecret Secret = new("correct horse battery staple");
    private ulong _lastNonce;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Both_sides_identify_the_peer_however_the_bytes_are_split(bool withSecret)
    {
        ClusterSecret? secret = withSecret ? Secret : null;
        for (int piece = 1; piece <= LinkHandshake.BytesMax; piece++)
        {
            Side dialer = Dialer(secret), acceptor = Acceptor(secret);
            Exchange(dialer, acceptor, piece);
            dialer.Outcome.ShouldBe(LinkHandshakeOutcome.Done);
            acceptor.Outcome.ShouldBe(LinkHandshakeOutcome.Done);
            dialer.Machine.Peer!.Node.ShouldBe((ushort)1);
            acceptor.Machine.Peer!.Node.ShouldBe((ushort)0);
            acceptor.Machine.Peer.Incarnation.ShouldBe(70ul);
        }
    }

    [Fact]
    public void Bytes_after_the_handshake_are_left_unconsumed()
    {
        Side dialer = Dialer(Secret), acceptor = Acceptor(Secret);
        acceptor.Receive(dialer.TakeOutput());
        dialer.Receive(acceptor.TakeOutput());
        acceptor.Receive([.. dialer.TakeOutput(), 1, 2, 3]);
        acceptor.Outcome.ShouldBe(LinkHandshakeOutcome.Done);
        acceptor.UnconsumedBytes.ShouldBe(3);
    }

    [Fact]
    public void The_acceptor_refuses_a_wrong_secret_and_sends_no_proof()
    {
        Side dialer = Dialer(new ClusterSecret("guess")), acceptor = Acceptor(Secret);
        int toDialer = Exchange(dialer, acceptor, int.MaxValue);
        acceptor.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
        acceptor.Machine.Problem.ShouldBe("node 0 has a different cluster secret");
        toDialer.ShouldBe(Encoded(Greeting(1)).Length, "a greeting and no proof");
        dialer.Outcome.ShouldBe(LinkHandshakeOutcome.NeedMore);
        dialer.Machine.ProblemWhenClosed.ShouldContain("node 1 closed the connection instead of proving the cluster secret");
    }

    /// <summary>
    /// During secret rotation, a node that knows both secrets must link with a node that knows only one.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_acceptor_with_two_secrets_accepts_either_and_proves_the_one_that_was_used(bool dialsWithOld)
    {
        var old = new ClusterSecret("the secret of last year");
        Side dialer = Dialer(dialsWithOld ? old : Secret);
        var acceptor = new Side(new LinkHandshake(Greeting(1), Secret, null, Policy(3)) { AlsoAccepted = [old] });
        Exchange(dialer, acceptor, int.MaxValue);
        dialer.Outcome.ShouldBe(LinkHandshakeOutcome.Done);
        acceptor.Outcome.ShouldBe(LinkHandshakeOutcome.Done);
        dialer.Machine.IsSecretInDoubt.ShouldBeFalse();
    }

    [Fact]
    public void A_dialer_with_two_secrets_detects_a_rejection_and_accepts_only_the_secret_that_it_proved()
    {
        var old = new ClusterSecret("the secret of last year");
        var dialer = new Side(new LinkHandshake(Greeting(0), Secret, 1, Policy(3)) { AlsoAccepted = [old] });
        Side acceptor = Acceptor(old);
        Exchange(dialer, acceptor, int.MaxValue);
        acceptor.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
        dialer.Machine.IsSecretInDoubt.ShouldBeTrue();

        dialer = new Side(new LinkHandshake(Greeting(0), Secret, 1, Policy(3)) { AlsoAccepted = [old] });
        byte[] greeting = dialer.TakeOutput(), answer = Encoded(Greeting(1, hasSecret: true)), proof = new byte[ClusterSecret.ProofBytes];
        dialer.Receive(answer);
        old.Prove(byDialer: false, greeting, answer, proof);
        dialer.Receive(proof);
        dialer.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
    }

    [Fact]
    public void An_acceptor_that_does_not_know_the_secret_is_refused()
    {
        Side dialer = Dialer(Secret), acceptor = Acceptor(Secret);
        acceptor.Receive(dialer.TakeOutput());
        dialer.Receive(acceptor.TakeOutput());
        dialer.Receive(new byte[ClusterSecret.ProofBytes]);
        dialer.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
        dialer.Machine.Problem.ShouldBe("node 1 has a different cluster secret");
    }

    [Theory]
    [InlineData(true, "node 1 has no cluster secret, and this node has one", "node 0 requires a cluster secret, but this node has none")]
    [InlineData(false, "node 1 requires a cluster secret, but this node has none", "node 0 has no cluster secret, and this node has one")]
    public void A_secret_on_one_side_only_is_refused_by_both(bool dialerHasSecret, string atDialer, string atAcceptor)
    {
        Side dialer = Dialer(dialerHasSecret ? Secret : null), acceptor = Acceptor(dialerHasSecret ? null : Secret);
        acceptor.Receive(dialer.TakeOutput());
        dialer.Receive(acceptor.TakeOutput());
        dialer.Machine.Problem.ShouldBe(atDialer);
        acceptor.Machine.Problem.ShouldBe(atAcceptor);
        dialer.TakeOutput().ShouldBeEmpty();
        acceptor.TakeOutput().ShouldBeEmpty();
    }

    /// <summary>
    /// An attacker without the secret greets as another node, and sends the dialer's own proof back to it.
    /// </summary>
    [Fact]
    public void A_reflected_proof_is_refused()
    {
        Side dialer = Dialer(Secret);
        dialer.TakeOutput();
        dialer.Receive(Encoded(Greeting(1, hasSecret: true)));
        byte[] proof = dialer.TakeOutput();
        proof.Length.ShouldBe(ClusterSecret.ProofBytes);
        dialer.Receive(proof);
        dialer.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
    }

    /// <summary>
    /// Otherwise an attacker without the secret could connect back to the node that dials it, and pass the proof from
    /// each connection to the other.
    /// </summary>
    [Fact]
    public void A_proof_is_bound_to_its_role_and_to_both_greetings()
    {
        PeerGreeting first = Greeting(0, hasSecret: true), second = Greeting(1, hasSecret: true);
        var dialerProof = new byte[ClusterSecret.ProofBytes];
        Secret.Prove(byDialer: true, Encoded(first), Encoded(second), dialerProof);
        Secret.Verify(byDialer: true, Encoded(first), Encoded(second), dialerProof).ShouldBeTrue();
        Secret.Verify(byDialer: false, Encoded(first), Encoded(second), dialerProof).ShouldBeFalse();
        Secret.Verify(byDialer: true, Encoded(second), Encoded(first), dialerProof).ShouldBeFalse();
        Secret.Verify(byDialer: true, Encoded(first with { SettingsDigest = 8 }), Encoded(second), dialerProof).ShouldBeFalse();
        PeerGreeting newer = first with { NewestLevel = ClusterLevel.Newest + 1 };
        Secret.Verify(byDialer: true, Encoded(newer), Encoded(second), dialerProof).ShouldBeFalse();
        Secret.Verify(byDialer: true, Encoded(first), Encoded(second with { Nonce = 12345 }), dialerProof).ShouldBeFalse();
    }

    [Fact]
    public void A_replayed_handshake_is_refused()
    {
        Side dialer = Dialer(Secret), acceptor = Acceptor(Secret);
        byte[] greeting = dialer.TakeOutput();
        acceptor.Receive(greeting);
        dialer.Receive(acceptor.TakeOutput());
        byte[] proof = dialer.TakeOutput();
        acceptor.Receive(proof);
        acceptor.Outcome.ShouldBe(LinkHandshakeOutcome.Done);

        Side again = Acceptor(Secret);
        again.Receive([.. greeting, .. proof]);
        again.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
        again.TakeOutput().Length.ShouldBe(Encoded(Greeting(1)).Length, "a greeting and no proof");
    }

    [Fact]
    public void Garbage_and_other_protocol_versions_are_refused_at_the_first_bytes()
    {
        Side acceptor = Acceptor(Secret);
        acceptor.Receive("GET"u8.ToArray());
        acceptor.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
        acceptor.Machine.Problem.ShouldBe("not a Torc handshake");

        Side other = Acceptor(Secret);
        other.Receive([.. "TORCPEER"u8, 1, 0]);
        other.Machine.Problem.ShouldBe($"peer protocol version 1; this node speaks {PeerGreeting.ProtocolVersion}");
    }

    [Fact]
    public void Corrupt_or_truncated_bytes_never_complete_a_handshake()
    {
        var random = new SeededRandom(4711);
        for (int round = 0; round < 2_000; round++)
        {
            Side dialer = Dialer(Secret), acceptor = Acceptor(Secret);
            byte[] greeting = dialer.TakeOutput();
            dialer.Receive(Encoded(Greeting(1, hasSecret: true)));
            byte[] bytes = [.. greeting, .. dialer.TakeOutput()];
            bytes = random.Chance(0.3) ? bytes[..random.Below(bytes.Length)] : Flip(bytes, random);
            acceptor.Receive(bytes);
            acceptor.Outcome.ShouldNotBe(LinkHandshakeOutcome.Done);
        }
    }

    /// <summary>
    /// A node that restarts with a shorter log than a peer remembers learns this from that peer, whichever of them
    /// dials, but only after authentication.
    /// </summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Both_sides_detect_a_log_rollback(bool withSecret, bool returnerDials)
    {
        ClusterSecret? secret = withSecret ? Secret : null;
        (Side returner, Side peer) = Reconnect(Returning(0, recovered: 99), secret, returnerDials);
        returner.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
        returner.Machine.OwnLogRolledBack.ShouldBeTrue();
        peer.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
        peer.Machine.IsLogRefusal.ShouldBeTrue();
        peer.Machine.OwnLogRolledBack.ShouldBeFalse();
        if (withSecret)
            returner.Machine.Problem.ShouldBe("the log of this node ended at 99 when it started, but it had reported 100 to node 1");
    }

    [Theory]
    [InlineData(100, 5, false)] // it recovered as much as it had reported
    [InlineData(99, 4, false)] // still the same run that reported the offset
    [InlineData(99, 5, true)] // it already knows of the rollback
    public void A_link_opens_unless_there_is_an_undetected_log_rollback(long recovered, ulong incarnation, bool distrustsLog)
    {
        PeerGreeting greeting = Returning(0, recovered) with { Incarnation = incarnation, LogMayLackWrites = distrustsLog };
        (Side returner, Side peer) = Reconnect(greeting, Secret, returnerDials: true);
        returner.Outcome.ShouldBe(LinkHandshakeOutcome.Done);
        peer.Outcome.ShouldBe(LinkHandshakeOutcome.Done);
    }

    /// <summary>
    /// Each run starts at a higher log offset than the previous one, so the log's current end cannot reveal an earlier
    /// rollback. The greeting therefore lists recent runs, each with the offset that it recovered at startup. The peer
    /// remembers that run 4 reached offset 100.
    /// </summary>
    [Theory]
    [InlineData(4, 100, false)] // the run after run 4 recovered up to that offset
    [InlineData(4, 99, true)]
    [InlineData(6, 99, true)] // the log has no trace of run 4
    [InlineData(6, 100, false)] // run 4 is older than all listed runs, and its data was recovered
    public void A_log_rollback_before_an_earlier_run_is_detected(ulong firstKnown, long foundBySecond, bool isRefused)
    {
        long foundByFirst = firstKnown == 4 ? 0 : foundBySecond;
        PeerGreeting greeting = Returning(0, recovered: 0) with
        {
            Incarnation = 8,
            Runs = new LogRuns(new LogRun(firstKnown, foundByFirst), new LogRun(7, foundBySecond), new LogRun(8, 1_000)),
        };
        (Side returner, Side peer) = Reconnect(greeting, Secret, returnerDials: true);
        returner.Outcome.ShouldBe(isRefused ? LinkHandshakeOutcome.Refused : LinkHandshakeOutcome.Done);
        peer.Outcome.ShouldBe(returner.Outcome);
    }

    [Fact]
    public void A_new_data_directory_is_not_a_log_rollback() =>
        Reconnect(Returning(0, recovered: 0) with { Birth = 9 }, null, returnerDials: true).Peer.Outcome.ShouldBe(LinkHandshakeOutcome.Done);

    /// <summary>Two processes run on copies of one data directory. The peer has seen run 5, and then run 6.</summary>
    [Theory]
    [InlineData(false, 5, true)]
    [InlineData(true, 5, true)]
    [InlineData(true, 6, false)]
    [InlineData(true, 7, false)] // it was started after both
    public void A_replaced_process_is_refused_and_learns_why(bool withSecret, ulong incarnation, bool isRefused)
    {
        ClusterSecret? secret = withSecret ? Secret : null;
        LinkPolicy heardTwo = Policy(3) with { Runs = ImmutableDictionary<ushort, KnownRuns>.Empty.Add(0, new KnownRuns(3, 6, [5])) };
        PeerGreeting greeting = Greeting(0) with { Birth = 3, Incarnation = incarnation, LogMayLackWrites = true };
        var duplicate = new Side(new LinkHandshake(greeting, secret, 1, Policy(3)));
        var peer = new Side(new LinkHandshake(Greeting(1), secret, null, heardTwo));
        Exchange(duplicate, peer, int.MaxValue);
        duplicate.Outcome.ShouldBe(isRefused ? LinkHandshakeOutcome.Refused : LinkHandshakeOutcome.Done);
        peer.Outcome.ShouldBe(duplicate.Outcome);
        duplicate.Machine.IsReplaced.ShouldBe(isRefused);
        peer.Machine.IsReplaced.ShouldBeFalse();
        duplicate.Machine.OwnLogRolledBack.ShouldBeFalse();
    }

    /// <summary>
    /// The dialer sends its greeting before it knows which process will answer, so it can only refuse. The replaced
    /// process learns the reason when it dials in turn.
    /// </summary>
    [Fact]
    public void A_replaced_process_is_refused_by_a_peer_that_dials_it()
    {
        LinkPolicy heardTwo = Policy(3) with { Runs = ImmutableDictionary<ushort, KnownRuns>.Empty.Add(0, new KnownRuns(3, 6, [5])) };
        var duplicate = new Side(new LinkHandshake(Greeting(0) with { Birth = 3, Incarnation = 5 }, Secret, null, Policy(3)));
        var peer = new Side(new LinkHandshake(Greeting(1), Secret, 0, heardTwo));
        Exchange(peer, duplicate, int.MaxValue);
        peer.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
        peer.Machine.Problem.ShouldContain("two processes run with copies of the data directory of node 0");
    }

    /// <summary>An attacker without the secret must not be able to make a node distrust its own data.</summary>
    [Fact]
    public void A_reported_log_rollback_is_ignored_until_the_peer_proves_the_secret()
    {
        var returner = new Side(new LinkHandshake(Returning(0, recovered: 99), Secret, 1, Policy(3)));
        returner.TakeOutput();
        returner.Receive(Encoded(Greeting(1, hasSecret: true) with { LogOfPeer = new LogPosition(3, 4, 100) }));
        returner.Receive(new byte[ClusterSecret.ProofBytes]);
        returner.Outcome.ShouldBe(LinkHandshakeOutcome.Refused);
        returner.Machine.OwnLogRolledBack.ShouldBeFalse();
    }

    [Fact]
    public void ToString_does_not_reveal_the_secret() => Secret.ToString().ShouldNotContain("horse");

    private static byte[] Flip(byte[] bytes, SeededRandom random)
    {
        bytes[random.Below(bytes.Length)] ^= (byte)(1 << random.Below(8));
        return bytes;
    }

    /// <summary>
    /// Exchanges bytes until neither side has more to send. Returns the number of bytes sent to the dialer.
    /// </summary>
    private static int Exchange(Side dialer, Side acceptor, int pieceMax)
    {
        int toDialer = 0;
        bool moved = true;
        while (moved)
        {
            byte[] there = dialer.TakeOutput(), back = acceptor.TakeOutput();
            moved = there.Length + back.Length > 0;
            toDialer += back.Length;
            foreach (byte[] piece in there.Chunk(pieceMax))
                acceptor.Receive(piece);
            foreach (byte[] piece in back.Chunk(pieceMax))
                dialer.Receive(piece);
        }
        return toDialer;
    }

    /// <summary>A later version may append fields to the greeting, and support more cluster levels.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_longer_greeting_from_a_later_version_is_accepted_and_fully_covered_by_the_proof(bool withSecret)
    {
        PeerGreeting later = Greeting(1, hasSecret: withSecret) with
        {
            NewestLevel = ClusterLevel.Newest + 1,
            // Later fields follow all of today's, including optional ones.
            Sentinel = new SentinelInfo(26379, 1) { ReplicaPort = 6479 },
            FailoverId = 5,
        };
        byte[] longer = Longer(later, added: 100);
        Side dialer = Dialer(withSecret ? Secret : null);
        byte[] sent = dialer.TakeOutput();
        foreach (byte[] piece in longer.Chunk(7))
            dialer.Receive(piece);
        dialer.Machine.Peer!.ShouldBe(later);
        if (withSecret)
        {
            Secret.Verify(byDialer: true, sent, longer, dialer.TakeOutput()).ShouldBeTrue();
            var proof = new byte[ClusterSecret.ProofBytes];
            Secret.Prove(byDialer: false, sent, longer, proof);
            dialer.Receive(proof);
        }
        dialer.Outcome.ShouldBe(LinkHandshakeOutcome.Done);
    }

    private static byte[] Longer(PeerGreeting greeting, int added)
    {
        byte[] bytes = [.. Encoded(greeting)[..^sizeof(uint)], .. Enumerable.Repeat((byte)0xAB, added), .. new byte[sizeof(uint)]];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(10), (ushort)bytes.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(bytes.Length - sizeof(uint)), Crc32C.Compute(bytes.AsSpan(0, bytes.Length - sizeof(uint))));
        return bytes;
    }

    private static byte[] Encoded(PeerGreeting greeting)
    {
        using var bytes = new ByteWriter();
        greeting.Encode(bytes);
        return bytes.Written.ToArray();
    }

    private PeerGreeting Returning(ushort node, long recovered) =>
        Greeting(node) with { Birth = 3, Incarnation = 5, Runs = new LogRuns(new LogRun(5, recovered)) };

    /// <summary>
    /// Runs a handshake between a restarted node and node 1, which remembers that the node's run 4 reported log offset
    /// 100.
    /// </summary>
    private (Side Returner, Side Peer) Reconnect(PeerGreeting returning, ClusterSecret? secret, bool returnerDials)
    {
        LinkPolicy remembers = Policy(3) with { Logs = ImmutableDictionary<ushort, LogPosition>.Empty.Add(returning.Node, new LogPosition(3, 4, 100)) };
        var returner = new Side(new LinkHandshake(returning, secret, returnerDials ? 1 : null, Policy(3)));
        var peer = new Side(new LinkHandshake(Greeting(1), secret, returnerDials ? null : returning.Node, remembers));
        if (returnerDials)
            Exchange(returner, peer, int.MaxValue);
        else
            Exchange(peer, returner, int.MaxValue);
        return (returner, peer);
    }

    private static LinkPolicy Policy(int firstNodes) => new(new NodeInfo(0, "", "", 0, 0, "", "", 1, 1), MembershipState.Forming, null, firstNodes);

    private Side Dialer(ClusterSecret? secret) => new(new LinkHandshake(Greeting(0), secret, 1, Policy(3)));

    private Side Acceptor(ClusterSecret? secret) => new(new LinkHandshake(Greeting(1), secret, null, Policy(3)));

    private PeerGreeting Greeting(ushort node, bool hasSecret = false) => new(node, 1, 7, 70, ++_lastNonce, hasSecret);

    private sealed class Side
    {
        private readonly ByteWriter _output = new();

        public Side(LinkHandshake machine)
        {
            Machine = machine;
            machine.Start(_output);
        }

        public LinkHandshake Machine { get; }

        public LinkHandshakeOutcome Outcome { get; private set; }

        public int UnconsumedBytes { get; private set; }

        public byte[] TakeOutput()
        {
            byte[] sent = _output.Written.ToArray();
            _output.Clear();
            return sent;
        }

        public void Receive(byte[] bytes)
        {
            if (Outcome != LinkHandshakeOutcome.NeedMore)
                return;
            ReadOnlySpan<byte> input = bytes;
            Outcome = Machine.Step(ref input, _output);
            UnconsumedBytes = input.Length;
        }
    }
}
