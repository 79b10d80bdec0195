using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;

namespace Torc.Tests.Services.Backups;

public sealed class RetryTests : IDisposable
{
    private readonly FakeDestination _inner = new();
    private readonly List<int> _pausesMs = [];
    private readonly RetryingDestination _destination;

    public RetryTests() => _destination = new RetryingDestination(_inner, RetryPolicy.ForRestore with
    {
        Delay = (ms, _) =>
        {
            _pausesMs.Add(ms);
            return Task.CompletedTask;
        },
    });

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _destination.Dispose();

    [Fact]
    public async Task Every_kind_of_request_is_retried_and_a_partial_reply_is_discarded()
    {
        _inner.Fault = _ => _inner.Requests.Count % 5 == 0 ? null : FakeDestination.Transient();
        await _destination.Write("a/b", new byte[] { 1, 2 }, Token);
        using var read = new MemoryStream();
        (await _destination.Read("a/b", read, Token)).ShouldBeTrue();
        read.ToArray().ShouldBe([1, 2]);
        (await _destination.ListPage("a", "", Token)).Files.ShouldBe([new DestinationFile("b", 2)]);
        (await _destination.Folders("", Token)).ShouldBe(["a"]);
        await _destination.Delete("a/b", Token);
        _inner.Has("a/b").ShouldBeFalse();
    }

    [Fact]
    public async Task Pauses_double_up_to_a_limit_and_the_last_failure_is_reported()
    {
        _inner.Fault = static _ => FakeDestination.Transient();
        (await Should.ThrowAsync<BackupException>(() => _destination.Read("a", Stream.Null, Token)))
            .IsTransient.ShouldBeTrue();

        int[] limitsMs = [100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 20_000, 20_000, 20_000];
        _pausesMs.Count.ShouldBe(limitsMs.Length);
        _pausesMs.Zip(limitsMs)
            .ShouldAllBe(static pause => pause.First >= pause.Second / 2 && pause.First <= pause.Second);
        Enumerable.Range(0, 50).Select(static _ => RetryPolicy.PauseMs(1_000))
            .Distinct().Count().ShouldBeGreaterThan(1);
    }

    [Fact]
    public async Task A_permanent_error_is_not_retried()
    {
        _inner.Fault = static _ => new BackupException("403 AccessDenied");
        await Should.ThrowAsync<BackupException>(() => _destination.Delete("a", Token));
        _inner.Requests.Count.ShouldBe(1);
    }

    [Fact]
    public async Task A_file_that_is_corrupted_once_in_transit_is_downloaded_again()
    {
        var folder = new BackupFolder(_destination, "cluster", Token);
        byte[] intact = ChecksummedJson.Encode(BackupPolicy.None);
        _inner.AddName(folder.PathOf(BackupFolder.PolicyFile));
        _inner.Generate = _ => _inner.Requests.Count == 1 ? intact[..^5] : intact;
        (await folder.Read<BackupPolicy>(BackupFolder.PolicyFile)).ShouldBe(BackupPolicy.None);
    }
}
