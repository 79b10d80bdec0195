using System.IO.Pipelines;
using Torc.Hosting.Peers;
using Torc.Node.Cluster.Links;
using Torc.Platform.Runtime;

namespace Torc.Tests.Hosting.Peers;

/// <summary>
/// When two nodes dial each other at the same time, both must keep the same single connection, however their steps
/// interleave.
/// </summary>
public sealed class CrossedLinksTests
{
    private const ushort Lower = 1, Higher = 2;

    [Fact]
    public void After_a_simultaneous_dial_both_nodes_keep_the_same_connection()
    {
        var seen = new HashSet<string>();
        // Each bit chooses which connection advances next. A connection has three steps: the dialing node sends its
        // greeting, the peer answers, and the dialing node receives the answer.
        for (int order = 0; order < 1 << 6; order++)
        {
            var run = new SimultaneousDial();
            for (int step = 0; step < 6; step++)
                run.Step((order >> step & 1) == 0);
            run.Finish();
            run.LinksOfLower.Count.ShouldBe(1, $"order {order}");
            run.LinksOfHigher.ShouldBe(run.LinksOfLower, $"order {order}");
            seen.Add(run.LinksOfLower[0]);
        }
        seen.Count.ShouldBe(2, "either connection can win");
    }

    [Fact]
    public void A_peer_that_lost_its_link_opens_another_one()
    {
        var crossed = new CrossedLinks(static _ => true);
        crossed.TryAnswer(Lower, Higher, isLast: true).ShouldBeTrue();
        crossed.End(Higher, dialed: false);
        crossed.TryAnswer(Lower, Higher, isLast: true).ShouldBeTrue();
    }

    [Theory]
    [InlineData(Lower, Higher)]
    [InlineData(Higher, Lower)]
    public void Only_a_restarted_peer_replaces_a_link_that_has_just_opened(ushort self, ushort peer)
    {
        var crossed = new CrossedLinks(static _ => true);
        var greeting = new PeerGreeting(peer, ProcessId: 1, SettingsDigest: 1, Incarnation: 1);
        var pipe = new Pipe();
        long before = HostClock.MonotonicMicros;
        using var link = new PeerLink(greeting, new Connection(pipe.Reader, pipe.Writer));

        Answers(greeting, before + 3_000_000).ShouldBeFalse();
        Answers(greeting with { Incarnation = 2 }, before).ShouldBeTrue();
        Answers(greeting, HostClock.MonotonicMicros + 5_000_000).ShouldBeTrue();

        bool Answers(PeerGreeting second, long micros) =>
            crossed.TryAnswer(self, peer, isLast: false, () => link.MayBeNewerThan(second, micros));
    }

    [Fact]
    public void A_failed_handshake_does_not_block_later_handshakes()
    {
        var crossed = new CrossedLinks(static _ => false);
        crossed.TryGreet(Lower, Higher).ShouldBeTrue();
        crossed.TryAnswer(Lower, Higher, isLast: false).ShouldBeFalse();
        crossed.End(Higher, dialed: true);
        crossed.TryAnswer(Lower, Higher, isLast: true).ShouldBeTrue();
        crossed.TryGreet(Lower, Higher).ShouldBeFalse();
        crossed.End(Higher, dialed: false);
        crossed.TryGreet(Lower, Higher).ShouldBeTrue();
    }

    private sealed record Connection(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    /// <summary>
    /// Models two concurrent handshakes, one dialed by each node. The accepting node adopts a connection as its link
    /// when it answers, and the dialing node when it receives the answer.
    /// </summary>
    private sealed class SimultaneousDial
    {
        private readonly CrossedLinks _lower, _higher;
        private int _lowerSteps, _higherSteps;
        private bool _greetedByLower, _greetedByHigher, _answeredByLower;

        public SimultaneousDial()
        {
            _lower = new CrossedLinks(_ => LinksOfLower.Count > 0);
            _higher = new CrossedLinks(_ => LinksOfHigher.Count > 0);
        }

        public List<string> LinksOfLower { get; } = [];

        public List<string> LinksOfHigher { get; } = [];

        public void Finish()
        {
            while (_lowerSteps < 3)
                Step(isLower: true);
            while (_higherSteps < 3)
                Step(isLower: false);
        }

        public void Step(bool isLower)
        {
            if (isLower && _lowerSteps < 3)
                StepOfLower(_lowerSteps++);
            else if (!isLower && _higherSteps < 3)
                StepOfHigher(_higherSteps++);
        }

        private void StepOfLower(int step)
        {
            if (step == 0)
            {
                _greetedByLower = _lower.TryGreet(Lower, Higher);
            }
            else if (step == 1 && _greetedByLower)
            {
                _higher.TryAnswer(Higher, Lower, isLast: true).ShouldBeTrue("the higher node always accepts");
                Replace(LinksOfHigher, "lower's");
                _higher.End(Lower, dialed: false);
            }
            else if (step == 2 && _greetedByLower)
            {
                Replace(LinksOfLower, "lower's");
                _lower.End(Higher, dialed: true);
            }
        }

        private void StepOfHigher(int step)
        {
            if (step == 0)
            {
                _greetedByHigher = _higher.TryGreet(Higher, Lower);
            }
            else if (step == 1 && _greetedByHigher)
            {
                _answeredByLower = _lower.TryAnswer(Lower, Higher, isLast: true);
                if (!_answeredByLower)
                    return;
                Replace(LinksOfLower, "higher's");
                _lower.End(Higher, dialed: false);
            }
            else if (step == 2 && _answeredByLower)
            {
                Replace(LinksOfHigher, "higher's");
            }
        }

        private static void Replace(List<string> links, string with)
        {
            links.Clear();
            links.Add(with);
        }
    }
}
