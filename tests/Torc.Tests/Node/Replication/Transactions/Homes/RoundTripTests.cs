using Torc.Base;
using Torc.Node.Cluster.Messages;
using static Torc.Tests.Node.Replication.Transactions.Homes.HomeCluster;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// Counts the round trips of transactions on nodes with four shards and <c>durability always</c>. A hop is one one-way
/// message delay, and the home is the node that coordinates the keys of the hash tag. In an early commit, replicas
/// accept a transaction's commit along with their prepare votes, so no separate Paxos round (Ballot messages) is
/// needed.
/// </summary>
public sealed class RoundTripTests
{
    /// <summary>
    /// A script that also reads a second key, to force the multi-key commit protocol. With a single key, it would
    /// commit as a plain compare-and-set.
    /// </summary>
    private static readonly string InBatch = Eval("redis.call('GET', '{q}2') return redis.call('INCR', KEYS[1])", Tag);

    private static readonly string[][] Transactions =
    [
        [Eval("redis.call('INCR', KEYS[1]) return redis.call('HSET', '{q}undeclared', 'f', 'v')", "{q}n")],
        ["MULTI", "INCR {q}n", "LPUSH {q}list x", "EXEC"],
        ["BRPOP {q}list 0"],
        ["INCR {q}n", "EXPIRE {q}n 100", "GET {q}n"],
        ["HSET {q}job f v", "LPUSH {q}list job"],
        [.. Enumerable.Repeat("RPUSH {q}batch job", 10)],
    ];

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Work_on_one_tag_takes_one_round_trip_on_a_replica_and_two_elsewhere(int nodes)
    {
        var cluster = new HomeCluster(nodes, shards: 4, storage: Durable);
        cluster.AllowEarlyCommits();
        foreach (LoopNode node in cluster.Nodes)
        {
            foreach (string[] commands in Transactions)
            {
                node.SendPipelined(commands);
                int hops = 0;
                for (; !node.IsIdle && hops < 20; hops++)
                    cluster.Loop.Hop();

                hops.ShouldBe(node.ReplicasOf(Tag).Contains((ushort)node.Index) ? 2 : 4, commands[0]);
                cluster.Run(node).ShouldNotContain("-");
            }
        }

        cluster.Count(PeerMessageKind.Ballot).ShouldBe(0, "a third sync would have delayed the reply");
    }

    [Theory]
    [InlineData("GET {q}n")]
    [InlineData("INCR {q}n")]
    [InlineData("MSET {q}a 1 {q}b 2")]
    public void No_peer_seems_late_after_a_command_has_finished(string command)
    {
        var cluster = new HomeCluster(nodes: 5, shards: 4, storage: Durable);
        cluster.AllowEarlyCommits();
        foreach (LoopNode node in cluster.Nodes)
        {
            node.SendPipelined(command);
            cluster.Run(node).ShouldNotStartWith("-");
        }

        Instant later = cluster.Loop.Now with { MonotonicMicros = cluster.Loop.Now.MonotonicMicros + 100_000 };
        foreach (LoopNode node in cluster.Nodes)
            cluster.Nodes.ShouldNotContain(peer => node.Node.Control.Stalls.IsLate((ushort)peer.Index, later));
    }

    [Fact]
    public void A_frozen_second_peer_delays_an_early_commit_by_one_tick_at_most()
    {
        var cluster = new HomeCluster(nodes: 3, shards: 4, storage: Durable);
        cluster.AllowEarlyCommits();
        cluster.Loop.Paused = cluster.LastReplica.Index;
        List<int> waitsMs = [];
        for (int call = 1; call <= 20; call++)
        {
            cluster.Home.SendPipelined(InBatch);
            waitsMs.Add(cluster.AwaitReplies(cluster.Home));
            cluster.Home.TakeOutput().ShouldBe($":{call}");
        }

        waitsMs.Max().ShouldBeLessThanOrEqualTo(20);
        waitsMs[^1].ShouldBe(0, "a peer that is late is no longer waited for");
    }

    [Fact]
    public void The_peers_commit_without_a_coordinator_whose_disk_hangs()
    {
        var cluster = new HomeCluster(nodes: 3, shards: 4, storage: Durable);
        cluster.AllowEarlyCommits();
        cluster.Home.HangDisks();

        cluster.Home.SendPipelined(InBatch);

        cluster.AwaitReplies(cluster.Home).ShouldBeInRange(20, 100);
        cluster.Home.TakeOutput().ShouldBe(":1");
        cluster.Home.ResumeDisks();
        cluster.Run(cluster.Home, InBatch).ShouldBe(":2");
    }
}
