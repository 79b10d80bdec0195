using System.Globalization;
using Torc.Core.Maps;
using Torc.Platform.Data;

namespace Torc.Cli.Dev;

/// <summary>
/// The state that earlier runs left in a development cluster's directory, which has one subdirectory per node
/// (<c>node-0</c> and so on). It is read at startup so that all members are restarted, including those that joined
/// later.
/// </summary>
/// <param name="Root">The cluster's directory.</param>
/// <param name="FirstNodes">The peer addresses of the founding nodes, or empty if no cluster exists yet.</param>
/// <param name="Members">The node numbers of all current members.</param>
/// <param name="JoinedLater">The members that joined after the cluster was created.</param>
/// <param name="NextNodeNumber">The next unused node number.</param>
internal sealed record DevData(string Root, string FirstNodes, IReadOnlyList<int> Members, IReadOnlyList<int> JoinedLater, int NextNodeNumber)
{
    /// <summary>The numbers of the founding nodes that have left the cluster.</summary>
    internal IReadOnlyList<int> DepartedFounders { get; init; } = [];

    private const string Prefix = "node-";

    internal static string DirectoryOf(string root, int node) => Path.Combine(root, string.Create(CultureInfo.InvariantCulture, $"{Prefix}{node}"));

    internal static DevData Read(string root)
    {
        string firstNodes = "";
        var members = new SortedSet<int>();
        var joined = new SortedSet<int>();
        int next = 0;
        var found = new SortedDictionary<int, Identity>();
        foreach (string directory in Directory.Exists(root) ? Directory.GetDirectories(root, Prefix + "*") : [])
        {
            if (!int.TryParse(
                Path.GetFileName(directory)[Prefix.Length..], NumberStyles.None, CultureInfo.InvariantCulture,
                out int node)
                || ReadIdentity(directory) is not { } identity)
                continue;
            next = Math.Max(next, node + 1);
            found.Add(node, identity);
        }
        // A node that was removed while it was down still lists itself as a member, so use the newest cluster map of
        // any node.
        ClusterMap? newest = found.Values.Select(MapOf).OfType<ClusterMap>().MaxBy(static map => map.Epoch);
        foreach ((int node, Identity identity) in found)
        {
            if (!IsMember(identity, newest))
                continue;
            members.Add(node);
            if (identity.FirstNodes.Length == 0)
                joined.Add(node);
            else
                firstNodes = identity.FirstNodes;
        }
        string[] founders = firstNodes.Split(',', StringSplitOptions.RemoveEmptyEntries);
        return new DevData(root, firstNodes, [.. members], [.. joined], Math.Max(next, newest?.NextNodeId() ?? 0))
        {
            DepartedFounders = [.. Enumerable.Range(0, founders.Length).Where(node => !members.Contains(node)
                && (found.ContainsKey(node)
                    || newest?.Nodes.Any(member => member.PeerAddress == founders[node]) == false))],
        };
    }

    /// <summary>
    /// Returns null if the identity file is missing or unreadable. The node reports such a problem itself when it
    /// starts.
    /// </summary>
    private static Identity? ReadIdentity(string directory)
    {
        try
        {
            return Identity.TryDecode(File.ReadAllBytes(Path.Combine(directory, IdentityFile.FileName)), out Identity? identity, out _) ? identity : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>
    /// Whether a node founded or joined the cluster and has not been removed since. Removed nodes are recognized by the
    /// random ID that their data directory got when it was created.
    /// </summary>
    private static bool IsMember(Identity identity, ClusterMap? newest)
    {
        if (MapOf(identity) is null)
            return identity.FirstNodes.Length > 0;
        return newest!.Removed.All(removed => removed.Birth != identity.Birth);
    }

    private static ClusterMap? MapOf(Identity identity) =>
        !identity.Map.IsEmpty && ClusterMap.TryDecode(identity.Map.Span, out ClusterMap? map) ? map : null;
}
