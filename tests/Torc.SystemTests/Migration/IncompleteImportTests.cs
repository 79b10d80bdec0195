using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary>An import must not report success if the cluster lacks some of the source's data.</summary>
[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class IncompleteImportTests : IDisposable
{
    private const string Complete = "The import is complete";

    private static readonly string[] Small = ["--storage=memory", "--partitions=16"];

    private static readonly string[] Cache =
        [.. Small, "--maxmemory=16mb", "--maxmemory-scope=data", "--maxmemory-policy=allkeys-lru"];

    private readonly RedisServer _source = new([.. Transfer.SourceOptions, "--repl-ping-replica-period", "1"]);
    private readonly RespClient _redis;

    public IncompleteImportTests() => _redis = _source.Connect();

    private string Url => Transfer.Url(_source.Port);

    public void Dispose()
    {
        _redis.Dispose();
        _source.Dispose();
    }

    [SystemFact]
    public void Evictions_fail_an_import_unless_they_are_allowed()
    {
        using TorcCluster cluster = TorcCluster.Start(1, Cache);
        _redis.Text("DEBUG", "POPULATE", "30000", "key", "1000");

        Transfer.Run(cluster[0], 1, "import", Url).ShouldMatch("evicted .* Raise maxmemory");
        Transfer.Run(cluster[0], 0, "import", Url, "--flush", "--allow-eviction").ShouldMatch("warning: .* evicted");

        _redis.Text("FLUSHALL");
        _redis.Text("SET", "fits", "1");
        Transfer.Run(cluster[0], 0, "import", Url, "--flush").ShouldBe("Imported 1 key.\n");
    }

    [SystemFact]
    public void Evictions_on_another_node_stop_a_live_import_permanently()
    {
        using TorcCluster cluster = TorcCluster.Start(2, id => id == 0 ? Small : Cache, "--replication-factor=2");
        using TorcProcess import = Follow(_source.Port, cluster[0]);
        _redis.Text("EVAL", "for i = 1, 300 do redis.call('set', i, string.rep('x', 100000)) end", "0");
        _redis.Text("WAIT", "1", "5000");
        if (!import.HasExited)
            import.Stop();

        Transfer.AwaitExit(import, 1).ShouldMatch("(?s)evicted .* Raise maxmemory.*cannot resume");
        Transfer.Run(cluster[0], 1, "import", Url, "--follow").ShouldContain("Add --flush");
    }

    [SystemFact]
    public void A_resumed_import_into_a_cache_compares_the_keys()
    {
        using TorcCluster cluster = TorcCluster.Start(1, Cache);
        using RespClient client = cluster[0].Connect();
        _redis.Text("MSET", "kept", "1", "lost", "1");
        using (TorcProcess killed = Follow(_source.Port, cluster[0]))
            killed.Kill();
        client.Text("DEL", "lost");
        using TorcProcess import = Follow(_source.Port, cluster[0]);

        RefusedCutOver(import).ShouldContain("\"lost\" in database 0 is missing");
    }

    [SystemFact]
    public void Cutover_from_a_replica_requires_its_link_to_the_primary()
    {
        using TorcCluster cluster = TorcCluster.Start(1, Small);
        using RedisServer replica = StartReplica(_source);
        using RespClient middle = replica.Connect();
        using TorcProcess import = Follow(replica.Port, cluster[0]);
        BreakReplication();
        _redis.Text("SET", "late", "1");
        Wait.UntilHolds(() => middle.Text("INFO", "replication")!.ShouldContain("master_link_status:down"));

        Transfer.AwaitMessage(import, "stale:");
        RefusedCutOver(import).ShouldContain("may lack recent writes");

        middle.Text("CONFIG", "SET", "masterauth", "secret");
        Wait.UntilHolds(() => middle.Text("GET", "late").ShouldBe("1"));
        using TorcProcess resumed = Follow(replica.Port, cluster[0]);
        Transfer.CutOver(resumed).ShouldContain(Complete);
        ServerContents.ShouldHave(cluster[0].Port, ServerContents.Of(replica.Port));
    }

    [SystemFact]
    public void A_broken_upstream_replication_link_fails_a_cutover_and_a_one_time_import()
    {
        using TorcCluster cluster = TorcCluster.Start(1, Small);
        using RedisServer middle = StartReplica(_source), last = StartReplica(middle);
        using RespClient admin = last.Connect();
        using TorcProcess import = Follow(last.Port, cluster[0]);
        BreakReplication();
        _redis.Text("SET", "late", "1");
        using TorcCluster other = TorcCluster.Start(1, Small);
        using var copy = TorcProcess.Start("import", Transfer.Url(last.Port), $"--node=127.0.0.1:{other[0].Port}");

        import.Signal(Signals.Terminate);
        Transfer.AwaitMessage(import, "waiting for a heartbeat");
        Transfer.AwaitMessage(copy, "waiting for a heartbeat");
        admin.Text("CONFIG", "SET", "repl-timeout", "1");

        Transfer.AwaitExit(import, 1).ShouldContain("may lack recent writes");
        Transfer.AwaitExit(copy, 1).ShouldContain("may lack recent writes");
    }

    [SystemFact]
    public void Ongoing_writes_to_the_source_fail_a_cutover_and_a_one_time_import()
    {
        using TorcCluster cluster = TorcCluster.Start(1, Small);
        using (var load = new SourceWorkload([_source.Port], seed: 5))
        {
            load.Start();
            using TorcProcess import = Follow(_source.Port, cluster[0]);
            RefusedCutOver(import).ShouldContain("accepted writes (");

            using TorcProcess rehearsal = Follow(_source.Port, cluster[0], "--allow-writes");
            Transfer.CutOver(rehearsal).ShouldContain("warning: the source accepted writes");
            Transfer.Run(cluster[0], 1, "import", Url, "--flush").ShouldContain("accepted writes (");
            Transfer.Run(cluster[0], 0, "import", Url, "--flush", "--allow-writes").ShouldContain("warning");
            load.Stop();
        }
        Transfer.Run(cluster[0], 0, "import", Url, "--flush");
    }

    [SystemFact]
    public void Keys_that_expire_during_the_cutover_do_not_count_as_writes()
    {
        using TorcCluster cluster = TorcCluster.Start(1, Small);
        using RedisServer replica = StartReplica(_source);
        _redis.Text("EVAL", "for i = 1, 2000 do redis.call('set', i, i, 'px', 30 * i) end", "0");

        foreach (int port in new[] { _source.Port, replica.Port })
        {
            using TorcProcess import = Follow(port, cluster[0], "--flush");
            Transfer.CutOver(import).ShouldMatch($"(?s){Complete}.*cutting over: .* left to apply");
        }
    }

    [SystemFact]
    public void A_second_full_sync_reports_the_keys_that_it_imported_and_deleted()
    {
        using TorcCluster cluster = TorcCluster.Start(1, Small);
        _redis.Text("DEBUG", "POPULATE", "1000");
        using TorcProcess import = Follow(_source.Port, cluster[0]);
        string[] restart =
            ["MULTI", "CLIENT KILL TYPE replica", "FLUSHALL", "SET new 1", "DEBUG CHANGE-REPL-ID", "EXEC"];
        Array.ForEach(restart, command => _redis.Call(command.Split(' ')));
        Transfer.AwaitMessage(import, "Copying again");

        string output = Transfer.CutOver(import);

        output.ShouldStartWith("Imported 1 key.\nDeleted 1,000 keys of an earlier copy.");
        output.ShouldContain("warning: deleted 1,000 keys");
    }

    [SystemTheory]
    [InlineData(RedisBuild.Debian)]
    [InlineData(RedisBuild.Redis8)]
    [InlineData(RedisBuild.Valkey9)]
    public void A_redis_cluster_needs_a_file_of_every_primary(RedisBuild build)
    {
        using var shards = new RedisCluster(build, Transfer.SourceOptions);
        using TorcCluster cluster = TorcCluster.Start(1, Small);
        using var folder = new TemporaryDirectory();
        string commands = string.Concat(Enumerable.Range(0, 1_000).Select(static key => $"SET key:{key} 1\n"));
        Tool.RunWithInput(commands, "redis-cli", "-c", "-p", $"{shards.Ports.First()}").ShouldSucceed();
        string[] files = [.. shards.Ports.Take(3).Select(port => folder.Sub($"{port}.rdb"))];
        foreach ((int port, string file) in shards.Ports.Zip(files))
            Tool.Run("redis-cli", "-p", $"{port}", "--rdb", file).ShouldSucceed();

        Transfer.Run(cluster[0], 1, "import", files[0]).ShouldMatch("part of a Redis Cluster.*\nNothing was changed");
        Transfer.Run(cluster[0], 1, "import", files[0], files[2]).ShouldContain("part of a Redis Cluster");
        Transfer.Run(cluster[0], 0, "import", files[0], "--allow-partial").ShouldContain("warning");
        Transfer.Run(cluster[0], 1, "import", files[0], "--verify").ShouldContain("part of a Redis Cluster");
        Transfer.Run(cluster[0], 0, ["import", .. files, "--flush"]).ShouldBe("Imported 1,000 keys.\n");
        Transfer.Run(cluster[0], 0, ["import", .. files, "--verify"]).ShouldContain("1,000 keys: no differences");
    }

    [SystemFact]
    public void A_slot_that_is_being_moved_stops_an_import()
    {
        using var shards = new RedisCluster(RedisBuild.Debian, Transfer.SourceOptions);
        using TorcCluster cluster = TorcCluster.Start(1, Small);
        using RespClient from = new(shards.Ports.First()), to = new(shards.Ports.ElementAt(1));
        from.Text("CLUSTER", "SETSLOT", "0", "MIGRATING", to.Text("CLUSTER", "MYID")!).ShouldBe("OK");

        Transfer.Run(cluster[0], 1, "import", Transfer.Url(shards.Ports.Last())).ShouldContain("moving hash slots");
    }

    /// <summary>Starts <c>torc import --follow</c> without <c>--verify</c>, and waits for the initial copy.</summary>
    private static TorcProcess Follow(int port, TorcNode node, params string[] options) =>
        Transfer.Follow(node, [Transfer.Url(port), .. options]);

    private static RedisServer StartReplica(RedisServer primary)
    {
        var replica = new RedisServer([.. Transfer.SourceOptions, "--replicaof", "127.0.0.1", $"{primary.Port}"]);
        using RespClient client = replica.Connect();
        Wait.UntilHolds(() => client.Text("INFO", "replication")!.ShouldContain("master_link_status:up"));
        return replica;
    }

    private static string RefusedCutOver(TorcProcess import)
    {
        import.Stop();
        string output = Transfer.AwaitExit(import, 1);
        output.ShouldNotContain(Complete);
        return output;
    }

    private void BreakReplication()
    {
        _redis.Text("CONFIG", "SET", "requirepass", "secret");
        _redis.Text("CLIENT", "KILL", "TYPE", "replica");
    }
}
