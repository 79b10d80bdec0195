using Torc.Server.Cli.Restore;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;
using Torc.Storage.Disk;
using Torc.Tests.Server.Services.Backups;

namespace Torc.Tests.Server.Cli.Restore;

/// <summary>
/// Tests resuming the download of a backed-up log segment. The segment has 40 chunks, and the last chunk extends past
/// its end.
/// </summary>
public sealed class ResumedDownloadTests : IDisposable
{
    private const int Pieces = 40, PieceBytes = 100, SegmentBytes = (Pieces * PieceBytes) - 30;
    private const string Node = "node", Name = "segment-0000000000000001.torc";

    private static readonly byte[] Log =
        [.. Enumerable.Range(0, Pieces * PieceBytes).Select(static at => (byte)(1 + (at % 251)))];

    private readonly TemporaryDirectory _parent = new();
    private readonly FakeDestination _place = new();
    private readonly BackupFolder _folder;
    private readonly List<SegmentChunk> _pieces = [];

    public ResumedDownloadTests()
    {
        _folder = new BackupFolder(_place, BackupFolder.NameOf(7), TestContext.Current.CancellationToken);
        for (int index = 0; index < Pieces; index++)
            _pieces.Add(Upload(index * PieceBytes, PieceBytes));
    }

    public void Dispose()
    {
        _place.Dispose();
        _parent.Dispose();
    }

    [Fact]
    public async Task The_next_run_downloads_only_the_pieces_that_the_copy_lacks()
    {
        const int failing = 25;
        _place.Fault = request => request == $"GET {PathOf(_pieces[failing])}" ? FakeDestination.Transient() : null;
        await Should.ThrowAsync<BackupException>(() => Download(keeps: true));
        _place.Fault = static _ => null;

        (await Download(keeps: true)).Bytes.ShouldBe(Log[..SegmentBytes]);
        _place.Requests.Order().ShouldBe(_pieces[failing..].Select(piece => $"GET {PathOf(piece)}").Order());
        (await Download(keeps: false)).Bytes.ShouldBe(Log[..SegmentBytes]);
        _place.Requests.ShouldBeEmpty();
        Directory.GetFileSystemEntries(_parent.Path).ShouldBeEmpty();
    }

    [Fact]
    public async Task Bytes_that_changed_in_the_copy_are_never_used()
    {
        await Download(keeps: true);
        string file = Directory.GetFiles(_parent.Path, "*", SearchOption.AllDirectories)
            .MaxBy(static path => new FileInfo(path).Length)!;
        byte[] changed = File.ReadAllBytes(file);
        changed[150]++;
        changed[350]++;
        File.WriteAllBytes(file, changed);
        await _place.Delete(PathOf(_pieces[3]), _folder.Cancelled);

        (byte[] bytes, long[] gaps) = await Download(keeps: false);
        gaps.ShouldBe([300]);
        bytes.ShouldBe([.. Log[..300], .. new byte[PieceBytes], .. Log[400..SegmentBytes]]);
    }

    [Fact]
    public async Task Pieces_are_fetched_in_parallel_and_overlapped_ones_only_to_replace_a_lost_one()
    {
        SegmentChunk large = Upload(0, 3 * PieceBytes);
        _pieces.Insert(0, large);
        _place.NeedsCompany = static _ => true;
        (await Download(keeps: false)).Bytes.ShouldBe(Log[..SegmentBytes]);
        _place.Requests.Count.ShouldBe(Pieces - 2);

        await _place.Delete(PathOf(large), _folder.Cancelled);
        (byte[] bytes, long[] gaps) = await Download(keeps: false);
        bytes.ShouldBe(Log[..SegmentBytes]);
        gaps.ShouldBeEmpty();
    }

    [Fact]
    public void A_directory_that_is_in_use_or_open_to_others_is_left_alone()
    {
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
    public void A_directory_that_cannot_be_written_is_named_with_the_option() =>
        Should.Throw<RestoreException>(() => WorkDirectory.Open("/proc", "source")).Message
            .ShouldMatch("cannot be written to /proc .*--work-dir");

    private string PathOf(SegmentChunk piece) => _folder.PathOf($"{BackupFolder.PiecesOf(Node)}/{piece.Name}");

    private SegmentChunk Upload(int offset, int bytes)
    {
        byte[] content = Log[offset..(offset + bytes)];
        var piece = new SegmentChunk($"1-{ChecksummedJson.Checksum(content)}", offset, bytes);
        _place.Write(PathOf(piece), content, _folder.Cancelled).GetAwaiter().GetResult();
        return piece;
    }

    private async Task<(byte[] Bytes, long[] Gaps)> Download(bool keeps)
    {
        _place.Requests.Clear();
        using var work = WorkDirectory.Open(_parent.Path, "source");
        using var staged =
            new StagedSegments(work, Node, new ShardSnapshot(0, 0, [], [new(Name, 1, SegmentBytes, _pieces)]));
        work.Prepare(staged.Keys, SegmentBytes);
        try
        {
            await staged.Copy(_folder, static _ => { });
        }
        finally
        {
            if (keeps)
                work.TryKeep().ShouldBeTrue();
        }
        byte[] bytes = new byte[staged.List().Single().Length];
        using IDiskFile file = staged.Open(Name);
        file.Read(0, bytes).ShouldBe(DiskOutcome.Done);
        return (bytes, [.. staged.Missing.Select(static damage => (long)damage.Offset)]);
    }
}
