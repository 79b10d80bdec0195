using System.Collections.Concurrent;
using System.Net;
using StackExchange.Redis;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Clients;

/// <summary>Publish and subscribe between nodes, with StackExchange.Redis, while a node dies and while a subscriber does not read.</summary>
public sealed class SubscriberTests
{
    private const int Messages = 2_000;

    [SystemFact]
    public void Messages_from_other_nodes_arrive_in_order_before_and_after_a_node_is_killed()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using ConnectionMultiplexer first = Connect(cluster[0]), second = Connect(cluster[1]), third = Connect(cluster[2]);
        ConcurrentQueue<int> receivedAtFirst = Listen(first, RedisChannel.Literal("news")), receivedAtSecond = Listen(second, RedisChannel.Pattern("n*"));
        ISubscriber publisher = third.GetSubscriber();

        Publish(publisher, from: 0);
        Wait.Until("all messages at both nodes", () => receivedAtFirst.Count >= Messages && receivedAtSecond.Count >= Messages);
        receivedAtFirst.ShouldBe(Enumerable.Range(0, Messages));
        receivedAtSecond.ShouldBe(Enumerable.Range(0, Messages));

        cluster[1].Kill();
        Publish(publisher, from: Messages);
        Wait.Until("all messages at the node that is left", () => receivedAtFirst.Count >= 2 * Messages);
        receivedAtFirst.ShouldBe(Enumerable.Range(0, 2 * Messages));

        cluster[1].Start();
        cluster[1].WaitUntilReady();
        using RespClient late = cluster[1].Connect();
        late.Call("SUBSCRIBE", "news").Items.Count.ShouldBe(3);
        publisher.Publish(RedisChannel.Literal("news"), "welcome").ShouldBeGreaterThanOrEqualTo(2);
        RespClient.TextOf(late.ReadReply().Items[2]).ShouldBe("welcome");
    }

    [SystemFact]
    public void A_slow_subscriber_is_disconnected_and_does_not_block_others()
    {
        const int large = 100_000, messages = 1_000;
        using TorcCluster cluster = TorcCluster.Start(2, "--client-output-buffer-limit=pubsub 8mb 2mb 60", "--log-level=debug");
        using RespClient slow = cluster[0].Connect(), good = cluster[0].Connect(), publisher = cluster[1].Connect();
        slow.Call("SUBSCRIBE", "news").Items.Count.ShouldBe(3);
        good.Call("SUBSCRIBE", "news").Items.Count.ShouldBe(3);
        string payload = new('x', large);
        for (int sent = 0; sent < messages; sent++)
        {
            publisher.Call("PUBLISH", "news", payload).Integer.ShouldBeInRange(1, 2);
            RespValue message = good.ReadReply();
            message.Items[2].Bytes.Length.ShouldBe(large);
        }
        Wait.UntilHolds(() => cluster[0].Process.Errors.ShouldContain("client-output-buffer-limit", Case.Sensitive));
        publisher.Call("PUBLISH", "news", "last").Integer.ShouldBe(1);
        publisher.Call("CONFIG", "GET", "client-output-buffer-limit").Items[1].Text.ShouldBe("normal 268435456 0 0 slave 0 0 0 pubsub 8388608 2097152 60");
    }

    [SystemFact]
    public void Subscribers_are_listed_counted_and_killed_by_their_type()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        using RespClient subscriber = cluster[0].Connect(), operatorsClient = cluster[0].Connect();
        subscriber.Call("SUBSCRIBE", "news").Items.Count.ShouldBe(3);
        subscriber.Call("PSUBSCRIBE", "n*").Items.Count.ShouldBe(3);
        subscriber.Call("SSUBSCRIBE", "shard").Items.Count.ShouldBe(3);

        operatorsClient.Text("CLIENT", "LIST", "TYPE", "pubsub")!.ShouldContain("flags=P db=0 sub=1 psub=1 ssub=1");
        operatorsClient.Text("CLIENT", "LIST", "TYPE", "normal")!.ShouldNotContain("flags=P");
        operatorsClient.Text("INFO", "stats")!.ShouldContain("pubsub_channels:1\r\npubsub_patterns:1\r\npubsubshard_channels:1\r\n");
        operatorsClient.Call("CLIENT", "KILL", "TYPE", "pubsub").Integer.ShouldBe(1);
        subscriber.IsClosedByNode().ShouldBeTrue();
        Wait.UntilHolds(() => operatorsClient.Call("PUBLISH", "news", "hello").Integer.ShouldBe(0));
    }

    private static void Publish(ISubscriber publisher, int from)
    {
        for (int number = from; number < from + Messages; number++)
            publisher.Publish(RedisChannel.Literal("news"), number, number == from + Messages - 1 ? CommandFlags.None : CommandFlags.FireAndForget);
    }

    private static ConcurrentQueue<int> Listen(ConnectionMultiplexer connection, RedisChannel channel)
    {
        var received = new ConcurrentQueue<int>();
        connection.GetSubscriber().Subscribe(channel).OnMessage(message => received.Enqueue((int)message.Message));
        return received;
    }

    private static ConnectionMultiplexer Connect(TorcNode node)
    {
        var options = new ConfigurationOptions { SyncTimeout = 20_000, ConnectTimeout = 10_000, AbortOnConnectFail = true };
        options.EndPoints.Add(IPAddress.Loopback, node.Port);
        return ConnectionMultiplexer.Connect(options);
    }
}
