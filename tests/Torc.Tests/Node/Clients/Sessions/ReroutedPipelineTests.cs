using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Storage;

namespace Torc.Tests.Node.Clients.Sessions;

/// <summary>Pipelined commands on a key keep their order when an earlier one moves to another coordinator.</summary>
public sealed class ReroutedPipelineTests
{
    private const string Key = "key";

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
