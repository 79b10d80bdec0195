using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Faults;

public sealed class FailedReadTests
{
    [SystemFact]
    public void A_single_node_that_cannot_read_a_segment_does_not_start_and_loses_nothing()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        TorcNode node = cluster[0];
        var keys = new KnownKeys("key", 200, 100);
        keys.Write(node);
        node.Kill();
        node.Restart(); // starts another segment, so that the log keeps a readable header
        node.Kill();
        string segment = Directory.GetFiles(node.Directory, "segment-*", SearchOption.AllDirectories).Order().First();

        // With -D, the process that is started becomes the node, and strace ends with it.
        string[] failReads = ["-D", "-f", "-o", "/dev/null", "-P", segment, "-e", "inject=pread64:error=EIO"];
        using (TorcProcess failing = TorcProcess.StartProgram(
            Tool.Find("strace"), node.Directory,
            [.. failReads, "dotnet", TorcProcess.Executable, "serve", .. node.Arguments]))
        {
            failing.WaitForExit().ShouldBe(ExitCode.DiskFailed, failing.Errors);
            failing.Errors.ShouldContain($"{Path.GetFileName(segment)} cannot be read");
            failing.Errors.ShouldNotContain("   at ", Case.Sensitive);
        }

        node.Restart();
        keys.Check(node);
    }
}
