using System.Runtime.Versioning;
using Torc.Platform.Data;
using Torc.Storage;

namespace Torc.Tests.Platform.Data;

[SupportedOSPlatform("linux")]
public sealed class WrittenMarkFileTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public WrittenMarkFileTests() => Requires.Linux();

    private string Path => _directory.File("marks");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void The_next_run_reads_the_last_marks_but_not_those_of_a_running_node()
    {
        using (WrittenMarkFile file = WrittenMarkFile.TryCreate(Path, incarnation: 7, shards: 2)!)
        {
            file.Set(1, 100);
            file.Set(1, 200);
            WrittenMarkFile.Read(Path, shards: 2).ShouldBeEmpty();
        }

        WrittenMarkFile.Read(Path, shards: 2).ShouldBe([new WrittenMark(7, long.MaxValue), new WrittenMark(7, 200)]);
    }

    [Fact]
    public void A_file_that_is_missing_or_does_not_fit_or_that_others_may_write_has_no_marks()
    {
        WrittenMarkFile.Read(Path, shards: 2).ShouldBeEmpty();
        WrittenMarkFile.TryCreate(Path, incarnation: 7, shards: 2)!.Dispose();
        WrittenMarkFile.Read(Path, shards: 1).ShouldBeEmpty();

        File.SetUnixFileMode(Path, File.GetUnixFileMode(Path) | UnixFileMode.OtherWrite);

        WrittenMarkFile.Read(Path, shards: 2).ShouldBeEmpty();
    }

    [Fact]
    public void A_node_runs_without_marks_if_the_file_cannot_be_created() =>
        WrittenMarkFile.TryCreate(_directory.File("missing/marks"), incarnation: 7, shards: 2).ShouldBeNull();
}
