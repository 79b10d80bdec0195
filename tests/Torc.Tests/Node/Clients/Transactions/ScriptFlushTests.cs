using Torc.Tests.Node.Replication.Transactions.Commits;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Tests FLUSHDB in scripts. A script's other writes are buffered, so it can be rerun after a conflict, but a flush
/// cannot be undone. A rerun must neither lose the values read before the flush nor hide that the flush happened.
/// </summary>
public sealed class ScriptFlushTests
{
    private const string FlushOther = "redis.call('select',3) redis.call('flushdb') redis.call('select',0)";

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_script_returns_what_it_read_before_its_flush(int nodes)
    {
        LoopNode client = new LoopCluster(nodes)[0];
        client.Call("MSET", "a", "1", "b", "2").ShouldBe("+OK");

        client.CallAndWait("EVAL", "local v = redis.call('mget','a','b') redis.call('flushdb') return v", "0")
            .ShouldBe("*2 $1 1 $1 2");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_script_keeps_its_branch_after_flushing_the_key_that_chose_it(int nodes)
    {
        const string script = """
            if not redis.call('get', KEYS[1]) then return 0 end
            redis.call('flushdb')
            redis.call('select', 1)
            return redis.call('incr', 'flushes')
            """;
        LoopNode client = new LoopCluster(nodes)[0];
        client.Call("SET", "flag", "1").ShouldBe("+OK");

        client.CallAndWait("EVAL", script, "1", "flag").ShouldBe(":1");
    }

    /// <summary>
    /// A client of another node increments the script's key, one message delivery later in each iteration.
    /// </summary>
    [Theory]
    [InlineData("redis.call('set','a',0)")]
    [InlineData("redis.call('set','a',0) redis.call('select',3) redis.call('set','rebuilt',1)")]
    public void A_flush_is_reported_and_loses_no_update_in_other_databases(string afterFlush)
    {
        string script = $"if redis.call('get','a') ~= '1' then return 0 end {FlushOther} {afterFlush} return 1";
        HashSet<string> outcomes = [];
        for (int frames = 0; frames < 24; frames++)
        {
            var cluster = new LoopCluster(3, shards: 1);
            cluster[0].CallPipelined("SET a 1", "SELECT 3", "SET canary 1", "SELECT 0").ShouldBe("+OK +OK +OK +OK");
            string reply = cluster[0].Send("EVAL", script, "1", "a");
            for (int frame = 0; frame < frames; frame++)
                cluster.RunOnce();
            string other = cluster[1].Send("INCRBY", "a", "10");
            cluster.Elapse(1_000);
            reply = (reply + cluster[0].TakeOutput()).Split(' ')[0];
            other += cluster[1].TakeOutput();
            outcomes.Add($"{reply} {other} {cluster[2].CallPipelined("GET a", "SELECT 3", "EXISTS canary")}");
        }

        string[] serial = [":1 :10 $2 10 +OK :0", ":0 :11 $2 11 +OK :1"];
        outcomes.ShouldBeSubsetOf([.. serial, "-TIMEOUT :11 $2 11 +OK :0"]);
        serial.ShouldBeSubsetOf(outcomes);
    }

    /// <summary>
    /// The transaction's first run finds that only one replica has the latest value of b. That run is abandoned while
    /// its script is suspended at FLUSHDB.
    /// </summary>
    [Fact]
    public void A_repeated_transaction_does_not_resume_the_script_of_an_abandoned_run()
    {
        foreach (StagedCluster stage in StagedCluster.RoleAssignments(3).Select(WithIncompleteWrite))
        {
            string script = $"redis.call('get','b') {FlushOther} return redis.call('incr','a')".Replace(" ", "\t");

            stage[1].CallPipelined("MULTI", "DBSIZE", $"EVAL {script} 2 a b", "EXEC").ShouldEndWith("*2 :3 :1");
        }
    }

    [Fact]
    public void A_script_saves_a_flushed_value_although_another_of_its_keys_had_to_be_rewritten()
    {
        const string script = """
            redis.call('select', 3)
            local value = redis.call('get', 'canary')
            redis.call('flushdb')
            redis.call('select', 0)
            redis.call('set', 'b', value or 'lost')
            """;
        foreach (StagedCluster stage in StagedCluster.RoleAssignments(3).Select(WithIncompleteWrite))
        {
            stage[1].CallAndWait("EVAL", script, "1", "b").ShouldBe("$-1");

            stage.Call(2, "GET b").ShouldBe("$4 kept");
        }
    }

    [Fact]
    public void A_flush_waits_until_the_write_that_it_depends_on_is_on_a_quorum()
    {
        int flushes = 0;
        foreach (StagedCluster stage in StagedCluster.RoleAssignments(3).Select(WithIncompleteWrite))
        {
            // The huge string exceeds the script's memory limit, so the script flushes but never commits.
            string script = $"if redis.call('get','b') == '1' then {FlushOther} string.rep('x', 2^30) end";
            stage[1].CallAndWait("EVAL", script, "1", "b");
            stage.Kill(0);

            if (stage[2].CallPipelined("SELECT 3", "EXISTS canary", "SELECT 0") != "+OK :0 +OK")
                continue;
            flushes++;
            stage.Call(2, "GET b").ShouldBe("$1 1");
        }
        flushes.ShouldBeGreaterThan(0);
    }

    /// <summary>
    /// Creates a cluster in which only node 0 has the write of b. Node 1's client uses a write level at which
    /// transactions lock their keys before they run.
    /// </summary>
    private static StagedCluster WithIncompleteWrite(int[] roles)
    {
        var stage = new StagedCluster(roles);
        stage[1].CallPipelined("SELECT 3", "SET canary kept", "SELECT 0", "TORC.CONSISTENCY WRITE EACH_QUORUM")
            .ShouldBe("+OK +OK +OK +OK");
        stage.Delay(static (from, _, kind) => from == 0 && kind == Kind.Write);
        stage.Call(0, "SET b 1").ShouldBeEmpty();
        stage.LoseDelayed();
        stage.Heal();
        return stage;
    }
}
