using System.Diagnostics;
using Torc.SystemTests.Backups;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Upgrades;

[Trait(Nightly.Trait, Nightly.Upgrades)]
public sealed class ShardCountTests(ITestOutputHelper output)
{
    private static readonly KnownKeys Earlier = new("earlier", 2_000, 1_000), Later = new("later", 500, 100);

    [SystemFact]
    public void Resharding_for_more_event_loops_stays_within_maxmemory_and_survives_a_kill()
    {
        const long Limit = 250 << 20;
        var keys = new KnownKeys("key", 60_000, 8_000);
        using TorcCluster cluster = TorcCluster.Start(1, "--durability=os", "--event-loops=1", $"--maxmemory={Limit}");
        TorcNode node = cluster[0];
        keys.Write(node);
        node.StopCleanly();

        node.SetOption("event-loops", 3);
        node.Start();
        node.Until("the copy to begin", () => node.Process.Errors.Contains("copying shard 0"));
        node.Get("/healthz");
        node.Kill();
        node.Restart();

        using var process = Process.GetProcessById(node.Process.Id);
        Figures.Report(output, $"the peak memory was {process.PeakWorkingSet64 >> 20} MiB");
        process.PeakWorkingSet64.ShouldBeLessThan(Limit * 11 / 10);
        ShardsOf(node).ShouldBe("3");
        keys.Check(node);
    }

    [SystemFact]
    public void SIGTERM_cancels_resharding_and_the_next_start_repeats_it()
    {
        var keys = new KnownKeys("key", 20_000, 8_000);
        using TorcCluster cluster = TorcCluster.Start(1, "--durability=os", "--shards=1");
        TorcNode node = cluster[0];
        keys.Write(node);
        node.StopCleanly();

        node.SetOption("shards", 2);
        node.Start();
        node.Until("the change to begin", () => node.Process.Errors.Contains("checking shard 0"));
        node.StopCleanly();

        Directory.GetDirectories(node.Directory, "shard-*").ShouldHaveSingleItem().ShouldEndWith("shard-00");
        node.Restart();
        ShardsOf(node).ShouldBe("2");
        keys.Check(node);
    }

    [SystemFact]
    public void A_node_keeps_its_shards_if_it_would_have_to_delete_a_foreign_file()
    {
        using TorcCluster cluster = TorcCluster.Start(1, BackupClient.FastOptions);
        Later.Write(cluster[0]);
        string notes = Path.Combine(cluster[0].Directory, "shard-01", "notes.txt");
        File.WriteAllText(notes, "keep");

        RestartWithShards(cluster[0], 3).ShouldBe("2");

        cluster[0].Process.Errors.ShouldContain($"the number of shards stays 2 instead of 3: {notes} is not part");
        Later.Check(cluster[0]);
    }

    [SystemFact]
    public void Points_in_time_before_and_after_resharding_can_be_restored()
    {
        using var destination = new TemporaryDirectory();
        using TorcCluster cluster = TorcCluster.Start(1, [.. BackupClient.FastOptions, $"--backup-place={destination.Path}"]);
        using TorcCluster target = TorcCluster.Start(1, "--storage=memory");
        TorcNode node = cluster[0];
        node.Backup("ARCHIVE", "ON");
        long beforeMs = WriteAndArchive(node, Earlier);

        RestartWithShards(node, 3).ShouldBe("3");
        long afterMs = WriteAndArchive(node, Later);

        target[0].RestoreAndCheck([destination.Path, $"--moment={beforeMs}"], Earlier);
        target[0].RestoreAndCheck([destination.Path, $"--moment={afterMs}"], Earlier, Later);
    }

    [SystemFact]
    public void The_previous_release_opens_the_new_shards_under_level_max()
    {
        string[] options = ["--shards=2", "--segment-bytes=1mb", $"--level-max={ReleasedBuild.Third.Level}"];
        using TorcCluster cluster = TorcCluster.Start(1, options);
        Earlier.Write(cluster[0]);
        RestartWithShards(cluster[0], 3).ShouldBe("3");

        cluster[0].Released = ReleasedBuild.Third;

        RestartWithShards(cluster[0], 3).ShouldBe("3");
        Earlier.Check(cluster[0]);
    }

    /// <summary>
    /// Writes the keys, waits until the continuous backup (the archive) includes them, and returns a point in time from
    /// which they can be restored.
    /// </summary>
    private static long WriteAndArchive(TorcNode node, KnownKeys keys)
    {
        AwaitArchive();
        keys.Write(node);
        return AwaitArchive();

        long AwaitArchive()
        {
            long ms = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 1;
            node.Until("the archive", () => node.Backup("MOMENTS").Items.Any(period => period["to_ms"]!.Integer >= ms));
            return ms;
        }
    }

    private static string? RestartWithShards(TorcNode node, int shards)
    {
        node.StopCleanly();
        node.SetOption("shards", shards);
        node.Restart();
        return ShardsOf(node);
    }

    private static string? ShardsOf(TorcNode node)
    {
        using RespClient client = node.Connect();
        return client.Call("CONFIG", "GET", "shards")["shards"]!.Text;
    }
}
