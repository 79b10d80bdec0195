using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Deploy;

/// <summary>
/// Tests that the distributed packages start a cluster outside the source tree: the .NET tool, and the single-file
/// executable for machines without .NET.
/// </summary>
[Collection(SingleFileTests.Name)]
[Trait(Nightly.Trait, Nightly.Packaging)]
public sealed class PackageTests(SingleFile single)
{
    private static readonly string Project = Checkout.Sub("src/Torc.Server");

    [SystemFact]
    public void The_installed_dotnet_tool_starts_a_cluster()
    {
        using var root = new TemporaryDirectory();
        Tool.Run("dotnet", "pack", Project, "-c", "Release", "--no-build", "-o", root.Sub("package")).ShouldSucceed();
        File.WriteAllText(root.Sub("nuget.config"),
            $"""<configuration><packageSources><clear /><add key="here" value="{root.Sub("package")}" /></packageSources></configuration>""");
        Tool.Run("dotnet", "tool", "install", "Torc", "--tool-path", root.Sub("tools"), "--configfile", root.Sub("nuget.config")).ShouldSucceed();
        Directory.GetFiles(root.Sub("tools"), "*e_sqlite3*", SearchOption.AllDirectories).Select(static path => path.Split('/')[^3])
            .ShouldBe(["linux-x64", "linux-arm64", "linux-musl-x64", "linux-musl-arm64"], ignoreOrder: true);
        ShouldStartCluster(root, Path.Combine(root.Sub("tools"), "torc"));
    }

    [SystemFact]
    public void The_single_file_starts_a_cluster_and_building_it_leaves_the_lock_files_alone()
    {
        using var root = new TemporaryDirectory();

        Directory.GetFiles(Path.GetDirectoryName(single.Program)!, "*.so").ShouldBeEmpty();
        ShouldStartCluster(root, single.Program);
    }

    /// <summary>Starts <c>torc dev</c>, and runs the example commands from its output verbatim in a shell.</summary>
    private static void ShouldStartCluster(TemporaryDirectory root, string program)
    {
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
