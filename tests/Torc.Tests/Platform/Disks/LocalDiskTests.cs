using Torc.Base;
using Torc.Platform.Disks;
using Torc.Storage.Disk;

namespace Torc.Tests.Platform.Disks;

public sealed class LocalDiskTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly LocalDisk _disk;

    public LocalDiskTests() => _disk = LocalDisk.OpenDirectory(_directory.Path);

    public void Dispose()
    {
        _disk.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_file_is_zero_filled_and_stores_writes_at_their_offset(bool writesZeros)
    {
        const int length = (1 << 20) + 4_097;
        DiskOutcome outcome = writesZeros ? _disk.Create("a", length, out IDiskFile? file) : _disk.Allocate("a", length, out file);
        outcome.ShouldBe(DiskOutcome.Done);
        file!.Length.ShouldBe(length);
        byte[] content = new byte[length];
        new SeededRandom(7).Fill(content.AsSpan(5_000, 100));
        file!.Write(5_000, content.AsSpan(5_000, 100)).ShouldBe(DiskOutcome.Done);
        file.Sync();
        file.Dispose();
        _disk.SyncDirectory();

        File.ReadAllBytes(_directory.File("a")).AsSpan().SequenceEqual(content).ShouldBeTrue();
        using IDiskFile again = _disk.Open("a");
        again.Length.ShouldBe(length);
        byte[] read = new byte[200];
        again.Read(4_950, read).ShouldBe(DiskOutcome.Done);
        read.AsSpan().SequenceEqual(content.AsSpan(4_950, 200)).ShouldBeTrue();
    }

    [Fact]
    public void A_read_past_the_end_fails_and_a_write_past_the_end_extends_the_file()
    {
        _disk.Create("a", 10, out IDiskFile? file).ShouldBe(DiskOutcome.Done);
        using (file)
        {
            file!.Read(5, new byte[6]).ShouldBe(DiskOutcome.ReadFailed);
            file.Write(8, [1, 2, 3, 4]).ShouldBe(DiskOutcome.Done);
            file.Length.ShouldBe(12);
            file.Read(5, new byte[6]).ShouldBe(DiskOutcome.Done);
            file.SetLength(3).ShouldBe(DiskOutcome.Done);
            file.Length.ShouldBe(3);
            file.Read(0, new byte[4]).ShouldBe(DiskOutcome.ReadFailed);
        }
    }

    [Fact]
    public void A_nonblocking_read_returns_cached_data_and_fails_past_the_end()
    {
        Requires.Linux();
        _disk.Create("a", 10_000, out IDiskFile? file).ShouldBe(DiskOutcome.Done);
        using (file)
        {
            file!.Write(5_000, [1, 2, 3, 4]).ShouldBe(DiskOutcome.Done);
            byte[] read = new byte[4];
            if (file.TryReadCached(5_001, read))
                read.ShouldBe([2, 3, 4, 0]);
            else
                Libc.LastError.ShouldBe(Libc.NotSupported, "some file systems do not support nonblocking reads");
            file.TryReadCached(9_998, read).ShouldBeFalse();
        }
    }

    [Fact]
    public void Files_are_listed_by_name_and_follow_renames_and_deletions()
    {
        foreach (string name in new[] { "b", "a", "C" })
        {
            _disk.Create(name, 1, out IDiskFile? file).ShouldBe(DiskOutcome.Done);
            file!.Dispose();
        }
        Directory.CreateDirectory(_directory.File("subdirectory"));
        _disk.List().ShouldBe([new("C", 1), new("a", 1), new("b", 1)]);
        _disk.Rename("a", "d");
        _disk.Delete("b");
        _disk.List().ShouldBe([new("C", 1), new("d", 1)]);
    }

    [Fact]
    public void An_open_file_can_replace_another_and_is_listed_with_its_current_length()
    {
        File.WriteAllText(_directory.File("old"), "old");
        _disk.Create("new", 1, out IDiskFile? file).ShouldBe(DiskOutcome.Done);
        using (file)
        {
            _disk.Rename("new", "old");
            file!.Write(0, "longer"u8).ShouldBe(DiskOutcome.Done);
            _disk.List().ShouldBe([new("old", 6)]);
        }
        Should.Throw<DiskFailedException>(() => _disk.Delete("new"));
    }

    [Fact]
    public void The_portable_disk_recognizes_a_full_device()
    {
        Requires.Linux();
        using var devices = new PortableDisk("/dev");
        using IDiskFile full = devices.Open("full");
        full.Write(0, [1]).ShouldBe(DiskOutcome.Full);
    }

    [Fact]
    public void Creating_an_existing_file_fails_and_leaves_it_unchanged()
    {
        File.WriteAllText(_directory.File("a"), "mine");
        Should.Throw<DiskFailedException>(() => _disk.Create("a", 10, out _)).Message.ShouldContain("exists");
        File.ReadAllText(_directory.File("a")).ShouldBe("mine");
    }

    [Fact]
    public void A_full_device_is_reported_and_a_sync_error_names_the_file()
    {
        Requires.Linux();
        using LocalDisk devices = LocalDisk.OpenDirectory("/dev");
        using IDiskFile full = devices.Open("full");
        full.Write(0, [1]).ShouldBe(DiskOutcome.Full);
        DiskFailedException failure = Should.Throw<DiskFailedException>(full.Sync);
        failure.Message.ShouldStartWith("sync of /dev/full failed: ");
        failure.Message.ShouldContain("errno");
    }

    [Fact]
    public void The_error_for_a_missing_file_has_its_path_and_errno()
    {
        Requires.Linux();
        Should.Throw<DiskFailedException>(() => _disk.Open("missing")).Message
            .ShouldBe($"open of {_directory.File("missing")} failed: No such file or directory (errno 2)");
    }

    [Theory]
    [InlineData("")]
    [InlineData("..")]
    [InlineData("a/b")]
    [InlineData("a\0b")]
    public void Names_that_leave_the_directory_are_refused(string name) =>
        Should.Throw<ArgumentException>(() => _disk.Delete(name));

    [Fact]
    public void Missing_parent_directories_are_created()
    {
        using LocalDisk deep = LocalDisk.OpenDirectory(_directory.File("x/y/z"));
        Directory.Exists(_directory.File("x/y/z")).ShouldBeTrue();
        deep.FreeBytes.ShouldBeGreaterThan(0);
    }
}
