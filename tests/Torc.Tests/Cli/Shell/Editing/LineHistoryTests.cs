using Torc.Cli.Shell.Editing;

namespace Torc.Tests.Cli.Shell.Editing;

public sealed class LineHistoryTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("torc-history-");

    private string File => Path.Combine(_root.FullName, "state", "torc", "history");

    [Fact]
    public void History_is_saved_in_a_file_that_only_its_owner_can_read()
    {
        var history = new LineHistory(File);
        foreach (string line in (string[])["get a", "get a", "get ü"])
            history.Add(line);
        new LineHistory(File).Lines.ShouldBe(["get a", "get ü"]);
        if (!OperatingSystem.IsWindows())
            System.IO.File.GetUnixFileMode(File).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    [Fact]
    public void The_file_stays_small()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(File)!);
        System.IO.File.WriteAllLines(File, Enumerable.Range(0, 5 * LineHistory.LinesMax).Select(static number => $"get {number}"));
        new LineHistory(File).Lines.Count.ShouldBe(LineHistory.LinesMax);
        System.IO.File.ReadAllLines(File)[^1].ShouldBe($"get {5 * LineHistory.LinesMax - 1}");
    }

    [Fact]
    public void The_default_path_is_in_the_XDG_state_directory()
    {
        LineHistory.DefaultPath(new Dictionary<string, string> { ["HOME"] = "/home/ada" }.GetValueOrDefault).ShouldBe("/home/ada/.local/state/torc/history");
        LineHistory.DefaultPath(
            new Dictionary<string, string> { ["HOME"] = "/home/ada", ["XDG_STATE_HOME"] = "/s" }.GetValueOrDefault)
            .ShouldBe("/s/torc/history");
        LineHistory.DefaultPath(static _ => null).ShouldBeNull();
    }

    public void Dispose() => _root.Delete(recursive: true);
}
