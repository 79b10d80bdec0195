using Torc.Base;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary>
/// Imports files written by real Redis and Valkey servers, and checks that those servers accept Torc's exports and
/// MIGRATE.
/// </summary>
[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class FileMigrationTests : IDisposable
{
    private readonly TemporaryDirectory _folder = new();
    private readonly TorcCluster _cluster = TorcCluster.Start(1, "--storage=memory", "--partitions=16");

    private TorcNode Node => _cluster[0];

    public void Dispose()
    {
        _cluster.Dispose();
        _folder.Dispose();
    }

    [SystemTheory]
    [InlineData(RedisBuild.Debian, "no")]
    [InlineData(RedisBuild.Redis8, "yes")]
    [InlineData(RedisBuild.Valkey9, "no")]
    public void Every_format_carries_the_same_data(RedisBuild build, string hasPreamble)
    {
        using var source = new RedisServer(build, "--dir", _folder.Path, "--aof-use-rdb-preamble", hasPreamble);
        using RespClient admin = source.Connect();
        using var load = new SourceWorkload([source.Port], seed: 4);
        load.Fill();
        admin.Text("CONFIG", "SET", "appendonly", "yes");
        Wait.UntilHolds(() => admin.Text("INFO", "persistence")!.ShouldContain("aof_rewrite_in_progress:0"));
        load.Write(2_000);
        admin.Text("SAVE");
        admin.Text("CONFIG", "SET", "appendonly", "no");
        string[] expected = ServerContents.Of(source.Port);

        foreach (string file in new[] { "appendonlydir", "dump.rdb" })
        {
            Transfer.Run(Node, 0, "import", _folder.Sub(file), "--flush");
            ServerContents.ShouldHave(Node.Port, expected);
        }
        using RespClient client = Node.Connect();
        foreach (string file in new[] { "keys.csv", "keys.jsonl" })
        {
            Transfer.Run(Node, 0, "export", _folder.Sub(file));
            client.Text("FLUSHALL");
            Transfer.Run(Node, 0, "import", _folder.Sub(file));
            ServerContents.ShouldHave(Node.Port, expected);
        }
        if (build == RedisBuild.Debian)
        {
            Transfer.Run(Node, 0, "export", _folder.Sub("new.rdb")).ShouldContain("1 key, the file needs Redis 8.8");
            Array.ForEach([admin, client], static server => server.Text("DEL", "large:item"));
            expected = ServerContents.Of(source.Port);
        }
        Tool.Run("redis-cli", "-p", $"{Node.Port}", "--rdb", _folder.Sub("cli.rdb")).ShouldSucceed();
        Transfer.ShouldLoad(build == RedisBuild.Debian ? build : RedisBuild.Redis8, _folder.Sub("cli.rdb"), expected);
    }

    [SystemFact]
    public void A_key_that_was_renewed_in_time_survives_a_late_replay()
    {
        using var file = new ByteWriter();
        string[] commands =
        [
            "HSET session user ada", "PEXPIREAT session 1000", "HPEXPIREAT session 1000 FIELDS 1 user",
            "HPEXPIREAT session 4000000000001 FIELDS 1 user", "PEXPIREAT session 4000000000000",
            "SET visits 1 PXAT 1000", "INCR visits",
        ];
        Array.ForEach(commands, command => file.Command(command.Split(' ')));
        File.WriteAllBytes(_folder.Sub("old.aof"), file.Written);

        Transfer.Run(Node, 0, "import", _folder.Sub("old.aof"));

        ServerContents.Of(Node.Port).ShouldHaveSingleItem().ShouldMatch("session 4000000000000 .*ada.*4000000000001");
    }

    [SystemFact]
    public void Existing_keys_are_replaced_only_on_request_and_verification_reports_each_difference()
    {
        string file = _folder.Sub("keys.csv");
        File.WriteAllText(file, "key,value\nnew,1\nvalue,1\nttl,1\ntype,1\n");
        using RespClient client = Node.Connect();
        client.Text("MSET", "value", "2", "extra", "1");
        client.Text("SET", "ttl", "1", "EX", "9000");
        client.Text("RPUSH", "type", "1");

        Transfer.Run(Node, 1, "import", file).ShouldMatch("\"value\" in database 0 exists.*\nNothing was changed");
        Transfer.Run(Node, 1, "import", file, "--verify").ShouldMatch(
            "new.*missing.*\n.*another value.*\n.*another expiry.*\n.*another type.*\n.*extra.*only in Torc");
        Transfer.Run(Node, 0, "import", file, "--skip-existing").ShouldContain("Skipped 3 existing keys");
        (client.Text("GET", "new"), client.Text("GET", "value")).ShouldBe(("1", "2"));
        Transfer.Run(Node, 0, "import", file, "--replace");
        Transfer.Run(Node, 1, "import", file, "--verify").ShouldContain("1 difference.");
        File.AppendAllText(file, "broken,\"1\n");
        Transfer.Run(Node, 1, "import", file, "--flush").ShouldContain("line 6");
        client.Text("DBSIZE").ShouldBe("5");
    }

    [SystemFact]
    public void A_source_that_cannot_be_imported_changes_nothing_despite_flush()
    {
        using var source = new RedisServer();
        using RespClient admin = source.Connect(), client = Node.Connect();
        admin.Text("ACL", "SETUSER", "default", "-psync");
        client.Text("SET", "kept", "1");

        Transfer.Run(Node, 1, "import", Transfer.Url(Node.Port), "--flush").ShouldContain("target cluster itself");
        Transfer.Run(Node, 1, "import", Transfer.Url(source.Port), "--flush", "--follow").ShouldContain("NOPERM");
        foreach (string first in new[] { "ACL SETUSER guest on", "SELECT 20", "RESTORE k 0 damaged" })
        {
            using var file = new ByteWriter();
            file.Command(first.Split(' '));
            file.Command("SET", "k", "v");
            File.WriteAllBytes(_folder.Sub("bad.aof"), file.Written);
            Transfer.Run(Node, 1, "import", _folder.Sub("bad.aof"), "--flush").ShouldContain("Nothing was changed");
        }
        client.Call("KEYS", "*").Items.ShouldHaveSingleItem().Text.ShouldBe("kept");
    }

    [SystemFact]
    public void Migrate_is_refused_until_an_interrupted_import_is_finished()
    {
        using var source = new RedisServer(Transfer.SourceOptions);
        using RespClient admin = source.Connect(), client = Node.Connect();
        admin.Text("SET", "k", "v", "EX", "9000");
        using (TorcProcess import = Transfer.Follow(source.Port, Node))
            import.Kill();

        client.Call("MIGRATE", "127.0.0.1", $"{source.Port}", "k", "1", "9000").Text.ShouldContain("has not finished");
        Transfer.Run(Node, 0, "import", "--finish");
        ServerContents.ShouldHave(Node.Port, ServerContents.Of(source.Port));
    }

    [SystemFact]
    public void Migrate_deletes_only_the_keys_that_the_target_accepted()
    {
        using var target = new RedisServer("--requirepass", "secret");
        using RespClient redis = target.Connect(), torc = Node.Connect();
        redis.Text("AUTH", "secret");
        redis.Text("SET", "taken", "theirs");
        torc.Text("SET", "taken", "ours");
        torc.Text("SET", "free", "1", "EX", "9000");

        Migrate("KEYS", "free").ShouldContain("NOAUTH");
        Migrate("AUTH", "secret", "KEYS", "absent").ShouldBe("NOKEY");
        Migrate("AUTH", "secret", "KEYS", "taken", "free").ShouldContain("BUSYKEY");
        torc.Call("KEYS", "*").Items.ShouldHaveSingleItem().Text.ShouldBe("taken");
        redis.Call("TTL", "free").Integer.ShouldBeInRange(1, 9_000);
        Migrate("COPY", "REPLACE", "AUTH2", "default", "secret", "KEYS", "taken").ShouldBe("OK");
        redis.Text("GET", "taken").ShouldBe("ours");
        target.Kill();
        Migrate("KEYS", "taken").ShouldStartWith("IOERR");
        torc.Text("GET", "taken").ShouldBe("ours");

        string Migrate(params string[] options) =>
            torc.Call(["MIGRATE", "127.0.0.1", $"{target.Port}", "", "0", "20000", .. options]).Text;
    }

    [SystemFact]
    public void Migrate_keeps_a_write_that_arrives_during_the_transfer()
    {
        using var target = new RedisServer();
        using RespClient redis = target.Connect(), mover = Node.Connect(), writer = Node.Connect();
        writer.Text("SET", "count", "1");
        redis.Text("CLIENT", "PAUSE", "60000", "WRITE");
        mover.Append("MIGRATE", "127.0.0.1", $"{target.Port}", "count", "0", "60000");
        mover.Flush();
        Wait.UntilHolds(() => redis.Text("INFO", "clients")!.ShouldContain("blocked_clients:1"));
        writer.Text("INCR", "count").ShouldBe("2");
        redis.Text("CLIENT", "UNPAUSE");

        mover.ReadReply().Text.ShouldBe("OK");
        (redis.Text("GET", "count"), writer.Text("GET", "count")).ShouldBe(("2", null));
    }
}
