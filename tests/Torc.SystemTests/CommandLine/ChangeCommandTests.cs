using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.CommandLine;

/// <summary>Tests the topology commands when the contacted node leaves, or the command is interrupted.</summary>
public sealed class ChangeCommandTests
{
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(10);

    [SystemFact]
    public void A_leaving_node_reports_completion_and_then_reports_that_it_was_removed()
    {
        using TorcCluster cluster = TorcCluster.Start(4, "--partitions=16");
        TorcNode leaver = cluster[3];

        Torc(ExitCode.Done, "rebalance", AtOption(leaver)).Output.ShouldContain("The cluster is already balanced");
        Torc(ExitCode.Done, "leave", "3", AtOption(leaver)).Output.ShouldContain("Done: node 3 left.");

        foreach (string command in (string[])["progress", "cancel"])
            Torc(ExitCode.Failed, command, AtOption(leaver)).Errors.ShouldStartWith("torc: this node was removed from the cluster");
        Torc(ExitCode.Failed, "repair", $"--node=127.0.0.1:{leaver.HttpPort}").Errors.ShouldContain("node 3 was removed from the cluster");
        Torc(ExitCode.Done, "progress", AtOption(cluster[0])).Output.ShouldContain("no change is in progress");
        Torc(ExitCode.Usage, "repair", "x",
            $"--node=127.0.0.1:{cluster[0].HttpPort}").Errors.ShouldContain("'x' is not a partition number");
        Torc(ExitCode.Done, "progress",
            $"--at=127.0.0.1:{cluster[0].HttpPort}").Output.ShouldContain("no change is in progress");
        Torc(ExitCode.Failed, "progress",
            $"--at=127.0.0.1:{cluster[0].PeerPort}").Errors.ShouldContain("does not speak the Redis protocol");
    }

    [SystemFact]
    public void Ctrl_C_stops_watching_and_reports_that_the_change_continues()
    {
        using TorcCluster cluster = TorcCluster.Start(4, "--partitions=16");
        using RespClient client = cluster[0].Connect();
        cluster[3].Kill();

        foreach (string[] command in (string[][])[["weight", "3", "300"], ["progress"]])
        {
            using TorcProcess watching = TorcProcess.Start([.. command, AtOption(cluster[0])]);
            Wait.Until("the change to be watched",
                () => watching.Errors.Contains("Node 3 must receive replicas but is down", StringComparison.Ordinal),
                null, () => watching.Output + watching.Errors);
            watching.Signal(Signals.Interrupt);
            watching.WaitForExit(ExitTimeout).ShouldBe(ExitCode.Failed, watching.Output + watching.Errors);
            watching.Output.ShouldContain("Stopped watching. The change continues in the background.");
            client.Call("TORC.CLUSTER", "STATUS")["changing"]!.Integer.ShouldBe(1);
        }
    }

    private static string AtOption(TorcNode node) => $"--at=127.0.0.1:{node.Port}";

    private static (string Output, string Errors) Torc(int exitCode, params string[] arguments)
    {
        using TorcProcess process = TorcProcess.Start(arguments);
        process.WaitForExit(Wait.Timeout).ShouldBe(exitCode, process.Output + process.Errors);
        return (process.Output, process.Errors);
    }
}
