using System.Diagnostics;
using Torc.Cli.Terminal;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// The state of the disk is unknown after a failed sync, so the node must stop while the other nodes keep serving.
/// </summary>
public sealed class FailedSyncTests
{
    [SystemFact]
    public void A_failed_sync_stops_the_node_with_a_one_line_error_and_the_others_keep_serving()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        var before = new KnownKeys("before", 200, 100);
        before.Write(cluster[0]);
        TorcNode victim = cluster[0];

        using (Process tracer = FailSyncs(victim.Process.Id))
        {
            WriteExpectingFailure(victim);
            victim.Process.WaitForExit().ShouldBe(ExitCode.DiskFailed);
            tracer.WaitForExit(Wait.Timeout).ShouldBeTrue();
        }
        string[] errorLines = [.. victim.Process.Errors.Split('\n').Where(static line => line.Contains("the disk failed", StringComparison.Ordinal))];
        errorLines.Length.ShouldBe(1, victim.Process.Errors);
        errorLines[0].ShouldContain("sync of");
        victim.Process.Errors.ShouldNotContain("   at ", Case.Sensitive, "a stack trace helps no one who has a broken disk");

        var during = new KnownKeys("during", 200, 100);
        during.Write(cluster[1]);
        victim.Restart();
        foreach (TorcNode node in cluster.Nodes)
        {
            before.Check(node);
            during.Check(node);
        }
    }

    /// <summary>Attaches strace to every thread of a process so that each sync it asks for fails with EIO.</summary>
    private static Process FailSyncs(int processId)
    {
        var start = new ProcessStartInfo(
            Tool.Find("strace"), ["-f", "-p", $"{processId}", "-o", "/dev/null", "-e", "trace=fdatasync,fsync", "-e", "inject=fdatasync,fsync:error=EIO"])
        {
            RedirectStandardError = true,
        };
        Process tracer = Process.Start(start)!;
        string? attached = tracer.StandardError.ReadLine();
        attached.ShouldNotBeNull();
        attached.ShouldContain("attached", Case.Insensitive);
        return tracer;
    }

    /// <summary>
    /// Sends a write at ALL, which must not be acknowledged because this node's sync fails. The connection may close as
    /// the process exits.
    /// </summary>
    private static void WriteExpectingFailure(TorcNode node)
    {
        try
        {
            using RespClient client = node.Connect();
            client.Call("TORC.CONSISTENCY", "WRITE", "ALL");
            RespValue reply = client.Call("SET", "during", "the fault");
            RespClient.IsError(reply).ShouldBeTrue($"a write at ALL cannot be done while this node's sync fails: {RespClient.TextOf(reply)}");
        }
        catch (Exception error) when (error is IOException or System.Net.Sockets.SocketException)
        {
            // The node has exited, as expected.
        }
    }
}
