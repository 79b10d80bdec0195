using Torc.Cli.Restore;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Storage.Disk;
using Torc.Tests.Services.Backups;

namespace Torc.Tests.Cli.Restore;

/// <summary>
/// Tests resuming the download of a backed-up log segment. The segment has 40 chunks, and the last chunk extends past
/// its end.
/// </summary>
public sealed class ResumedDownloadTests : IDisposable
{
    private const int Chunks = 40, ChunkBytes = 100, SegmentBytes = (Chunks * ChunkBytes) - 30;
    private const string Node = "node", Name = "segment-0000000000000001.torc";

    private static readonly byte[] Log =
        [.. Enumerable.Range(0, Chunks * ChunkBytes).Select(static at => (byte)(1 + (at % 251)))];

    private readonly TemporaryDirectory _parent = new();
    private readonly FakeDestination _destination = new();
    private readonly BackupFolder _folder;
    private readonly List<SegmentPiece> _chunks = [];

    public ResumedDownloadTests()
    {
        _folder = new BackupFolder(_destination, BackupFolder.NameOf(7), TestContext.Current.CancellationToken);
        for (int index = 0; index < Chunks; index++)
            _chunks.Add(Upload(index * ChunkBytes, ChunkBytes));
    }

    public void Dispose()
    {
        _destination.Dispose();
        _parent.Dispose();
    }

    [Fact]
    public async Task A_resumed_download_fetches_only_the_missing_chunks()
    {
        const int failing = 25;
        _destination.Fault = request => request == $"GET {PathOf(_chunks[failing])}" ? FakeDestination.Transient() : null;
        await Should.ThrowAsync<BackupException>(() => Download(keepsFiles: true));
        _destination.Fault = static _ => null;

        (await Download(keepsFiles: true)).Bytes.ShouldBe(Log[..SegmentBytes]);
        _destination.Requests.Order().ShouldBe(_chunks[failing..].Select(chunk => $"GET {PathOf(chunk)}").Order());
        (await Download(keepsFiles: false)).Bytes.ShouldBe(Log[..SegmentBytes]);
        _destination.Requests.ShouldBeEmpty();
        Directory.GetFileSystemEntries(_parent.Path).ShouldBeEmpty();
    }

    [Fact]
    public async Task Corrupted_bytes_in_the_local_copy_are_never_used()
    {
        await Download(keepsFiles: true);
        string file = Directory.GetFiles(_parent.Path, "*", SearchOption.AllDirectories)
            .MaxBy(static path => new FileInfo(path).Length)!;
        byte[] changed = File.ReadAllBytes(file);
        changed[150]++;
        changed[350]++;
        File.WriteAllBytes(file, changed);
        await _destination.Delete(PathOf(_chunks[3]), _folder.Cancelled);

        (byte[] bytes, long[] gaps) = await Download(keepsFiles: false);
        gaps.ShouldBe([300]);
        bytes.ShouldBe([.. Log[..300], .. new byte[ChunkBytes], .. Log[400..SegmentBytes]]);
    }

    [Fact]
    public async Task Chunks_are_fetched_in_parallel_and_redundant_chunks_only_replace_missing_ones()
    {
        SegmentPiece large = Upload(0, 3 * ChunkBytes);
        _chunks.Insert(0, large);
        _destination.MustOverlap = static _ => true;
        (await Download(keepsFiles: false)).Bytes.ShouldBe(Log[..SegmentBytes]);
        _destination.Requests.Count.ShouldBe(Chunks - 2);

        await _destination.Delete(PathOf(large), _folder.Cancelled);
        (byte[] bytes, long[] gaps) = await Download(keepsFiles: false);
        bytes.ShouldBe(Log[..SegmentBytes]);
        gaps.ShouldBeEmpty();
    }

    [Fact]
    public void A_work_directory_that_is_in_use_or_is_a_symlink_is_not_reused()
    {
        Requires.Unix();
        string usual;
        using (var first = WorkDirectory.Open(_parent.Path, "source"))
        using (var second = WorkDirectory.Open(_parent.Path, "source"))
        {
            usual = first.Path;
            second.Path.ShouldNotBe(usual);
        }
        string elsewhere = Directory.CreateDirectory(_parent.File("elsewhere")).FullName;
        Directory.CreateSymbolicLink(usual, elsewhere);
        using var third = WorkDirectory.Open(_parent.Path, "source");
        third.Path.ShouldNotBe(usual);
        Directory.GetFileSystemEntries(elsewhere).ShouldBeEmpty();
    }

    /// <summary>Not even root can create a directory in /proc.</summary>
    [Fact]
    public void The_error_for_an_unwritable_directory_names_the_path_and_the_option()
    {
        Requires.Linux();
        Should.Throw<RestoreException>(() => WorkDirectory.Open("/proc", "source")).Message
            .ShouldMatch("cannot be written to /proc .*--work-dir");
    }

    private string PathOf(SegmentPiece chunk) => _folder.PathOf($"{BackupFolder.PiecesOf(Node)}/{chunk.Name}");

    private SegmentPiece Upload(int offset, int bytes)
    {
        byte[] content = Log[offset..(offset + bytes)];
        var chunk = new SegmentPiece($"1-{ChecksummedJson.Checksum(content)}", offset, bytes);
        _destination.Write(PathOf(chunk), content, _folder.Cancelled).GetAwaiter().GetResult();
        return chunk;
    }

    private async Task<(byte[] Bytes, long[] Gaps)> Download(bool keepsFiles)
    {
        _destination.Requests.Clear();
        using var work = WorkDirectory.Open(_parent.Path, "source");
        using var staged =
            new StagedSegments(work, Node, new ShardSnapshot(0, 0, [], [new(Name, 1, SegmentBytes, _chunks)]));
        work.Prepare(staged.Keys, SegmentBytes);
        try
        {
            await staged.Copy(_folder, static _ => { });
        }
        finally
        {
            if (keepsFiles)
                work.TryKeep().ShouldBeTrue();
        }
        byte[] bytes = new byte[staged.List().Single().Length];
        using IDiskFile file = staged.Open(Name);
        file.Read(0, bytes).ShouldBe(DiskOutcome.Done);
        return (bytes, [.. staged.Missing.Select(static damage => (long)damage.Offset)]);
    }
}
