using Torc.Server.Platform.Settings;
using Torc.Server.Services.Backups.Destinations;

namespace Torc.Tests.Server.Services.Backups;

public sealed class DestinationTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_directory_keeps_files()
    {
        using var directory = new TemporaryDirectory();
        using IBackupDestination place = Open(new() { ["backup-place"] = directory.Path });
        await KeepsFiles(place);
    }

    [Fact]
    public async Task A_bucket_keeps_files_under_its_prefix()
    {
        using var server = new S3StandIn(pageEntries: 2);
        using IBackupDestination place = Open(server.Settings);
        await KeepsFiles(place);
        server.Objects.Keys.ShouldAllBe(static key => key.StartsWith("some/prefix/a", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_reply_that_breaks_off_is_asked_for_again()
    {
        using var server = new S3StandIn { RepliesToBreak = 1 };
        using IBackupDestination place = Open(server.Settings);
        await place.Write("a", new byte[] { 1, 2, 3 }, Token);
        using var read = new MemoryStream();
        (await place.Read("a", read, Token)).ShouldBeTrue();
        read.ToArray().ShouldBe([1, 2, 3]);
        server.RepliesToBreak.ShouldBe(0);
    }

    [Theory]
    [InlineData("backup-s3-access-key", "other-id", "403 InvalidAccessKeyId")]
    [InlineData("backup-place", "s3://other", "404 NoSuchBucket")]
    public async Task A_bucket_that_refuses_is_not_taken_for_an_empty_one(string setting, string value, string said)
    {
        using var server = new S3StandIn();
        using IBackupDestination place = Open(new(server.Settings) { [setting] = value });
        string message = (await Should.ThrowAsync<BackupException>(() => place.Read("a", Stream.Null, Token))).Message;
        message.ShouldStartWith($"{place.Address} returned {said}: Refused ");
        message.ShouldEndWith("Signature=(hidden)");
        message.ShouldContain("Credential=(hidden),");
    }

    [Fact]
    public async Task A_directory_that_is_not_there_is_not_made()
    {
        using var directory = new TemporaryDirectory();
        using var place = new DirectoryDestination(directory.File("unmounted"));
        (await Should.ThrowAsync<BackupException>(() => place.Write("a/b", new byte[1], Token))).Message.ShouldContain("create or mount it");
        await Should.ThrowAsync<BackupException>(() => place.ListPage("a", "", Token));
        Directory.GetFileSystemEntries(directory.Path).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_folder_that_cannot_be_read_is_not_taken_for_an_empty_one()
    {
        using var directory = new TemporaryDirectory();
        using var place = new DirectoryDestination(directory.Path);
        File.CreateSymbolicLink(directory.File("loop"), "loop");
        await Should.ThrowAsync<BackupException>(() => place.ListPage("loop", "", Token));
        await Should.ThrowAsync<BackupException>(() => place.Folders("loop", Token));
        await Should.ThrowAsync<BackupException>(() => place.Read("loop/a", Stream.Null, Token));
        await place.Delete("none/a", Token);
    }

    [Fact]
    public async Task No_name_leads_out_of_a_directory()
    {
        using var directory = new TemporaryDirectory();
        using var place = new DirectoryDestination(Directory.CreateDirectory(directory.File("place")).FullName);
        foreach (string name in (string[])["../beside", "a/../../beside", directory.File("beside")])
            await Should.ThrowAsync<BackupException>(() => place.Write(name, new byte[1], Token));
        File.Exists(directory.File("beside")).ShouldBeFalse();
    }

    [Theory]
    [InlineData("backup-place", "ftp://host/x", "backup-place")]
    [InlineData("backup-place", "s3://", "backup-place")]
    [InlineData("backup-s3-endpoint", "http://user:word@127.0.0.1:1", "backup-s3-endpoint")]
    [InlineData("backup-s3-secret-key", "", "requires credentials")]
    [InlineData("backup-s3-ca-file", "/nowhere/ca.pem", "backup-s3-ca-file: /nowhere/ca.pem does not exist")]
    [InlineData("storage", "memory", "storage = memory has none")]
    public void Wrong_settings_are_named(string setting, string value, string said)
    {
        using var server = new S3StandIn();
        Should.Throw<SettingException>(() => Open(new(server.Settings) { [setting] = value })).Message.ShouldContain(said);
    }

    [Fact]
    public void No_client_chooses_where_nodes_write() => BackupSettings.OfDestination.ShouldAllBe(static setting => !setting.IsLive);

    private static IBackupDestination Open(Dictionary<string, string> settings) =>
        BackupDestination.Open(
            SettingSources.Read(settings, new Dictionary<string, string>(), null), RetryPolicy.OfNode);

    private static async Task KeepsFiles(IBackupDestination place)
    {
        (await place.ListPage("a", "", Token)).Files.ShouldBeEmpty();
        (await place.Folders("", Token)).ShouldBeEmpty();
        foreach (string name in (string[])["a/z", "a/b/c", "a/y", "a/x", "a/d/e", "ab/w"])
            await place.Write(name, new byte[] { 9 }, Token);
        await place.Write("a/y", new ArraySegment<byte>([0, 1, 2, 3], 1, 2), Token);
        await place.Delete("a/z", Token);
        await place.Delete("a/z", Token);

        (await place.ListPage("a", "", Token)).Files
            .ShouldBe([new DestinationFile("x", 1), new DestinationFile("y", 2)]);
        (await place.ListPage("a", "x", Token)).Files.ShouldBe([new DestinationFile("y", 2)]);
        (await place.Folders("a", Token)).ShouldBe(["b", "d"]);
        (await place.Folders("", Token)).ShouldBe(["a", "ab"]);
        using var read = new MemoryStream();
        (await place.Read("a/z", read, Token)).ShouldBeFalse();
        (await place.Read("a/y", read, Token)).ShouldBeTrue();
        read.ToArray().ShouldBe([1, 2]);
    }
}
