using Torc.SystemTests.Backups;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Restores;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Policies;

/// <summary>
/// Tests how conflicts in an active-active database appear in <c>torc conflicts</c>, in the metrics and after a
/// restore.
/// </summary>
[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class ConflictReportTests
{
    private const int LongBytes = 3 << 20;

    [SystemFact]
    public void A_lost_write_is_reported_and_the_winner_is_restored()
    {
        using var destination = new TemporaryDirectory();
        using TorcCluster cluster = StartSites($"--backup-place={destination.Path}");
        Run(cluster[0], "keyspace", "--db", "0", "--policy", "active-active").ShouldSucceed();
        Run(cluster[0], "conflicts").ShouldSucceed().Output.ShouldStartWith("No node has recorded a conflict");

        cluster[1].Kill();
        Call(cluster[0], "HSET", "user:1", "name", "ada").ShouldBe("1");
        Call(cluster[0], "SET", "long", new string('x', LongBytes)).ShouldBe("OK");
        Run(cluster[0], "conflicts").Errors.ShouldContain("omits node 1");
        cluster[0].Kill();
        cluster[1].Restart();
        Call(cluster[1], "HSET", "user:1", "name", "bob").ShouldBe("1");
        cluster[0].Restart();

        Wait.UntilHolds(() => Call(cluster[0], "HGET", "user:1", "name").ShouldBe("bob"));
        Wait.UntilHolds(() => Call(cluster[1], "STRLEN", "long").ShouldBe($"{LongBytes}"));
        Run(cluster[1], "conflicts").ShouldSucceed().Output.ShouldMatch("\"user:1\" +0 +dc1 +1 ");
        cluster[0].Get("/metrics").ShouldContain("\ntorc_conflict_lost_writes_total 1\n");
        Call(cluster[0], "SET", "syncs-the-log", "1").ShouldBe("OK");
        cluster[0].Kill();
        cluster[0].Restart();
        Wait.UntilHolds(() => Run(cluster[1], "conflicts").ShouldSucceed().Output.ShouldContain("\"user:1\""));
        Call(cluster[1], "TORC.LOSTVALUE", "user:1").ShouldNotBeNull().ShouldContain("ada");

        cluster[0].Await(cluster[0].Backup("TAKE").Text);
        using TorcCluster target = StartSites();
        new RestoreProgram(destination.Path).RunVerified(target[0]);
        target[0].Kill();
        Call(target[1], "HGET", "user:1", "name").ShouldBe("bob");
        Call(target[1], "HSET", "user:1", "city", "paris").ShouldBe("1");
    }

    private static TorcCluster StartSites(params string[] options) => TorcCluster.Start(
        2, static id => [$"--dc=dc{id + 1}"],
        ["--replication-factor=2", "--partitions=8", "--durability=always", "--segment-bytes=4194304", .. options]);

    private static ToolResult Run(TorcNode node, params string[] words) =>
        Tool.Run("dotnet", [TorcProcess.Executable, .. words, $"--at=127.0.0.1:{node.Port}"]);

    private static string? Call(TorcNode node, params string[] command)
    {
        using RespClient client = node.Connect();
        return client.Text(command);
    }
}
