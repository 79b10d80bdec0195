using Torc.Base;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Cluster.Control;
using Torc.Platform.Metrics;
using Torc.Protocols.Resp;
using Torc.Services.Migration;
using Torc.Services.Monitoring;
using Torc.Sql;
using Torc.Tests.Commands;
using Torc.Tests.Commands.Memcached;

namespace Torc.Tests.Node.Clients.Access;

public sealed class RateLimitTests
{
    private const string Throttled = "-THROTTLED";
    private readonly ScriptedHost _host = new(password: null);
    private readonly LoopCluster _cluster;

    public RateLimitTests() => _cluster = new LoopCluster(3, nodeHost: _host);

    private LoopNode Client => _cluster[0];

    [Fact]
    public void A_limit_is_shared_by_the_connections_to_one_node_and_refills_up_to_one_second()
    {
        LogIn("commands-per-second=10");
        Admitted(15).ShouldBe(10);
        Client.Reconnect();
        Client.CallPipelined("AUTH ada x", "INCR n").ShouldBe("+OK -THROTTLED user 'ada' has exceeded its limit of 10 "
            + "commands per second on this node; try again in 1 ms");
        _cluster[1].CallPipelined("AUTH ada x", "GET n").ShouldBe("+OK $2 10");

        _cluster.Elapse(400);
        Admitted(15).ShouldBe(4);
        _cluster.Elapse(3_000);
        Admitted(15).ShouldBe(10);

        Client.Call("INFO", "limits").ShouldMatch(
            @"torc_user_ada:commands_limit=10,bytes_limit=0,commands=24,bytes=\d+,throttled_by_commands=22,");
        var metrics = new PrometheusWriter();
        LimitMetrics.Write(metrics, Client.Node);
        metrics.ToString().ShouldContain("""torc_user_throttled_total{user="ada",limit="commands"} 22""");
    }

    [Fact]
    public void Arguments_and_replies_count_as_bytes_and_may_exceed_the_limit_once()
    {
        string value = new('v', 2_500);
        LogIn("bytes-per-second=1k");

        Client.Call("SET", "k", value).ShouldBe("+OK");
        Client.Call("GET", "k").ShouldContain("limit of 1000 bytes per second on this node; try again in 15");
        _cluster.Elapse(1_600);
        Client.Call("GET", "k").ShouldEndWith(value);
        _cluster.Elapse(2_000);
        Client.Call("GET", "k").ShouldStartWith(Throttled);
    }

    [Fact]
    public void A_transaction_runs_whole_or_not_at_all_even_if_it_is_larger_than_the_limit()
    {
        string[] transaction = ["MULTI", .. Enumerable.Repeat("INCR n", 18), "EXEC"];
        LogIn("commands-per-second=10");

        Client.CallPipelined(transaction).ShouldEndWith(":17 :18");
        string refusal = Client.CallPipelined(transaction).Split("+QUEUED -")[1];

        refusal.ShouldMatch("^EXECABORT Transaction discarded because of: THROTTLED .* 1001 ms$");
        SqlState.OfStoreError(refusal).ShouldBe(SqlState.Throttled);
        _cluster.Elapse(1_100);
        Client.Call("GET", "n").ShouldBe("$2 18");
    }

    [Fact]
    public void A_script_is_never_interrupted()
    {
        const string Script = "for i = 1, 9 do redis.call('INCR', KEYS[1]) end return redis.call('GET', KEYS[1])";
        LogIn("commands-per-second=1");

        Client.Call("EVAL", Script, "1", "n").ShouldBe("$1 9");
        Client.Call("EVAL", Script, "1", "n").ShouldStartWith(Throttled);
    }

    [Fact]
    public void The_internal_connection_of_a_data_transfer_is_charged_but_never_throttled()
    {
        Exhaust();
        Client.Session.Login.TryServeCommandOf(Client.Session.Login.Identity).ShouldBeTrue();

        Admitted(20).ShouldBe(20);
        Client.CallPipelined("MULTI", "DEL n", "EXEC").ShouldEndWith("*1 :1");

        _cluster.Elapse(2_000);
        Client.Reconnect();
        Client.CallPipelined("AUTH ada x", "GET n").ShouldContain(Throttled);
    }

    [Fact]
    public void A_throttled_check_for_an_unfinished_import_fails()
    {
        using var channel = new ThrottledChannel();

        Should.Throw<MigrationException>(() => UnfinishedImport.RequireNone(channel)).Message.ShouldContain("THROTTLED");
    }

    [Theory]
    [InlineData(ClusterLevel.RateLimits, true)]
    [InlineData(ClusterLevel.RateLimits - 1, false)]
    public void A_restore_includes_rate_limit_rules_only_if_the_target_supports_them(int level, bool hasRules)
    {
        SetUser("commands-per-second=5");
        using var saved = new SavedCluster(Client.Node.View.Map!, []);
        var definitions = new SavedDefinitions(saved);

        definitions.UsersFor(level).Single(static user => user.Name == "default").Commands[0]
            .Any(static word => RateLimits.IsRule(AclStrings.Of(word))).ShouldBe(hasRules);
        definitions.LimitedUsers.ShouldBe(["ada"]);
    }

    [Fact]
    public void A_refused_watch_aborts_the_next_transaction()
    {
        Exhaust();
        Client.Call("WATCH", "n").ShouldStartWith(Throttled);
        _cluster.Elapse(1_000);

        Client.CallPipelined("MULTI", "INCR n", "EXEC").ShouldNotContain("THROTTLED");
        _cluster[1].Call("GET", "n").ShouldBe("$1 1");
    }

    [Fact]
    public void Only_commands_that_use_data_are_refused()
    {
        string[] refused = ["MGET a b", "DBSIZE", "SCAN 0", "PUBLISH c m", "BLPOP l 0", "FLUSHALL", "EVAL return 0"];
        Exhaust();

        foreach (string command in refused)
            Client.CallPipelined(command).ShouldStartWith(Throttled, customMessage: command);
        Client.CallPipelined(
                "SELECT 1", "PING", "MULTI", "DISCARD", "UNWATCH", "TORC.CONSISTENCY READ ONE", "CLIENT TRACKING OFF",
                "SUBSCRIBE c", "UNSUBSCRIBE", "RESET", "AUTH ada x", "AUTH default x", "GET n")
            .ShouldMatch(@"^[^-]*\$1 1$");
    }

    [Fact]
    public void A_throttled_administrator_can_raise_its_limit_with_immediate_effect()
    {
        LogIn("bytes-per-second=10");
        Client.Call("SET", "k", new string('v', 1_000)).ShouldBe("+OK");
        Client.Call("GET", "k").ShouldEndWith("60001 ms");

        SetUser("bytes-per-second=1mb");

        Admitted(5).ShouldBe(5);
    }

    [Theory]
    [InlineData("GET n")]
    [InlineData("PING")]
    [InlineData("NOSUCHCOMMAND")]
    public void A_flood_over_the_limit_is_slowed_by_not_reading_the_socket(string command)
    {
        Exhaust();
        long before = Client.Session.CommandsAccepted;

        Client.CallPipelined([.. Enumerable.Repeat(command, 3 * Throttle.ExcessPerSecond)]);
        (Client.Session.CommandsAccepted - before).ShouldBe(Throttle.ExcessPerSecond);
        _cluster.Elapse(500);
        Client.CallPipelined();
        (Client.Session.CommandsAccepted - before).ShouldBe((3 * Throttle.ExcessPerSecond / 2) + 1);
    }

    [Fact]
    public void Memcached_clients_have_the_same_limit()
    {
        LogIn("commands-per-second=1");

        new LoopMemcachedClient(_cluster, 0).Call("get a\r\nget b").ShouldStartWith("END|SERVER_ERROR THROTTLED");
    }

    [Fact]
    public void Limits_are_listed_on_every_node_until_they_are_removed()
    {
        SetUser("Commands-Per-Second=5 (+get ~a) bytes-per-second=2kb");
        _cluster[1].Call("ACL", "LIST").ShouldContain("-@all commands-per-second=5 bytes-per-second=2048 (");
        _cluster[2].Call("ACL", "GETUSER", "ada")
            .ShouldMatch(@"^\*16 .* commands-per-second :5 \$16 bytes-per-second :2048$");

        SetUser("commands-per-second=0");
        _cluster[1].Call("ACL", "LIST").ShouldContain("-@all bytes-per-second=2048 (");
        SetUser("reset");
        _cluster[2].Call("ACL", "GETUSER", "ada").ShouldStartWith("*12 ");
    }

    [Theory]
    [InlineData("commands-per-second=-1")]
    [InlineData("commands-per-second=")]
    [InlineData("bytes-per-second=99999999999gb")]
    [InlineData("(commands-per-second=1)")]
    public void An_invalid_limit_is_refused(string rule) =>
        Client.Call("ACL", "SETUSER", "ada", rule).ShouldStartWith($"-ERR Error in ACL SETUSER modifier '{rule}'");

    [Fact]
    public void Rate_limits_require_cluster_level_9() =>
        new LoopCluster(1, levelMax: ClusterLevel.RateLimits - 1)[0].CallPipelined("ACL SETUSER a bytes-per-second=1")
            .ShouldStartWith("-ERR rate limits require cluster level 9");

    [Fact]
    public void A_token_bucket_counts_every_charge_from_concurrent_threads()
    {
        var bucket = new TokenBucket(debtSecondsMax: 60);
        var now = new Instant(0, 0);

        Parallel.For(0, 200_000, _ => bucket.Take(1, perSecond: 100_000, now));

        bucket.WaitMicros(now).ShouldBe(1_000_001);
    }

    private int Admitted(int commands) =>
        Client.CallPipelined([.. Enumerable.Repeat("INCR n", commands)]).Count(static letter => letter == ':');

    private void Exhaust()
    {
        LogIn("commands-per-second=1");
        Admitted(1).ShouldBe(1);
    }

    private void LogIn(string limit)
    {
        SetUser($"on nopass ~* &* +@all {limit}");
        Client.Call("AUTH", "ada", "x").ShouldBe("+OK");
    }

    private void SetUser(string rules)
    {
        Client.CallPipelined($"ACL SETUSER ada {rules}").ShouldBeEmpty();
        var request = new ClusterRequest(_host.RequestedChanges.Count, _host.RequestedChanges[^1]);
        Client.ControlTurn((control, outbox) => control.Submit(request, _cluster.Now, outbox));
        _cluster.Elapse(2_000);
        Client.TakeOutput().ShouldBe("+OK");
    }

    private sealed class ThrottledChannel : ICommandChannel
    {
        public RespValue[] Call(CommandBatch batch)
        {
            ReadOnlySpan<byte> error = "-THROTTLED try again\r\n"u8;
            new RespReplyReader().Read(ref error, out RespValue? reply, out _);
            return [.. Enumerable.Repeat(reply!, batch.Count)];
        }

        public void Dispose()
        {
        }
    }
}
