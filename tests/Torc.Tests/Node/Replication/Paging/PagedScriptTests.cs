using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests scripts on a paged (on-disk) hash that is too large to copy into the script's transaction. Instead, a trial
/// run of the script collects its commands, the shard that stores the hash executes them, and the script runs again
/// with their replies. Each command that depends on an earlier reply costs another such round trip.
/// </summary>
public sealed class PagedScriptTests
{
    /// <summary>A script may use one round trip per 64 KB of the value, so this 4 MB hash allows about 60.</summary>
    private const int Fields = 4_000, FieldBytes = 1_000;

    /// <summary>
    /// Starts every script. DBSIZE disables the fast path, in which a script runs directly on its key's shard without
    /// trial runs.
    /// </summary>
    private const string Prelude = "redis.call('DBSIZE') ";

    private readonly LoopCluster _cluster = new(
        nodes: 1, partitions: 1, shards: 1,
        options: new NodeOptions
        {
            ChunkedRowBytesMin = 64 << 10,
            Paging = new PagingOptions { UnpagedBytesMax = 64 << 10, MemoryBytesMax = 8 << 20, CommandBytesMin = 1 },
        },
        storage: new StorageOptions { SegmentBytes = 4 << 20, LargeRows = new LargeCollections() });

    public PagedScriptTests()
    {
        string value = new('v', FieldBytes);
        foreach (int[] batch in Enumerable.Range(1, Fields).Chunk(50))
            _cluster.Ask(0, ["HSET", "h", .. batch.SelectMany(i => new[] { $"f{i}", value })]).ShouldBe(":50");
        _cluster.Elapse(15_000);
        _cluster.RowOf(0, "h")!.IsPaged.ShouldBeTrue();
    }

    [Fact]
    public void A_script_with_too_many_dependent_commands_fails_with_the_limits_and_changes_nothing()
    {
        Run("redis.call('HSET', KEYS[1], 'new', 1) " + Sum(100))
            .ShouldMatch(@"^-ERR the script has more than \d+ commands that each depend .* 5000 commands");

        _cluster.Ask(0, "HEXISTS", "h", "new").ShouldBe(":0");
    }

    [Fact]
    public void Round_trips_do_not_repeat_the_reads_before_the_first_write()
    {
        long pagesForTenReads = PagesReadBy(10);

        PagesReadBy(40).ShouldBeLessThan(6 * pagesForTenReads);
    }

    [Fact]
    public void Reads_after_a_write_see_it_in_every_round_trip()
    {
        const string Script = """
            local n = #redis.call('HGET', KEYS[1], 'f1') + #redis.call('HGET', KEYS[1], 'f2')
            for i = 1, 3 do
              redis.call('HSET', KEYS[1], 'f1', n)
              n = redis.call('HGET', KEYS[1], 'f1') + #redis.call('HGET', KEYS[1], 'f3')
            end
            return n
            """;

        Run(Script).ShouldBe(":5000");

        _cluster.Ask(0, "HGET", "h", "f1").ShouldBe("$4 4000");
    }

    [Fact]
    public void A_write_that_only_a_trial_run_makes_is_dropped()
    {
        Run("if not redis.call('HGET', KEYS[1], 'f1') then redis.call('HSET', KEYS[1], 'new', 1) end return 7")
            .ShouldBe(":7");

        _cluster.Ask(0, "HEXISTS", "h", "new").ShouldBe(":0");
    }

    private static string Sum(int reads) =>
        $"local n = 0 for i = 1, {reads} do n = n + #redis.call('HGET', KEYS[1], 'f' .. i) end return n";

    private long PagesReadBy(int reads)
    {
        long before = PagesRead();
        Run(Sum(reads)).ShouldBe($":{reads * FieldBytes}");
        return PagesRead() - before;
    }

    private long PagesRead() => _cluster.ShardOf(0).Paging.Cache.Hits + _cluster.ShardOf(0).Paging.Cache.Misses;

    private string Run(string script) => _cluster.Ask(0, "EVAL", Prelude + script, "1", "h");
}
