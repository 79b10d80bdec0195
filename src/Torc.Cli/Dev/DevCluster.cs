using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text.Json;
using Spectre.Console;
using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Platform.Disks;
using Torc.Services.Health;

namespace Torc.Cli.Dev;

/// <summary>
/// Supervises the node processes of <c>torc dev</c>, which either form a development cluster or join one. It starts
/// them, reports their progress and any crash, and stops them all on a termination signal.
/// </summary>
/// <param name="console">Receives the status messages.</param>
/// <param name="plans">The nodes to start.</param>
/// <param name="access">The settings for connecting to the nodes.</param>
/// <param name="joinCluster">Adds the nodes to a running cluster. Null if they form a new cluster.</param>
internal sealed class DevCluster(
    IAnsiConsole console, IReadOnlyList<DevNodePlan> plans, NodeAccess access,
    Func<CancellationToken, Task>? joinCluster = null) : IDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(15);
    private const int ReadyPollMs = 100;

    private readonly IAnsiConsole _console = console;
    private readonly List<DevNode> _nodes = [];
    private readonly TaskCompletionSource _stop = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Starts and stops nodes for the autoscaler. Null if autoscaling is off.</summary>
    internal DevProvisioner? Provisioner { get; init; }

    internal async Task<int> Run()
    {
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        using PosixSignalRegistration hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnSignal);
        foreach (DevNodePlan plan in plans)
        {
            DurableFile.CreateDirectory(Path.GetDirectoryName(plan.Directory)!);
            _nodes.Add(DevNode.Start(plan));
        }
        bool started = await TryJoin() && await WaitUntilReady();
        if (started)
        {
            await ShowEndpoints();
            await WatchUntilStopped();
        }
        await StopAll();
        return started ? ExitCode.Done : ExitCode.Failed;
    }

    public void Dispose()
    {
        foreach (DevNode node in _nodes)
            node.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        _stop.TrySetResult();
    }

    /// <summary>
    /// Joins the running cluster, if there is one. Returns false if that fails or is interrupted, after printing any
    /// error.
    /// </summary>
    private async Task<bool> TryJoin()
    {
        if (joinCluster is null)
            return true;
        _console.WriteLine($"starting {Nodes(_nodes.Count)} for the running cluster");
        try
        {
            return await RunStartupStep(joinCluster);
        }
        catch (RefusedException error)
        {
            _console.WriteLine($"The node could not join the cluster: {error.Reason}");
        }
        catch (IOException error)
        {
            _console.WriteLine($"The node could not join the cluster: {error.Message}");
        }
        return false;
    }

    private static string Nodes(int count) => count == 1 ? "1 node" : $"{count} nodes";

    private async Task<bool> WaitUntilReady()
    {
        if (!_console.Profile.Capabilities.Interactive)
        {
            _console.WriteLine($"starting {Nodes(_nodes.Count)}");
            return await PollUntilReady(ready => _console.WriteLine($"node {ready.Plan.Number} is ready"), static _ => { });
        }
        return await _console.Status().StartAsync($"starting {Nodes(_nodes.Count)}", context => PollUntilReady(
            static _ => { },
            waiting => context.Status(waiting.Count == 0
                ? "ready"
                : Markup.Escape(
                $"waiting for {string.Join(", ", waiting.Select(static node => $"node {node.Plan.Number}"))}"))));
    }

    private async Task<bool> PollUntilReady(Action<DevNode> onReady, Action<IReadOnlyList<DevNode>> onWaiting)
    {
        var waiting = new List<DevNode>(_nodes);
        return await RunStartupStep(cancelled => StartupWait.Until(AreReady, OnSlow, TimeProvider.System, cancelled));

        async Task<bool> AreReady()
        {
            foreach (DevNode node in waiting.ToArray())
            {
                if (!await Responds(node, "/readyz"))
                    continue;
                waiting.Remove(node);
                onReady(node);
            }
            onWaiting(waiting);
            return waiting.Count == 0;
        }

        void OnSlow() => WriteUnwrapped($"node {waiting[0].Plan.Number} is not ready after "
            + $"{StartupWait.NoticeAfter.TotalSeconds} s; still waiting. Its log is {waiting[0].Plan.LogFile}");
    }

    /// <summary>Runs a step of the startup. Returns false if a node died or the user stopped it first.</summary>
    private async Task<bool> RunStartupStep(Func<CancellationToken, Task> step)
    {
        using var ended = new CancellationTokenSource();
        Task running = step(ended.Token);
        await Task.WhenAny([running, _stop.Task, .. _nodes.Select(static node => node.Ended)]);
        await ended.CancelAsync();
        try
        {
            await running;
            return true;
        }
        catch (OperationCanceledException)
        {
            if (!_stop.Task.IsCompleted && _nodes.Find(static node => node.Ended.IsCompleted) is { } dead)
                ReportExit(dead, "did not start");
            return false;
        }
    }

    private async Task<bool> Responds(DevNode node, string path) => await Get(node, path) is not null;

    /// <summary>Null if the node did not answer with success.</summary>
    private Task<string?> Get(DevNode node, string path) => Task.Run(() =>
    {
        try
        {
            return access.Get(node.Plan.HttpAddress, path) is { IsSuccess: true } reply ? reply.Text : null;
        }
        catch (IOException)
        {
            return null;
        }
    });

    private async Task ShowEndpoints()
    {
        Table table = Screen.Table("node", "Redis clients", "cluster clients", "HTTP", "process", "data");
        foreach (DevNode node in _nodes)
            table.AddRow(
                $"{node.Plan.Number}", $"{node.Plan.RespAddress}", await ClusterAddressOf(node),
                $"{HttpScheme}://{node.Plan.HttpAddress}", $"{node.ProcessId}", Markup.Escape(node.Plan.Directory));
        Screen.WriteFullWidth(table);
        if (Provisioner is not null)
            WriteUnwrapped(Provisioner.EnableAutoscaling(plans));
        foreach (string line in DevHints.Suggestions(_nodes, SelfInvocation.ShellCommand, isCluster: joinCluster is null, HttpScheme))
            WriteUnwrapped(line);
    }

    private string HttpScheme => access.HttpTls is null ? "http" : "https";

    /// <summary>
    /// Asks the node for its Redis Cluster client address, because the node runs without that port if it was in use.
    /// </summary>
    private async Task<string> ClusterAddressOf(DevNode node) => await Get(node, "/v1/node") is { } json
        ? JsonSerializer.Deserialize(json, StatusJson.Default.NodeStatus)?.ClusterAddress ?? ""
        : "";

    /// <summary>Writes a line without word wrapping, so that the user can copy the commands and paths in it.</summary>
    private void WriteUnwrapped(string line) => _console.Profile.Out.Writer.WriteLine(line);

    private async Task WatchUntilStopped()
    {
        var alive = new List<DevNode>(_nodes);
        Task<Socket>? nextRequest = Provisioner?.Accept();
        while (alive.Count > 0)
        {
            await Task.WhenAny([.. alive.Select(static node => node.Ended), _stop.Task, nextRequest ?? _stop.Task]);
            if (_stop.Task.IsCompleted)
                return;
            if (nextRequest is { IsCompleted: true })
            {
                await Provisioner!.Serve(await nextRequest, plan => Add(plan, alive), address => Decommission(address, alive));
                nextRequest = Provisioner.Accept();
            }
            foreach (DevNode dead in alive.Where(static node => node.Ended.IsCompleted).ToArray())
            {
                alive.Remove(dead);
                ReportExit(dead, "died");
                _console.WriteLine(alive.Count == 0 ? "No node is left." : $"{alive.Count} of {_nodes.Count} nodes are "
                    + "still running. To restart the node, run this in another terminal:");
                if (alive.Count > 0)
                    WriteUnwrapped($"  {DevHints.ServeCommand(dead.Plan, SelfInvocation.ShellCommand)}");
            }
        }
    }

    /// <summary>
    /// Starts a node for the autoscaler and waits until it listens. Returns an error message, or null on success.
    /// </summary>
    private async Task<string?> Add(DevNodePlan plan, List<DevNode> alive)
    {
        var node = DevNode.Start(plan);
        _nodes.Add(node);
        alive.Add(node);
        while (!await Responds(node, "/healthz") && !node.Ended.IsCompleted && !_stop.Task.IsCompleted)
            await Task.Delay(ReadyPollMs);
        if (node.Ended.IsCompleted)
            return $"node {plan.Number} did not start; its log is {plan.LogFile}";
        WriteUnwrapped($"node {plan.Number} was started by the autoscaler: "
            + $"Redis clients {plan.RespAddress}, process {node.ProcessId}");
        return null;
    }

    /// <summary>
    /// Stops a node that has left the cluster, and deletes its data. Ignores nodes that were started elsewhere or
    /// restarted manually.
    /// </summary>
    private async Task Decommission(string peerAddress, List<DevNode> alive)
    {
        if (alive.Find(node => $"{node.Plan.PeerAddress}" == peerAddress) is not { } node)
            return;
        alive.Remove(node);
        _nodes.Remove(node);
        using (node)
            await node.Stop(StopTimeout);
        if (Directory.Exists(node.Plan.Directory))
            Directory.Delete(node.Plan.Directory, recursive: true);
        WriteUnwrapped($"node {node.Plan.Number} has left: it was stopped, and its data was deleted");
    }

    private void ReportExit(DevNode node, string verb)
    {
        _console.MarkupLine(
            $"[red]node {node.Plan.Number} (process {node.ProcessId}) {verb}[/]: {Markup.Escape(node.DescribeExit())}. "
            + $"Its log is {Markup.Escape(node.Plan.LogFile)}; the last lines:");
        foreach (string line in node.LastLines)
            _console.WriteLine("  " + line);
    }

    private async Task StopAll()
    {
        if (_nodes.All(static node => node.Ended.IsCompleted))
            return;
        _console.WriteLine("stopping");
        await Task.WhenAll(_nodes.Select(static node => node.Stop(StopTimeout)));
        _console.WriteLine("all nodes are stopped");
    }
}
