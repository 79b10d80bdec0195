namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Tests commands that a script or transaction cannot answer from its own keys: those about the whole database (DBSIZE,
/// KEYS, SCAN) and those about subscribers.
/// </summary>
public sealed class KeylessScriptCommandTests
{
    private const string Changes = "redis.call('SET', 'new', 1) redis.call('DEL', 'old') redis.call('SADD', 'set', 1) redis.call('DEL', 'set') ";

    private readonly LoopCluster _cluster = new(3);

    public KeylessScriptCommandTests() => _cluster[0].CallPipelined("SET old 1", "SET kept 1", "RPUSH list 1").ShouldBe("+OK +OK :1");

    [Theory]
    [InlineData("return redis.call('DBSIZE')", ":3")]
    [InlineData("return redis.call('KEYS', 'n*')", "*1 $3 new")]
    [InlineData("return redis.call('KEYS', 'old')", "*0")]
    [InlineData("return #redis.call('KEYS', '*')", ":3")]
    [InlineData("return redis.call('SCAN', 0, 'MATCH', '?e?', 'COUNT', 100)", "*2 $1 0 *1 $3 new")]
    [InlineData("return redis.call('SCAN', 0, 'TYPE', 'list', 'COUNT', 100)", "*2 $1 0 *1 $4 list")]
    [InlineData("redis.call('SET', 'list', 1) return redis.call('SCAN', 0, 'TYPE', 'list', 'COUNT', 100)", "*2 $1 0 *0")]
    [InlineData("redis.call('SELECT', 1) return redis.call('DBSIZE')", ":0")]
    public void Database_wide_commands_in_a_script_see_its_uncommitted_writes(string query, string reply) => _cluster[1].Call("EVAL", Changes + query, "0").ShouldBe(reply);

    [Fact]
    public void An_incremental_scan_returns_each_key_once()
    {
        for (int key = 0; key < 50; key++)
            _cluster[0].Call("SET", $"k{key}", "v").ShouldBe("+OK");
        const string Scan = """
            local seen, cursor, count = {}, '0', 0
            repeat
                local page = redis.call('SCAN', cursor, 'COUNT', 5)
                cursor = page[1]
                for _, key in ipairs(page[2]) do
                    assert(not seen[key], key)
                    seen[key] = true
                    count = count + 1
                end
            until cursor == '0'
            assert(seen.new and not seen.old)
            return count
            """;
        _cluster[2].Call("EVAL", Changes + Scan, "0").ShouldBe(":53");
    }

    [Fact]
    public void Pubsub_introspection_works_in_scripts_and_transactions()
    {
        _cluster[2].Call("SUBSCRIBE", "news").ShouldContain(":1");
        _cluster.Run();
        _cluster[1].Call("EVAL", "return redis.call('PUBSUB', 'CHANNELS')", "0").ShouldBe("*1 $4 news");
        _cluster[1].Call("EVAL", "redis.call('SET', 'k', 1) return redis.call('PUBSUB', 'NUMSUB', 'news', 'other')", "0").ShouldBe("*4 $4 news :1 $5 other :0");
        _cluster[1].CallPipelined("MULTI", "PUBSUB CHANNELS", "SET k 2", "EXEC").ShouldBe("+OK +QUEUED +QUEUED *2 *1 $4 news +OK");
        _cluster[1].Call("GET", "k").ShouldBe("$1 2");
    }

    /// <summary>
    /// As in Redis, the error takes the place of the command's reply, and the other commands still run.
    /// </summary>
    [Fact]
    public void Ssubscribe_is_refused_in_a_transaction()
    {
        _cluster[0].CallPipelined("MULTI", "SSUBSCRIBE news", "SET k 1", "EXEC")
            .ShouldBe("+OK +QUEUED +QUEUED *2 -ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client +OK");
        _cluster[1].Call("PUBSUB", "SHARDNUMSUB", "news").ShouldBe("*2 $4 news :0");
    }
}
