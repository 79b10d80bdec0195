using System.Xml.Linq;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Deploy;

/// <summary>
/// A fixture that provides the output of <c>deploy/release</c>. On first use, it builds the files from a fresh clone of
/// the last commit, which takes minutes. <c>TORC_RELEASE_FILES</c> names a directory of files to test instead.
/// </summary>
public sealed class ReleaseFiles : IDisposable
{
    private readonly TemporaryDirectory _root = new();
    private readonly Lazy<string> _folder;

    public ReleaseFiles() => _folder = new(() => Environment.GetEnvironmentVariable("TORC_RELEASE_FILES") ?? Build());

    internal static string Version { get; } =
        XDocument.Load(Checkout.Sub("Directory.Build.props")).Descendants("Version").Single().Value;

    internal string Folder => _folder.Value;

    internal string DebianPackage => Path.Combine(Folder, $"torc_{Version}_amd64.deb");

    /// <summary>The path of the self-contained executable, unpacked from its archive.</summary>
    internal string SingleFile => field ??= Unpack();

    public void Dispose() => _root.Dispose();

    private string Build()
    {
        string clone = _root.Sub("clone");
        string output = _root.Sub("release");
        Tool.Run("git", "clone", "--quiet", $"file://{Checkout.Root}", clone).ShouldSucceed();
        Tool.RunWithin(TimeSpan.FromMinutes(40), "", "env",
            [$"PATH={Tool.SearchPath}", $"{clone}/deploy/release", "--output", output]).ShouldSucceed();
        Tool.Run("git", "-C", clone, "status", "--porcelain").ShouldSucceed().Output
            .ShouldBeEmpty("the build must not change the lock files or any other source file");
        // The packages must work without the tree that they were built from.
        Directory.Delete(clone, recursive: true);
        return output;
    }

    private string Unpack()
    {
        string name = $"torc-{Version}-linux-x64";
        Tool.Run("tar", "-xf", $"{Folder}/{name}.tar.gz", "-C", _root.Path).ShouldSucceed();
        return _root.Sub($"{name}/torc");
    }
}

[CollectionDefinition(Name)]
public sealed class ReleaseFileTests : ICollectionFixture<ReleaseFiles>
{
    public const string Name = "release files";
}
