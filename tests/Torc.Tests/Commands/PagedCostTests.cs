using Torc.Base;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands;

/// <summary>
/// Tests commands on paged values (stored on disk as trees of pages) that exceed the memory limit of one command. Each
/// command must read only a few pages or be refused. The expected replies come from a reference node without paging.
/// </summary>
public sealed class PagedCostTests
{
    private const int Elements = 8_000, CommandBytes = 128 << 10, PagesMax = 60;
    private const string TooLarge = "-ERR this command needs more than the";

    private readonly LoopCluster _model = new(
        1, partitions: 1, shards: 1, levelMax: 8,
        storage: new StorageOptions { SegmentBytes = 8 << 20, Mode = StorageMode.Memory });

    private LoopCluster _paged = null!;
    private int _nodes;

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public void A_small_set_is_combined_with_a_paged_one_by_looking_up_its_members(int nodes)
    {
        Start(nodes);
        Fill("SADD set", static i => $" {Name(i)}");
        Fill("ZADD zset", static i => $" {i} {Name(i)}");
        RunOnBoth($"SADD few {Name(7)} absent");
        RunOnBoth($"ZADD zfew 0.5 {Name(7)} 2 {Name(7_000)} 3 absent");
        RunOnBoth("SET text value");

        CheckCheap(
            "SINTER set few", "SINTER few set set", "SINTERCARD 2 set few", "SDIFF few set", "SINTER set missing",
            "SDIFF missing set", "SINTER zset few", "SINTER set text", "SINTERSTORE out set few", "SMEMBERS out",
            "SDIFFSTORE out few set", "SMEMBERS out", "ZINTER 2 zset zfew WEIGHTS 2 3 WITHSCORES",
            "ZINTER 3 set zset zfew WITHSCORES", "ZDIFF 2 zfew zset WITHSCORES", "ZINTERCARD 2 few zset",
            "ZINTERSTORE out 2 zfew zset", "ZRANGE out 0 -1 WITHSCORES", "ZRANGESTORE out zset 5000 5002",
            "ZRANGE out 0 -1 WITHSCORES", "ZRANGESTORE out zset (900 -inf BYSCORE REV LIMIT 2 3", "ZRANGE out 0 -1",
            "ZRANGESTORE out zset 5 1", "EXISTS out", "ZRANGESTORE out set 0 1");
        foreach (string command in (string[])[
            "SINTERCARD 2 set set", "SUNIONSTORE out set few", "SDIFFSTORE out set few", "ZRANGESTORE out zset 0 -1",
            "SORT set ALPHA"])
            RunOnBoth(command);
    }

    /// <summary>The reference node is at a cluster level that sorts the whole collection.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public void A_SORT_with_a_LIMIT_does_not_copy_its_collection(int nodes)
    {
        Start(nodes);
        Fill("RPUSH list", static i => $" {i * 7919 % 1_000}.{new string('0', 40 + (i % 3))}");
        Fill("SADD set", static i => $" {Name(i * 7919 % Elements)}");
        Fill("ZADD zset", static i => $" {i * 7919 % 1_000} {Name(i)}");
        RunOnBoth("SET text value");
        RunOnBoth("SADD few 3 1 2");
        RunOnBoth("SET weight-2 two");

        CheckCheap(
            "SORT list BY nosort LIMIT 7000 3", "SORT_RO zset BY nosort LIMIT 7000 3 DESC",
            "SORT list BY nosort LIMIT 7998 5 DESC", "SORT zset BY nosort LIMIT 9000 5",
            "SORT zset BY nosort LIMIT 0 2 STORE out", "LRANGE out 0 -1", "SORT text LIMIT 0 1",
            "SORT missing LIMIT 0 1", "SORT few LIMIT -1 2 GET weight-* GET #", "SORT few LIMIT 1 9 DESC");
        foreach (string key in (string[])["list", "set", "zset"])
        {
            foreach (string order in (string[])["ASC", "DESC", "ALPHA", "ALPHA DESC", "BY nosort", "BY nosort DESC"])
            {
                RunOnBoth($"SORT {key} {order} LIMIT 13 20");
                RunOnBoth($"SORT {key} {order} LIMIT 99999 10");
            }
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public void A_stored_geospatial_search_reads_only_its_area(int nodes)
    {
        Start(nodes);
        Fill("GEOADD places", static i => $" 10.{i:0000} 50 {Name(i)}");
        string center = Name(4_000);

        foreach (string search in (string[])
        [
            $"GEOSEARCHSTORE out places FROMMEMBER {center} BYRADIUS 50 m DESC COUNT 3 STOREDIST",
            $"GEOSEARCHSTORE out places FROMMEMBER {center} BYBOX 90 90 m COUNT 2 ANY",
            $"GEORADIUSBYMEMBER places {center} 30 m STORE out", "GEORADIUS places 10.2 50 30 m STOREDIST out",
            "GEOSEARCHSTORE out places FROMMEMBER absent BYRADIUS 50 m", "GEORADIUS places 20 50 30 m STORE out",
        ])
            CheckCheap(search, "ZRANGE out 0 -1 WITHSCORES");
    }

    [Fact]
    public void Lexicographic_ranges_are_found_without_a_full_scan()
    {
        Start(nodes: 1);
        Fill("ZADD z", static i => $" 3 {Name(i)}");
        string[] bounds = ["-", "+", "[", $"[{Name(7_000)}", $"({Name(7_000)}", $"[{Name(7_003)}", "(07002", "[z"];

        foreach ((string min, string max) in bounds.SelectMany(min => bounds.Select(max => (min, max))))
            CheckCheap($"ZLEXCOUNT z {min} {max}", $"ZREVRANGEBYLEX z {max} {min} LIMIT 1 2");
        CheckCheap($"ZREMRANGEBYLEX z ({Name(7_000)} [{Name(7_003)}", "ZRANGEBYLEX z [06999 (07006");

        RunOnBoth("ZADD z 4 00000");
        RunOnBoth("ZLEXCOUNT z [07000 (07010");
    }

    [Fact]
    public void Field_commands_read_only_their_fields()
    {
        Start(nodes: 1);
        Fill("HSET h", static i => $" f{i} {Name(i)}");

        CheckCheap(
            "HPERSIST h FIELDS 2 f1 absent", "HGETEX h FIELDS 2 f2 absent", "HGETEX h PERSIST FIELDS 1 f2",
            "HGETEX h PXAT 1 FIELDS 2 f3 f3", "HEXPIRE h 0 FIELDS 2 f4 absent", "HSETEX h FIELDS 2 f5 x new y",
            "HSETEX h FNX KEEPTTL FIELDS 1 f6 x", "HSETEX h PXAT 1 FIELDS 1 f7 x",
            "HMGET h f3 f4 f5 f6 f7 new", "HLEN h");
        CheckCheap("HEXPIRE h 100000 FIELDS 1 f1", "HSETEX h EX 100000 FIELDS 1 f8 x", "HPERSIST h FIELDS 2 f1 f9");
    }

    [Fact]
    public void Commands_that_would_collect_too_many_elements_are_refused()
    {
        Start(nodes: 1);
        Fill("RPUSH list", static _ => " same same same same same");
        Fill("GEOADD places", static i => $" 10.{i:0000} 50 place{i}");

        CheckCheap("GEOSEARCH places FROMLONLAT 10 50 BYRADIUS 500 km COUNT 3 ANY", "LREM list -2 same", "LLEN list");
        CheckRefused(
            "LPOS list same COUNT 0", "ZRANDMEMBER places 7000", "GEOSEARCH places FROMLONLAT 10 50 BYRADIUS 500 km");
        Ask("GEOSEARCH places FROMLONLAT 10 50 BYRADIUS 500 km COUNT 3").ShouldStartWith("*3 ");
        Ask("LPOS list same RANK 39000").ShouldBe(":38999");
        Ask("LREM list 0 same").ShouldBe(":39998");
    }

    [Theory]
    [InlineData("SRANDMEMBER set")]
    [InlineData("SPOP set")]
    public void A_random_member_is_the_same_after_a_page_fault(string command)
    {
        Start(nodes: 1);
        Fill("SADD set", static i => $" {Name(i)}");
        Fill("RPUSH filler", static i => $" {Name(i)}{new string('y', 200)}");
        _paged.Elapse(15_000);
        RunOnBoth("SCARD set");
        _paged[0].Disks[0].IsCached = static () => false;
        _paged.ShardOf(0).Paging.Cache.EvictDownTo(bytesMax: 0);
        long faults = _paged.ShardOf(0).Paging.Faults;
        Queue<(int Shard, ColdRead Read)> reads = _paged[0].HeldReads = [];

        _paged[0].Call(command.Split(' ')).ShouldBe("");
        while (!_paged[0].IsIdle && reads.TryDequeue(out (int Shard, ColdRead Read) held))
        {
            _paged.Elapse(20);
            _paged[0].Read(held.Shard, held.Read);
        }

        _paged[0].TakeOutput().ShouldStartWith("$");
        (_paged.ShardOf(0).Paging.Faults - faults).ShouldBeInRange(1, 8);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_long_series_is_counted_and_trimmed_in_steps(int nodes)
    {
        const int samples = 150_000;
        Start(nodes, commandBytes: 8 << 20);
        var random = new SeededRandom(1);
        Ask("TS.CREATE t").ShouldBe("+OK");
        foreach (int[] times in Enumerable.Range(1, samples).Chunk(2_000))
            Ask($"TS.MADD{string.Concat(times.Select(time => $" t {time} 0.{random.Below(1 << 30)}"))}");
        _paged.Elapse(2_000);
        _paged.RowOf(0, "t")!.Length.ShouldBeGreaterThan(512 << 10);

        long pages = PagesRead();
        Ask("TS.INFO t").ShouldContain($"totalSamples :{samples} ");
        (PagesRead() - pages).ShouldBeLessThan(PagesMax);
        Ask("TS.CREATE sums").ShouldBe("+OK");
        pages = PagesRead();
        Ask("TS.CREATERULE t sums AGGREGATION sum 10").ShouldBe("+OK");
        (PagesRead() - pages).ShouldBeLessThan(_paged.RowOf(0, "t")!.Length / (4 << 10));

        Ask("TS.ALTER t RETENTION 9").ShouldBe("+OK");
        Ask("TS.INFO t").ShouldMatch(@"totalSamples :10 .*chunkCount :\d{3} ");
        for (int time = samples + 1; time <= samples + 5; time++)
            Ask($"TS.ADD t {time} 1").ShouldBe($":{time}");
        Ask("TS.INFO t").ShouldMatch(@"chunkCount :\d ");
    }

    private static string Name(int number) => $"{number:00000}-{new string('x', 40)}";

    private void Start(int nodes, int commandBytes = CommandBytes)
    {
        var paging = new PagingOptions
        {
            UnpagedBytesMax = 64 << 10,
            Shape = new(LeafBytesMax: 2 << 10, ChildrenMax: 16),
            MemoryBytesMax = 4 * CommandBytes,
            CommandBytesMin = commandBytes,
        };
        _nodes = nodes;
        _paged = new LoopCluster(
            nodes, partitions: 8, shards: 1,
            options: new NodeOptions { ChunkedRowBytesMin = 32 << 10, ChunkBytes = 4 << 10, Paging = paging },
            storage: new() { SegmentBytes = 1 << 18, ResidentBytesMax = 1 << 20, LargeRows = new LargeCollections() });
    }

    private void Fill(string command, Func<int, string> element)
    {
        int[][] batches = [.. Enumerable.Range(0, Elements).Chunk(25)];
        foreach (int[] batch in batches)
            Ask(command + string.Concat(batch.Select(element))).ShouldStartWith(":");
        _model.Ask(0, (command + string.Concat(Enumerable.Range(0, Elements).Select(element))).Split(' '));
        _paged.Elapse(2_000);
        string key = command.Split(' ')[1];
        _paged.RowOf(_paged[0].ReplicasOf(key)[0], key)!.IsPaged.ShouldBeTrue();
    }

    private string Ask(string command) => _paged.Ask(0, command.Split(' '));

    private void RunOnBoth(string command) => Ask(command).ShouldBe(_model.Ask(0, command.Split(' ')), command);

    private void CheckCheap(params string[] commands)
    {
        foreach (string command in commands)
        {
            long pages = PagesRead();
            RunOnBoth(command);
            (PagesRead() - pages).ShouldBeLessThan(PagesMax, command);
        }
    }

    private void CheckRefused(params string[] commands)
    {
        foreach (string command in commands)
            Ask(command).ShouldStartWith(TooLarge, customMessage: command);
    }

    private long PagesRead() => Enumerable.Range(0, _nodes)
        .Select(node => _paged.ShardOf(node).Paging.Cache).Max(static cache => cache.Hits + cache.Misses);
}
