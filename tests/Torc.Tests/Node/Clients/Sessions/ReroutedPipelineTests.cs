using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Storage;
using Torc.Tests.Node.Replication.HotKeys;

namespace Torc.Tests.Node.Clients.Sessions;

/// <summary>Pipelined commands on a key keep their order when an earlier one moves to another coordinator.</summary>
public sealed class ReroutedPipelineTests
{
    private const string Key = "key";

    public static MatrixTheoryData<string, bool, bool> LostReplies { get; } =
        new(["GETSET", "SET", "TORC.REQUEST id GETSET"], [false, true], [false, true]);

    [Theory]
    [InlineData("SET key 1", "SET key 2", "+OK +OK", "$1 2")]
    [InlineData("GETSET key 1", "GETSET key 2", "$1 0 $1 1", "$1 2")]
    public void A_command_that_waits_behind_an_unreadable_record_does_not_overtake(
        string first, string second, string replies, string value)
    {
        (LoopCluster cluster, LoopNode node) = WithKeyOnDisk();
        SendAndFailRead(node, first, second);

        RunWithSlowDisks(cluster);
        cluster.Elapse(200);

        node.TakeOutput().ShouldBe(replies);
        node.CallAndWait("GET", Key).ShouldBe(value);
    }

    [Fact]
    public void A_write_that_arrives_when_the_replica_is_in_sync_again_does_not_overtake()
    {
        (LoopCluster cluster, LoopNode node) = WithKeyOnDisk();
        SendAndFailRead(node, "SET key 1");
        SetInSync(node, true);

        node.Send("SET", Key, "2").ShouldBeEmpty();
        cluster.Elapse(200);

        node.TakeOutput().ShouldBe("+OK +OK");
        node.CallAndWait("GET", Key).ShouldBe("$1 2");
    }

    [Fact]
    public void A_write_does_not_overtake_one_that_was_refused_and_sent_to_another_replica()
    {
        var cluster = new LoopCluster(4, partitions: 1, shards: 1, order: PipelineOrder.Key);
        ushort[] replicas = cluster[0].ReplicasOf(Key);
        LoopNode client = cluster[Enumerable.Range(0, 4).Single(node => !replicas.Contains((ushort)node))];
        int nearest = Router.Coordinator(client.Node.View, CommandKind.Write, 0, isSelfInSync: false, isLocal: false);
        SetInSync(cluster[nearest], false);
        client.Send("SET", Key, "1").ShouldBeEmpty();
        cluster.Deliver(client.Index, nearest).ShouldBeTrue();
        SetInSync(cluster[nearest], true);
        int[] others = [.. replicas.Select(static node => (int)node).Where(node => node != nearest)];
        Array.ForEach(others, other => cluster.Cut(client.Index, other));
        cluster.Run();

        client.Call("SET", Key, "2").ShouldBeEmpty();
        Array.ForEach(others, other => cluster.Heal(client.Index, other));
        cluster.Run();

        client.TakeOutput().ShouldBe("+OK +OK");
        client.Call("GET", Key).ShouldBe("$1 2");
    }

    /// <summary>
    /// The coordinator refuses the first write and applies the second, but its reply to the second is lost.
    /// </summary>
    [Theory]
    [MemberData(nameof(LostReplies))]
    public void A_refused_write_is_not_retried_after_the_next_one(string first, bool isRefusalLost, bool isKilled)
    {
        (LoopCluster cluster, LoopNode client, int coordinator) = WithRefusedWrite(first);
        client.Send("GETSET", Key, "2").ShouldBeEmpty();
        if (!isRefusalLost)
            cluster.Deliver(coordinator, client.Index).ShouldBeTrue();
        cluster.Cut(coordinator, client.Index);
        cluster.Run();

        if (isKilled)
            cluster.Kill(coordinator);
        cluster.Elapse(20_000);

        // The connection may have held the second write back until the first was answered.
        client.TakeOutput().ShouldMatch(@"^(-(TIMEOUT|UNAVAILABLE) .* \$-1|(\+OK|\$-1) \$1 1)$");
        client.CallAndWait("GET", Key).ShouldBe("$1 2");
    }

    [Fact]
    public void A_plain_write_waits_for_an_update_that_may_have_to_be_retried()
    {
        (LoopCluster cluster, LoopNode client, int coordinator) = WithRefusedWrite("GETSET");
        cluster.Cut(coordinator, client.Index);
        client.Call("SET", Key, "2").ShouldBeEmpty();

        cluster.Kill(coordinator);
        cluster.Elapse(1_000);

        client.TakeOutput().ShouldBe("$-1 +OK");
        client.CallAndWait("GET", Key).ShouldBe("$1 2");
    }

    [Theory]
    [InlineData("GETSET k 2", false)]
    [InlineData("GETSET k 2", true)]
    [InlineData("TORC.REQUEST second GETSET k 2", true)]
    public void A_write_waits_for_the_reply_to_a_request_with_a_client_ID(string second, bool isHot)
    {
        LoopCluster cluster = HotCluster.Make();
        LoopNode client = cluster.NodeOf(isReplica: false), coordinator = cluster.FirstReplica();
        client.Call("SET", "k", "0").ShouldBe("+OK");
        if (isHot)
            cluster.MakeHot(client, "SET k 0");
        cluster.Cut(coordinator.Index, client.Index);

        client.CallPipelined("TORC.REQUEST first GETSET k 1", second).ShouldBeEmpty();

        coordinator.Call("GET", "k").ShouldBe("$1 1");
        cluster.Heal(coordinator.Index, client.Index);
        cluster.Run();
        client.TakeOutput().ShouldBe("$1 0 $1 1");
    }

    [Fact]
    public void A_refused_write_is_not_retried_after_the_next_one_has_been_overwritten()
    {
        (LoopCluster cluster, LoopNode client, int coordinator) = WithRefusedWrite("GETSET");
        cluster.Cut(coordinator, client.Index);
        client.Call("GETSET", Key, "2").ShouldBeEmpty();
        cluster[coordinator].Call("SET", Key, "other").ShouldBe("+OK");

        cluster.Kill(coordinator);
        cluster.Elapse(20_000);

        client.TakeOutput().ShouldStartWith("-TIMEOUT");
        client.CallAndWait("GET", Key).ShouldBe("$5 other");
    }

    [Fact]
    public void Retries_that_were_all_refused_succeed_later_in_their_order()
    {
        (LoopCluster cluster, LoopNode client, int coordinator) = WithRefusedWrite("INCRBY");
        cluster.Cut(coordinator, client.Index);
        cluster.Cut(client.Index, coordinator);
        client.CallPipelined([.. Enumerable.Repeat("INCR key", 4)]).ShouldBeEmpty();
        LoopNode[] others =
            [.. client.ReplicasOf(Key).Where(node => node != coordinator).Select(node => cluster[node])];
        Array.ForEach(others, static node => SetInSync(node, false));

        cluster.Kill(coordinator);
        cluster.Run();
        Array.ForEach(others, static node => SetInSync(node, true));
        cluster.Elapse(1_000);

        client.TakeOutput().ShouldBe(":1 :2 :3 :4 :5");
    }

    [Fact]
    public void A_forwarded_write_that_waits_behind_a_cold_record_is_acknowledged_at_ONE()
    {
        (LoopCluster cluster, LoopNode node) = WithKeyOnDisk();
        LoopNode client = cluster[node.ReplicasOf(Key)[1]];
        client.Call("TORC.CONSISTENCY", "WRITE", "ONE").ShouldBe("+OK");
        SetInSync(client, false);
        client.SendPipelined("SET key 1", "SET key 2");

        RunWithSlowDisks(cluster);
        cluster.Elapse(200);

        client.TakeOutput().ShouldBe("+OK +OK");
        node.CallAndWait("GET", Key).ShouldBe("$1 2");
    }

    [Fact]
    public void A_refused_write_is_retried_after_a_write_of_another_connection()
    {
        (LoopCluster cluster, LoopNode client, int coordinator) = WithRefusedWrite("GETSET");
        cluster.Cut(coordinator, client.Index);
        client.ReceiveFromOther("GETSET key 2\r\n"u8);
        cluster.Run();

        cluster.Kill(coordinator);
        cluster.Elapse(1_000);

        client.TakeOutput().ShouldBe("$1 2");
    }

    /// <summary>Forwards a write of the value 1. The coordinator's refusal has not been delivered yet.</summary>
    private static (LoopCluster Cluster, LoopNode Client, int Coordinator) WithRefusedWrite(string command)
    {
        var cluster = new LoopCluster(
            4, partitions: 1, shards: 1, order: PipelineOrder.Key, options: LoopCluster.TwoRounds);
        ushort[] replicas = cluster[0].ReplicasOf(Key);
        LoopNode client = cluster[Enumerable.Range(0, 4).Single(node => !replicas.Contains((ushort)node))];
        CommandKind kind = command == "SET" ? CommandKind.Write : CommandKind.ReadModifyWrite;
        int coordinator = Router.Coordinator(client.Node.View, kind, 0, isSelfInSync: false, isLocal: false);
        SetInSync(cluster[coordinator], false);
        client.Send([.. command.Split(' '), Key, "1"]).ShouldBeEmpty();
        cluster.Deliver(client.Index, coordinator).ShouldBeTrue();
        SetInSync(cluster[coordinator], true);
        return (cluster, client, coordinator);
    }

    /// <summary>Returns the key's first replica, which has to read the key's record from disk.</summary>
    private static (LoopCluster Cluster, LoopNode Node) WithKeyOnDisk()
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, order: PipelineOrder.Key, storage: new StorageOptions
        {
            SegmentBytes = 1 << 14,
            ResidentBytesMax = 1 << 15,
            DirectoryBytesMax = 16 << 20,
            ReservedSegments = 0,
        });
        LoopNode node = cluster[cluster[0].ReplicasOf(Key)[0]];
        node.CallAndWait("SET", Key, "0").ShouldBe("+OK");
        for (int filler = 0; filler < 60; filler++)
        {
            node.CallAndWait("SET", $"filler{filler}", new string('x', 1_500)).ShouldBe("+OK");
            cluster.Elapse(20);
        }
        return (cluster, node);
    }

    /// <summary>
    /// Sends the commands and fails the first one's disk read. Later reads succeed, and no message is delivered between
    /// nodes.
    /// </summary>
    private static void SendAndFailRead(LoopNode node, params string[] commands)
    {
        Queue<(int Shard, ColdRead Read)> held = node.HeldReads = new();
        foreach (string command in commands)
            node.Send(command.Split(' ')).ShouldBeEmpty();
        node.HeldReads = null;
        node.Disks[0].FailNextReads(ColdRead.AttemptsMax);
        node.Read(0, held.ShouldHaveSingleItem().Read);
        node.Node.IsInSyncHere(0).ShouldBeFalse();
    }

    /// <summary>Delivers all messages before any disk read finishes.</summary>
    private static void RunWithSlowDisks(LoopCluster cluster)
    {
        LoopNode[] nodes = [cluster[0], cluster[1], cluster[2]];
        Array.ForEach(nodes, static node => node.HeldReads = new());
        cluster.Run();
        cluster.WallMs += 5;
        foreach (LoopNode node in nodes)
        {
            Queue<(int Shard, ColdRead Read)> held = node.HeldReads!;
            node.HeldReads = null;
            foreach ((int shard, ColdRead read) in held.Reverse())
                node.Read(shard, read);
        }
    }

    private static void SetInSync(LoopNode node, bool isInSync) =>
        node.ShardTurn(0, shard => shard.SetInSync(0, isInSync));
}
