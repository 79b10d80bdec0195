using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Membership;

namespace Torc.Tests.Core.Membership;

public sealed class GossipTests
{
    [Theory]
    [InlineData(2, 1)]
    [InlineData(3, 2)]
    [InlineData(5, 3)]
    [InlineData(40, 4)]
    public void All_nodes_see_each_other_as_up_and_detect_a_failure(int nodes, ulong seed)
    {
        var cluster = new GossipCluster(nodes, seed);
        cluster.Until(() => cluster.FalsePositives() == 0, 15_000).ShouldBeGreaterThanOrEqualTo(0);
        for (int second = 0; second < 60; second++)
        {
            cluster.Elapse(1_000);
            cluster.FalsePositives().ShouldBe(0, $"second {second}");
        }
        cluster.Kill(1);
        cluster.Until(() => cluster.EverybodySees(1, live: false), 15_000).ShouldBeGreaterThanOrEqualTo(0);
        cluster.FalsePositives().ShouldBe(0);
        cluster.Start(1);
        cluster.Until(() => cluster.EverybodySees(1, live: true), 15_000).ShouldBeGreaterThanOrEqualTo(0);
    }

    [Fact]
    public void A_peer_behind_a_broken_link_stays_up_while_others_can_reach_it()
    {
        var cluster = new GossipCluster(4, 5);
        cluster.Elapse(10_000);
        cluster.Cut(0, 3);
        cluster.Cut(3, 0);
        cluster.Suspect(0, 3);
        cluster[0].OpinionOf(3).ShouldBe(PeerOpinion.Suspected);
        for (int second = 0; second < 30; second++)
        {
            cluster.Elapse(1_000);
            cluster[0].IsLive(3).ShouldBeTrue($"second {second}");
        }
    }

    [Fact]
    public void A_suspected_dead_peer_is_marked_down_as_soon_as_the_probes_time_out()
    {
        var cluster = new GossipCluster(4, 6);
        cluster.Elapse(10_000);
        cluster.Kill(3);
        cluster.Elapse(1_500); // let its last heartbeats finish spreading
        cluster[0].OpinionOf(3).ShouldBe(PeerOpinion.Up);
        cluster.Suspect(0, 3);
        cluster.Elapse(new PeerHealthTunables().ProbeTimeoutMs + cluster.StepMs);
        cluster[0].OpinionOf(3).ShouldBe(PeerOpinion.Down);
    }

    /// <summary>
    /// Nodes gossip only heartbeats. Each decides for itself whether a peer is down, and never shares that verdict.
    /// </summary>
    [Fact]
    public void A_verdict_that_a_peer_is_down_does_not_spread()
    {
        var cluster = new GossipCluster(4, 7);
        cluster.Elapse(10_000);
        for (int other = 1; other < 3; other++)
        {
            cluster.Cut(0, other);
            cluster.Cut(other, 0);
        }
        cluster.Cut(0, 3);
        cluster.Cut(3, 0);
        cluster.Elapse(20_000);
        cluster[0].IsLive(3).ShouldBeFalse("node 0 is isolated");
        cluster[1].IsLive(3).ShouldBeTrue();
        cluster[3].IsLive(1).ShouldBeTrue();
        cluster.Heal();
        cluster.Until(() => cluster.FalsePositives() == 0, 15_000).ShouldBeGreaterThanOrEqualTo(0);
    }

    [Fact]
    public void Two_halves_find_each_other_again_after_a_long_network_partition()
    {
        var cluster = new GossipCluster(10, 8);
        cluster.Elapse(10_000);
        for (int left = 0; left < 5; left++)
        {
            for (int right = 5; right < 10; right++)
            {
                cluster.Cut(left, right);
                cluster.Cut(right, left);
            }
        }
        cluster.Elapse(60_000);
        cluster[0].IsLive(9).ShouldBeFalse();
        cluster[0].IsLive(4).ShouldBeTrue();
        cluster.Heal();
        cluster.Until(() => cluster.FalsePositives() == 0, 15_000).ShouldBeGreaterThanOrEqualTo(0);
    }

    [Fact]
    public void A_node_that_restarts_with_its_clock_set_back_exceeds_its_old_heartbeat_counter()
    {
        var cluster = new GossipCluster(5, 9);
        cluster.Elapse(10_000);
        ulong before = cluster[4].Counter;
        cluster.Kill(4);
        cluster.Elapse(40_000);
        cluster.Start(4, clockErrorMs: -86_400_000);
        cluster[4].Counter.ShouldBeLessThan(before);
        cluster.Until(() => cluster[4].Counter > before && cluster.FalsePositives() == 0, 15_000).ShouldBeGreaterThanOrEqualTo(0);
        cluster.Until(() => Enumerable.Range(0, 4).All(node => cluster[node].IncarnationOf(4) == cluster[4].IncarnationOf(4)), 15_000)
            .ShouldBeGreaterThanOrEqualTo(0, "the new run is known by all");
    }

    [Fact]
    public void A_new_map_reaches_all_nodes_including_one_that_missed_several_epochs()
    {
        var cluster = new GossipCluster(8, 10);
        cluster.Elapse(5_000);
        cluster.Kill(7);
        ClusterMap map = cluster.Map;
        for (int change = 0; change < 6; change++)
        {
            map = GossipCluster.Next(map);
            cluster.UseMap(change % 3, map);
            cluster.Until(() => Enumerable.Range(0, 7).All(node => cluster[node].Map!.Epoch == map.Epoch), 15_000).ShouldBeGreaterThanOrEqualTo(0);
        }
        cluster.Start(7);
        cluster.Until(() => cluster[7].Map!.Epoch == map.Epoch, 15_000).ShouldBeGreaterThanOrEqualTo(0);
        using var expected = new ByteWriter();
        using var got = new ByteWriter();
        map.Encode(expected);
        cluster[7].Map!.Encode(got);
        got.Written.SequenceEqual(expected.Written).ShouldBeTrue();
    }

    [Fact]
    public void Messages_of_another_cluster_and_damaged_ones_are_refused()
    {
        var cluster = new GossipCluster(3, 11);
        var random = new SeededRandom(12);
        var outbox = new NullOutbox();
        var digest = new HeartbeatDigest { ClusterId = cluster.Map.ClusterId, MapEpoch = 1, Incarnation = 5, Counter = 100 };
        digest.Entries.Add(new HeartbeatDigest.Entry(0, 90, 0));
        digest.Entries.Add(new HeartbeatDigest.Entry(2, 120, 77));
        using var bytes = new ByteWriter();
        digest.Encode(bytes);
        HeartbeatDigest.TryDecode(bytes.Written, out HeartbeatDigest? read).ShouldBeTrue();
        read.Counter.ShouldBe(100ul);
        read.Entries.ShouldBe(digest.Entries);
        for (int length = 0; length < bytes.Length; length++)
            cluster[0].TryReceive(1, GossipKind.Round, bytes.Written[..length], cluster.Now, outbox, out _).ShouldBeFalse();

        using var foreign = new ByteWriter();
        new HeartbeatDigest { ClusterId = cluster.Map.ClusterId + 1, MapEpoch = 1, Counter = 100 }.Encode(foreign);
        cluster[0].TryReceive(1, GossipKind.Round, foreign.Written, cluster.Now, outbox, out _).ShouldBeFalse();

        byte[] garbage = new byte[200];
        foreach (GossipKind kind in Enum.GetValues<GossipKind>())
        {
            for (int round = 0; round < 2_000; round++)
            {
                random.Fill(garbage);
                bytes.Written[..Math.Min(bytes.Length, random.Below(60))].CopyTo(garbage);
                cluster[0].TryReceive(1, kind, garbage.AsSpan(0, random.Below(garbage.Length)), cluster.Now, outbox, out ClusterMap? newer);
                newer.ShouldBeNull();
            }
        }
    }

    private sealed class NullOutbox : IGossipOutbox
    {
        private readonly ByteWriter _body = new();

        public ByteWriter Begin(ushort to, GossipKind kind)
        {
            _body.Clear();
            return _body;
        }

        public void End(ushort to)
        {
        }
    }
}
