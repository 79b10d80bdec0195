using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Backups;

/// <summary>Backups and restores with a real MinIO, behind a proxy that fails as object stores do.</summary>
[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class ObjectStoreTests(ITestOutputHelper output)
{
    private static readonly ProxyFault[] Faults = [ProxyFault.SlowDown, ProxyFault.Reset, ProxyFault.Truncate];
    private static readonly string[] NodeOptions =
    [
        "--backup-archive-interval-ms=500", "--segment-bytes=1mb", "--shards=2", "--partitions=16", "--durability=os",
        "--write-timeout-ms=30000",
    ];

    private readonly KnownKeys _keys = new("user", 6_000, 1_000), _later = new("later", 500, 1_000);

    [SystemFact]
    public void A_backup_and_a_point_in_time_survive_throttling_resets_and_truncated_replies()
    {
        using var minio = new MinioServer();
        using var proxy = new FaultyProxy(minio.Port);
        int requests = 0;
        proxy.Choose = _ => Interlocked.Increment(ref requests) is var count && count % 5 == 0
            ? Faults[count / 5 % Faults.Length]
            : ProxyFault.None;
        string[] store = MinioServer.OptionsFor(proxy.Port);
        using TorcCluster source = TorcCluster.Start(3, [.. store, .. NodeOptions]);
        _keys.Write(source[0]);
        Torc(["backup", "take", NodeOption(source[0])]).ShouldSucceed().Output.ShouldContain("The backup is complete");
        Torc(["backup", "verify", NodeOption(source[1])]).ShouldSucceed().Output.ShouldContain("is intact");
        long restoreTimeMs = ArchiveLaterKeys(source);
        source[0].Backup("MOMENTS").Items.Count.ShouldBe(3, "a node's archive has a gap");
        source.KillAll();
        ShouldHaveHadEveryFault(proxy, "the backup");

        using TorcCluster target = TorcCluster.Start(1, "--partitions=4", "--storage=memory");
        target[0].RestoreAndCheck(store, _keys);
        target[0].RestoreAndCheck([.. store, $"--moment={restoreTimeMs}"], _keys, _later);
        Torc(["restore", .. store, $"--moment={restoreTimeMs}", "--verify"]).ShouldSucceed()
            .Output.ShouldNotContain("Missing");
        ShouldHaveHadEveryFault(proxy, "the restores");
    }

    [SystemFact]
    public void A_restore_resumes_after_the_object_store_went_away()
    {
        using var minio = new MinioServer();
        using var proxy = new FaultyProxy(minio.Port);
        using (TorcCluster source = TorcCluster.Start(3, [.. MinioServer.OptionsFor(minio.Port), .. NodeOptions]))
        {
            _keys.Write(source[0]);
            source[0].Await(source[0].Backup("TAKE").Text)["state"]!.Text.ShouldBe("complete");
        }
        using var work = new TemporaryDirectory();
        using TorcCluster target = TorcCluster.Start(1, "--partitions=4", "--storage=memory");
        using RespClient client = target[0].Connect();
        string[] command =
        [
            "restore", .. MinioServer.OptionsFor(proxy.Port), NodeOption(target[0]), $"--work-dir={work.Path}",
            "--retries=3", "--accept-loss",
        ];

        const int piecesBeforeOutage = 10, inFlightMax = 4;
        int pieces = 0;
        proxy.Choose = request => IsPiece(request) && Interlocked.Increment(ref pieces) > piecesBeforeOutage
            ? ProxyFault.Reset
            : ProxyFault.None;
        ToolResult failed = Torc(command);
        failed.ExitCode.ShouldBe(1, failed.Errors);
        failed.Errors.ShouldMatch("(?s)could not be downloaded.*Nothing was changed.*the download is kept in");
        client.Call("DBSIZE").Integer.ShouldBe(0);
        string[] first = TakeDownloads(proxy);

        proxy.Choose = static _ => ProxyFault.None;
        Torc(command).ShouldSucceed().Output.ShouldContain("Verified: all ");
        string[] second = TakeDownloads(proxy);
        int twice = first.Intersect(second).Count();
        Figures.Report(output, $"{first.Length} pieces before the outage, {second.Length} after it, {twice} twice");
        first.Length.ShouldBe(piecesBeforeOutage);
        twice.ShouldBeLessThan(inFlightMax, "only replies that were cut short are fetched again");
        _keys.Check(target[0]);
        client.Call("DBSIZE").Integer.ShouldBe(_keys.Count);
        Directory.GetFileSystemEntries(work.Path).ShouldBeEmpty();
    }

    [SystemFact]
    public void Taking_a_backup_outlasts_an_outage()
    {
        using var minio = new MinioServer();
        using var proxy = new FaultyProxy(minio.Port);
        using TorcCluster source = TorcCluster.Start(1, [.. MinioServer.OptionsFor(proxy.Port), .. NodeOptions]);
        _keys.Write(source[0]);
        bool isDown = false;
        proxy.Choose = request => (isDown |= IsPiece(request)) ? ProxyFault.SlowDown : ProxyFault.None;
        using TorcProcess take = TorcProcess.Start("backup", "take", NodeOption(source[0]));
        source[0].Until("a failed poll",
            () => take.HasExited || take.Errors.Contains("Still waiting", StringComparison.Ordinal));
        take.Errors.ShouldContain("503 SlowDown: Reduce your request rate");

        proxy.Choose = static _ => ProxyFault.None;
        take.WaitForExit(BackupClient.WaitTimeout).ShouldBe(0, take.Output + take.Errors);
        take.Output.ShouldContain("The backup is complete");
    }

    [SystemFact]
    public void Nodes_of_two_versions_archive_into_one_bucket()
    {
        using var minio = new MinioServer();
        string[] store = MinioServer.OptionsFor(minio.Port);
        TorcCluster prepared = TorcCluster.Prepare(3, [.. store, .. NodeOptions]);
        prepared[0].Released = ReleasedBuild.Second;
        using TorcCluster source = TorcCluster.StartPrepared(prepared);
        _keys.Write(source[1]);
        long restoreTimeMs = ArchiveLaterKeys(source);

        // A backup makes each node delete its old files from the bucket. The two nodes of the current version then also
        // write an index of the periods that can be restored, which must agree with what the old node lists.
        source[0].Await(source[0].Backup("TAKE").Text)["state"]!.Text.ShouldBe("complete");
        source[1].Until("the indexes", () => minio.Count("archive-index.json") == 2);
        string[] Starts(TorcNode node) =>
            [.. node.Backup("MOMENTS").Items.Select(static period => $"{period["node"]} {period["from_ms"]}")];
        Starts(source[1]).ShouldBe(Starts(source[0]));
        source.KillAll();

        using TorcCluster target = TorcCluster.Start(1, "--partitions=4", "--storage=memory");
        target[0].RestoreAndCheck([.. store, $"--moment={restoreTimeMs}"], _keys, _later);
        Tool.Run("dotnet",
            [ReleasedBuild.Second.FindProgram(), "restore", .. store, $"--moment={restoreTimeMs}", "--verify"])
            .ShouldSucceed();
    }

    private static ToolResult Torc(string[] arguments) => Tool.Run("dotnet", [TorcProcess.Executable, .. arguments]);

    private static string NodeOption(TorcNode node) => $"--node=127.0.0.1:{node.Port}";

    /// <summary>Whether the request is for a piece: an object with backed-up log data, not metadata.</summary>
    private static bool IsPiece(string request) => request.Contains("/pieces/", StringComparison.Ordinal);

    private static string[] TakeDownloads(FaultyProxy proxy)
    {
        string[] pieces =
            [.. proxy.Log.Where(static entry => entry.Fault == ProxyFault.None)
                .Select(static entry => entry.Request).Where(IsPiece)];
        proxy.Log.Clear();
        return pieces;
    }

    private void ShouldHaveHadEveryFault(FaultyProxy proxy, string phase)
    {
        Dictionary<ProxyFault, int> counts = proxy.Log.CountBy(static entry => entry.Fault).ToDictionary();
        Figures.Report(output, $"requests of {phase}: {string.Join(", ", counts)}");
        Faults.ShouldBeSubsetOf(counts.Keys);
        proxy.Log.Clear();
    }

    /// <summary>
    /// Turns on continuous backup (the archive), writes the second set of keys, and then deletes all keys. Returns a
    /// restorable point in time between the writes and the deletion.
    /// </summary>
    private long ArchiveLaterKeys(TorcCluster cluster)
    {
        cluster[1].Backup("ARCHIVE", "ON");
        AwaitArchive(cluster, 1);
        _later.Write(cluster[1]);
        long restoreTimeMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 1;
        AwaitArchive(cluster, restoreTimeMs);
        using RespClient client = cluster[1].Connect();
        client.Text("FLUSHALL").ShouldBe("OK");
        AwaitArchive(cluster, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 1);
        return restoreTimeMs;
    }

    private static void AwaitArchive(TorcCluster cluster, long wallMs)
    {
        foreach (TorcNode node in cluster.Nodes)
            node.Until("the archive", () => node.Status("archived_until_ms").Integer >= wallMs);
    }
}
