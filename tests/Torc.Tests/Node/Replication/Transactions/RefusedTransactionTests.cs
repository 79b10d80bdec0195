using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Eviction;
using Torc.Tests.Node.Replication.HotKeys;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>
/// A transaction over several partitions that lacks memory or disk space must be refused before it changes any key.
/// </summary>
public sealed class RefusedTransactionTests
{
    private const string Snapshot =
        "GET {a}text|LRANGE {a}list 0 -1|SMEMBERS {a}set|EXISTS {a}new {dst}new|SELECT 1|EXISTS {a}text|SELECT 0";

    private static readonly string Value = new('v', 5_000);

    private static readonly string[] Transactions =
    [
        "RENAME {a}text {dst}new",
        "COPY {a}text {dst}new",
        "MOVE {a}text 1",
        "RPOPLPUSH {a}list {dst}new",
        "BLMOVE {a}list {dst}new LEFT LEFT 1",
        $"SMOVE {{a}}set {{dst}}new {Value}",
        "SUNIONSTORE {dst}new {a}set",
        $"MSETNX {{a}}new 1 {{dst}}new {Value}",
        $"MULTI|DEL {{a}}text|SET {{dst}}new {Value}|EXEC",
        $"MULTI|DEL {{a}}text {{a}}list|SET {{dst}}new {Value}|SET {{dst}}other 1|EXEC",
        "EVAL redis.call('set',KEYS[2],redis.call('getdel',KEYS[1])) 2 {a}text {dst}new",
    ];

    public static TheoryData<int, StorageMode, int> Clusters => new()
    {
        { 1, StorageMode.Memory, 1 },
        { 1, StorageMode.Memory, 2 },
        { 3, StorageMode.Memory, 2 },
        { 1, StorageMode.Log, 1 },
        { 1, StorageMode.Log, 2 },
        { 3, StorageMode.Log, 2 },
    };

    [Theory]
    [MemberData(nameof(Clusters))]
    public void A_transaction_that_does_not_fit_changes_nothing(int nodes, StorageMode mode, int shards)
    {
        LoopCluster cluster = WithSources(nodes, mode, shards);
        cluster.Fill();
        string before = cluster.Pipeline(0, Snapshot);

        foreach (string transaction in Transactions)
        {
            for (int node = 0; node < nodes; node++)
            {
                string what = $"{transaction[..Math.Min(30, transaction.Length)]} at node {node}";
                string reply = cluster.Pipeline(node, transaction);
                reply.ShouldContain(FullCluster.RefusalOf(mode), customMessage: what);
                (cluster.Pipeline(node, Snapshot) == before).ShouldBeTrue(what);
            }
        }
    }

    [Theory]
    [MemberData(nameof(Clusters))]
    public void A_transaction_that_only_deletes_works_when_storage_is_full(int nodes, StorageMode mode, int shards)
    {
        LoopCluster cluster = WithSources(nodes, mode, shards);
        cluster.Pipeline(0, "MSET {a}1 v {a}2 v {a}3 v {a}4 v {dst}1 v").ShouldBe("+OK");
        cluster.Fill();

        foreach (string keys in (string[])["{a}1", "{a}2 {a}3", "{a}4 {a}text {dst}1"])
        {
            cluster.Pipeline(nodes - 1, $"MULTI|DEL {keys}|EXEC|EXISTS {keys}")
                .ShouldBe($"+OK +QUEUED *1 :{keys.Split(' ').Length} :0");
        }
    }

    /// <summary>
    /// The coordinator does not know in advance that the replicas are full, because they have not refused a write yet.
    /// </summary>
    [Theory]
    [InlineData(60_000)]
    [InlineData(300_000)] // large enough to be split into chunks
    public void Full_replicas_refuse_the_transaction_although_the_coordinator_has_room(int bytes)
    {
        var storage = new StorageOptions
        {
            SegmentBytes = 2 * ChunkedCluster.RecordBytes,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(),
        };
        var cluster = new LoopCluster(3, shards: 1, options: new NodeOptions { ChunkBytes = 4 << 10 }, storage: storage);
        string value = ChunkedCluster.Text(bytes);
        cluster.Ask(0, "SET", "{a}old", value).ShouldBe("+OK");
        ushort[] replicas = cluster[0].ReplicasOf("{dst}new");
        foreach (ushort replica in replicas[1..])
            cluster[replica].SetMemoryLimit(cluster.StoreOf(replica).Cache.UsedBytes * 8 / 7 + 10_000);
        cluster.Elapse(20);

        cluster.Ask(replicas[0], "RENAME", "{a}old", "{dst}new").ShouldStartWith("-OOM ");

        (cluster.Ask(0, "GET", "{a}old") == $"${bytes} {value}").ShouldBeTrue();
        cluster.Ask(replicas[0], "EXISTS", "{dst}new").ShouldBe(":0");
    }

    /// <summary>Each iteration lowers the memory limit one message delivery step later in the transaction.</summary>
    [Fact]
    public void Memory_that_fills_during_a_transaction_does_not_split_it()
    {
        HashSet<string> outcomes = [];
        for (int steps = 0; steps < 12; steps++)
        {
            LoopCluster cluster = WithSources(3, StorageMode.Memory, shards: 1);
            int client = cluster[0].ReplicasOf("{dst}new")[1];
            cluster[client].SendAll("RENAME {a}text {dst}new");
            for (int step = 0; step < steps; step++)
                cluster.RunOnce();
            for (int node = 0; node < 3; node++)
            {
                cluster[node].SetMemoryLimit(16 << 10);
                cluster[node].ShardTurn(0, static shard => shard.Eviction.OnTick());
            }
            cluster.Elapse(1_000);

            string reply = cluster[client].TakeOutput().Split(' ')[0];
            cluster.Pipeline(0, "EXISTS {a}text|EXISTS {dst}new").ShouldBe(reply == "+OK" ? ":0 :1" : ":1 :0", reply);
            outcomes.Add(reply);
        }
        outcomes.ShouldBe(["+OK", "-OOM"], ignoreOrder: true);
    }

    /// <summary>
    /// The transaction's writes exceed the size limit of a log record, so the replicas must log them in several
    /// records.
    /// </summary>
    [Fact]
    public void A_write_batch_that_is_larger_than_a_record_is_applied_entirely()
    {
        LoopCluster cluster = WithSources(3, StorageMode.Log, shards: 2);
        string pairs = string.Join(' ', Enumerable.Range(0, 400).Select(static key => $"{{dst}}{key} 1"));

        cluster.Pipeline(0, $"MULTI|DEL {{a}}text|MSET {pairs}|EXEC").ShouldEndWith("*2 :1 +OK");
        cluster.Pipeline(1, $"EXISTS {{a}}text|EXISTS {pairs}").ShouldBe(":0 :400");
    }

    /// <summary>The transaction needs more segment files than the log has preallocated.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_large_transaction_gets_its_disk_space_first(bool isDiskFull)
    {
        LoopCluster cluster = WithSources(1, StorageMode.Log, shards: 2);
        if (isDiskFull)
            cluster[0].StopDiskGrowth();
        string[] keys = [.. Enumerable.Range(0, 40).Select(static key => $"{{dst}}{key}")];
        string sets = string.Join('|', keys.Select(static key => $"SET {key} {Value}"));

        string reply = cluster.Pipeline(0, $"MULTI|DEL {{a}}text|{sets}|EXEC");

        reply.ShouldContain(isDiskFull ? "-DISKFULL " : "*41 :1 +OK");
        cluster.Pipeline(0, $"EXISTS {{a}}text|EXISTS {string.Join(' ', keys)}")
            .ShouldBe(isDiskFull ? ":1 :0" : ":0 :40");
        cluster[0].Node.HasFullDisk.ShouldBeFalse("smaller writes still fit");
    }

    private static LoopCluster WithSources(int nodes, StorageMode mode, int shards)
    {
        LoopCluster cluster = FullCluster.Open(nodes, mode, shards);
        cluster.Pipeline(0, $"SET {{a}}text {Value}|RPUSH {{a}}list {Value}|SADD {{a}}set {Value}")
            .ShouldBe("+OK :1 :1");
        cluster.Elapse(100);
        return cluster;
    }
}
