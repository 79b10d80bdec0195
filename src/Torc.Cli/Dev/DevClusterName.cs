using System.Security.Cryptography;
using System.Text;
using Torc.Platform.Disks;
using Torc.Platform.Settings;

namespace Torc.Cli.Dev;

/// <summary>
/// The <c>cluster-name</c> of a development cluster, generated randomly and stored in its directory. All development
/// clusters use the same default ports. Without a unique name, a node of another cluster that takes over a dead node's
/// port would be mistaken for that node restarting without its data.
/// </summary>
internal static class DevClusterName
{
    private const string FileName = "cluster-name";
    private const int RandomBytes = 4;

    /// <summary>
    /// Adds the cluster name stored in this directory to each node's arguments, and generates the name if necessary.
    /// </summary>
    internal static IReadOnlyList<DevNodePlan> AddTo(IReadOnlyList<DevNodePlan> plans, string root) => Add(plans, ReadOrCreate(root));

    /// <summary>Adds the given cluster name to each node's arguments.</summary>
    internal static IReadOnlyList<DevNodePlan> Add(IReadOnlyList<DevNodePlan> plans, string name)
    {
        string option = $"{SettingTable.ClusterName.Option}={name}";
        return [.. plans.Select(plan => plan with { Arguments = [.. plan.Arguments, option] })];
    }

    private static string ReadOrCreate(string root)
    {
        string path = Path.Combine(root, FileName);
        if (File.Exists(path) && File.ReadAllText(path).Trim() is { Length: > 0 } known)
            return known;
        string name = $"dev-{Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(RandomBytes))}";
        DurableFile.CreateDirectory(root);
        DurableFile.Replace(path, Encoding.ASCII.GetBytes(name + "\n"), DurableFile.Public);
        return name;
    }
}
