using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.CommandLine;

/// <summary>Tests <c>torc dev</c> from startup to Ctrl-C, through its terminal output.</summary>
public sealed class DevTests(ITestOutputHelper output)
{
    private const int Nodes = 3;
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(2);

    [SystemFact]
    public void Dev_prints_endpoints_reports_a_dead_node_and_stops_all_nodes_on_Ctrl_C()
    {
        using var root = new TemporaryDirectory();
        int port = FreePorts.Take(Nodes), peerPort = FreePorts.Take(Nodes), httpPort = FreePorts.Take(Nodes);
        var elapsed = Stopwatch.StartNew();
        using TorcProcess dev = TorcProcess.Start(
            "dev", $"--port={port}", $"--peer-port={peerPort}", $"--http-port={httpPort}", $"--data={root.Sub("data")}");
        Wait.Until("the table of endpoints",
            () => dev.HasExited || dev.Output.Contains("Ctrl-C stops all nodes.", StringComparison.Ordinal),
            null, () => dev.Output + dev.Errors);
        Figures.Report(output, $"torc dev: {Nodes} nodes usable after {elapsed.Elapsed.TotalSeconds:0.0} s");
        int[] processes = [.. Enumerable.Range(0, Nodes).Select(node => ProcessOf(dev.Output, port + node))];

        RunSuggestedCommands(dev.Output).ShouldBe(["OK", "world"]);
        using TorcProcess second = TorcProcess.Start(
            "dev", $"--port={port - 1}", $"--peer-port={peerPort}", $"--http-port={httpPort}", $"--data={root.Sub("other")}");
        second.WaitForExit().ShouldBe(ExitCode.Usage, second.Output);
        second.Errors.ShouldContain($"a Torc node answers at 127.0.0.1:{port}");
        Directory.Exists(root.Sub("other")).ShouldBeFalse("nothing was started");

        using RespClient first = new(port);
        using RespClient last = new(port + Nodes - 1);
        Process.GetProcessById(processes[1]).Kill();
        Wait.Until("the dead node to be reported",
            () => dev.Output.Contains($"node 1 (process {processes[1]}) died", StringComparison.Ordinal),
            ReportTimeout, () => dev.Output);
        Wait.UntilHolds(() => dev.Output.ShouldContain("2 of 3 nodes are still running"));
        string name = File.ReadAllText(Path.Combine(root.Sub("data"), "cluster-name")).Trim();
        Wait.UntilHolds(() => dev.Output.ShouldContain($"--cluster-name={name}", Case.Sensitive, "the command that brings it back"));
        last.Text("SET", "hello", "again").ShouldBe("OK");
        first.Text("GET", "hello").ShouldBe("again");

        dev.Signal(Signals.Interrupt);
        dev.WaitForExit().ShouldBe(ExitCode.Done, dev.Output + dev.Errors);
        dev.Output.ShouldContain("all nodes are stopped");
        processes.ShouldAllBe(static process => !IsAlive(process));
    }

    [SystemFact]
    public void Dev_skips_a_port_in_use_and_restarts_a_joined_node_with_the_cluster()
    {
        using var root = new TemporaryDirectory();
        int port = FreePorts.Take(Nodes + 2), peerPort = FreePorts.Take(Nodes + 2), httpPort = FreePorts.Take(Nodes + 2);
        string[] options = [$"--port={port}", $"--peer-port={peerPort}", $"--http-port={httpPort}",
            $"--data={root.Sub("data")}", "--partitions=16", "--durability=os"];
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using (Socket outgoing = ConnectFrom(port + 1, listener))
        {
            using TorcProcess dev = Started("Ctrl-C stops all nodes.", ["dev", .. options]);
            dev.Output.ShouldContain(
                $"port: {port + 1} is taken by another program, so the nodes use {port}, {port + 2}, {port + 3}");
            RunSuggestedCommands(dev.Output).ShouldBe(["OK", "world"]);

            using TorcProcess joiner = Started("Ctrl-C stops the nodes that were started here",
                ["dev", "--join", .. options]);
            joiner.Output.ShouldContain("Done: no change is in progress.");
            RunSuggestedCommands(joiner.Output).ShouldBe(["OK", "world"]);
            foreach (TorcProcess process in (TorcProcess[])[joiner, dev])
            {
                process.Signal(Signals.Interrupt);
                process.WaitForExit().ShouldBe(ExitCode.Done, process.Output + process.Errors);
            }
        }

        using TorcProcess again = Started("Ctrl-C stops all nodes.", ["dev", .. options]);
        ProcessOf(again.Output, port + Nodes).ShouldBePositive();
        RunSuggestedCommands(again.Output).ShouldBe(["OK", "world"]);
    }

    [SystemFact]
    public void A_node_that_joins_from_another_directory_has_its_data_beside_the_others()
    {
        using var root = new TemporaryDirectory();
        string home = Directory.CreateDirectory(root.Sub("home")).FullName, elsewhere = Directory.CreateDirectory(root.Sub("elsewhere")).FullName;
        int ports = FreePorts.Take(6);
        string[] options = [$"--port={ports}", $"--peer-port={ports + 2}", $"--http-port={ports + 4}", "--partitions=16", "--durability=os"];
        using TorcProcess dev = StartedIn(home, "Ctrl-C stops all nodes.", ["dev", "--nodes=1", .. options]);

        using TorcProcess joiner = StartedIn(elsewhere, "Ctrl-C stops the nodes that were started here",
            ["dev", "--join", .. options]);

        Directory.GetDirectories(Path.Combine(home, "torc-data")).Select(Path.GetFileName).Order().ShouldBe(["node-0", "node-1"]);
        Directory.GetFileSystemEntries(elsewhere).ShouldBeEmpty();
        foreach (TorcProcess process in (TorcProcess[])[joiner, dev])
        {
            process.Signal(Signals.Interrupt);
            process.WaitForExit().ShouldBe(ExitCode.Done, process.Output + process.Errors);
        }
    }

    [SystemFact]
    public void The_nodes_stop_when_the_dev_process_is_killed()
    {
        using var root = new TemporaryDirectory();
        int port = FreePorts.Take(Nodes), peerPort = FreePorts.Take(Nodes), httpPort = FreePorts.Take(Nodes);
        using TorcProcess dev = TorcProcess.Start(
            "dev", $"--port={port}", $"--peer-port={peerPort}", $"--http-port={httpPort}", $"--data={root.Sub("data")}");
        Wait.Until("the table of endpoints",
            () => dev.Output.Contains("Ctrl-C stops all nodes.", StringComparison.Ordinal),
            null, () => dev.Output + dev.Errors);
        int[] processes = [.. Enumerable.Range(0, Nodes).Select(node => ProcessOf(dev.Output, port + node))];

        dev.Kill();

        Wait.Until("its nodes to stop", () => !processes.Any(IsAlive));
    }

    /// <summary>
    /// Occupies a port with an outgoing connection. SO_REUSEADDR is off, as for an ephemeral port, so no other socket
    /// can bind it.
    /// </summary>
    private static Socket ConnectFrom(int port, TcpListener listener)
    {
        const int socketLevel = 1, reuseAddress = 2;
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
        socket.SetRawSocketOption(socketLevel, reuseAddress, BitConverter.GetBytes(0));
        socket.Connect((IPEndPoint)listener.LocalEndpoint);
        return socket;
    }

    private static TorcProcess Started(string readyText, string[] arguments) => StartedIn(Environment.CurrentDirectory, readyText, arguments);

    private static TorcProcess StartedIn(string directory, string readyText, string[] arguments)
    {
        TorcProcess process = TorcProcess.StartProgram("dotnet", directory, [TorcProcess.Executable, .. arguments]);
        Wait.Until(readyText, () => process.HasExited || process.Output.Contains(readyText, StringComparison.Ordinal), null, () => process.Output + process.Errors);
        process.HasExited.ShouldBeFalse(process.Output + process.Errors);
        return process;
    }

    /// <summary>
    /// Runs the example commands from the output verbatim in a shell, and returns the first line that each prints.
    /// </summary>
    private static string[] RunSuggestedCommands(string output) =>
        [.. output.Split('\n').Where(static line => line.Contains(" cli ", StringComparison.Ordinal))
            .Select(static line => Tool.Run("sh", "-c", line).ShouldSucceed().Output.Split('\n')[0])];

    /// <summary>The process id in the line of the table that shows a node's port for clients.</summary>
    private static int ProcessOf(string table, int port)
    {
        Match line = Regex.Match(table, $@"127\.0\.0\.1:{port}\b.*http://\S+\s+(\d+)\s");
        line.Success.ShouldBeTrue(table);
        return int.Parse(line.Groups[1].ValueSpan);
    }

    private static bool IsAlive(int processId)
    {
        try
        {
            // A zombie has ended too.
            string status = File.ReadAllText($"/proc/{processId}/stat");
            return status[status.LastIndexOf(')') + 2] != 'Z';
        }
        catch (IOException)
        {
            return false;
        }
    }
}
