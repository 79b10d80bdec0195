using Torc.Commands.Migration;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;
using Torc.Tests.Node.Feeds.Capture;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands.FieldTtls;

/// <summary>Counts what field TTLs cost in a large hash, and tests how many fields expire at once.</summary>
public sealed class LargeFieldTtlTests
{
    private const int RecordBytes = 128 << 10;
    private const long FarMs = 1_900_000_000_000;

    private IndexedCluster _cluster = null!;
    private FeedClient _client = null!;
    private int _nodes;

    private LoopCluster Loop => _cluster.Loop;

    private HashHeader Header => HashHeader.Read(Loop.RowOf(0, "d:h")!.Header);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_command_logs_and_reads_about_as_much_at_twenty_times_the_size(bool isPaged)
    {
        string[] commands =
        [
            $"HSETEX d:h PXAT {FarMs + 1} FIELDS 1 f1 other", $"HSETEX d:h PXAT {FarMs} FIELDS 1 new v",
            $"HPEXPIREAT d:h {FarMs - 1} FIELDS 1 f2", "HPERSIST d:h FIELDS 1 f2", "HTTL d:h FIELDS 1 f3",
            "HGETEX d:h EX 100000 FIELDS 1 f4", "HGETDEL d:h FIELDS 1 f5", "HGET d:h f6", "HSET d:h f7 other",
            "HDEL d:h f8", "HLEN d:h", "HRANDFIELD d:h", "HSCAN d:h 0",
            $"MULTI|HPEXPIREAT d:h {FarMs} FIELDS 1 f7|EXEC",
        ];
        foreach (int fields in (int[])[1_500, 30_000])
        {
            Start(nodes: 3, isPaged);
            long soonMs = Loop.WallMs + HashModel.EpochMs;
            Fill(0, fields / 2, $"PXAT {FarMs}");
            Fill(fields / 2, fields, $"PXAT {soonMs}");
            Loop.RowOf(0, "d:h")!.IsPaged.ShouldBe(isPaged);
            foreach (string command in commands)
                ShouldBeCheap(command, pagesMax: 20);

            SetBackgroundExpiry(isOn: false);
            JumpTo(soonMs);
            foreach (string command in commands)
                ShouldBeCheap(command, pagesMax: 40);
            _client.Run("HLEN d:h").ShouldBe($"{(fields / 2) - 1}");
            Header.Fields.ShouldBeGreaterThan(fields - 50);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_first_and_the_last_ttl_change_only_their_field(bool isPaged)
    {
        Start(nodes: 3, isPaged);
        Fill(0, 20_000, "KEEPTTL");
        long length = Loop.RowOf(0, "d:h")!.ContentLength;

        ShouldBeCheap("HEXPIRE d:h 1000 FIELDS 1 f77", pagesMax: 20).ShouldBe("[1]");
        Header.Deadlines.ShouldBe(1);
        ShouldBeCheap("HPERSIST d:h FIELDS 1 f77", pagesMax: 20).ShouldBe("[1]");

        Header.ShouldBe(new HashHeader(20_000));
        Loop.RowOf(0, "d:h")!.ContentLength.ShouldBe(length);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void Fields_that_expire_together_are_removed_in_steps(int nodes, bool isPaged)
    {
        const int expiring = 10_000;
        Start(nodes, isPaged);
        long soonMs = Loop.WallMs + HashModel.EpochMs;
        Fill(0, expiring, $"PXAT {soonMs}");
        Fill(expiring, expiring + 3_000, $"PXAT {soonMs + HashModel.EpochMs}");
        KeyEventLetters.TryParse("KA", out KeyEventKinds kinds).ShouldBeTrue();
        Loop[0].Node.Configure(Loop.Options with { KeyEvents = kinds }, RespLimits.Default);
        SetBackgroundExpiry(isOn: false);
        JumpTo(soonMs);
        _client.Run("HLEN d:h", "HGET d:h f1").ShouldBe("3000 nil");
        _client.Run("SUBSCRIBE __keyspace@0__:d:h");

        int fieldsPerStep = isPaged ? 32 : 64;
        SetBackgroundExpiry(isOn: true);
        Loop[0].ShardTurn(0, shard =>
        {
            shard.SweepExpired();
            shard.EndTurn();
            (expiring + 3_000 - Header.Fields).ShouldBeInRange(nodes == 1 ? 1 : 0, 8 * fieldsPerStep);
        });
        for (int ticks = 0; Header.Fields > 3_000; ticks++)
        {
            ticks.ShouldBeLessThan(100, "the steps should follow each other without pauses");
            Loop.Elapse(20);
        }
        Loop.Elapse(100);
        List<string> events = _client.AwaitReplies().ConvertAll(static message => message.Items[2].Text);
        events.Count.ShouldBe((expiring + fieldsPerStep - 1) / fieldsPerStep);
        events.ShouldAllBe(name => name == "hexpired");

        JumpTo(soonMs + HashModel.EpochMs);
        _client.AwaitReplies().Select(static message => message.Items[2].Text).ShouldBe(["hexpired", "del"]);
        Loop.Elapse(1_000);
        Enumerable.Range(0, nodes).Sum(node => Loop[node].LiveRecords()).ShouldBe(0);
        Enumerable.Range(0, nodes).Sum(node => Loop[node].Node.KeyStats.ExpiredFields).ShouldBe(expiring + 3_000);
    }

    [Fact]
    public void The_fields_of_many_small_hashes_are_removed_over_many_turns()
    {
        const int hashes = 1_000;
        Start(nodes: 1, isPaged: false);
        long soonMs = Loop.WallMs + HashModel.EpochMs;
        for (int hash = 0; hash < hashes; hash++)
            _client.Run($"HSET d:{hash} kept v", $"HSETEX d:{hash} PXAT {soonMs} FIELDS 1 f v").ShouldBe("1 1");
        SetBackgroundExpiry(isOn: false);
        JumpTo(soonMs);
        SetBackgroundExpiry(isOn: true);
        Queue<(int Shard, ColdRead Read)> turns = Loop[0].HeldReads = new();

        Loop[0].ShardTurn(0, static shard => shard.SweepExpired());
        Loop[0].Node.KeyStats.ExpiredFields.ShouldBeInRange(1, 100);
        while (turns.TryDequeue(out (int Shard, ColdRead Read) next))
            Loop[0].Read(next.Shard, next.Read);

        Loop[0].Node.KeyStats.ExpiredFields.ShouldBe(hashes, "the turns should not wait for ticks");
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(3_000, false)]
    [InlineData(3_000, true)]
    public void Scans_omit_a_hash_whose_fields_have_all_expired(int fields, bool isPaged)
    {
        Start(nodes: 3, isPaged);
        long soonMs = Loop.WallMs + HashModel.EpochMs;
        Fill(0, fields - 1, $"PXAT {soonMs}");
        Fill(fields - 1, fields, $"PXAT {soonMs + HashModel.EpochMs}");
        SetBackgroundExpiry(isOn: false);

        JumpTo(soonMs);
        _client.Run("KEYS d:*").ShouldBe("[d:h]");
        JumpTo(soonMs + HashModel.EpochMs);

        _client.Run("KEYS d:*").ShouldBe("[]");
        _client.Run("SCAN 0 MATCH d:* COUNT 1000").ShouldNotContain("d:h");
    }

    [Fact]
    public void Writers_remove_more_expired_fields_than_they_add()
    {
        Start(nodes: 1, isPaged: true);
        long soonMs = Loop.WallMs + HashModel.EpochMs;
        Fill(0, 4_000, $"PXAT {soonMs}");
        _client.Run("HSET d:h kept v");
        SetBackgroundExpiry(isOn: false);
        JumpTo(soonMs);

        Fill(4_000, 6_000, $"PXAT {FarMs}");

        Header.ShouldBe(new HashHeader(Fields: 2_001, Deadlines: 2_000, FarMs, FarMs));
    }

    [Theory]
    [InlineData("HGET d:h f1", 0)]
    [InlineData("HDEL d:h f1", 0)]
    [InlineData("EVAL return(redis.call('HGET',KEYS[1],'f1')) 1 d:h", 0)]
    [InlineData("EVAL return(redis.call('HGET',KEYS[1],'f1')) 1 d:h", 2)]
    public void Linearizable_fields_that_expired_on_a_fast_clock_stay_expired(string command, int fastNode)
    {
        Start(nodes: 3, isPaged: false);
        _client.Run("TORC.CLUSTER POLICY 0 linearizable").ShouldBe("OK");
        ushort[] replicas = Loop[0].ReplicasOf("d:h");
        long soonMs = Loop.WallMs + HashModel.EpochMs;
        Fill(0, 2_000, $"PXAT {soonMs}");
        _client.Run("HSET d:h kept v");
        SetBackgroundExpiry(isOn: false);
        JumpTo(soonMs - 1_240);
        Loop[replicas[fastNode]].ClockErrorMs = 250;
        _client.Node = replicas[fastNode];
        _client.Run(command).ShouldBeOneOf("nil", "0");

        Loop.Kill(replicas[0]);

        _client.Node = replicas[1];
        _client.Run("HGETALL d:h").ShouldBe("[kept v]");
        Loop.WallMs.ShouldBeLessThan(soonMs);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_index_drops_a_field_that_is_not_removed_yet(bool isPaged)
    {
        Start(nodes: 1, isPaged);
        _client.Run(IndexedCluster.Create).ShouldBe("OK");
        long soonMs = Loop.WallMs + HashModel.EpochMs;
        Fill(0, 4_000, $"PXAT {soonMs}");
        _client.Run($"HSETEX d:h PXAT {soonMs + HashModel.EpochMs} FIELDS 1 t odd", "HSET d:h n 1");
        SetBackgroundExpiry(isOn: false);

        JumpTo(soonMs);
        _cluster.Keys(0, "@t:{odd}").ShouldBe("d:h");
        JumpTo(soonMs + HashModel.EpochMs);

        _cluster.Keys(0, "@t:{odd}").ShouldBe("");
        _cluster.Keys(0, "@n:[1,1]").ShouldBe("d:h");
    }

    [Fact]
    public void A_hash_from_an_older_level_is_indexed_by_its_next_write()
    {
        Start(nodes: 1, isPaged: true, ClusterLevel.IndexedFieldTtls - 1);
        Fill(0, 2_000, $"PXAT {FarMs}");
        _client.Run("HLEN d:h").ShouldBe("2000");
        Loop.RowOf(0, "d:h").ShouldBeNull();

        Loop.LevelMax = ClusterLevel.Newest;
        Loop.Restart();
        Loop.Elapse(10_000);
        _client.Run("HPEXPIRETIME d:h FIELDS 1 f7").ShouldBe($"[{FarMs}]");
        Fill(2_000, 10_000, $"PXAT {FarMs + 1}");

        Header.ShouldBe(new HashHeader(Fields: 10_000, Deadlines: 10_000, FarMs, FarMs + 1));
        Loop.RowOf(0, "d:h")!.Length.ShouldBeGreaterThan(RecordBytes);
    }

    [Fact]
    public void A_hash_from_an_older_level_that_fills_its_record_is_indexed_by_a_transaction()
    {
        Start(nodes: 1, isPaged: true, ClusterLevel.IndexedFieldTtls - 1);
        Fill(0, 5_000, $"PXAT {FarMs}");
        Loop.LevelMax = ClusterLevel.Newest;
        Loop.Restart();
        Loop.Elapse(10_000);

        _client.Run("HSET d:h f1 other", "HLEN d:h").ShouldBe("0 5000");
        Loop.RowOf(0, "d:h").ShouldBeNull();
        _client.Run("MULTI", "HSET d:h f2 other", "EXEC", "HLEN d:h").ShouldBe("OK QUEUED [0] 5000");

        Header.Deadlines.ShouldBe(4_998);
    }

    [Fact]
    public void The_expiry_times_that_an_import_has_postponed_are_restored_in_steps()
    {
        Start(nodes: 1, isPaged: true);
        Fill(0, 3_000, $"PXAT {PostponedExpiry.Postpone(FarMs)}");
        _client.Run($"PEXPIREAT d:h {PostponedExpiry.Postpone(FarMs + 1)}");

        int steps = 0;
        while (_client.Run("TORC.UNHOLD d:h") != "OK")
            (++steps).ShouldBeLessThan(100);

        Header.ShouldBe(new HashHeader(Fields: 3_000, Deadlines: 3_000, FarMs, FarMs));
        _client.Run("PEXPIRETIME d:h").ShouldBe($"{FarMs + 1}");
    }

    private void Start(int nodes, bool isPaged, byte level = ClusterLevel.Newest)
    {
        var paging = new PagingOptions
        {
            RowBytesMin = isPaged ? 16 << 10 : int.MaxValue,
            UnpagedBytesMax = isPaged ? 32 << 10 : int.MaxValue,
            Shape = new(LeafBytesMax: 2 << 10, ChildrenMax: 16),
        };
        var options = new NodeOptions { ChunkedRowBytesMin = 32 << 10, ChunkBytes = 4 << 10, Paging = paging };
        var storage = new StorageOptions { SegmentBytes = 2 * RecordBytes, LargeRows = new LargeCollections() };
        _nodes = nodes;
        _cluster = new IndexedCluster(nodes, partitions: 1, shards: 1, storage, options, levelMax: level);
        _client = new FeedClient(_cluster);
    }

    private void Fill(int start, int end, string ttl)
    {
        foreach (int[] fields in Enumerable.Range(start, end - start).Chunk(250))
        {
            string pairs = string.Concat(fields.Select(static field => $" f{field} value{field}"));
            _client.Run($"HSETEX d:h {ttl} FIELDS {fields.Length}{pairs}").ShouldBe("1");
        }
        Loop.Elapse(3_000);
    }

    private void JumpTo(long wallMs)
    {
        Loop.WallMs = wallMs;
        Loop.Elapse(1_000); // lets the nodes see that all clocks have jumped
    }

    private void SetBackgroundExpiry(bool isOn)
    {
        for (int node = 0; node < _nodes; node++)
            Loop[node].Node.DeletesExpired = isOn;
    }

    /// <summary>Runs commands that are separated by bars, and returns their replies.</summary>
    private string ShouldBeCheap(string commands, int pagesMax)
    {
        const int loggedBytesMax = 1_500, sentBytesMax = 3_000, tailBytesMax = 20 << 10;
        long chunks = Loop.ChunksOf(0);
        (long Logged, long Sent, long Pages) before = Costs();
        string reply = _client.Run(commands.Split('|'));
        (long Logged, long Sent, long Pages) after = Costs();
        reply.ShouldNotContain("ERR");
        // A command may happen to fill the journal's tail, which is then logged as chunks.
        bool isSealed = Loop.ChunksOf(0) > chunks;
        (after.Logged - before.Logged).ShouldBeLessThan(loggedBytesMax + (isSealed ? tailBytesMax : 0), commands);
        (after.Sent - before.Sent).ShouldBeLessThan(sentBytesMax, commands);
        (after.Pages - before.Pages).ShouldBeLessThan(pagesMax, commands);
        return reply;
    }

    private (long Logged, long Sent, long Pages) Costs() => (
        Loop.StoreOf(0).AppendedOffset, Loop.BytesSent,
        Loop.ShardOf(0).Paging.Cache.Hits + Loop.ShardOf(0).Paging.Cache.Misses);
}
