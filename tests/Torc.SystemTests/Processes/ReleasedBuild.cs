using System.Formats.Tar;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Processes;

/// <summary>
/// A released version, built from this repository's history. A commit never changes, so each one is built once and
/// kept in <c>~/.cache/torc-releases</c>, which all checkouts share.
/// </summary>
/// <param name="Commit">The released commit.</param>
/// <param name="Level">The highest cluster level (feature version) that the release supports.</param>
/// <param name="HasClusterPort">Whether it has the <c>cluster-port</c> setting.</param>
internal sealed record ReleasedBuild(string Commit, int Level, bool HasClusterPort)
{
    internal static readonly ReleasedBuild First = new("c23edd0", Level: 3, HasClusterPort: false);

    internal static readonly ReleasedBuild Second = new("5bbd9a3a", Level: 5, HasClusterPort: true);

    internal static readonly ReleasedBuild Third = new("55fdf1ba", Level: 7, HasClusterPort: true);

    internal static readonly ReleasedBuild Fourth = new("ffcb858f", Level: 9, HasClusterPort: true);

    /// <summary>
    /// The options for <c>dotnet build</c>. A later SDK may have new warnings, which must not fail the build of old
    /// code. Ahead-of-time compilation is off, because it takes longer than the startup time that it saves in one test.
    /// </summary>
    private static readonly string[] Options =
    [
        "-c", "Release", "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false",
        "-p:GenerateDocumentationFile=false", "-p:Precompile=false",
    ];

    private static readonly string Cache = Path.Combine(
        Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } home
            ? home
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache"),
        "torc-releases");

    /// <summary>Returns the path that <c>dotnet</c> runs, and builds it first if the cache does not have it.</summary>
    internal string FindProgram()
    {
        string folder = Path.Combine(Cache, Commit);
        if (!Directory.Exists(folder))
            Build(folder);
        return Path.Combine(folder, "torc.dll");
    }

    /// <summary>
    /// Builds the release. The folder is renamed into place when complete, so an interrupted build is never used.
    /// </summary>
    private void Build(string folder)
    {
        ToolResult found = Tool.Run("git", "-C", Checkout.Root, "cat-file", "-e", $"{Commit}^{{commit}}");
        found.ExitCode.ShouldBe(0, $"the checkout lacks the released commit {Commit}; run git fetch --unshallow");
        using var tree = new TemporaryDirectory();
        string archive = tree.Sub("released.tar");
        string[] paths = ["src", "Directory.Build.props", "Directory.Packages.props"];
        Tool.Run("git", ["-C", Checkout.Root, "archive", "--output", archive, Commit, .. paths]).ShouldSucceed();
        TarFile.ExtractToDirectory(archive, tree.Path, overwriteFiles: false);
        string project = tree.Sub("src/Torc.Server");
        Tool.Compile(["build", project, .. Options]).ShouldSucceed();
        string unfinished = $"{folder}.{Environment.ProcessId}";
        DirectoryCopy.Make(Path.Combine(project, "bin", "Release", "net10.0"), unfinished);
        Directory.Move(unfinished, folder);
    }
}
