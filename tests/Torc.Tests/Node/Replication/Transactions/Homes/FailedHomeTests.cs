using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Protocols.Resp;
using Torc.Tests.Node.Replication.HotKeys;
using static Torc.Tests.Node.Replication.Transactions.Homes.HomeCluster;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// Tests the failure of a home, the shard that runs all transactions on a set of busy keys. The client's node (the
/// origin) has sent it transactions in an envelope, and must use the replicated request record to find their results or
/// cancel them.
/// </summary>
public sealed class FailedHomeTests
{
    private const int PauseMsMax = 500;
    private const string Key = Tag + "n";

    public enum Fault
    {
        Killed,
        Frozen,
        CutFromOrigin,
        Isolated,
        Mute, // The home receives messages, but the messages that it sends are not delivered.
    }

    public static IEnumerable<TheoryDataRow<Fault, int, int, string>> Cases =>
        from fault in Enum.GetValues<Fault>()
        from layout in ((int Nodes, int Shards, string Prefix)[])[(3, 1, Tag), (3, 3, ""), (5, 2, Tag)]
        select new TheoryDataRow<Fault, int, int, string>(fault, layout.Nodes, layout.Shards, layout.Prefix);

    [Theory]
    [MemberData(nameof(Cases))]
    public void After_a_fault_at_any_point_jobs_move_once_and_the_queue_pauses_only_briefly(
        Fault fault, int nodes, int shards, string prefix)
    {
        string[] keys = [prefix + "waiting", prefix + "active"];
        string move = Eval("return redis.call('LMOVE', KEYS[1], KEYS[2], 'LEFT', 'RIGHT')", keys);
        bool isAnswered = false;
        for (int frames = 0; !isAnswered; frames++)
        {
            var cluster = new HomeCluster(nodes, shards, storage: shards == 1 ? Durable : null);
            if (shards == 1)
                cluster.AllowEarlyCommits();
            LoopNode origin = nodes > 3 ? cluster.Outsider : cluster.Replica, other = cluster.LastReplica;
            cluster.Run(origin, $"RPUSH {keys[0]} a b c d");
            cluster.Loop.RouteTo(Tag, isBusy: true, keys);
            origin.SendPipelined(move, move);
            DeliverAtRandom(cluster.Loop, nodes, frames);
            isAnswered = origin.IsIdle;

            Inject(cluster, fault, origin);

            cluster.AwaitReplies(origin).ShouldBeLessThanOrEqualTo(PauseMsMax, $"after {frames} frames");
            origin.TakeOutput().ShouldBe("$1 a $1 b", $"after {frames} frames");
            other.SendPipelined(move);
            cluster.AwaitReplies(other).ShouldBeLessThanOrEqualTo(PauseMsMax, $"after {frames} frames");
            other.TakeOutput().ShouldBe("$1 c");
            Heal(cluster, fault);
            cluster.Loop.Elapse(1_000);
            cluster.Run(cluster.Home, [.. keys.Select(static key => $"LRANGE {key} 0 -1")])
                .ShouldBe("*1 $1 d *3 $1 a $1 b $1 c", $"after {frames} frames");
        }
    }

    /// <summary>
    /// Delivers a canceled envelope to the restarted home again. The test raises the allowed clock skew so that the
    /// home does not reject the envelope as too old, and only the request record can prevent a second increment.
    /// </summary>
    [Theory]
    [InlineData(1_000, false)]
    [InlineData(1_000, true)]
    [InlineData(70_000, false)]
    public void A_home_that_wakes_up_does_not_run_a_cancelled_envelope(int delayMs, bool isRecordReused)
    {
        var cluster = new HomeCluster();
        cluster.Outsider.SendPipelined(Increment(Key));
        cluster.Loop.Hop();
        (int from, int to, _, ushort partition, byte[] envelope) =
            cluster.Messages.Last(static message => message.Kind == PeerMessageKind.Envelope);
        cluster.Loop.Kill(to); // The home dies before its Prepare messages reach the replicas, so nothing is committed.
        cluster.Run(cluster.Outsider).ShouldBe(":1");
        cluster.Loop.RestartEmpty(to, losesIdentity: false, startCount: 2);
        cluster.Loop.Elapse(delayMs);
        if (isRecordReused)
            cluster.Run(cluster.Outsider, Increment("{q}other")).ShouldBe(":1");

        cluster.Messages.Clear();
        cluster.Home.Node.Configure(cluster.Loop.Options with { ClockSkewMsMax = 2 * delayMs }, RespLimits.Default);
        cluster.Home.ShardTurn(cluster.Home.Node.ShardOf(partition), shard =>
            shard.OnPeerMessage((ushort)from, new PeerMessage(PeerMessageKind.Envelope, partition, 0, envelope)));
        cluster.Loop.Run();

        cluster.Count(PeerMessageKind.Prepare).ShouldBePositive();
        cluster.Loop.Elapse(1_000);
        cluster.Run(cluster.Replica, $"GET {Key}").ShouldBe("$1 1");
    }

    [Fact]
    public void Without_a_majority_the_client_gets_TIMEOUT_and_a_home_that_wakes_up_much_later_runs_nothing()
    {
        var cluster = new HomeCluster(options: new() { PeerSilenceMs = 60_000 });
        cluster.Loop.Kill(cluster.Replica.Index);
        cluster.Loop.Paused = cluster.Home.Index;

        cluster.Run(cluster.Outsider, Increment(Key)).ShouldStartWith("-TIMEOUT");

        cluster.Loop.Elapse(5_000);
        cluster.Loop.Paused = -1;
        cluster.Loop.RestartLinks(cluster.Replica.Index);
        cluster.Loop.Elapse(5_000);
        cluster.Run(cluster.Outsider, Increment(Key)).ShouldBe(":1");
    }

    [Fact]
    public void An_origin_that_restarts_with_an_earlier_clock_gets_no_errors()
    {
        var cluster = new HomeCluster();
        cluster.Outsider.ClockErrorMs = 4_000;
        cluster.Run(cluster.Outsider, Increment(Key)).ShouldBe(":1");
        cluster.Loop.Kill(cluster.Outsider.Index);
        cluster.Loop.RestartEmpty(cluster.Outsider.Index, losesIdentity: false, startCount: 2);
        cluster.Loop.Elapse(1_000);

        cluster.Run(cluster.Outsider, Increment(Key)).ShouldBe(":2");
    }

    [Fact]
    public void A_hot_key_whose_route_leads_to_another_shard_finds_its_results_in_the_record()
    {
        var cluster = new HomeCluster(HotCluster.Make()) { LosesResults = true };
        LoopNode origin = cluster.Outsider;
        string key = Enumerable.Range(0, 100).Select(static number => $"list{number}")
            .First(name => origin.ShardOf(name) != origin.ShardOf(Tag));
        for (int push = 1; push <= 6; push++)
        {
            cluster.Loop.RouteTo(Tag, isBusy: true, key);
            cluster.Run(origin, $"LPUSH {key} element").ShouldBe($":{push}");
            cluster.Loop.Elapse(20);
        }

        origin.Node.Shards[origin.ShardOf(key)].Homes.Counts.Recovered.ShouldBePositive();
    }

    private static void DeliverAtRandom(LoopCluster cluster, int nodes, int frames)
    {
        var random = new SeededRandom(1);
        for (int delivered = 0, tries = 0; delivered < frames; tries++)
        {
            tries.ShouldBeLessThan(100_000, "the transaction is stuck");
            delivered += cluster.Deliver(random.Below(nodes), random.Below(nodes)) ? 1 : 0;
        }
    }

    private static void Inject(HomeCluster cluster, Fault fault, LoopNode origin)
    {
        int home = cluster.Home.Index;
        if (fault == Fault.Killed)
            cluster.Loop.Kill(home);
        else if (fault == Fault.Frozen)
            cluster.Loop.Paused = home;
        foreach (LoopNode node in cluster.Nodes)
        {
            bool isCut = fault == Fault.Isolated || (fault == Fault.CutFromOrigin && node == origin);
            if (isCut)
                cluster.Loop.Cut(node.Index, home);
            if (isCut || fault == Fault.Mute)
                cluster.Loop.Cut(home, node.Index);
        }
    }

    private static void Heal(HomeCluster cluster, Fault fault)
    {
        cluster.Loop.Paused = -1;
        if (fault == Fault.Killed)
            cluster.Loop.RestartLinks(cluster.Home.Index);
        foreach (LoopNode node in cluster.Nodes)
        {
            cluster.Loop.Heal(node.Index, cluster.Home.Index);
            cluster.Loop.Heal(cluster.Home.Index, node.Index);
        }
    }
}
