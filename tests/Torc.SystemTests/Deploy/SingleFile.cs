using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Deploy;

/// <summary>
/// A fixture that provides the self-contained, single-file executable. Publishing takes minutes, so it is done once, on
/// first use.
/// </summary>
public sealed class SingleFile : IDisposable
{
    private readonly TemporaryDirectory _root = new();
    private string? _program;

    internal string Program => _program ??= Publish();

    public void Dispose() => _root.Dispose();

    private string Publish()
    {
        string[] locks = [.. Directory
            .EnumerateFiles(Checkout.Sub("src"), "packages.lock.json", SearchOption.AllDirectories)
            .Where(static path => !path.Contains("/obj/", StringComparison.Ordinal))];
        string[] before = [.. locks.Select(File.ReadAllText)];
        Tool.Compile("publish", Checkout.Sub("src/Torc.Server"), "-c", "Release", "-r", "linux-x64", "--self-contained",
            "-p:PublishSingleFile=true", "-o", _root.Path).ShouldSucceed();
        locks.Select(File.ReadAllText).ShouldBe(before);
        return _root.Sub("torc");
    }
}

[CollectionDefinition(Name)]
public sealed class SingleFileTests : ICollectionFixture<SingleFile>
{
    public const string Name = "single file";
}
