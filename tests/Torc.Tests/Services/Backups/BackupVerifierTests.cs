using Torc.Platform.Encryption;
using Torc.Services.Backups;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Uploads;

namespace Torc.Tests.Services.Backups;

public sealed class BackupVerifierTests
{
    [Fact]
    public async Task A_failing_destination_is_reported_and_no_result_is_stored()
    {
        using var destination = new FakeDestination { Fault = static _ => new("403 Forbidden") };
        var folder = new BackupFolder(destination, "cluster", TestContext.Current.CancellationToken);
        using var reader = new BackupCatalogReader(folder);
        List<string> problems = [];
        var verifier = new BackupVerifier(KeyRing.Empty, problems.Add);
        var throttle = new BackupThrottle(static () => 1 << 20, static () => false);

        await verifier.Begin(reader, new Manifest("b1", 1, 2, IsScheduled: false, [], []), throttle);

        problems.ShouldHaveSingleItem().ShouldMatch("b1.*403 Forbidden");
        verifier.RunningId.ShouldBeEmpty();
        destination.Count("PUT").ShouldBe(0);
    }
}
