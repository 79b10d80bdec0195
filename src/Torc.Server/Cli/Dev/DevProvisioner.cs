using System.Net.Sockets;
using System.Text;
using Torc.Server.Cli.Client;
using Torc.Server.Cli.Terminal;
using Torc.Server.Platform.Settings;
using Torc.Server.Services.Scaling;

namespace Torc.Server.Cli.Dev;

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
    private static readonly TimeSpan AskPatience = TimeSpan.FromSeconds(30);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("torc-");
    private readonly Socket _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly Dictionary<string, DevNodePlan[]> _orders = new(StringComparer.Ordinal);
    private int _next;

    /// <param name="wish">The user's options.</param>
    internal DevProvisioner(DevOptions wish)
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
        Wish = wish.With((ScalingSettings.Socket, path));
        // Lower the CPU threshold, because the nodes share this machine and none would ever get a full CPU.
        if (wish.Settings.IsDefault(ScalingSettings.ProcessorBudget))
            Wish = Wish.With((ScalingSettings.ProcessorBudget, $"{Math.Clamp(
                100 * Environment.ProcessorCount
                    / (GrowthFactor * Math.Clamp(wish.Nodes ?? DevOptions.NodesDefault, 1, DevOptions.NodesMax)),
                BudgetPercentMin, BudgetPercentMax)}"));
    }

    /// <summary>The user's options, plus the settings that connect the nodes to this provisioner.</summary>
    internal DevOptions Wish { get; }

    /// <summary>
    /// Enables autoscaling, keeping any size bounds from an earlier run. Returns a status message for the user.
    /// </summary>
    internal string SwitchOn(IReadOnlyList<DevNodePlan> nodes)
    {
        try
        {
            using NodeConnection node = NodeConnection.Open($"{nodes[0].RespAddress}", Wish.AccessWithPassword);
            if (node.Call("TORC.AUTOSCALE", "STATUS")["notes"]!.Items.Count == 0)
            {
                node.Call(
                    "TORC.AUTOSCALE", "BOUNDS", $"{nodes.Count}",
                    $"{Math.Max(GrowthFactor * nodes.Count, Wish.Settings.Get(SettingTable.ReplicationFactor).Total)}");
                node.Call("TORC.AUTOSCALE", "COOL-DOWN", $"{CoolDownSeconds}");
            }
            node.Call("TORC.AUTOSCALE", "ON");
            return $"The cluster grows under load ('{SelfInvocation.Typed} bench') and shrinks when idle; "
                + $"'{SelfInvocation.Typed} autoscale' shows why.";
        }
        catch (Exception error) when (error is RefusedException or IOException)
        {
            return $"Autoscaling could not be turned on: {error.Message}. Try '{SelfInvocation.Typed} autoscale on'.";
        }
    }

    internal Task<Socket> Accept() => _listener.AcceptAsync();

    /// <summary>Handles one request to add or remove nodes, and sends the reply.</summary>
    /// <param name="asker">The accepted connection, which this method closes.</param>
    /// <param name="start">Starts a node, and returns an error message or null on success.</param>
    /// <param name="end">Stops the node with the given peer address.</param>
    internal async Task Serve(Socket asker, Func<DevNodePlan, Task<string?>> start, Func<string, Task> end)
    {
        await using var stream = new NetworkStream(asker, ownsSocket: true);
        using var reader = new StreamReader(stream);
        using var patience = new CancellationTokenSource(AskPatience);
        try
        {
            string answer = await Answer((await reader.ReadLineAsync(patience.Token) ?? "").Split(' '), start, end);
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

    private async Task<string> Answer(string[] words, Func<DevNodePlan, Task<string?>> start, Func<string, Task> end)
    {
        if (words is ["remove", .. string[] addresses])
        {
            foreach (string address in addresses)
                await end(address);
            return ProcessProvisioner.Done;
        }
        if (words is not ["add", string order, string number, string seeds] || !int.TryParse(number, out int count) || count is < 1 or > DevOptions.NodesMax)
            return $"'torc dev' starts 1 to {DevOptions.NodesMax} nodes at a time.";
        string? failure = _orders.ContainsKey(order) ? null : await Fill(order, count, seeds.Split(','), start);
        return failure ?? string.Join(' ', _orders[order].Take(count).Select(static plan => $"{plan.PeerAddress}").Prepend(ProcessProvisioner.Done));
    }

    /// <summary>
    /// Starts the nodes of a request. Returns an error message, or null if at least one node started.
    /// </summary>
    private async Task<string?> Fill(string order, int count, string[] seeds, Func<DevNodePlan, Task<string?>> start)
    {
        IReadOnlyList<DevNodePlan> plans;
        try
        {
            _next = Math.Max(_next, DevData.Read(Wish.Root).Next);
            plans = DevJoin.PlanNodes(Wish, seeds, Math.Max(_next, seeds.Length), count);
        }
        catch (SettingException error)
        {
            return error.Message;
        }
        if (Wish.Settings.IsDefault(SettingTable.ClusterName))
            plans = DevClusterName.AddTo(plans, Wish.Root);
        string?[] failures = await Task.WhenAll(plans.Select(start));
        DevNodePlan[] started = [.. plans.Where((_, at) => failures[at] is null)];
        if (started.Length == 0)
            return failures[0];
        (_orders[order], _next) = (started, plans[^1].Number + 1);
        return null;
    }
}
