using System.Text;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;
using Torc.Tests.Services.Backups;

namespace Torc.SystemTests.Backups;

/// <summary>
/// Tests backups while real nodes are killed or the destination fails. <c>TORC_NIGHTLY=1</c> runs more rounds and kills
/// all nodes.
/// </summary>
public sealed class BackupTests
{
    private const string RateSetting = "backup-bytes-per-second-max", Slow = "1kb", Fast = "1gb", IdPattern = @"\d{8}T[\d.]+Z";
    private static readonly bool IsNightly = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1";
    private static readonly int Rounds = IsNightly ? 4 : 1;

    [SystemFact]
    public void A_cluster_is_backed_up_whichever_node_dies()
    {
        using var destination = new TemporaryDirectory();
        using TorcCluster cluster = TorcCluster.Start(3, [$"--backup-place={destination.Path}", .. BackupClient.FastOptions]);
        using var terminal = new PageTerminal(cluster.Nodes);
        terminal.Alias("/mnt/share/torc", destination.Path);
        List<KnownKeys> keys = [new("user", 2_000, 500)];
        keys[0].Write(cluster[0]);
        RunDocumentedCommands(terminal, cluster);
        for (int round = 0; round < Rounds; round++)
        {
            keys.Add(new KnownKeys($"round-{round}", 2_000, 500));
            KillInTheMiddle(cluster, keys[^1], victim: round % 3, comesBack: round < Rounds - 1);
        }
        TorcNode[] survivors = [.. cluster.Nodes.Where(static node => node.IsRunning)];

        // The two surviving nodes continue the schedule, and remove backups older than the retention period.
        string before = survivors[0].Backup("LIST").Items[^1]["id"]!.Text;
        survivors[0].Backup("SCHEDULE", "1s");
        survivors[0].Backup("KEEP", "1s");
        survivors[1].Until("the removal of old backups", () => survivors[1].Backup("LIST").Items.All(backup => string.CompareOrdinal(backup["id"]!.Text, before) > 0));
        cluster.KillAll();
        using TorcCluster other = TorcCluster.Start(1, "--partitions=16");
        other[0].RestoreAndCheck([destination.Path], [.. keys]);
    }

    [SystemFact]
    public void An_encrypted_node_keeps_serving_while_S3_is_down_and_reports_the_archive_gap()
    {
        using var server = new S3StandIn();
        using var secrets = new TemporaryDirectory();
        File.WriteAllText(secrets.Sub("keys"), new string('7', 64));
        File.WriteAllLines(secrets.Sub("torc.conf"),
            [.. server.Settings.Select(static setting => $"{setting.Key} = {setting.Value}"),
            $"encryption-key-file = {secrets.Sub("keys")}"]);
        string config = $"--config={secrets.Sub("torc.conf")}";
        using TorcCluster cluster = TorcCluster.Start(1, [config, "--backup-held-bytes-max=2mb", "--durability=everysec", .. BackupClient.FastOptions]);
        (TorcNode node, KnownKeys keys, KnownKeys later) = (cluster[0], new KnownKeys("user", 1_000, 1_000), new KnownKeys("later", 100, 100));
        node.Until("the destination", () => node.Status("archive").Text == "off");
        node.Backup("ARCHIVE", "ON");
        keys.Write(node);
        AwaitArchive(node);

        server.IsDown = true;
        node.Until("the gap", () =>
        {
            keys.Write(node);
            node.Status("held_bytes").Integer.ShouldBeLessThanOrEqualTo(2 << 20);
            return node.Status("problem").Text.Contains("the archive has a gap", StringComparison.Ordinal);
        });
        server.IsDown = false;
        node.Until("the archive to restart", () => node.Status("problem").Text.Length == 0);
        long timeMs = AwaitArchive(node);
        node.Backup("MOMENTS").Items.Count.ShouldBe(2);
        node.Get("/metrics").ShouldContain("torc_backup_archive_gaps_total 1");

        // A clean stop must upload the remaining writes to the archive (the continuous backup of the log). The long
        // interval ensures that no periodic upload does so first.
        node.Set("backup-archive-interval-ms", "3600000");
        later.Write(node);
        long last = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 1;
        node.StopCleanly();
        node.Process.Errors.ShouldNotContain(S3StandIn.SecretKey);
        server.Objects.Values.Count(file => file.AsSpan().IndexOf(Encoding.ASCII.GetBytes(keys.Value(0)[..32])) >= 0).ShouldBe(0);
        node.Restart();
        if (IsNightly)
            node.RestoreAndCheck([config, $"--moment={timeMs}"], keys);
        node.RestoreAndCheck([config, $"--moment={last}"], keys, later);
    }

    [SystemFact]
    public void A_node_takes_a_backup_as_soon_as_it_is_ready()
    {
        using var destination = new TemporaryDirectory();
        using TorcCluster cluster =
            TorcCluster.Start(1, $"--backup-destination={destination.Path}", "--shards=1", "--partitions=16");
        TorcNode node = cluster[0];

        // Several starts, because the command races with the start of the node's background tasks.
        for (int start = 0; start < 3; start++)
        {
            node.StopCleanly();
            node.Restart();

            string id = node.Backup("TAKE").Text;

            node.Await(id)["state"]!.Text.ShouldBe("complete");
        }
    }

    [SystemFact]
    public void A_memory_only_node_refuses_backups()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory");
        using RespClient client = cluster[0].Connect();
        client.Text("TORC.BACKUP", "TAKE").ShouldStartWith("ERR this node keeps its data in memory only");
        client.Text("CONFIG", "SET", "backup-place", cluster[0].Directory)!.ShouldContain("immutable");
    }

    /// <summary>Waits until the node has archived all writes so far, and returns a point in time after them.</summary>
    private static long AwaitArchive(TorcNode node)
    {
        node.Until("the archive's base", () => node.Status("archived_until_ms").Integer > 0);
        long timeMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 1;
        node.Until("the archive", () => node.Status("archived_until_ms").Integer >= timeMs);
        return timeMs;
    }

    /// <summary>Runs the commands of docs/operations/backup.md, and compares their output with the page.</summary>
    private static void RunDocumentedCommands(PageTerminal terminal, TorcCluster cluster)
    {
        terminal.Verify("backup.md", "torc backup take", varies: IdPattern);

        // Later backups are incremental, but upload files again that were damaged at the destination.
        RespValue second = cluster[1].Await(cluster[1].Backup("TAKE").Text);
        second["sent_bytes"]!.Integer.ShouldBeLessThan(second["bytes"]!.Integer / 10);
        terminal.Verify("backup.md", "torc backup list", varies: IdPattern);
        terminal.Verify("backup.md", "torc backup verify", varies: IdPattern);
        FileInfo piece = new DirectoryInfo(cluster[0].Status("place").Text).GetFiles("*", SearchOption.AllDirectories).MaxBy(static file => file.Length)!;
        File.WriteAllBytes(piece.FullName, new byte[piece.Length]);
        terminal.Run("torc backup verify", exitCode: 1).ShouldContain($"{piece.Name} is damaged");
        foreach (TorcNode node in cluster.Nodes)
            node.Until("the damage report", () => node.Status("problem").Text.Contains("is damaged", StringComparison.Ordinal));
        cluster[0].Await(cluster[0].Backup("TAKE").Text)["sent_bytes"]!.Integer.ShouldBeGreaterThanOrEqualTo(piece.Length);

        terminal.Verify("backup.md", "torc backup schedule");
        terminal.Verify("backup.md", "torc backup keep");
        terminal.Verify("backup.md", "torc backup archive");
        foreach (TorcNode node in cluster.Nodes)
            AwaitArchive(node);
        terminal.Verify("backup.md", "torc backup status", until: "(?s)(archive of.*){3}", varies: IdPattern);
        cluster[0].Backup("ARCHIVE", "OFF");
        cluster[0].Backup("SCHEDULE", "OFF");
        foreach (TorcNode node in cluster.Nodes)
            node.Until("backups to be idle", () => node.Backup("STATUS") is var status
                && status["archived_until_ms"]!.Integer == 0 && status["under_way"]!.Text.Length == 0);

        using RespClient client = cluster[0].Connect();
        client.Text("TORC.BACKUP", "REMOVE", "../policy").ShouldStartWith("ERR there is no backup with this ID");
        client.Text("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "-@admin").ShouldBe("OK");
        client.Text("AUTH", "app", "any").ShouldBe("OK");
        client.Text("TORC.BACKUP", "TAKE").ShouldStartWith("NOPERM");
    }

    /// <summary>
    /// Kills and restarts nodes during their uploads, and then kills one node for the rest of the backup.
    /// </summary>
    private static void KillInTheMiddle(TorcCluster cluster, KnownKeys keys, int victim, bool comesBack)
    {
        (TorcNode dying, TorcNode other) = (cluster[victim], cluster[(victim + 1) % 3]);
        keys.Write(other);
        Array.ForEach(cluster.Nodes, static node => node.Set(RateSetting, Slow));
        string id = other.Backup("TAKE").Text;
        other.Until("all nodes to be uploading",
            () => other.BackupInfo(id)["nodes"]!.Items.All(static node => node["bytes"]!.Integer > 0));
        other.BackupInfo(id)["state"]!.Text.ShouldBe("under way");
        TorcNode[] killed = IsNightly ? cluster.Nodes : [other];
        Parallel.ForEach(killed, static node => node.Kill());
        Parallel.ForEach(killed, static node => node.RestartWith($"--{RateSetting}={Slow}"));
        dying.Kill();
        foreach (TorcNode node in cluster.Nodes.Where(static node => node.IsRunning))
            node.Set(RateSetting, Fast);

        RespValue backup = other.Await(id);
        backup["state"]!.Text.ShouldBe("complete", backup.ToString());
        backup["nodes"]!.Items[victim]["problem"]!.Text.ShouldBe("it is down");
        foreach (TorcNode node in comesBack ? cluster.Nodes.OrderBy(static node => node.IsRunning).ToArray() : [])
        {
            if (node.IsRunning)
                node.StopCleanly();
            node.RestartWithout($"--{RateSetting}={Slow}");
        }
    }
}
