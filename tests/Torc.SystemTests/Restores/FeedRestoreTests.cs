using Torc.Cli.Verbs;
using Torc.Protocols.Resp;
using Torc.SystemTests.Backups;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Restores;

/// <summary>Change feeds and their consumers after a restore, an export and an import.</summary>
[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class FeedRestoreTests
{
    private const string Stream = "__feed__:users:0";

    private static readonly string[] ReadGroup = ["XREADGROUP", "GROUP", "sync", "worker", "STREAMS", Stream, ">"];

    [SystemFact]
    public void A_restored_feed_restarts_and_reports_a_gap_to_its_consumers()
    {
        using var destination = new TemporaryDirectory();
        using TorcCluster source = TorcCluster.Start(1, [$"--backup-place={destination.Path}", .. BackupClient.FastOptions]);
        using TorcCluster older = TorcCluster.Start(1, "--partitions=4", "--storage=memory", "--level-max=7");
        using RespClient client = source[0].Connect(), olderClient = older[0].Connect();
        client.Text("TORC.FEED", "CREATE", "users", "PREFIX", "user:", "SNAPSHOT", "MAXAGE", "600").ShouldBe("OK");
        Wait.UntilHolds(() => client.Call("TORC.FEED", "INFO", "users")["state"]!.Text.ShouldBe("active"));
        client.Text("XGROUP", "CREATE", Stream, "sync", "0").ShouldBe("OK");
        client.Text("SET", "user:1", "kept").ShouldBe("OK");
        source[0].Await(source[0].Backup("TAKE").Text);
        client.Text("TORC.FEED", "CREATE", "later", "PREFIX", "").ShouldBe("OK");
        client.Text("SET", "user:2", "undone").ShouldBe("OK");
        WaitForEntries(client, "user:1 set", "user:2 set");
        string position = client.Call(ReadGroup).Items[0].Items[1].Items[^1].Items[0].Text;
        var restore = new RestoreProgram(destination.Path);

        restore.RunVerified(source[0], "--replace").ShouldContain("Feed users starts again with a new snapshot");

        client.Call("TORC.FEED", "LIST").Items.Single().Text.ShouldBe("users");
        client.Call("TORC.FEED", "INFO", "users")["max-age"]!.Integer.ShouldBe(600);
        WaitForEntries(client, "user:1 snapshot");
        client.Call("XREAD", "STREAMS", Stream, position).Text.ShouldStartWith("FEEDGAP");
        client.Call(ReadGroup).Text.ShouldStartWith("FEEDGAP");
        client.Call("XPENDING", Stream, "sync").Items[0].Integer.ShouldBe(0);
        client.Text("XGROUP", "SETID", Stream, "sync", "0").ShouldBe("OK");
        Describe(client.Call(ReadGroup).Items[0].Items[1]).ShouldBe(["user:1 snapshot"]);
        restore.RunVerified(source[0], "--check");

        restore.RunVerified(source[0], "--db=0", "--into=5").ShouldContain("Feed users is not restored");
        client.Text("SET", "user:3", "new").ShouldBe("OK");
        WaitForEntries(client, "user:1 snapshot", "user:3 set");
        restore.RunVerified(older[0]).ShouldContain("Feed users is not restored, because the cluster is below level 9");
        olderClient.Call("KEYS", "*").Items.Single().Text.ShouldBe("user:1");
    }

    [SystemFact]
    public async Task An_export_leaves_out_the_streams_and_an_import_is_recorded()
    {
        using var folder = new TemporaryDirectory();
        using TorcCluster cluster = TorcCluster.Start(1, "--partitions=4", "--storage=memory");
        using RespClient client = cluster[0].Connect();
        string file = Path.Combine(folder.Path, "dump.rdb"), node = $"--node=127.0.0.1:{cluster[0].Port}";
        client.Text("SET", "user:1", "v").ShouldBe("OK");
        client.Text("TORC.FEED", "CREATE", "users", "PREFIX", "user:").ShouldBe("OK");

        (await TorcCommands.Run(["export", file, node])).ShouldBe(0);
        client.Call("DEL", "user:1").Integer.ShouldBe(1);
        (await TorcCommands.Run(["import", file, node])).ShouldBe(0);

        File.ReadAllText(file).ShouldNotContain(Stream);
        WaitForEntries(client, "user:1 del", "user:1 restore");
    }

    private static void WaitForEntries(RespClient client, params string[] expected) =>
        Wait.UntilHolds(() => Describe(client.Call("XRANGE", Stream, "-", "+")).ShouldBe(expected));

    private static string[] Describe(RespValue entries) =>
        [.. entries.Items.Select(static entry => $"{entry.Items[1]["key"]!.Text} {entry.Items[1]["event"]!.Text}")];
}
