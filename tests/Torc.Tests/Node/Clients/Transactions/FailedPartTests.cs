using Torc.Tests.Node.Replication.Eviction;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Some commands, such as FLUSHDB and TS.MGET, split a transaction into parts that commit separately. These tests cover
/// failures after an earlier part has taken effect.
/// </summary>
public sealed class FailedPartTests
{
    private const string Query = "TS.MGET FILTER room=hall";
    private const string NotRun = "-ERR this command did not run";

    [Fact]
    public void Nothing_runs_after_a_refused_part()
    {
        LoopCluster cluster = Caches.Open("noeviction");
        string value = new('v', 20_000);
        IEnumerable<string> tooMuch = Enumerable.Range(0, 40).Select(key => $"SET big{key} {value}");
        cluster[0].CallPipelined(["MULTI", "SET a 1", Query, .. tooMuch, Query, "DEL a"]);

        string reply = Caches.Ask(cluster, 0, "EXEC");

        reply.ShouldStartWith("*44 +OK *0 -OOM");
        reply.Split(NotRun).Length.ShouldBe(3);
        cluster[0].Call("GET", "a").ShouldBe("$1 1");
    }

    [Fact]
    public void Nothing_runs_after_a_flush_that_lacks_replicas()
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster.Kill(1);
        cluster.Kill(2);
        cluster[0].CallPipelined("MULTI", "FLUSHDB", "PING");
        Caches.Ask(cluster, 0, "EXEC").ShouldMatch($@"^\*2 -(UNAVAILABLE|TIMEOUT) .* {NotRun}");
    }

    [Fact]
    public void An_invalid_flush_fails_alone()
    {
        var cluster = new LoopCluster(1, shards: 1);
        cluster[0].CallPipelined("MULTI", "FLUSHDB NOW", "INCR a");
        cluster[0].CallAndWait("EXEC").ShouldBe("*2 -ERR syntax error :1");
    }

    [Fact]
    public void A_script_that_fails_after_a_flush_does_not_claim_that_nothing_was_applied()
    {
        const string Script =
            "redis.call('FLUSHDB') for i = 1, 40 do redis.call('SET', 'big' .. i, string.rep('v', 20000)) end";
        LoopCluster cluster = Caches.Open("noeviction");
        cluster[0].Call("SET", "a", "1").ShouldBe("+OK");

        Caches.Ask(cluster, 0, "EVAL", Script, "0").ShouldMatch("^-TIMEOUT a script has flushed .*OOM");

        cluster[0].Call("EXISTS", "a").ShouldBe(":0");
    }
}
