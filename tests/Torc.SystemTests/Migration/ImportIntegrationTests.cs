using Torc.SystemTests.Backups;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary>
/// Tests which sources an import accepts, and how it affects the source, backups and <c>torc status</c>.
/// </summary>
[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class ImportIntegrationTests : IDisposable
{
    private readonly TemporaryDirectory _folder = new();
    private readonly TorcCluster _cluster;

    public ImportIntegrationTests() => _cluster = TorcCluster.Start(
        1, "--durability=os", "--partitions=16", $"--backup-place={Directory.CreateDirectory(Backups).FullName}");

    private string Backups => _folder.Sub("backups");

    private TorcNode Node => _cluster[0];

    public void Dispose()
    {
        _cluster.Dispose();
        _folder.Dispose();
    }

    [SystemFact]
    public void A_backup_from_during_an_import_restores_the_real_expiry_times()
    {
        using var source = new RedisServer(RedisBuild.Redis8, Transfer.SourceOptions);
        using RespClient redis = source.Connect();
        redis.Text("SET", "session", "1", "EX", "9000");
        redis.Text("HSETEX", "fields", "EX", "9000", "FIELDS", "1", "a", "1");
        using TorcProcess import = Transfer.Follow(source.Port, Node);
        Node.Await(Node.Backup("TAKE").Text);
        Transfer.CutOver(import);

        string output = Transfer.Run(Node, 0, "restore", Backups, "--replace");

        ServerContents.ShouldHave(Node.Port, ServerContents.Of(source.Port));
        output.ShouldMatch("(?s)an import was unfinished.*Verified");
    }

    [SystemFact]
    public void The_status_reports_an_import_until_it_is_finished()
    {
        using var source = new RedisServer(Transfer.SourceOptions);
        source.Connect().Dispose();
        using (TorcProcess import = Transfer.Follow(source.Port, Node))
            import.Kill();
        Node.StopCleanly();
        Node.Restart();

        Transfer.Run(Node, 0, "status").ShouldMatch("(?s)Needs attention.*import has not finished.*import --finish");
        Transfer.Run(Node, 0, "import", "--finish");
        Transfer.Run(Node, 0, "status").ShouldNotContain("import has not finished");
    }

    [SystemFact]
    public void A_missing_permission_is_found_before_anything_changes()
    {
        using var source = new RedisServer(Transfer.SourceOptions);
        using RespClient redis = source.Connect(), client = Node.Connect();
        redis.Text("SET", "k", "v");
        client.Text("ACL", "SETUSER", "importer", "on", ">secret", "~*", "&*", "+@all");
        client.Text("ACL", "SETUSER", "default", "-flushall", "-flushdb");
        string url = Transfer.Url(source.Port);
        File.WriteAllText(_folder.Sub("flush.aof"), "*1\r\n$7\r\nFLUSHDB\r\n");

        string[][] imports = [[url, "--flush", "--follow"], [url, "--flush"], [_folder.Sub("flush.aof")]];
        foreach (string[] import in imports)
            Transfer.Run(Node, 1, ["import", .. import]).ShouldMatch("flush.*'user importer .*\nNothing was changed");

        Transfer.Run(Node, 0, "export", _folder.Sub("possible.rdb"));
        Transfer.Run(Node, 0, "import", url, "--flush", "--user=importer", "--password=secret");
        client.Text("GET", "k").ShouldBe("v");
    }

    [SystemFact]
    public void A_url_may_name_a_database()
    {
        using var source = new RedisServer(Transfer.SourceOptions);
        using RespClient redis = source.Connect();
        string url = Transfer.Url(source.Port);
        redis.Text("SET", "zero", "0");
        Transfer.Run(Node, 0, "import", $"{url}/0").ShouldBe("Imported 1 key.\n");
        redis.Text("SELECT", "1");
        redis.Text("MSET", "a", "1", "b", "1");

        Transfer.Run(Node, 0, "import", $"{url}/1", "--into=2")
            .ShouldMatch("(?s)Imported 2 keys.*1 key outside database 1. They are left out");
        ServerContents.Of(Node.Port).Select(static line => line[..3]).ShouldBe(["0 z", "2 a", "2 b"]);
        Transfer.Run(Node, 2, "import", $"{url}/1", "--db=2").ShouldContain("the URL selects database 1");

        using TorcProcess import = Transfer.Follow(Node, $"{url}/0", "--flush");
        Transfer.CutOver(import).ShouldContain("2 keys outside database 0. They are copied too");
        ServerContents.ShouldHave(Node.Port, ServerContents.Of(source.Port));
    }

    [SystemFact]
    public void An_append_only_directory_is_checked_and_imported_only_as_a_whole()
    {
        using var source = new RedisServer("--dir", _folder.Path);
        using RespClient redis = source.Connect(), client = Node.Connect();
        client.Text("SET", "kept", "1");
        redis.Text("SET", "far", "1", "EX", "63072000000");
        redis.Text("CONFIG", "SET", "appendonly", "yes");
        Wait.UntilHolds(() => redis.Text("INFO", "persistence")!.ShouldContain("aof_rewrite_in_progress:0"));
        redis.Text("SET", "later", "1");
        redis.Text("CONFIG", "SET", "appendonly", "no");
        string directory = _folder.Sub("appendonlydir");

        Transfer.Run(Node, 1, "import", directory, "--flush").ShouldMatch("\"far\".*3079.*\nNothing was changed");
        foreach (string part in Directory.GetFiles(directory, "appendonly.aof.1.*"))
            Transfer.Run(Node, 1, "import", part, "--flush").ShouldContain("only a part");
        client.Call("KEYS", "*").Items.ShouldHaveSingleItem().Text.ShouldBe("kept");
    }

    [SystemFact]
    public void A_snapshot_from_a_pipe_is_imported()
    {
        using var source = new RedisServer(Transfer.SourceOptions);
        using RespClient redis = source.Connect();
        redis.Text("SET", "k", "v");
        string file = _folder.Sub("piped.rdb");
        Tool.Run("sh", "-c", $"redis-cli -p {source.Port} --rdb - | cat > {file}").ShouldSucceed();

        Transfer.Run(Node, 0, "import", file).ShouldBe("Imported 1 key.\n");
    }

    [SystemFact]
    public void The_relative_ttls_of_redis_6_do_not_fail_the_comparison_or_hide_a_difference()
    {
        using var source = new RedisServer(RedisBuild.Redis6, "--repl-backlog-size", "64mb");
        using RespClient redis = source.Connect(), client = Node.Connect();
        using (TorcProcess import = Transfer.Follow(source.Port, Node))
        {
            import.Signal(Signals.Pause);
            for (int key = 0; key < 50; key++)
                redis.Text("SETEX", $"key:{key}", "9000", "v");
            import.Signal(Signals.Continue);
            Transfer.CutOver(import).ShouldMatch("(?s)relative TTLs.*no differences.*The import is complete");
        }
        client.Text("PERSIST", "key:49");

        Transfer.Run(Node, 1, "import", Transfer.Url(source.Port), "--verify")
            .ShouldMatch("(?s)\"key:49\" in database 0 has another expiry time.*1 difference");
    }

    [SystemFact]
    public void A_slow_cluster_does_not_keep_the_source_forked()
    {
        using var source = new RedisServer([.. Transfer.SourceOptions, "--rdbcompression", "no"]);
        using RespClient redis = source.Connect(), client = Node.Connect();
        redis.Text("DEBUG", "POPULATE", "1000", "key", "100000");
        client.Text("CLIENT", "PAUSE", "50000", "WRITE");
        using var import = TorcProcess.Start("import", Transfer.Url(source.Port), $"--node=127.0.0.1:{Node.Port}");
        Wait.UntilHolds(() => redis.Text("INFO", "stats")!.ShouldContain("total_forks:1"));

        Wait.UntilHolds(() => redis.Text("INFO", "persistence")!.ShouldContain("rdb_bgsave_in_progress:0"));

        import.HasExited.ShouldBeFalse(import.Errors);
        client.Text("CLIENT", "UNPAUSE");
        Transfer.AwaitExit(import, 0).ShouldBe("Imported 1,000 keys.\n");
    }

    [SystemTheory]
    [InlineData(RedisBuild.Debian)]
    [InlineData(RedisBuild.Redis8)]
    [InlineData(RedisBuild.Valkey9)]
    public void Failover_does_not_choose_the_import_but_wait_counts_it(RedisBuild build)
    {
        using var source = new RedisServer(build, Transfer.SourceOptions);
        using RespClient redis = source.Connect();
        using TorcProcess import = Transfer.Follow(source.Port, Node);
        redis.Text("SET", "k", "1");
        redis.Call("WAIT", "1", "20000").Integer.ShouldBe(1);
        redis.Text("SET", "k", "2");

        redis.Text("FAILOVER", "TIMEOUT", "1500").ShouldBe("OK");

        // The only replica is the import, so the failover has to time out instead of demoting the primary.
        Wait.UntilHolds(() => redis.Text("INFO", "replication")!.ShouldMatch("(?s)role:master.*no-failover"));
        Transfer.CutOver(import).ShouldContain("no differences");
    }
}
