using Torc.Core.Maps;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node.Feeds;
using Torc.Tests.Node.Feeds.Capture;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>Tests that a retried TORC.REQUEST is not applied again, however many others its key has received.</summary>
public sealed class ClientRequestIdTests
{
    private const string ResultLost = "-TIMEOUT the command was retried";
    private const int Requests = 300;

    /// <summary>With segments of this size, a row has room for 512 archived IDs and 257 with replies.</summary>
    private const int SmallSegmentBytes = 1 << 16, SmallCapacity = 769;

    [Theory]
    [InlineData(1, "INCR k")]
    [InlineData(3, "INCR k")]
    [InlineData(4, "HINCRBY k f 1")]
    [InlineData(3, "RPUSH k an-element-that-is-long-enough-to-make-the-list-a-large-row")]
    public void A_retry_on_a_busy_key_gets_its_first_reply(int nodes, string command)
    {
        var cluster = new LoopCluster(nodes, storage: Storage());
        Send(cluster[0], 1, 1_200, command);
        cluster.Elapse(58_000);

        foreach (int id in (int[])[1, 2, 500, 943, 944, 1_200, 1_201])
            Request(cluster[nodes - 1], id, command).ShouldBe($":{id}");
    }

    [Theory]
    [InlineData(1, "SET k 5")]
    [InlineData(1, "DEL k")]
    [InlineData(1, "INCR k")]
    [InlineData(1, "MULTI; INCR k; INCR other; EXEC")]
    [InlineData(3, "SET k 5")]
    [InlineData(3, "SET k 5; INCR k")]
    [InlineData(3, "DEL k")]
    [InlineData(3, "PEXPIRE k 1")]
    [InlineData(3, "RENAME k other")]
    [InlineData(3, "MSET k 5 other 5")]
    [InlineData(3, "MULTI; INCR k; INCR other; EXEC")]
    public void Other_writes_do_not_erase_the_IDs_of_a_busy_key(int nodes, string writes)
    {
        var cluster = new LoopCluster(nodes);
        Send(cluster[0], 1, Requests);
        cluster[0].CallPipelined(writes.Split("; ")).ShouldNotContain("-");
        cluster.Elapse(20_000);
        string value = cluster[0].Call("GET", "k");

        string reply = Request(cluster[nodes - 1], 1);

        (reply == ":1" || reply.StartsWith(ResultLost, StringComparison.Ordinal)).ShouldBeTrue(reply);
        Request(cluster[nodes - 1], Requests).ShouldBe($":{Requests}");
        cluster[0].Call("GET", "k").ShouldBe(value);
    }

    /// <summary>A long element makes the list a large row, for which a transaction writes a patch.</summary>
    [Theory]
    [InlineData(1, "MULTI; RPUSH k b; EXEC")]
    [InlineData(1, "MULTI; RPUSH k b; INCR other; EXEC")]
    [InlineData(1, "MULTI; DEL k; EXEC; MULTI; RPUSH k b; EXEC")]
    [InlineData(1, "RENAME k other")]
    [InlineData(20_000, "MULTI; RPUSH k b; EXEC")]
    [InlineData(20_000, "MULTI; RPUSH k b; INCR other; EXEC")]
    [InlineData(20_000, "RPOPLPUSH k other")]
    public void An_ID_survives_a_transaction_and_a_restart_of_the_only_replica(int elementBytes, string writes)
    {
        var cluster = new LoopCluster(1, shards: 1, storage: Storage() with { Mode = StorageMode.Log });
        cluster[0].CallAndWait("RPUSH", "k", new string('x', elementBytes)).ShouldBe(":1");
        Send(cluster[0], 2, 2, "RPUSH k a");
        foreach (string write in writes.Split("; "))
            cluster[0].CallAndWait(write.Split(' ')).ShouldNotContain("-");
        string length = cluster[0].CallAndWait("LLEN", "k");

        cluster.Restart();

        Send(cluster[0], 2, 2, "RPUSH k a");
        cluster[0].CallAndWait("LLEN", "k").ShouldBe(length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_IDs_of_a_busy_key_survive_the_replacement_of_every_replica(bool isOverwritten)
    {
        var cluster = new LoopCluster(3);
        Send(cluster[0], 1, Requests);
        for (int node = 0; node < 3; node++)
        {
            cluster.Kill(node);
            cluster.RestartEmpty(node, losesIdentity: false, startCount: 2);
            cluster.Elapse(15_000);
        }
        if (isOverwritten)
            cluster[0].CallAndWait("SET", "k", $"{Requests}").ShouldBe("+OK");

        Request(cluster[1], 1).ShouldStartWith(ResultLost);
        Send(cluster[1], Requests, Requests + 1);
    }

    [Theory]
    [InlineData(1, "MULTI; TORC.REQUEST 1 INCR k; EXEC")]
    [InlineData(3, "MULTI; TORC.REQUEST 1 INCR k; EXEC")]
    [InlineData(1, "EVAL return(redis.call('TORC.REQUEST',1,'INCR',KEYS[1])) 1 k")]
    [InlineData(3, "EVAL return(redis.call('TORC.REQUEST',1,'INCR',KEYS[1])) 1 k")]
    public void An_ID_in_a_transaction_or_script_is_refused_instead_of_ignored(int nodes, string commands)
    {
        LoopNode node = new LoopCluster(nodes)[0];

        string replies = node.CallPipelined([.. commands.Split("; "), "TORC.REQUEST 2 INCR k"]);

        replies.ShouldContain("-ERR TORC.REQUEST requires a command outside");
        replies.ShouldEndWith(" :1");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_request_may_be_pipelined_between_transactions(int nodes)
    {
        string[] commands = ["MULTI", "INCR k", "EXEC", "TORC.REQUEST 1 INCR k"];

        new LoopCluster(nodes)[0].CallPipelined([.. commands, .. commands])
            .ShouldBe("+OK +QUEUED *1 :1 :2 +OK +QUEUED *1 :3 :2");
    }

    [Fact]
    public void A_steady_load_never_fills_a_key_and_each_ID_lasts_its_minute()
    {
        const int PerMinute = 600;
        var cluster = new LoopCluster(1, storage: Storage(SmallSegmentBytes));
        for (int id = 1; id <= 3 * PerMinute; id++)
        {
            Send(cluster[0], id, id);
            cluster.Elapse(60_000 / PerMinute);
        }
        cluster[0].Call("SET", "k", "0").ShouldBe("+OK");

        for (int id = (2 * PerMinute) + 2; id < (3 * PerMinute) - 256; id++)
            Request(cluster[0], id).ShouldStartWith(ResultLost);
        cluster[0].Call("GET", "k").ShouldBe("$1 0");
    }

    [Fact]
    public void A_full_key_refuses_only_new_IDs_until_old_ones_expire()
    {
        var cluster = new LoopCluster(3, storage: Storage(SmallSegmentBytes));
        Send(cluster[0], 1, SmallCapacity);
        cluster.Elapse(30_000);

        for (int node = 0; node < 3; node++)
            Request(cluster[node], 0).ShouldStartWith("-BUSY this key has received too many request IDs");
        Send(cluster[1], 1, 1);
        Send(cluster[1], SmallCapacity, SmallCapacity);
        cluster[2].Call("INCR", "k").ShouldBe($":{SmallCapacity + 1}");

        cluster.Elapse(31_000);
        Send(cluster[0], SmallCapacity + 2, 2 * SmallCapacity);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_key_with_a_change_feed_keeps_its_IDs_and_has_the_same_limit(int nodes)
    {
        var client = new FeedClient(new IndexedCluster(nodes, storage: Storage(SmallSegmentBytes)));
        client.Cluster.AddFeed("f", "k");
        string longValue = new('v', 100);
        client.Run($"SET k {longValue}", "TORC.REQUEST 1 GETSET k 1").ShouldBe($"OK {longValue}");
        for (int id = 2; id <= SmallCapacity; id++)
            client.Run($"TORC.REQUEST {id} INCR k").ShouldBe($"{id}");

        client.Run("TORC.REQUEST 1 GETSET k 1").ShouldStartWith("TIMEOUT the outcome is not known");
        client.Run("TORC.REQUEST 2 INCR k").ShouldBe("2");
        client.Run("TORC.REQUEST 0 INCR k").ShouldStartWith("BUSY this key has received too many request IDs");
        client.Run("GET k").ShouldBe($"{SmallCapacity}");
    }

    [Fact]
    public void A_cluster_that_may_have_older_nodes_neither_archives_nor_refuses_IDs()
    {
        var cluster = new LoopCluster(3, storage: Storage(SmallSegmentBytes), levelMax: ClusterLevel.AttemptTags);
        Send(cluster[0], 1, 1_000);

        Send(cluster[1], 1_000 - 256, 1_001);
    }

    private static StorageOptions Storage(int segmentBytes = 1 << 20) =>
        new() { SegmentBytes = segmentBytes, Mode = StorageMode.Memory, LargeRows = new LargeCollections() };

    /// <summary>Sends a range of request IDs, each of which must get its own number as the reply.</summary>
    private static void Send(LoopNode node, int first, int last, string command = "INCR k")
    {
        for (int id = first; id <= last; id++)
            Request(node, id, command).ShouldBe($":{id}");
    }

    private static string Request(LoopNode node, int id, string command = "INCR k") =>
        node.CallAndWait(["TORC.REQUEST", $"{id}", .. command.Split(' ')]);
}
