using System.Formats.Tar;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Processes;

/// <summary>The version that was released, built from this repository's history in a directory that is gone with this object.</summary>
internal sealed class ReleasedBuild : IDisposable
{
    private const string Commit = "c23edd0";

    /// <summary>It is built as it was, whatever a later SDK thinks of it.</summary>
    private static readonly string[] Options = ["-c", "Release", "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false", "-p:GenerateDocumentationFile=false"];

    private readonly TemporaryDirectory _tree = new();

    internal ReleasedBuild()
    {
        try
        {
            Build();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>What <c>dotnet</c> runs.</summary>
    internal string Program => Path.Combine(Project, "bin", "Release", "net10.0", "torc.dll");

    private string Project => _tree.Sub(Path.Combine("src", "Torc.Server"));

    public void Dispose() => _tree.Dispose();

    private void Build()
    {
        ToolResult found = Tool.Run("git", "-C", Checkout.Root, "cat-file", "-e", $"{Commit}^{{commit}}");
        found.ExitCode.ShouldBe(0, $"{Checkout.Root} lacks {Commit}, the released version, perhaps because it is a shallow clone (git fetch --unshallow): {found.Errors}");
        string archive = _tree.Sub("released.tar");
        Tool.Run("git", "-C", Checkout.Root, "archive", "--output", archive, Commit, "src", "Directory.Build.props", "Directory.Packages.props").ShouldSucceed();
        TarFile.ExtractToDirectory(archive, _tree.Path, overwriteFiles: false);
        Tool.Run("dotnet", ["build", Project, .. Options]).ShouldSucceed();
    }
}
