using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Backups;

/// <summary>Tests SAVE, BGSAVE and LASTSAVE, as a backup job that was written for Redis uses them.</summary>
public sealed class SaveTests
{
    [SystemFact]
    public void Save_and_bgsave_take_backups_and_lastsave_reports_the_last_complete_one()
    {
        using var destination = new TemporaryDirectory();
        using TorcCluster cluster = TorcCluster.Start(
            3, [$"--backup-destination={destination.Path}", .. BackupClient.FastOptions]);
        using RespClient client = cluster[0].Connect();
        var keys = new KnownKeys("user", 100, 100);

        client.Text("SAVE").ShouldBe("OK");
        cluster[0].Backup("LIST").Items.ShouldHaveSingleItem()["state"]!.Text.ShouldBe("complete");

        // A second BGSAVE must cover the writes that the first backup began too early for.
        client.Text("BGSAVE").ShouldBe("Background saving started");
        client.Text("INFO", "persistence")!.ShouldContain("rdb_bgsave_in_progress:1");
        keys.Write(cluster[1]);
        client.Text("BGSAVE", "SCHEDULE")!.ShouldStartWith("Background saving");
        cluster[0].Until("the backups", () => Persistence(client).Contains("rdb_bgsave_in_progress:0"));
        long seconds = cluster[0].Status("last_complete_ms").Integer / 1_000;
        client.Call("LASTSAVE").Integer.ShouldBe(seconds);
        Persistence(client).ShouldMatch($@"rdb_last_save_time:{seconds}\s+rdb_last_bgsave_status:ok");
        using (TorcCluster other = TorcCluster.Start(1, "--partitions=16"))
            other[0].RestoreAndCheck([destination.Path], keys);

        cluster[1].Kill();
        cluster[2].Kill();
        client.Text("SAVE")!.ShouldMatch("^ERR backup .* is incomplete");
        client.Call("LASTSAVE").Integer.ShouldBe(seconds);
        Persistence(client).ShouldContain("rdb_last_bgsave_status:err");
    }

    [SystemFact]
    public void Without_a_destination_a_backup_script_ends_and_the_node_warns()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--partitions=16");
        using RespClient client = cluster[0].Connect();
        long before = client.Call("LASTSAVE").Integer;

        client.Text("BGSAVE").ShouldBe("Background saving started");
        client.Text("SAVE").ShouldBe("OK");

        Wait.Until("LASTSAVE to change", () => client.Call("LASTSAVE").Integer != before);
        Persistence(client).ShouldContain("rdb_last_bgsave_status:ok");
        cluster[0].Get("/v1/status").ShouldMatch("(?s)Needs attention.*saved nothing.*backup-destination");
        Wait.UntilHolds(() => cluster[0].Process.Errors.ShouldMatch("saved nothing.*backup-destination"));
    }

    private static string Persistence(RespClient client) => client.Text("INFO", "persistence")!;
}
