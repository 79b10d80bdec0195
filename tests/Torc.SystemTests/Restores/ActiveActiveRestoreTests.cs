using Torc.SystemTests.Backups;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Restores;

/// <summary>
/// Tests the restore of a database with the active-active conflict policy, in which each data center accepts writes on
/// its own. Setting that policy also changes the database's default consistency levels, so a restore must bring back
/// the levels that the user chose afterward.
/// </summary>
[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class ActiveActiveRestoreTests
{
    private const string Levels = "READ QUORUM WRITE QUORUM";

    [SystemFact]
    public void The_default_levels_are_restored_and_a_cluster_that_lacks_the_policy_keeps_its_data()
    {
        using var destination = new TemporaryDirectory();
        using TorcCluster source = TorcCluster.Start(1, [$"--backup-place={destination.Path}", .. BackupClient.FastOptions]);
        using TorcCluster older = TorcCluster.Start(1, "--partitions=4", "--storage=memory", "--level-max=7");
        using RespClient client = source[0].Connect(), olderClient = older[0].Connect();
        client.Text("TORC.CLUSTER", "POLICY", "0", "active-active").ShouldBe("OK");
        client.Call(["TORC.CLUSTER", "KEYSPACE", "0", .. Levels.Split(' ')]);
        Wait.UntilHolds(() => LevelsOf(client).ShouldBe(Levels));
        source[0].Await(source[0].Backup("TAKE").Text);
        client.Text("TORC.CLUSTER", "POLICY", "0", "lww").ShouldBe("OK");
        olderClient.Text("SET", "kept", "1").ShouldBe("OK");
        var restore = new RestoreProgram(destination.Path, "--replace");

        restore.RunVerified(source[0]);
        string refusal = restore.Run(older[0], exitCode: 1);

        (LevelsOf(client), olderClient.Text("GET", "kept")).ShouldBe((Levels, "1"));
        refusal.ShouldContain("level 7. Nothing was changed");
    }

    private static string LevelsOf(RespClient client) => client.Call("TORC.RESTORE", "TARGET")["levels"]!.Items[0].Text;
}
