using Torc.Cli.Restore;
using Torc.Core.Maps;
using Torc.Platform.Settings;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Tests.Services.Backups;

namespace Torc.Tests.Cli.Restore;

/// <summary>
/// A restore must report damage only for a missing file or a wrong checksum. A failed download does not mean that the
/// backup is damaged.
/// </summary>
public sealed class FailedDownloadTests : IDisposable
{
    /// <summary>The number of attempts per read, including retries.</summary>
    private const int Attempts = 3;

    private static readonly ClusterMap Map = Samples.Map(3);

    private readonly S3StandIn _server = new();
    private readonly TemporaryDirectory _work = new();
    private readonly BackupFolder _folder;

    public FailedDownloadTests()
    {
        IBackupDestination destination = BackupDestination.Open(
            SettingSources.Read(_server.Settings, new Dictionary<string, string>(), null),
            new RetryPolicy(Attempts - 1) { Delay = static (_, _) => Task.CompletedTask });
        _folder = new BackupFolder(destination, BackupFolder.NameOf(7), TestContext.Current.CancellationToken);
    }

    public void Dispose()
    {
        _folder.Destination.Dispose();
        _server.Dispose();
        _work.Dispose();
    }

    [Fact]
    public async Task A_chunk_that_cannot_be_downloaded_is_not_reported_as_damaged()
    {
        byte[] bytes = [1, 2, 3];
        var chunk = new SegmentPiece($"1-{ChecksummedJson.Checksum(bytes)}", 0, bytes.Length);
        string path = _folder.PathOf($"{BackupFolder.PiecesOf("node")}/{chunk.Name}");
        await _folder.Destination.Write(path, bytes, _folder.Cancelled);

        await ShouldFailToDownload(() => Stage(chunk));
        (await Stage(chunk)).ShouldBeEmpty();
        await _folder.Destination.Write(path, new byte[bytes.Length], _folder.Cancelled);
        (await Stage(chunk)).ShouldEndWith("is damaged");
        await _folder.Destination.Delete(path, _folder.Cancelled);
        (await Stage(chunk)).ShouldEndWith("is missing");
    }

    [Fact]
    public async Task A_node_whose_snapshot_cannot_be_downloaded_is_not_reported_as_absent()
    {
        NodeOutcome[] outcomes = [.. Map.Nodes.Select(static node => NodeOutcome.Of(node, ""))];
        var backup = new Manifest("id", 1, 2, false, outcomes, []);
        foreach (NodeSnapshot snapshot in (NodeSnapshot[])[Samples.Snapshot(Map, 0), Samples.Snapshot(Map, 1)])
            await _folder.Write(BackupFolder.FileOf(BackupFolder.SnapshotsOf(snapshot.Folder), backup.Id), snapshot);

        await ShouldFailToDownload(() => _folder.OpenRestorePoint(backup));
        (await _folder.OpenRestorePoint(backup)).AbsenceReasons.ShouldHaveSingleItem().ShouldMatch("^node 2: .* is missing$");
    }

    [Fact]
    public async Task A_node_whose_archive_cannot_be_downloaded_is_not_reported_as_absent()
    {
        foreach (NodeSnapshot start in (NodeSnapshot[])[Samples.Snapshot(Map, 0), Samples.Snapshot(Map, 1)])
        {
            ShardSnapshot log = start.Shards[0] with { HintsSettledMs = 7 };
            await _folder.Write(new ArchiveFile(1, 1).PathIn(start.Folder), start);
            await _folder.Write(new ArchiveFile(1, 9).PathIn(start.Folder), new ArchiveRange(1, 9, [], [new(0, [], log)]));
        }

        var archive = new RecoveryWindows(_folder);
        await archive.Periods();
        await ShouldFailToDownload(() => archive.RestorePointAt(5));
        (await new RecoveryWindows(_folder).RestorePointAt(5)).Nodes
            .Select(static node => node.Shards[0].HintsSettledMs).ShouldBe([7L, 7L]);
    }

    [Fact]
    public async Task A_404_from_a_proxy_is_not_treated_as_a_missing_file()
    {
        _server.IsUnrouted = true;
        BackupException error = await Should.ThrowAsync<BackupException>(() => _folder.ReadIfExists<BackupPolicy>("policy.json"));
        error.Message.ShouldContain("returned 404");
    }

    private async Task ShouldFailToDownload(Func<Task> read)
    {
        _server.RepliesToTruncate = Attempts;
        BackupException error = await Should.ThrowAsync<BackupException>(read);
        error.Message.ShouldStartWith($"cannot reach {_folder.Destination.Address}");
    }

    /// <summary>Downloads a one-chunk log segment, and describes any damage, or returns the empty string.</summary>
    private async Task<string> Stage(SegmentPiece chunk)
    {
        using var work = WorkDirectory.Open(_work.Path, "source");
        var segment = new StoredSegment("segment-0000000000000001.torc", 1, chunk.Bytes, [chunk]);
        using var staged = new StagedSegments(work, "node", new ShardSnapshot(0, 0, [], [segment]));
        await staged.Copy(_folder, static _ => { });
        return string.Concat(staged.Missing.Select(static damage => damage.Description));
    }
}
