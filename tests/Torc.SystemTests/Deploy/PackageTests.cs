using System.Reflection.PortableExecutable;
using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Deploy;

/// <summary>
/// Tests that the distributed packages start a cluster outside the source tree: the .NET tools, the single-file
/// executable and the Debian package.
/// </summary>
[Collection(ReleaseFileTests.Name)]
[Trait(Nightly.Trait, Nightly.Release)]
public sealed class PackageTests(ReleaseFiles release)
{
    [SystemFact]
    public void Every_file_has_the_version_in_its_name_and_a_valid_checksum()
    {
        string[] verified = Tool.Run("env", "-C", release.Folder, "sha256sum", "--check", "SHA256SUMS")
            .ShouldSucceed().Output.Split(": OK\n", StringSplitOptions.RemoveEmptyEntries);

        Directory.GetFiles(release.Folder).Select(Path.GetFileName).Except(verified).ShouldBe(["SHA256SUMS"]);
        verified.ShouldAllBe(static name => name.Contains(ReleaseFiles.Version));
    }

    [SystemTheory]
    [InlineData("Torc", false)]
    [InlineData("Torc.linux-x64", true)]
    public void The_installed_dotnet_tool_starts_a_cluster(string package, bool isPrecompiled)
    {
        using var root = new TemporaryDirectory();
        File.WriteAllText(root.Sub("nuget.config"),
            $"""<configuration><packageSources><clear /><add key="here" value="{release.Folder}" /></packageSources></configuration>""");
        Tool.Run("dotnet", "tool", "install", package, "--tool-path", root.Sub("tools"),
            "--configfile", root.Sub("nuget.config")).ShouldSucceed();
        Directory.GetFiles(root.Sub("tools"), "*e_sqlite3*", SearchOption.AllDirectories).Select(static path => path.Split('/')[^3])
            .ShouldBe(
            [
                "linux-x64", "linux-arm64", "linux-musl-x64", "linux-musl-arm64",
                "osx-x64", "osx-arm64", "win-x64", "win-arm64",
            ], ignoreOrder: true);
        string library = Directory.GetFiles(root.Sub("tools"), "Torc.Node.dll", SearchOption.AllDirectories).Single();
        using var image = new PEReader(File.OpenRead(library));
        (image.PEHeaders.CorHeader!.ManagedNativeHeaderDirectory.Size > 0).ShouldBe(isPrecompiled);
        ShouldHaveNotices(Path.GetDirectoryName(library)!);
        ShouldStartCluster(root, Path.Combine(root.Sub("tools"), "torc"));
    }

    [SystemFact]
    public void The_single_file_starts_a_cluster()
    {
        using var root = new TemporaryDirectory();

        Directory.GetFiles(Path.GetDirectoryName(release.SingleFile)!, "*.so").ShouldBeEmpty();
        ShouldHaveNotices(Path.GetDirectoryName(release.SingleFile)!);
        ShouldStartCluster(root, release.SingleFile);
    }

    [SystemFact]
    public void The_unpacked_Debian_package_runs_the_README_example()
    {
        using var root = new TemporaryDirectory();
        Tool.Run("dpkg-deb", "--extract", release.DebianPackage, root.Path).ShouldSucceed();

        ShouldHaveNotices(root.Sub("usr/share/doc/torc"));
        ShouldRunReadmeExample(root.Sub("usr/bin/torc"));
    }

    private static void ShouldHaveNotices(string directory)
    {
        File.ReadAllText($"{directory}/THIRD-PARTY-NOTICES.txt").ShouldContain("MIT License");
        File.ReadAllText($"{directory}/licenses/lucene.txt").ShouldContain("Apache License");
    }

    private static void ShouldRunReadmeExample(string program)
    {
        Tool.Run(program, "--version").ShouldSucceed().Output.Trim().ShouldBe(ReleaseFiles.Version);
        Tool.Run(Tool.Python, Checkout.Sub(".ci/try-dev"), "--program", program, $"--port={FreePorts.Take(15)}")
            .ShouldSucceed();
    }

    /// <summary>Runs the README's example, and then the commands that <c>torc dev</c> suggests, in a shell.</summary>
    private static void ShouldStartCluster(TemporaryDirectory root, string program)
    {
        ShouldRunReadmeExample(program);
        int ports = FreePorts.Take(12);
        string home = Directory.CreateDirectory(root.Sub("home")).FullName;
        using TorcProcess dev = TorcProcess.StartProgram(program, home, "dev",
            $"--port={ports}", $"--peer-port={ports + 3}", $"--http-port={ports + 6}", $"--sql-port={ports + 9}");
        Wait.Until("the cluster",
            () => dev.HasExited || dev.Output.Contains("Ctrl-C stops all nodes.", StringComparison.Ordinal),
            null, () => dev.Output + dev.Errors);
        string[] examples = [.. dev.Output.Split('\n').Where(static line => line.Contains(" cli ", StringComparison.Ordinal))];
        examples.Select(static line => Tool.Run("sh", "-c", line).ShouldSucceed().Output).ShouldBe(["OK\n", "world\n"], dev.Output + dev.Errors);
        string psql = dev.Output.Split('\n').Single(static line => line.Contains(": psql ", StringComparison.Ordinal)).Split(": ")[1];
        Tool.Run("sh", "-c", psql + " -XAtc 'SELECT sum(n) FROM generate_series(1, 3) n'").ShouldSucceed().Output.ShouldBe("6\n");
        Directory.Exists(Path.Combine(home, "torc-data", "node-2")).ShouldBeTrue();
        dev.Signal(Signals.Interrupt);
        dev.WaitForExit().ShouldBe(ExitCode.Done, dev.Output + dev.Errors);
    }
}
