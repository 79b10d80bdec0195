using Torc.Platform.Settings;
using Torc.Services.Backups.Destinations;

namespace Torc.Tests.Services.Backups;

public sealed class DestinationTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_directory_stores_files()
    {
        using var directory = new TemporaryDirectory();
        using IBackupDestination destination = Open(new() { ["backup-destination"] = directory.Path });
        await AssertStoresFiles(destination);
    }

    [Fact]
    public async Task A_bucket_stores_files_under_its_prefix()
    {
        using var server = new S3StandIn(pageEntries: 2);
        using IBackupDestination destination = Open(server.Settings);
        await AssertStoresFiles(destination);
        server.Objects.Keys.ShouldAllBe(static key => key.StartsWith("some/prefix/a", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_truncated_response_is_retried()
    {
        using var server = new S3StandIn { RepliesToTruncate = 1 };
        using IBackupDestination destination = Open(server.Settings);
        await destination.Write("a", new byte[] { 1, 2, 3 }, Token);
        using var read = new MemoryStream();
        (await destination.Read("a", read, Token)).ShouldBeTrue();
        read.ToArray().ShouldBe([1, 2, 3]);
        server.RepliesToTruncate.ShouldBe(0);
    }

    [Theory]
    [InlineData("backup-s3-access-key", "other-id", "403 InvalidAccessKeyId")]
    [InlineData("backup-destination", "s3://other", "404 NoSuchBucket")]
    public async Task A_bucket_error_is_not_mistaken_for_a_missing_file(string setting, string value, string expected)
    {
        using var server = new S3StandIn();
        using IBackupDestination destination = Open(new(server.Settings) { [setting] = value });
        string message = (await Should.ThrowAsync<BackupException>(() => destination.Read("a", Stream.Null, Token))).Message;
        message.ShouldStartWith($"{destination.Address} returned {expected}: Refused ");
        message.ShouldEndWith("Signature=(hidden)");
        message.ShouldContain("Credential=(hidden),");
    }

    [Fact]
    public async Task A_missing_destination_directory_is_not_created()
    {
        using var directory = new TemporaryDirectory();
        using var destination = new DirectoryDestination(directory.File("unmounted"));
        (await Should.ThrowAsync<BackupException>(() => destination.Write("a/b", new byte[1], Token))).Message.ShouldContain("create or mount it");
        await Should.ThrowAsync<BackupException>(() => destination.ListPage("a", "", Token));
        Directory.GetFileSystemEntries(directory.Path).ShouldBeEmpty();
    }

    [Fact]
    public async Task An_unreadable_folder_is_not_mistaken_for_an_empty_one()
    {
        Requires.Unix();
        using var directory = new TemporaryDirectory();
        using var destination = new DirectoryDestination(directory.Path);
        File.CreateSymbolicLink(directory.File("loop"), "loop");
        await Should.ThrowAsync<BackupException>(() => destination.ListPage("loop", "", Token));
        await Should.ThrowAsync<BackupException>(() => destination.Folders("loop", Token));
        await Should.ThrowAsync<BackupException>(() => destination.Read("loop/a", Stream.Null, Token));
        await destination.Delete("none/a", Token);
    }

    [Fact]
    public async Task A_file_name_cannot_escape_the_destination_directory()
    {
        using var directory = new TemporaryDirectory();
        using var destination = new DirectoryDestination(Directory.CreateDirectory(directory.File("place")).FullName);
        foreach (string name in (string[])["../beside", "a/../../beside", directory.File("beside")])
            await Should.ThrowAsync<BackupException>(() => destination.Write(name, new byte[1], Token));
        File.Exists(directory.File("beside")).ShouldBeFalse();
    }

    [Theory]
    [InlineData("backup-destination", "ftp://host/x", "backup-destination")]
    [InlineData("backup-destination", "s3://", "backup-destination")]
    [InlineData("backup-s3-endpoint", "http://user:word@127.0.0.1:1", "backup-s3-endpoint")]
    [InlineData("backup-s3-secret-key", "", "requires credentials")]
    [InlineData("backup-s3-ca-file", "/nowhere/ca.pem", "backup-s3-ca-file: /nowhere/ca.pem does not exist")]
    [InlineData("storage", "memory", "storage = memory has none")]
    public void Invalid_settings_are_reported(string setting, string value, string expected)
    {
        using var server = new S3StandIn();
        Should.Throw<SettingException>(() => Open(new(server.Settings) { [setting] = value })).Message.ShouldContain(expected);
    }

    [Fact]
    public void Destination_settings_cannot_be_changed_at_run_time() => BackupSettings.DestinationSettings.ShouldAllBe(static setting => !setting.IsRuntimeMutable);

    private static IBackupDestination Open(Dictionary<string, string> settings) =>
        BackupDestination.Open(
            SettingSources.Read(settings, new Dictionary<string, string>(), null), RetryPolicy.ForNode);

    private static async Task AssertStoresFiles(IBackupDestination destination)
    {
        (await destination.ListPage("a", "", Token)).Files.ShouldBeEmpty();
        (await destination.Folders("", Token)).ShouldBeEmpty();
        foreach (string name in (string[])["a/z", "a/b/c", "a/y", "a/x", "a/d/e", "ab/w"])
            await destination.Write(name, new byte[] { 9 }, Token);
        await destination.Write("a/y", new ArraySegment<byte>([0, 1, 2, 3], 1, 2), Token);
        await destination.Delete("a/z", Token);
        await destination.Delete("a/z", Token);

        (await destination.ListPage("a", "", Token)).Files
            .ShouldBe([new DestinationFile("x", 1), new DestinationFile("y", 2)]);
        (await destination.ListPage("a", "x", Token)).Files.ShouldBe([new DestinationFile("y", 2)]);
        (await destination.Folders("a", Token)).ShouldBe(["b", "d"]);
        (await destination.Folders("", Token)).ShouldBe(["a", "ab"]);
        using var read = new MemoryStream();
        (await destination.Read("a/z", read, Token)).ShouldBeFalse();
        (await destination.Read("a/y", read, Token)).ShouldBeTrue();
        read.ToArray().ShouldBe([1, 2]);
    }
}
