using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;

namespace Torc.Cli.Dev;

/// <summary>
/// The example commands that <c>torc dev</c> prints after startup. They can be pasted unchanged, and need only the torc
/// executable.
/// </summary>
internal static class DevHints
{
    /// <summary>With fewer replicas, losing one leaves no majority.</summary>
    private const int ReplicasMin = 3;

    private static readonly string KillCommand = OperatingSystem.IsWindows() ? "taskkill /f /pid" : "kill -9";

    /// <param name="nodes">The running nodes.</param>
    /// <param name="torc">The command with which the user invoked this program.</param>
    /// <param name="isCluster">
    /// True if the nodes are the entire cluster, and false if they joined one that keeps running without them.
    /// </param>
    /// <param name="httpScheme">Either http or https.</param>
    internal static IEnumerable<string> Suggestions(IReadOnlyList<DevNode> nodes, string torc, bool isCluster, string httpScheme)
    {
        DevNodePlan first = nodes[0].Plan, last = nodes[^1].Plan;
        yield return "Try, in another terminal:";
        yield return $"  {Cli(torc, first)} set hello world";
        yield return $"  {Cli(torc, last)} get hello";
        bool isDefault = first.HttpAddress.ToString() == ConnectionOptions.LocalHttpAddress;
        yield return $"  {torc} status{(isDefault ? "" : $" --node {first.HttpAddress}")}{first.TlsOptions}";
        if (!isCluster || (nodes.Count >= ReplicasMin && SurvivesNodeLoss(first)))
            yield return $"  {KillCommand} {nodes[^1].ProcessId}        kill a node; the others keep serving";
        yield return $"The dashboard: {httpScheme}://{first.HttpAddress}/";
        if (first.SqlPort > 0)
            yield return "PostgreSQL clients can connect too: "
                + $"psql -h {first.RespAddress.Host} -p {first.SqlPort} -U default torc";
        if (first.HasPassword)
            yield return "Clients need the password: export it as REDISCLI_AUTH in that terminal first.";
        yield return isCluster
            ? "Ctrl-C stops all nodes."
            : "Ctrl-C stops the nodes that were started here; the rest of the cluster keeps running.";
    }

    /// <summary>Whether the replication factor leaves every key a quorum when one node is down.</summary>
    private static bool SurvivesNodeLoss(DevNodePlan node)
    {
        string option = $"--{SettingTable.ReplicationFactor.Name}=";
        string? given = node.Arguments.FirstOrDefault(argument => argument.StartsWith(option, StringComparison.Ordinal));
        return given is null || (int.TryParse(given.AsSpan(option.Length), out int replicas) && replicas >= ReplicasMin);
    }

    /// <summary>Returns the command line that starts one node manually.</summary>
    internal static string ServeCommand(DevNodePlan plan, string torc) => $"{torc} serve {string.Join(' ', plan.Arguments.Select(SelfInvocation.Quoted))}";

    private static string Cli(string torc, DevNodePlan node) =>
        $"{torc} cli --node {node.RespAddress}{node.TlsOptions}";
}
