using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary><c>torc import --follow</c> from real servers under load, while processes and connections fail.</summary>
[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class LiveMigrationTests
{
    [SystemTheory]
    [InlineData(RedisBuild.Redis8, "rdb")]
    [InlineData(RedisBuild.Valkey9, "valkey")]
    public void A_server_moves_under_load_while_a_node_dies_and_then_moves_back(RedisBuild build, string format)
    {
        using var source = new RedisServer(build, Transfer.SourceOptions);
        using RespClient admin = source.Connect();
        using TorcCluster cluster = TorcCluster.Start(3, "--durability=os", "--partitions=16");
        using var load = new SourceWorkload([source.Port], seed: 1);
        load.Fill();
        load.Start();
        using (TorcProcess killed = Transfer.Follow(source.Port, cluster[0]))
            killed.Kill();
        using TorcProcess import = Transfer.Follow(source.Port, cluster[0]);
        admin.Call("CLIENT", "KILL", "TYPE", "replica").Integer.ShouldBe(1);
        load.AwaitMore();
        cluster[0].Kill();
        load.AwaitMore();
        load.Stop();

        // No keys are copied, because the second import resumed from the killed import's replication offset.
        Transfer.CutOver(import).ShouldContain("Imported 0 keys.");
        string[] expected = ServerContents.Of(source.Port);
        ServerContents.ShouldHave(cluster[1].Port, expected);
        using var folder = new TemporaryDirectory();
        Transfer.Run(cluster[2], 0, "export", folder.Sub("back.rdb"), "--format", format);
        Transfer.ShouldLoad(build, folder.Sub("back.rdb"), expected);
    }

    [SystemFact]
    public void A_redis_cluster_moves_under_load_through_a_failover_while_a_node_dies()
    {
        using var source = new RedisCluster(RedisBuild.Redis8, Transfer.SourceOptions);
        using TorcCluster cluster = TorcCluster.Start(3, "--durability=os", "--partitions=16");
        using var load = new SourceWorkload(source.Ports, seed: 2);
        load.Fill();
        load.Start();
        using TorcProcess import = Transfer.Follow(source.Ports.First(), cluster[0]);
        cluster[0].Kill();
        int replica = source.Ports.First(static port => !IsPrimary(port));
        using (var admin = new RespClient(replica))
            admin.Text("CLUSTER", "FAILOVER").ShouldBe("OK");
        Wait.Until("the failover", () => IsPrimary(replica));
        load.AwaitMore();
        load.Stop();

        Transfer.CutOver(import).ShouldContain("no differences");
        string[] expected = [.. source.Ports.Where(IsPrimary).SelectMany(static port => ServerContents.Of(port, 1))];
        ServerContents.ShouldHave(cluster[1].Port, expected);
    }

    [SystemFact]
    public void Resharding_stops_the_import()
    {
        using var source = new RedisCluster(RedisBuild.Redis8, Transfer.SourceOptions);
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory");
        using TorcProcess import = Transfer.Follow(source.Ports.First(), cluster[0]);
        source.Join();
        Transfer.AwaitExit(import, 1).ShouldContain("moving hash slots");
    }

    [SystemFact]
    public void Flushes_swaps_and_a_lost_backlog_leave_no_stale_keys()
    {
        using var source = new RedisServer(RedisBuild.Redis8, Transfer.SourceOptions);
        using RespClient admin = source.Connect();
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory");
        using var load = new SourceWorkload([source.Port], seed: 3);
        load.Write(500);
        using (TorcProcess killed = Transfer.Follow(source.Port, cluster[0]))
            killed.Kill();
        admin.Text("FLUSHALL");
        admin.Text("DEBUG", "CHANGE-REPL-ID");
        using TorcProcess import = Transfer.Follow(source.Port, cluster[0]);
        ServerContents.Of(cluster[0].Port).ShouldHaveSingleItem().ShouldContain("torc:import:checkpoint:0");
        foreach (string command in new[] { "FLUSHALL", "SWAPDB 0 2", "FLUSHDB" })
        {
            load.Write(500);
            admin.Text(command.Split(' '));
        }
        load.Fill();

        Transfer.CutOver(import).ShouldContain("Copying again");
        ServerContents.ShouldHave(cluster[0].Port, ServerContents.Of(source.Port));
    }

    [SystemFact]
    public void An_import_killed_during_a_swap_starts_over_but_not_after_the_user_flushed_the_target()
    {
        using var source = new RedisServer(Transfer.SourceOptions);
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory", "--partitions=16");
        using RespClient admin = source.Connect(), client = cluster[0].Connect();
        admin.Text("SET", "k", "v", "EX", "9000");
        using (TorcProcess killed = Transfer.Follow(source.Port, cluster[0]))
            killed.Kill();
        client.Text("FLUSHALL");
        client.Text("SET", "other", "1");
        Transfer.Run(cluster[0], 1, "import", Transfer.Url(source.Port), "--follow").ShouldContain("an empty cluster");

        // Change the recorded phase to the one that an import leaves if it is killed during SWAPDB or a flush.
        client.Text("TORC.IMPORT", "SET", client.Text("TORC.IMPORT", "GET")!.Replace("Replaying", "Flushing"));
        using TorcProcess import = Transfer.Follow(source.Port, cluster[0]);

        Transfer.CutOver(import).ShouldContain("Copying again");
        ServerContents.ShouldHave(cluster[0].Port, ServerContents.Of(source.Port));
        client.Text("TORC.IMPORT", "GET").ShouldBe("");
    }

    private static bool IsPrimary(int port)
    {
        using var client = new RespClient(port);
        return client.Call("ROLE").Items[0].Text == "master";
    }
}
