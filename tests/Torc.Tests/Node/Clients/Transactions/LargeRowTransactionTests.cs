using Torc.Base;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Commands;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>Tests transactions, scripts and blocking commands on large rows, which are stored in pages.</summary>
public sealed class LargeRowTransactionTests
{
    private const int Elements = 20_000;
    private const string Drain = "local n = 0 while n < tonumber(ARGV[1]) and redis.call('RPOP', KEYS[1]) do n = n + 1 end return n";

    /// <summary>
    /// The cluster has two partitions, so most transactions write several keys of the same partition.
    /// </summary>
    [Theory]
    [InlineData(1, StorageMode.Memory)]
    [InlineData(1, StorageMode.Log)]
    [InlineData(3, StorageMode.Log)]
    public void Transactions_give_the_same_replies_on_paged_and_unpaged_rows(int nodes, StorageMode mode)
    {
        var random = new SeededRandom((ulong)nodes + (ulong)mode);
        LoopCluster large = LargeCollectionTests.Make(nodes, mode, new LargeCollections(rowBytesMin: 300)),
            small = LargeCollectionTests.Make(nodes, mode, null);
        for (int step = 0; step < 4_000;)
        {
            int at = random.Below(nodes);
            string[] commands = [.. Enumerable.Range(0, 1 + random.Below(16)).Select(_ => RandomCommand(random, step++))];
            foreach (string command in (string[])["SETBIT a 7 1", "MULTI", .. commands, "EXEC"])
                large[at].CallAndWait(command.Split(' ')).ShouldBe(small[at].CallAndWait(command.Split(' ')), $"step {step}");
        }
    }

    [Theory]
    [InlineData("*2 $4 {t}q $6 e19999", "BRPOP", "{t}q", "0")]
    [InlineData("$6 e19999", "RPOPLPUSH", "{t}q", "{t}working")]
    [InlineData("$2 e0", "BLMOVE", "{t}q", "elsewhere", "LEFT", "RIGHT", "0")]
    [InlineData(":3", "EVAL", Drain, "1", "{t}q", "3")]
    [InlineData(":20001", "EVAL", "return redis.call('LPUSH', KEYS[1], redis.call('TIME')[2] .. math.random())", "1", "{t}q")]
    [InlineData("+OK", "WATCH", "{t}q")]
    public void A_transaction_on_a_large_list_sends_and_logs_few_bytes(string reply, params string[] command)
    {
        (LoopCluster cluster, int coordinator, _) = WithQueue(nodes: 4);
        // Connect to a node that is not a replica, because a replica could read the list locally.
        int client = Enumerable.Range(0, 4).Single(node => cluster[0].ReplicasOf("{t}q").All(replica => replica != node));
        ShardStore store = cluster[coordinator].Node.Shards[0].Store;
        long sent = cluster.BytesSent, logged = store.Statistics.AppendedBytesTotal;

        cluster[client].CallAndWait(command).ShouldBe(reply);

        (cluster.BytesSent - sent).ShouldBeLessThan(5_000);
        (store.Statistics.AppendedBytesTotal - logged).ShouldBeLessThan(1_000);
    }

    [Fact]
    public void A_script_that_depends_on_each_reply_eventually_fetches_the_whole_row()
    {
        (LoopCluster cluster, _, _) = WithQueue(nodes: 4);
        int client = Enumerable.Range(0, 4).Single(node => !cluster[0].ReplicasOf("{t}q").Contains((ushort)node));
        cluster[client].Call("TORC.CONSISTENCY", "WRITE", "ALL").ShouldBe("+OK"); // so that the script locks its keys
        long sent = cluster.BytesSent;
        cluster[client].CallAndWait("EVAL", Drain, "1", "{t}q", "300").ShouldBe(":300");
        long listBytes = Enumerable.Range(0, Elements).Sum(static element => $"e{element}".Length + 1);
        (cluster.BytesSent - sent).ShouldBeInRange(listBytes, 2 * listBytes, "the list travels exactly once");
        cluster[client].CallAndWait("LLEN", "{t}q").ShouldBe($":{Elements - 300}");
    }

    [Fact]
    public void A_script_that_flushes_another_database_still_commits_its_writes()
    {
        (LoopCluster cluster, _, int client) = WithQueue();
        const string Script = "local e = redis.call('RPOP', KEYS[1]) redis.call('SELECT', 1) redis.call('SET', 'k', 1) "
            + "redis.call('FLUSHDB') redis.call('SET', 'k', e) return e";
        cluster[client].CallAndWait("EVAL", Script, "1", "{t}q").ShouldBe("$6 e19999");
        cluster[client].CallAndWait("LLEN", "{t}q").ShouldBe($":{Elements - 1}");
    }

    /// <summary>
    /// Kills the coordinator at each step of the move, optionally after the third replica has missed the previous
    /// write.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_moved_element_ends_up_in_exactly_one_list(bool hasStaleReplica)
    {
        for (int steps = 0; steps < 14; steps++)
        {
            (LoopCluster cluster, int coordinator, int client) = WithQueue();
            int third = 3 - client - coordinator;
            cluster[coordinator].Send("LSET", "{t}q", "0", "first");
            if (hasStaleReplica)
                cluster.DropFrames(coordinator, third);
            cluster.Run();
            cluster[client].Send("LMOVE", "{t}q", "{t}working", "LEFT", "LEFT").ShouldBeEmpty();
            for (int step = 0; step < steps; step++)
                cluster.RunOnce();

            cluster.Kill(coordinator);
            cluster.Elapse(4_000);

            cluster[client].TakeOutput().ShouldBe("$5 first", $"after {steps} steps");
            cluster[third].CallAndWait("LRANGE", "{t}working", "0", "-1").ShouldBe("*1 $5 first");
            cluster[third].CallAndWait("LINDEX", "{t}q", "0").ShouldBe("$2 e1");
        }
    }

    private static (LoopCluster Cluster, int Coordinator, int Client) WithQueue(int nodes = 3)
    {
        var cluster = new LoopCluster(
            nodes, partitions: 4, shards: 1,
            storage: new StorageOptions { SegmentBytes = 1 << 20, LargeRows = new LargeCollections() });
        int coordinator = cluster[0].ReplicasOf("{t}q")[0];
        cluster[coordinator]
            .CallAndWait(["RPUSH", "{t}q", .. Enumerable.Range(0, Elements).Select(static element => $"e{element}")])
            .ShouldBe($":{Elements}");
        return (cluster, coordinator, (coordinator + 1) % nodes);
    }

    private static string RandomCommand(SeededRandom random, int step) => random.Below(8) switch
    {
        0 => LargeCollectionTests.RandomStringCommand(random),
        < 4 => LargeCollectionTests.RandomStreamCommand(random, step),
        _ => LargeCollectionTests.RandomCommand(random, grows: step / 800 % 2 == 0),
    };
}
