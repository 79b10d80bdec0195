using System.Net.Sockets;
using System.Text;
using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;
using Torc.Services.Scaling;

namespace Torc.Cli.Dev;

/// <summary>
/// Implements <c>torc dev --auto</c>. It enables the cluster's autoscaler, and starts and stops node processes on its
/// behalf. The nodes send their requests through a Unix socket in a directory that only this user can access (see
/// <see cref="ProcessProvisioner"/>).
/// </summary>
internal sealed class DevProvisioner : IDisposable
{
    /// <summary>A short cooldown, so that the user can watch the cluster scale.</summary>
    private const int CoolDownSeconds = 15;

    private const int SocketPathBytesMax = 107;
    private const int GrowthFactor = 2;
    private const int BudgetPercentMin = 10;
    private const int BudgetPercentMax = 50;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    private readonly Socket _listener = Socket.OSSupportsUnixDomainSockets
        ? new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
        : throw new SettingException("--auto needs Unix sockets, which this system does not have. Omit the option.");

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("torc-");
    private readonly Dictionary<string, DevNodePlan[]> _nodesByRequest = new(StringComparer.Ordinal);
    private int _nextNode;

    /// <param name="options">The user's options.</param>
    internal DevProvisioner(DevOptions options)
    {
        string path = Path.Combine(_directory.FullName, "nodes");
        if (Encoding.UTF8.GetByteCount(path) > SocketPathBytesMax)
        {
            Dispose();
            throw new SettingException(
                $"--auto needs a socket in {Path.GetTempPath()}, but that path is too long for a socket. "
                    + "Set TMPDIR to a shorter path.");
        }
        _listener.Bind(new UnixDomainSocketEndPoint(path));
        _listener.Listen();
        Options = options.With((ScalingSettings.Socket, path));
        // Lower the CPU threshold, because the nodes share this machine and none would ever get a full CPU.
        if (options.Settings.IsDefault(ScalingSettings.ProcessorBudget))
            Options = Options.With((ScalingSettings.ProcessorBudget, $"{Math.Clamp(
                100 * Environment.ProcessorCount
                    / (GrowthFactor * Math.Clamp(options.Nodes ?? DevOptions.NodesDefault, 1, DevOptions.NodesMax)),
                BudgetPercentMin, BudgetPercentMax)}"));
    }

    /// <summary>The user's options, plus the settings that connect the nodes to this provisioner.</summary>
    internal DevOptions Options { get; }

    /// <summary>
    /// Enables autoscaling, keeping any size bounds from an earlier run. Returns a status message for the user.
    /// </summary>
    internal string EnableAutoscaling(IReadOnlyList<DevNodePlan> nodes)
    {
        try
        {
            using NodeConnection node = NodeConnection.Open($"{nodes[0].RespAddress}", Options.AccessWithPassword);
            // "notes" is the autoscaler's history, which is empty until it is first configured.
            if (node.Call("TORC.AUTOSCALE", "STATUS")["notes"]!.Items.Count == 0)
            {
                node.Call(
                    "TORC.AUTOSCALE", "BOUNDS", $"{nodes.Count}",
                    $"{Math.Max(GrowthFactor * nodes.Count, Options.Settings.Get(SettingTable.ReplicationFactor).Total)}");
                node.Call("TORC.AUTOSCALE", "COOL-DOWN", $"{CoolDownSeconds}");
            }
            node.Call("TORC.AUTOSCALE", "ON");
            return $"The cluster grows under load ('{SelfInvocation.ShellCommand} bench') and shrinks when idle; "
                + $"'{SelfInvocation.ShellCommand} autoscale' shows why.";
        }
        catch (Exception error) when (error is RefusedException or IOException)
        {
            return $"Autoscaling could not be turned on: {error.Message}. Try '{SelfInvocation.ShellCommand} autoscale on'.";
        }
    }

    internal Task<Socket> Accept() => _listener.AcceptAsync();

    /// <summary>Handles one request to add or remove nodes, and sends the reply.</summary>
    /// <param name="client">The accepted connection, which this method closes.</param>
    /// <param name="start">Starts a node, and returns an error message or null on success.</param>
    /// <param name="stop">Stops the node with the given peer address.</param>
    internal async Task Serve(Socket client, Func<DevNodePlan, Task<string?>> start, Func<string, Task> stop)
    {
        await using var stream = new NetworkStream(client, ownsSocket: true);
        using var reader = new StreamReader(stream);
        using var timeout = new CancellationTokenSource(RequestTimeout);
        try
        {
            string answer = await HandleRequest((await reader.ReadLineAsync(timeout.Token) ?? "").Split(' '), start, stop);
            await stream.WriteAsync(Encoding.UTF8.GetBytes(answer + "\n"));
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            // The requesting node has failed. The node that takes over autoscaling repeats the request.
        }
    }

    public void Dispose()
    {
        _listener.Dispose();
        if (Directory.Exists(_directory.FullName))
            _directory.Delete(recursive: true);
    }

    private async Task<string> HandleRequest(string[] words, Func<DevNodePlan, Task<string?>> start, Func<string, Task> stop)
    {
        if (words is ["remove", .. string[] addresses])
        {
            foreach (string address in addresses)
                await stop(address);
            return ProcessProvisioner.Done;
        }
        if (words is not ["add", string requestId, string number, string seeds] || !int.TryParse(number, out int count) || count is < 1 or > DevOptions.NodesMax)
            return $"'torc dev' starts 1 to {DevOptions.NodesMax} nodes at a time.";
        string? failure = _nodesByRequest.ContainsKey(requestId) ? null : await StartNodes(requestId, count, seeds.Split(','), start);
        return failure ?? string.Join(' ', _nodesByRequest[requestId].Take(count).Select(static plan => $"{plan.PeerAddress}").Prepend(ProcessProvisioner.Done));
    }

    /// <summary>
    /// Starts the nodes of a request. Returns an error message, or null if at least one node started.
    /// </summary>
    private async Task<string?> StartNodes(string requestId, int count, string[] seeds, Func<DevNodePlan, Task<string?>> start)
    {
        IReadOnlyList<DevNodePlan> plans;
        try
        {
            _nextNode = Math.Max(_nextNode, DevData.Read(Options.Root).NextNodeNumber);
            plans = DevJoin.PlanNodes(Options, seeds, Math.Max(_nextNode, seeds.Length), count);
        }
        catch (SettingException error)
        {
            return error.Message;
        }
        if (Options.Settings.IsDefault(SettingTable.ClusterName))
            plans = DevClusterName.AddTo(plans, Options.Root);
        string?[] failures = await Task.WhenAll(plans.Select(start));
        DevNodePlan[] started = [.. plans.Where((_, at) => failures[at] is null)];
        if (started.Length == 0)
            return failures[0];
        (_nodesByRequest[requestId], _nextNode) = (started, plans[^1].Number + 1);
        return null;
    }
}
