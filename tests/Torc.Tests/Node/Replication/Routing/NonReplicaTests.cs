using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Routing;
using Torc.Tests.Node.Replication.Transactions.Homes;

namespace Torc.Tests.Node.Replication.Routing;

/// <summary>
/// Tests single-key commands from a node that is not a replica of the key (the outsider). The home is the key's
/// coordinator, which proposes the result of an update to its peers in one round.
/// </summary>
public sealed class NonReplicaTests
{
    private const string Key = HomeCluster.Tag;

    private static readonly NodeOptions NoAntiEntropy = new() { RepairIntervalMs = 1_000_000 };

    [Theory]
    [InlineData("SET {q} 5", "GET {q}", "$1 5", 1, 2)]
    [InlineData("SET {q}other 5", "GET {q}", "$-1", 1, 2)]
    [InlineData("HSET {q} f v", "HGET {q} f", "$1 v", 1, 2)]
    [InlineData("SET {q} 5", "SET {q} 6", "+OK", 2, 2)]
    [InlineData("SET {q} 5", "INCR {q}", ":6", 2, 3)]
    [InlineData("SET {q} 5", "DEL {q}", ":1", 2, 3)]
    [InlineData("SET {q} 5", "EXPIRE {q} 100", ":1", 2, 3)]
    [InlineData("SET {q} 5", "SETNX {q} 6", ":0", 2, 2)]
    [InlineData("SET {q}other 5", "SETNX {q} 6", ":1", 2, 3)]
    [InlineData("HSET {q} f v", "HSET {q} g v", ":1", 2, 3)]
    public void A_read_takes_one_round_trip_and_a_write_two(
        string before, string command, string reply, int trips, int tripsAtLevel7)
    {
        foreach ((byte level, int expected) in new[] { (ClusterLevel.Newest, trips), ((byte)7, tripsAtLevel7) })
        {
            var cluster = new HomeCluster(nodes: 6, shards: 4, storage: HomeCluster.Durable, level: level);
            cluster.Run(cluster.Replica, before);
            cluster.Loop.Elapse(20);

            cluster.HopsOf(cluster.Outsider, command).ShouldBe(2 * expected, $"level {level}");
            cluster.Outsider.TakeOutput().ShouldBe(reply);
        }
    }

    [Theory]
    [InlineData("ONE", 0)]
    [InlineData("QUORUM", 2)]
    [InlineData("ALL", 4)]
    public void A_read_asks_as_many_of_five_replicas_as_its_level_needs(string level, int digestReads)
    {
        var cluster = new HomeCluster(new LoopCluster(6, replicas: 5));
        cluster.Run(cluster.Outsider, $"TORC.CONSISTENCY READ {level}").ShouldBe("+OK");
        cluster.Messages.Clear();

        cluster.HopsOf(cluster.Outsider, "GET {q}").ShouldBe(2);
        cluster.Count(PeerMessageKind.Read).ShouldBe(digestReads);
    }

    [Theory]
    [InlineData("GET {q}", "$1 2")]
    [InlineData("INCR {q}", ":3")]
    [InlineData("SET {q} 9 IFEQ 2", "+OK")]
    public void A_stale_replica_does_not_decide_the_result(string command, string reply)
    {
        for (int stale = 0; stale < 3; stale++)
        {
            HomeCluster cluster = WithStaleReplica(stale);
            cluster.Run(cluster.Outsider, command).ShouldBe(reply);
        }
    }

    [Fact]
    public void A_refused_proposal_stays_ahead_of_the_writes_behind_it()
    {
        HomeCluster cluster = WithStaleReplica(0);
        cluster.Run(cluster.Outsider, "TORC.CONSISTENCY PIPELINE-ORDER key");

        cluster.Run(cluster.Outsider, "APPEND {q} a", "APPEND {q} b", "APPEND {q} c").ShouldBe(":2 :3 :4");

        cluster.Count(PeerMessageKind.ProposalRefusal).ShouldBe(2);
        cluster.Run(cluster.Outsider, "GET {q}").ShouldBe("$4 2abc");
    }

    [Fact]
    public void A_proposal_that_loses_to_a_plain_write_runs_again_on_that_write()
    {
        var cluster = new HomeCluster();
        cluster.Outsider.SendPipelined("SETNX {q} mine");
        cluster.Loop.Hop();
        cluster.Loop.WallMs++;
        cluster.Replica.SendPipelined("SET {q} theirs");
        cluster.Loop.Deliver(cluster.Replica.Index, cluster.LastReplica.Index);
        cluster.Loop.Deliver(cluster.Replica.Index, cluster.Home.Index);

        cluster.AwaitReplies(cluster.Outsider);

        cluster.Count(PeerMessageKind.ProposalRefusal).ShouldBe(2);
        cluster.Outsider.TakeOutput().ShouldBe(":0");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_succeeds_if_any_one_replica_dies_or_freezes(bool dies)
    {
        for (int replica = 0; replica < 3; replica++)
        {
            var cluster = new HomeCluster();
            cluster.Run(cluster.Home, "SET {q} 1");
            int victim = cluster.Home.ReplicasOf(Key)[replica];
            cluster.Outsider.SendPipelined("GET {q}");
            if (dies)
                cluster.Loop.Kill(victim);
            else
                cluster.Loop.Paused = victim;

            cluster.AwaitReplies(cluster.Outsider).ShouldBeLessThanOrEqualTo(dies ? 0 : 300);
            cluster.Outsider.TakeOutput().ShouldBe("$1 1");
        }
    }

    [Fact]
    public void An_update_is_applied_once_whenever_its_coordinator_dies()
    {
        for (int hops = 0; hops < 4; hops++)
        {
            var cluster = new HomeCluster();
            cluster.Outsider.SendPipelined("INCR {q}");
            for (int hop = 0; hop < hops; hop++)
                cluster.Loop.Hop();
            cluster.Loop.Kill(cluster.Home.Index);

            cluster.AwaitReplies(cluster.Outsider);
            cluster.Outsider.TakeOutput().ShouldBe(":1");
            cluster.Run(cluster.Outsider, "GET {q}").ShouldBe("$1 1");
        }
    }

    [Theory]
    [InlineData("PING", "$1 1")]
    [InlineData("SET {q} 7", "$1 7")]
    public void A_first_attempt_that_arrives_after_its_retry_changes_nothing(string between, string value)
    {
        var cluster = new HomeCluster();
        cluster.Loop.Cut(cluster.Outsider.Index, cluster.Home.Index);
        cluster.Outsider.SendPipelined("INCR {q}");
        cluster.Outsider.LinkDown((ushort)cluster.Home.Index);
        cluster.AwaitReplies(cluster.Outsider);
        cluster.Outsider.TakeOutput().ShouldBe(":1");
        cluster.Run(cluster.Replica, between);

        cluster.Loop.Heal(cluster.Outsider.Index, cluster.Home.Index);
        cluster.Loop.Elapse(100);

        cluster.Count(PeerMessageKind.IdentifiedForward).ShouldBe(2);
        cluster.Run(cluster.Replica, "GET {q}").ShouldBe(value);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_reply_does_not_wait_for_the_log_of_the_coordinator_unless_an_earlier_refusal_does(bool refuses)
    {
        var cluster = new HomeCluster(storage: HomeCluster.Durable);
        cluster.Run(cluster.Outsider, "TORC.CONSISTENCY PIPELINE-ORDER key");
        cluster.Run(cluster.Outsider, "INCR {q}");
        cluster.Loop.Elapse(20);
        cluster.Messages.Clear();
        cluster.Home.HangDisks();
        if (refuses)
            cluster.Outsider.SendPipelined($"SETNX {Key}big {new string('x', HomeCluster.Durable.RecordBytesMax - 20)}");
        cluster.Loop.Run();

        cluster.Outsider.SendPipelined("INCR {q}");
        cluster.Loop.Run();

        cluster.Count(PeerMessageKind.WriteReply).ShouldBe(2);
        cluster.Count(PeerMessageKind.ForwardReply).ShouldBe(refuses ? 0 : 1);
        cluster.Home.ResumeDisks();
        cluster.AwaitReplies(cluster.Outsider);
        cluster.Outsider.TakeOutput().ShouldEndWith(":2");
        ForwardReply.TryRead(cluster.BodiesOf(PeerMessageKind.ForwardReply).First(), out ForwardReply first)
            .ShouldBeTrue();
        first.Refused.ShouldBe(refuses);
    }

    /// <summary>The key is 2, but one replica has missed that write and still has 1.</summary>
    private static HomeCluster WithStaleReplica(int replica)
    {
        var cluster = new HomeCluster(options: NoAntiEntropy);
        ushort[] replicas = cluster.Home.ReplicasOf(Key);
        LoopNode writer = cluster.Loop[replicas[(replica + 1) % replicas.Length]];
        cluster.Run(writer, "SET {q} 1");
        writer.SendPipelined("SET {q} 2");
        cluster.Loop.DropFrames(writer.Index, replicas[replica]);
        cluster.Loop.Elapse(20);
        writer.TakeOutput().ShouldBe("+OK");
        return cluster;
    }
}
