using Microsoft.Extensions.Logging.Abstractions;
using Torc.Services.Backups;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;

namespace Torc.Tests.Services.Backups;

/// <summary>Tests SAVE, BGSAVE and LASTSAVE against a cluster whose backups end when the test says so.</summary>
public sealed class SaveRunnerTests : IDisposable
{
    private readonly Host _host = new();
    private readonly SaveRunner _saves;

    public SaveRunnerTests() => _saves = new SaveRunner(_host, NullLogger.Instance);

    public void Dispose() => _host.IsStopping = true;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Lastsave_does_not_confirm_a_save_with_a_backup_that_began_before_it(bool isComplete)
    {
        BackupRequest older = await _host.RequestBackup(_host.KnownCatalog);
        long before = _saves.Status.LastCompleteMs;

        Task<string?> save = _saves.Save();
        await Until(() => _host.Reads > 0);
        _host.Finish(isComplete: true);
        await Until(() => _host.KnownCatalog.Requests.Count > 0);

        _saves.Status.LastCompleteMs.ShouldBe(before);
        BackupRequest own = _host.Finish(isComplete);
        own.ShouldNotBe(older);
        (await save is null, _saves.Status.HasFailed).ShouldBe((isComplete, !isComplete));
        _saves.Status.LastCompleteMs.ShouldBe(isComplete ? own.AskedMs : before);
    }

    [Fact]
    public async Task Each_save_changes_the_second_that_lastsave_reports()
    {
        for (int round = 0; round < 2; round++)
        {
            long before = _saves.Status.LastCompleteMs / 1_000;

            Task<string?> save = _saves.Save();
            await Until(() => _host.KnownCatalog.Requests.Count > 0);
            _host.Finish(isComplete: true);

            (await save).ShouldBeNull();
            (_saves.Status.LastCompleteMs / 1_000).ShouldBeGreaterThan(before);
        }
    }

    [Fact]
    public async Task A_save_fails_if_the_destination_stops_working_and_the_backup_counts_if_it_completes_later()
    {
        Task<string?> save = _saves.Save();
        await Until(() => _host.KnownCatalog.Requests.Count > 0);

        _host.IsDestinationDown = true;

        await Until(() => save.IsCompleted);
        (await save, _saves.Status.HasFailed).ShouldBe((Host.Problem, true));
        BackupRequest own = _host.Finish(isComplete: true);
        (_saves.Status.LastCompleteMs, _saves.Status.HasFailed).ShouldBe((own.AskedMs, false));
    }

    [Fact]
    public async Task A_save_fails_if_a_request_to_the_destination_hangs()
    {
        _host.HangsInRead = true;
        Task<string?> save = _saves.Save();
        await Until(() => _host.Reads > 0);

        _host.IsDestinationDown = true;

        await Until(() => save.IsCompleted);
        (await save).ShouldBe(Host.Problem);
        (await _saves.Save(), _host.Reads).ShouldBe((Host.Problem, 1));
    }

    private static async Task Until(Func<bool> condition)
    {
        for (int polls = 0; !condition(); polls++)
        {
            polls.ShouldBeLessThan(10_000);
            await Task.Delay(1);
        }
    }

    /// <summary>Its clock advances only while a save pauses.</summary>
    private sealed class Host : ISaveHost
    {
        public const string Problem = "the destination does not respond";

        public volatile bool IsStopping, IsDestinationDown, HangsInRead;
        private volatile BackupCatalog _catalog = BackupCatalog.Empty;
        private long _wallMs = 1_800_000_000_000;
        private int _reads;

        public BackupCatalog KnownCatalog => _catalog;

        public long WallMs => Interlocked.Read(ref _wallMs);

        public int Reads => Volatile.Read(ref _reads);

        public Task<BackupCatalog> ReadCatalog()
        {
            BackupCatalog catalog = _catalog;
            Interlocked.Increment(ref _reads);
            return HangsInRead ? new TaskCompletionSource<BackupCatalog>().Task : Task.FromResult(catalog);
        }

        public Task<BackupRequest> RequestBackup(BackupCatalog catalog)
        {
            var request = new BackupRequest($"{catalog.Backups.Count}", WallMs, IsScheduled: false);
            Interlocked.Increment(ref _wallMs);
            _catalog = catalog with { Requests = [request] };
            return Task.FromResult(request);
        }

        public BackupRequest Finish(bool isComplete)
        {
            BackupRequest request = _catalog.Requests[0];
            var backup = new Manifest(request.Id, request.AskedMs, WallMs, false, [], isComplete ? [] : [0]);
            _catalog = _catalog with { Requests = [], Backups = [.. _catalog.Backups, backup] };
            return request;
        }

        public void CheckPolling()
        {
            if (IsDestinationDown)
                throw new BackupException(Problem);
        }

        public async Task<bool> PauseForStep()
        {
            await Task.Delay(1);
            Interlocked.Add(ref _wallMs, 10);
            return !IsStopping;
        }
    }
}
