using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Cluster.Control;
using Torc.Tests.Commands;

namespace Torc.Tests.Node.Clients.Access;

/// <summary>Tests ACL users on a cluster of three nodes, each with its own client.</summary>
public sealed class UserTests
{
    private const string NoKey = "-NOPERM No permissions to access a key";
    private const string WrongPassword = "-WRONGPASS invalid username-password pair or user is disabled.";
    private readonly ScriptedHost _host = new(password: null);
    private readonly LoopCluster _cluster;
    private int _submittedCount;

    public UserTests() => _cluster = new LoopCluster(3, nodeHost: _host);

    [Fact]
    public void A_new_user_is_known_on_every_node_after_the_reply_and_after_a_restart()
    {
        Change(0, "ACL SETUSER ada on >one >two ~ada:* +@string").ShouldBe("+OK");
        _cluster.Kill(2);
        _cluster.StartAt(2, _cluster.AddressOf(2));

        _cluster[1].CallPipelined("AUTH ada three", "AUTH ada two", "SET ada:1 v", "GET bob:1", "DEL ada:1")
            .ShouldBe($"{WrongPassword} +OK +OK {NoKey} -NOPERM User ada has no permissions to run the 'del' command");
        _cluster[2].CallPipelined("AUTH ada one", "GET bob:1").ShouldBe($"+OK {NoKey}", "even before it reaches a peer");
    }

    [Theory]
    [InlineData("torc.cluster|replicas", "torc.cluster|copies", " 2")]
    [InlineData("torc.cluster|database", "torc.cluster|keyspace", " 0 READ ONE")]
    [InlineData("torc.repair|hashes", "torc.repair|roots", "")]
    [InlineData("torc.backup|archive-ranges", "torc.backup|moments", "")]
    [InlineData("torc.autoscale|latency-target", "torc.autoscale|goal", " 20")]
    [InlineData("torc.autoscale|cpu-target", "torc.autoscale|processor", " 60")]
    public void A_rule_covers_both_names_of_a_subcommand_and_is_stored_under_the_old_name(
        string name, string oldName, string arguments)
    {
        Change(0, $"ACL SETUSER ada on >one +@all +{oldName} -{name}").ShouldBe("+OK");
        Change(0, $"ACL SETUSER bob -{name} +{oldName}").ShouldBe("+OK");

        string users = _cluster[1].Call("ACL", "LIST");
        users.ShouldContain($"+@all -{oldName}");
        users.ShouldContain($"-@all +{oldName}");
        foreach (string called in (string[])[name, oldName])
        {
            string command = called.Replace('|', ' ') + arguments;
            _cluster[2].CallPipelined("AUTH ada one", command).ShouldStartWith("+OK -NOPERM");
            _cluster[1].CallPipelined($"ACL DRYRUN bob {command}").ShouldBe("+OK");
            _cluster[1].Call("COMMAND", "DOCS", called).ShouldContain(called);
        }
    }

    [Fact]
    public void Rules_of_newer_servers_are_kept()
    {
        Change(0, "ACL SETUSER ada alldbs +vadd +@bloom -@cuckoo +trimslots").ShouldBe("+OK");

        _cluster[1].Call("ACL", "LIST").ShouldContain("-@all +vadd +@bloom -@cuckoo +trimslots");
        _cluster[1].CallPipelined("ACL SETUSER ada -vad").ShouldContain("Unknown command");
    }

    [Fact]
    public void A_speculative_script_run_on_keys_that_are_not_fetched_yet_logs_no_denial()
    {
        const string Script = "return redis.call('GET', redis.call('GET', ARGV[1]) or 'forbidden')";
        Change(0, "ACL SETUSER ada on >one ~app:* +@all").ShouldBe("+OK");
        _cluster[0].CallPipelined("AUTH ada one", "SET app:target v").ShouldBe("+OK +OK");
        for (int key = 0; key < 20; key++)
        {
            _cluster[0].Call("SET", $"app:pointer{key}", "app:target").ShouldBe("+OK");
            _cluster[0].CallAndWait("EVAL", Script, "1", "app:target", $"app:pointer{key}").ShouldBe("$1 v");
        }

        _cluster[0].Call("ACL", "LOG").ShouldBe("*0");
    }

    [Fact]
    public void A_node_that_was_down_learns_of_a_user_change()
    {
        _cluster.Kill(2);
        Change(0, "ACL SETUSER ada on >one").ShouldBe("+OK");
        _cluster.RestartLinks(2);
        _cluster.Elapse(500);
        _cluster[2].Call("AUTH", "ada", "one").ShouldBe("+OK");
    }

    [Fact]
    public void Concurrent_user_changes_through_all_nodes_are_all_applied()
    {
        for (int node = 0; node < 3; node++)
            Submit(node, $"ACL SETUSER ada on ~{node}:*");
        _cluster.Elapse(3_000);

        Enumerable.Range(0, 3).Select(node => _cluster[node].TakeOutput()).ShouldAllBe(static reply => reply == "+OK");
        _cluster[0].Call("ACL", "LIST").Split(' ')
            .Where(static word => word.EndsWith(":*", StringComparison.Ordinal))
            .ShouldBe(["~0:*", "~1:*", "~2:*"], ignoreOrder: true);
    }

    [Fact]
    public void Without_a_voter_majority_users_can_log_in_but_cannot_be_changed()
    {
        Change(0, "ACL SETUSER ada on >one").ShouldBe("+OK");
        _cluster.Kill(1);
        _cluster.Kill(2);
        Change(0, "ACL SETUSER ada off").ShouldStartWith("-TIMEOUT the users may");
        _cluster[0].Call("AUTH", "ada", "one").ShouldBe("+OK");
    }

    [Fact]
    public void A_client_that_logged_in_before_a_wiped_node_learned_the_users_is_disconnected()
    {
        Change(0, "ACL SETUSER default >closed").ShouldBe("+OK");
        _cluster.Kill(2);
        _cluster.RestartEmpty(2, losesIdentity: true);
        _cluster[2].Send("AUTH", "default", "anything").ShouldBe("+OK");
        _cluster.Elapse(3_000);

        _cluster[2].Call("GET", "k").ShouldBeEmpty();
        _cluster[2].IsClosing.ShouldBeTrue();
        _cluster[2].Reconnect();
        _cluster[2].CallPipelined("GET k", "AUTH closed").ShouldBe("-NOAUTH Authentication required. +OK");
    }

    [Fact]
    public void Deleting_a_user_closes_its_connections_also_after_it_was_recreated()
    {
        LogIn(1, "~* +@all");
        Change(0, "ACL DELUSER ada nobody").ShouldBe(":1");
        _cluster[1].IsClosing.ShouldBeTrue();

        LogIn(2, "~* +@all");
        Change(2, "ACL DELUSER ada").ShouldBe(":1", "a user who deletes itself still gets the reply");
        _cluster[2].IsClosing.ShouldBeTrue();
    }

    [Fact]
    public void A_subscriber_that_loses_channel_access_is_disconnected()
    {
        LogIn(1, "&news &sport +@pubsub");
        _cluster[1].Call("SUBSCRIBE", "news").ShouldEndWith(":1");
        Change(0, "ACL SETUSER ada resetchannels &news").ShouldBe("+OK");
        _host.Killed.ShouldBeEmpty();

        Change(0, "ACL SETUSER ada resetchannels &sport").ShouldBe("+OK");
        _cluster[1].TakeOutput();
        _cluster[0].Call("PUBLISH", "news", "secret").ShouldBe(":0");
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldBeEmpty();
        _host.Killed.ShouldBe([1]);
    }

    [Fact]
    public void A_blocked_client_that_loses_key_access_pops_nothing()
    {
        LogIn(1, "~jobs +@list");
        _cluster[1].Call("BLPOP", "jobs", "0").ShouldBeEmpty();
        Change(0, "ACL SETUSER ada resetkeys").ShouldBe("+OK");
        _cluster[0].Call("RPUSH", "jobs", "one").ShouldBe(":1");
        _cluster.Elapse(100);

        _cluster[1].TakeOutput().ShouldBe(NoKey);
        _cluster[0].Call("LPOP", "jobs").ShouldBe("$3 one");
    }

    [Fact]
    public void A_transaction_is_authorized_both_when_it_is_queued_and_when_it_runs()
    {
        LogIn(1, "~a ~b +@all");
        _cluster[1].CallPipelined("MULTI", "SET c 1", "EXEC").ShouldBe($"+OK {NoKey} -EXECABORT Transaction discarded because of previous errors.");
        _cluster[1].CallPipelined("MULTI", "SET a 1", "SET b 1").ShouldBe("+OK +QUEUED +QUEUED");
        Change(0, "ACL SETUSER ada resetkeys ~a").ShouldBe("+OK");

        _cluster[1].Call("EXEC").ShouldStartWith("*2 +OK -NOPERM ACLs rules changed");
        _cluster[0].Call("EXISTS", "b").ShouldBe(":0");
    }

    [Theory]
    [InlineData("return redis.call('set', 'mine', 1)", "+OK")]
    [InlineData("return redis.call('get', 'other')", "-ERR ACL failure in script: No permissions to access a key")]
    [InlineData("return redis.call('del', 'mine')", "-ERR ACL failure in script: User ada has no permissions to run")]
    [InlineData("return redis.call('publish', 'news', 1)", "-ERR ACL failure in script: No permissions to access a channel")]
    [InlineData("return {redis.acl_check_cmd('get', 'mine'), redis.acl_check_cmd('get', 'other')}", "*2 :1 $-1")]
    public void A_script_has_the_rights_of_its_user(string script, string reply)
    {
        LogIn(1, "~mine +@all -del");
        _cluster[1].Call("EVAL", script, "0").ShouldStartWith(reply);
    }

    [Theory]
    [InlineData("XREADGROUP COUNT 1 GROUP g STREAMS STREAMS other >", NoKey)]
    [InlineData("GEORADIUS COUNT 0 0 1 km STORE STOREDIST COUNT 1", NoKey)]
    [InlineData("SORT COUNT STORE other", NoKey)]
    [InlineData("SORT COUNT BY other*", "-ERR BY option of SORT denied due to insufficient ACL permissions.")]
    [InlineData("SORT_RO COUNT GET other*", "-ERR GET option of SORT denied due to insufficient ACL permissions.")]
    [InlineData("SET inbox v", "+OK")]
    [InlineData("SET inbox v GET", NoKey)]
    [InlineData("SET inbox v IFEQ guess", NoKey)]
    [InlineData("DELEX inbox IFNE guess", NoKey)]
    [InlineData("DELEX inbox", ":0")]
    [InlineData("BITFIELD report GET u8 0", "*1 :0")]
    [InlineData("BITFIELD report GET u8 0 SET u8 0 1", NoKey)]
    public void Command_options_cannot_bypass_key_permissions(string command, string reply)
    {
        LogIn(1, "~STREAMS ~COUNT %W~inbox %R~report +@all");
        _cluster[1].CallPipelined(command).ShouldBe(reply);
    }

    [Fact]
    public void A_request_ID_never_returns_the_stored_reply_of_another_user()
    {
        LogIn(1, "%W~jobs +@all");
        _cluster[0].CallPipelined("RPUSH jobs secret other", "TORC.REQUEST 1 LPOP jobs").ShouldBe(":2 $6 secret");
        _cluster[1].CallPipelined("TORC.REQUEST 1 RPUSH jobs mine", "TORC.REQUEST 1 RPUSH jobs mine").ShouldBe(":2 :2");
    }

    [Fact]
    public void Requirepass_applies_until_ACL_rules_set_passwords_for_the_default_user()
    {
        _cluster[0].Call("CONFIG", "SET", "requirepass", "old").ShouldBe("+OK");
        Change(0, "ACL SETUSER default -flushall").ShouldBe("+OK");
        _cluster[0].CallPipelined("CONFIG SET requirepass first", "AUTH old", "AUTH first").ShouldBe($"+OK {WrongPassword} +OK");

        Change(0, "ACL SETUSER default >second").ShouldBe("+OK");
        _cluster[0].CallPipelined("AUTH first", "AUTH second").ShouldBe("+OK +OK");
        Change(0, "ACL SETUSER default <first").ShouldBe("+OK");
        _cluster[0].Call("AUTH", "first").ShouldBe(WrongPassword);
        _cluster[0].Call("CONFIG", "SET", "requirepass", "third").ShouldEndWith("change them with ACL SETUSER default");
    }

    [Fact]
    public void An_ACL_file_applies_until_the_cluster_has_users_and_is_loaded_atomically()
    {
        var file = new MemoryUserFile("\uFEFF# ours\r\nuser ada on >one ~* +@all -replicaof (%R~shared:* +get)\r\n");
        _cluster[0].Node.Access.UseFile(file).ShouldBeNull();
        _cluster[0].Call("AUTH", "ada", "one").ShouldBe("+OK");
        _cluster[1].Call("AUTH", "ada", "one").ShouldBe(WrongPassword);

        file.Text += "user bob on hunter2\nuser eve +nothing\n";
        _cluster[0].Call("ACL", "LOAD").ShouldStartWith(
            "-ERR users.acl:3: Error in rule 2: Syntax error. "
            + "users.acl:4: Error in applying operation '+nothing': Unknown command");
        _cluster[0].Call("ACL", "SAVE").ShouldBe("+OK");
        file.Text += "user bob on nopass\n";
        Change(0, "ACL LOAD").ShouldBe("+OK");

        _cluster[0].IsClosing.ShouldBeFalse();
        _cluster[1].CallPipelined("ACL USERS", "AUTH ada one").ShouldBe("*3 $3 ada $3 bob $7 default +OK");
        _cluster[2].Call("ACL", "LIST").ShouldContain(" ~* resetchannels +@all -replicaof (%R~shared:* resetchannels -@all +get)");
    }

    [Fact]
    public void A_node_in_rescue_mode_can_fix_the_users_of_a_locked_out_cluster()
    {
        Change(0, "ACL SETUSER default -@all").ShouldBe("+OK");
        _cluster[1].Call("PING").ShouldStartWith("-NOPERM");
        _cluster[2].Node.Access.UseFile(new MemoryUserFile("user default off")).ShouldBeNull();
        _cluster[2].Node.Access.EnterRescueMode();
        _cluster[2].Call("CONFIG", "SET", "requirepass", "rescue").ShouldBe("+OK");

        Change(2, "ACL SETUSER default +@all >new").ShouldBe("+OK");
        _cluster[1].CallPipelined("PING", "AUTH rescue", "AUTH new").ShouldBe($"+PONG {WrongPassword} +OK");
    }

    [Fact]
    public void The_audit_log_records_users_and_commands_but_no_secrets()
    {
        var records = new List<AuditRecord>();
        _cluster[0].Node.Access.Audit = records.Add;
        _cluster[0].Reconnect();
        Change(0, "ACL SETUSER ada on >hunter2 ~mine +@all -flushall").ShouldBe("+OK");
        _cluster[0].CallPipelined(
            "ACL SETUSER ada hunter2", "AUTH ada hunter3", "AUTH hunter2 ada", "AUTH ada hunter2",
            "SET mine hunter2", "SET other hunter2", "FLUSHALL", "MULTI", "FLUSHDB", "DISCARD");

        records.Select(static record =>
            $"{record.User} {record.Outcome} {record.Origin} {record.Command} {record.Reason} {record.Subject} "
            + $"{string.Join(' ', record.Arguments)}").ShouldBe(
        [
            "default allowed toplevel acl|setuser   ACL SETUSER ada on (redacted) ~mine +@all -flushall",
            "default allowed toplevel acl|setuser   ACL SETUSER ada (redacted)",
            "default failed toplevel acl|setuser ERR  ACL SETUSER ada (redacted)",
            "ada denied toplevel auth auth  ",
            "(unknown) denied toplevel auth auth  ",
            "ada denied toplevel set key other ",
            "ada denied toplevel flushall command  FLUSHALL",
            "ada allowed multi flushdb   FLUSHDB",
        ]);
    }

    [Fact]
    public void The_encoding_of_users_is_frozen()
    {
        Change(0, "ACL SETUSER a (~k +get)").ShouldBe("+OK");
        ClusterMap map = _cluster[1].Node.View.Map!;

        System.Text.Encoding.Latin1.GetString(map.Users.Span).Replace("\0", "", StringComparison.Ordinal).ShouldBe(
            $"\u0001a{(char)map.Epoch}\u0008\u0003off\u000dresetchannels\u0005-@all\u0001(\u0002~k\u000dresetchannels\u0005-@all\u0004+get"
            + "\u0007default\u0005\u0002on\u0006nopass\u0002~*\u0002&*\u0005+@all");
    }

    [Fact]
    public void A_stored_rule_for_a_command_of_a_later_version_is_kept()
    {
        User user = User.FromStoredRules("ada", 1, ["on", "~*", "+@all", "-json.set", "-@json"], _cluster.Commands)!;
        user.AclLine.ShouldBe("user ada on ~* resetchannels +@all -json.set -@json");
    }

    private void LogIn(int node, string rules)
    {
        Change(0, "ACL SETUSER ada on >one " + rules).ShouldBe("+OK");
        _cluster[node].Call("AUTH", "ada", "one").ShouldBe("+OK");
    }

    private string Change(int node, string command)
    {
        Submit(node, command);
        for (int waits = 0; waits < 300 && !_cluster[node].IsIdle; waits++)
            _cluster.Elapse(50);
        return _cluster[node].TakeOutput();
    }

    /// <summary>
    /// Sends an ACL command. Users are part of the cluster-wide configuration, so this also submits the requested
    /// change for the nodes to agree on, as the real server would.
    /// </summary>
    private void Submit(int node, string command)
    {
        _cluster[node].CallPipelined(command).ShouldBeEmpty();
        OperatorRequest request = _host.RequestedChanges[_submittedCount++];
        _cluster[node].ControlTurn((control, outbox) => control.Submit(new ClusterRequest(_submittedCount, request), _cluster.Now, outbox));
    }
}
