using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Notifications;

namespace Torc.Tests.Node.Clients.PubSub;

/// <summary>Tests pub/sub delivery with subscribers and publishers on different nodes.</summary>
public sealed class BrokerTests
{
    private readonly LoopCluster _cluster = new(3);

    [Fact]
    public void A_message_is_sent_to_exactly_the_nodes_that_have_subscribers()
    {
        Subscribe(0, "SUBSCRIBE", "news").ShouldBe("*3 $9 subscribe $4 news :1");
        Subscribe(1, "PSUBSCRIBE", "n*");

        Publish(2, "PUBLISH", "news", "hello").ShouldBe(":2");
        _cluster[0].TakeOutput().ShouldBe("*3 $7 message $4 news $5 hello");
        _cluster[1].TakeOutput().ShouldBe("*4 $8 pmessage $2 n* $4 news $5 hello");

        Publish(2, "PUBLISH", "nothing", "hello").ShouldBe(":1");
        Publish(2, "PUBLISH", "other", "hello").ShouldBe(":0");
        _cluster[0].PublicationsReceived.ShouldBe(1);
        _cluster[1].PublicationsReceived.ShouldBe(2);
    }

    [Fact]
    public void A_subscription_is_confirmed_when_every_node_knows_of_it()
    {
        _cluster.Cut(0, 2);
        _cluster[0].Call("SUBSCRIBE", "news").ShouldBe("");
        Publish(1, "PUBLISH", "news", "early").ShouldBe(":1");
        _cluster[0].TakeOutput().ShouldBe("", "no message may precede the confirmation");
        _cluster.Heal(0, 2);
        _cluster.Run();
        _cluster[0].TakeOutput().ShouldBe(
            "*3 $9 subscribe $4 news :1 *3 $7 message $4 news $5 early", "PUBLISH counted this subscriber");
        Publish(2, "PUBLISH", "news", "hello").ShouldBe(":1");
        _cluster[0].TakeOutput().ShouldBe("*3 $7 message $4 news $5 hello");
    }

    [Fact]
    public void A_subscription_is_confirmed_after_one_second_if_no_peer_replies()
    {
        _cluster.Cut(1, 0);
        _cluster.Paused = 2;
        _cluster[0].Call("SUBSCRIBE", "news").ShouldBe("");
        _cluster.Elapse(900);
        _cluster[0].TakeOutput().ShouldBe("");
        _cluster.Elapse(200);
        _cluster[0].TakeOutput().ShouldStartWith("*3 $9 subscribe");
    }

    [Fact]
    public void Delivery_continues_while_a_node_is_down_and_includes_it_again_when_it_returns()
    {
        Subscribe(0, "SUBSCRIBE", "news");
        Subscribe(1, "SUBSCRIBE", "news");
        _cluster.Kill(1);
        Publish(2, "PUBLISH", "news", "hello").ShouldBe(":1");
        _cluster[0].TakeOutput().ShouldBe("*3 $7 message $4 news $5 hello");
        _cluster[1].TakeOutput().ShouldBe("");

        _cluster.RestartLinks(1);
        _cluster.Elapse(100);
        Publish(2, "PUBLISH", "news", "hello").ShouldBe(":2");
        _cluster[0].TakeOutput().ShouldBe("*3 $7 message $4 news $5 hello");
        _cluster[1].TakeOutput().ShouldBe("*3 $7 message $4 news $5 hello");
    }

    [Theory]
    [InlineData("UNSUBSCRIBE")]
    [InlineData("RESET")]
    [InlineData("")]
    public void An_ended_subscription_is_removed_on_every_node(string command)
    {
        Subscribe(0, "SUBSCRIBE", "news");
        if (command.Length > 0)
            _cluster[0].Call(command).ShouldNotBeEmpty();
        else
            _cluster[0].Reconnect();
        _cluster.Elapse(40);
        _cluster[1].Call("PUBSUB", "NUMSUB", "news").ShouldBe("*2 $4 news :0");
        Publish(2, "PUBLISH", "news", "hello").ShouldBe(":0");
        for (int node = 0; node < 3; node++)
            _cluster[node].Node.Broker.Topics.All.ShouldBeEmpty();
    }

    [Fact]
    public void A_message_is_published_only_after_earlier_writes_of_its_connection_are_acknowledged()
    {
        Subscribe(0, "SUBSCRIBE", "changed");
        _cluster.Cut(0, 2);
        _cluster.Cut(1, 2);
        _cluster[2].CallPipelined("SET k v", "PUBLISH changed k", "SET k w").ShouldBe("");
        _cluster[0].TakeOutput().ShouldBe("");
        _cluster.Heal(0, 2);
        _cluster.Heal(1, 2);
        _cluster.Run();
        _cluster[2].TakeOutput().ShouldBe("+OK :1 +OK");
        _cluster[0].TakeOutput().ShouldBe("*3 $7 message $7 changed $1 k");
    }

    [Fact]
    public void Pub_sub_requires_cluster_level_5()
    {
        var older = new LoopCluster(
            2, levelMax: ClusterLevel.PubSub - 1,
            options: new NodeOptions { KeyEvents = KeyEventKinds.All | KeyEventKinds.KeyeventChannel });
        older[0].Call("SET", "k", "v").ShouldBe("+OK");
        older[0].Call("SUBSCRIBE", "news").ShouldStartWith("-ERR 'subscribe' requires cluster level 5");
        older[0].Call("PUBLISH", "news", "hello").ShouldStartWith("-ERR 'publish' requires cluster level 5");
    }

    [Fact]
    public void Cluster_clients_must_use_the_slot_master_for_a_shard_channel_and_are_unsubscribed_if_it_moves()
    {
        string channel = Enumerable.Range(0, 100).Select(static i => $"channel{i}")
            .First(name => _cluster[0].ReplicasOf(name)[0] == 0 && _cluster[0].ReplicasOf(name)[1] == 1);
        _cluster[1].Reconnect(isClusterClient: true);
        _cluster[1].Call("CLUSTER", "SLOTS").ShouldNotBeEmpty();
        _cluster.Elapse(10_000);
        _cluster[1].Call("SSUBSCRIBE", channel).ShouldStartWith("-MOVED ");
        Publish(1, "SPUBLISH", channel, "hello").ShouldStartWith("-MOVED ");
        _cluster[1].Call("SSUBSCRIBE", "a", "b").ShouldBe("-CROSSSLOT Keys in request don't hash to the same slot");

        _cluster.Kill(0);
        _cluster.Elapse(100);
        Subscribe(1, "SSUBSCRIBE", channel).ShouldStartWith("*3 $10 ssubscribe");
        Publish(2, "SPUBLISH", channel, "hello").ShouldBe(":1");
        _cluster[1].TakeOutput().ShouldBe($"*3 $8 smessage ${channel.Length} {channel} $5 hello");

        _cluster.RestartLinks(0);
        _cluster.Elapse(30_000);
        _cluster[1].TakeOutput().ShouldBe($"*3 $12 sunsubscribe ${channel.Length} {channel} :0");
        Publish(2, "SPUBLISH", channel, "hello").ShouldBe(":0");
    }

    private string Publish(int node, params string[] command)
    {
        string reply = _cluster[node].Call(command);
        _cluster.Run();
        return reply;
    }

    private string Subscribe(int node, params string[] command)
    {
        string reply = _cluster[node].Call(command);
        reply.ShouldNotBeEmpty();
        return reply;
    }
}
