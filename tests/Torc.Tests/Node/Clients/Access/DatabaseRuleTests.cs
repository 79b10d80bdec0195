using System.Text;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Clients.Access;

/// <summary>
/// Tests the rules db=, alldbs and resetdbs on three nodes. Node 0's client is the administrator, and node 1's is the
/// restricted user.
/// </summary>
public sealed class DatabaseRuleTests
{
    private const string Denied = "-NOPERM No permissions to access database";
    private readonly IndexedCluster _cluster = new(3);

    [Theory]
    [InlineData("db=3,01,+1,99", "resetchannels db=1,3,99 -@all")]
    [InlineData("DB=1 db=2", "resetchannels db=2 -@all")]
    [InlineData("db=1 alldbs", "resetchannels -@all")]
    [InlineData("db=1 reset", "sanitize-payload resetchannels -@all")]
    [InlineData("resetdbs (db=2 +get)", "resetchannels resetdbs -@all (resetchannels db=2 -@all +get)")]
    public void A_rule_replaces_the_previous_one_and_is_listed_on_every_node(string rules, string listed)
    {
        Admin($"ACL SETUSER ada {rules}").ShouldBe("+OK");

        _cluster.Ask(2, "ACL LIST").ShouldContain($"user ada off {listed} $");
    }

    [Theory]
    [InlineData("db=", "Syntax error")]
    [InlineData("db=1,", "Syntax error")]
    [InlineData("db=1,,2", "Syntax error")]
    [InlineData("db=x", "Syntax error")]
    [InlineData("db=-1", "The provided database ID is out of range")]
    [InlineData("db=99999999999", "The provided database ID is out of range")]
    public void An_invalid_rule_is_refused(string rule, string why) =>
        Admin($"ACL SETUSER ada {rule}").ShouldBe($"-ERR Error in ACL SETUSER modifier '{rule}': {why}");

    [Theory]
    [InlineData("db=1")]
    [InlineData("(resetdbs)")]
    public void The_rules_require_cluster_level_10(string rule) =>
        new LoopCluster(1, levelMax: ClusterLevel.DatabaseRules - 1)[0].CallPipelined($"ACL SETUSER a {rule}")
            .ShouldStartWith("-ERR the rules db= and resetdbs require cluster level 10");

    [Theory]
    [InlineData("SELECT 2", Denied)]
    [InlineData("SELECT 99", "-ERR DB index is out of range")]
    [InlineData("MOVE k 2", Denied)]
    [InlineData("MOVE k 3", ":1")]
    [InlineData("COPY k j DB 3 DB 2", Denied)]
    [InlineData("COPY k DB REPLACE", ":1")]
    [InlineData("SWAPDB 1 2", Denied)]
    [InlineData("SWAPDB 1 3", "+OK")]
    [InlineData("FLUSHALL", Denied)]
    [InlineData("FLUSHDB", "+OK")]
    [InlineData("FUNCTION FLUSH", Denied)]
    [InlineData("FUNCTION LOAD REPLACE code", Denied)]
    [InlineData("SLOWLOG GET", Denied)]
    [InlineData("CLIENT TRACKING ON BCAST", Denied)]
    [InlineData("CLIENT TRACKING ON", "+OK")]
    [InlineData("TORC.CLUSTER POLICY 2", Denied)]
    [InlineData("TORC.RESTORE ROOTS 0 1 1 2", Denied)]
    [InlineData("TORC.REQUEST id MOVE k 2", Denied)]
    [InlineData("FT.SEARCH i *", Denied)]
    [InlineData("TORC.ROWS INDEXES", Denied)]
    public void A_command_needs_every_database_that_it_uses(string command, string reply)
    {
        LogIn("db=1,3");
        (Ada("GET k"), Ada("PING"), Ada("SELECT 1"), Ada("SET k v")).ShouldBe((Denied, "+PONG", "+OK", "+OK"));

        Ada(command).ShouldBe(reply);
    }

    [Fact]
    public void The_rules_name_database_numbers_also_after_a_swap()
    {
        (Admin("SET k zero"), Admin("SWAPDB 0 1"), Admin("SET k secret")).ShouldBe(("+OK", "+OK", "+OK"));
        LogIn("db=1");

        Pipeline("GET k", "SELECT 1", "GET k", "RPUSH l a", "BLPOP l 1", "MULTI", "GET k", "EXEC")
            .ShouldBe($"{Denied} +OK $4 zero :1 *2 $1 l $1 a +OK +QUEUED *1 $4 zero");
        for (int key = 0; key < 8; key++)
            Script("return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[1])", $"n{key}").ShouldBe(":3");
    }

    [Fact]
    public void A_queued_command_is_checked_in_the_database_that_the_transaction_has_selected()
    {
        LogIn("db=1 (~* db=2 +select +get)");

        Pipeline("MULTI", "SELECT 1", "SET k v", "SELECT 2", "GET k", "EXEC").ShouldEndWith("*4 +OK +OK +OK $-1");
        Pipeline("SELECT 1", "MULTI", "SELECT 2", "SET k v", "EXEC")
            .ShouldStartWith("+OK +OK +QUEUED -NOPERM User ada has no permissions to run the 'set' command -EXECABORT");
    }

    [Fact]
    public void Queued_and_blocked_commands_are_checked_again()
    {
        LogIn("db=1,2");
        Pipeline("MULTI", "SELECT 2", "SET k v").ShouldBe("+OK +QUEUED +QUEUED");
        Admin("ACL SETUSER ada db=1").ShouldBe("+OK");
        Ada("EXEC").Split("no permission to access the database").Length.ShouldBe(3);

        Ada("SELECT 1").ShouldBe("+OK");
        _cluster[1].Send("BLPOP", "l", "0").ShouldBe("");
        (Admin("ACL SETUSER ada db=2"), Admin("SELECT 1"), Admin("RPUSH l a")).ShouldBe(("+OK", "+OK", ":1"));
        _cluster.Await(1).ShouldBe(Denied);
        Admin("LLEN l").ShouldBe(":1");
    }

    [Fact]
    public void A_script_is_checked_in_the_database_that_it_has_selected()
    {
        LogIn("db=1 (~* db=2 +select +get)");
        Ada("SELECT 1").ShouldBe("+OK");

        for (int key = 0; key < 8; key++)
        {
            Script("redis.call('SELECT', 3)", $"k{key}").ShouldContain("No permissions to access database");
            Script("redis.call('SELECT', 2) redis.call('SET', KEYS[1], 1)", $"k{key}").ShouldContain("ACL failure");
        }
        Script("local may = redis.acl_check_cmd('SET', 'k', 1) redis.call('SELECT', 2) "
            + "return {may, redis.acl_check_cmd('SET', 'k', 1), redis.acl_check_cmd('GET', 'k')}", "k")
            .ShouldBe("*3 :1 $-1 :1");
    }

    [Fact]
    public void Denials_are_logged_counted_and_explained_as_in_Valkey()
    {
        LogIn("db=1,3");
        (Ada("GET k"), Ada("SELECT 2")).ShouldBe((Denied, Denied));

        string log = Ada("ACL LOG");
        log.ShouldContain("$8 database $7 context $8 toplevel $6 object $1 2 ");
        log.ShouldContain("$8 database $7 context $8 toplevel $6 object $3 get ");
        Ada("INFO stats").ShouldContain("acl_access_denied_db:2");
        Admin("ACL DRYRUN ada GET k").ShouldEndWith("User ada has no permissions to access database get");
        Admin("ACL DRYRUN ada MOVE k 2").ShouldEndWith("User ada has no permissions to access database 2");
        (Admin("SELECT 1"), Admin("ACL DRYRUN ada MOVE k 3")).ShouldBe(("+OK", "+OK"));
        Admin("ACL GETUSER ada").ShouldContain("$9 databases $6 db=1,3 $9 selectors");
        Admin("ACL GETUSER default").ShouldNotContain("databases");
    }

    [Fact]
    public void A_subscriber_gets_only_the_notifications_of_its_databases()
    {
        LogIn("db=1");
        Ada("PSUBSCRIBE *").ShouldContain("psubscribe");

        foreach (string channel in (string[])["__keyspace@0__:a", "__keyevent@10__:set", "__keyspace@1__:b", "news"])
            Admin($"PUBLISH {channel} x");
        _cluster.Loop.Elapse(100);

        _cluster[1].TakeOutput().ShouldBe(
            "*4 $8 pmessage $1 * $16 __keyspace@1__:b $1 x *4 $8 pmessage $1 * $4 news $1 x");
    }

    [Fact]
    public void The_list_of_channels_has_no_keys_of_other_databases()
    {
        LogIn("db=1");
        _cluster.Ask(2, "SUBSCRIBE __keyspace@0__:a __keyspace@1__:b");
        _cluster.Loop.Elapse(100);

        Ada("PUBSUB CHANNELS").ShouldBe("*1 $16 __keyspace@1__:b");
    }

    [Fact]
    public void A_monitor_sees_only_the_commands_of_its_databases()
    {
        LogIn("db=1");
        Ada("MONITOR").ShouldBe("+OK");

        _cluster[1].ReceiveFromOther("ECHO hidden\r\nSELECT 1\r\nECHO shown\r\n"u8);
        _cluster.Loop.Elapse(100);

        string lines = _cluster[1].TakeOutput();
        lines.ShouldContain("shown");
        lines.ShouldNotContain("hidden");
    }

    [Fact]
    public void A_client_that_tracks_prefixes_gets_no_key_names_after_it_loses_a_database()
    {
        LogIn("alldbs");
        Ada("HELLO 3");
        (Ada("CLIENT TRACKING ON BCAST"), Admin("SET before v")).ShouldBe(("+OK", "+OK"));
        _cluster.Loop.Elapse(500);
        _cluster[1].TakeOutput().ShouldContain("before");

        (Admin("ACL SETUSER ada db=1"), Admin("SET after v")).ShouldBe(("+OK", "+OK"));
        _cluster.Loop.Elapse(500);

        _cluster[1].TakeOutput().ShouldNotContain("after");
    }

    [Fact]
    public void The_feeds_of_other_databases_are_hidden()
    {
        Admin("TORC.FEED CREATE zero PREFIX a").ShouldBe("+OK");
        LogIn("db=1");
        Ada("TORC.FEED CREATE one PREFIX b").ShouldBe(Denied);
        (Ada("SELECT 1"), Ada("TORC.FEED CREATE one PREFIX b")).ShouldBe(("+OK", "+OK"));

        Ada("TORC.FEED LIST").ShouldBe("*1 $3 one");
        (Ada("TORC.FEED INFO zero"), Ada("TORC.FEED DROP zero")).ShouldBe((Denied, Denied));
        Ada("TORC.FEED DROP one").ShouldBe("+OK");
    }

    [Fact]
    public void The_commands_that_an_export_sends_before_it_selects_a_database_are_allowed()
    {
        LogIn("db=1");

        Pipeline("TORC.IMPORT GET", "FUNCTION LIST", "TORC.FEED LIST", "TORC.FEED INFO f").ShouldNotContain("NOPERM");
    }

    [Fact]
    public void Reports_show_a_key_name_only_if_one_selector_allows_its_database_and_the_key()
    {
        LogIn("db=1 (db=2 ~public:*)");
        Login login = _cluster[1].Session.Login;
        bool Sees(int database, string key) => login.MaySeeKey(database, Encoding.UTF8.GetBytes(key), false);

        (Sees(0, "k"), Sees(1, "k"), Sees(2, "k"), Sees(2, "public:k")).ShouldBe((false, true, false, true));
        login.MayRunCommand("torc.sql").ShouldBeFalse();
    }

    private void LogIn(string rules)
    {
        Admin($"ACL SETUSER ada on nopass ~* &* +@all {rules}").ShouldBe("+OK");
        Ada("AUTH ada any").ShouldBe("+OK");
    }

    private string Admin(string command) => _cluster.Ask(0, command);

    private string Ada(string command) => _cluster.Ask(1, command);

    private string Script(string source, string key) => _cluster.Call(1, "EVAL", source, "1", key);

    private string Pipeline(params string[] commands)
    {
        _cluster[1].SendPipelined(commands);
        return _cluster.Await(1);
    }
}
