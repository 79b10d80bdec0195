using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// Chooses the voters, the members that agree on the next cluster map. It picks the largest odd number of members up to
/// <see cref="ClusterMap.VotersMax"/>, spread first across data centers and then across racks. An even number would
/// only add another node that has to be up. Current voters are preferred if the spread is equally good.
/// If a topology change would reduce three voters to one, the leaving nodes remain voters until the change has
/// finished, because losing the disk of a single voter would block all map changes permanently.
/// </summary>
public static class VoterChoice
{
    /// <summary>The smallest number of voters that tolerates a failure. Smaller clusters have one voter.</summary>
    private const int TolerantVotersMin = 3;

    /// <summary>Returns the IDs of the chosen voters in ascending order.</summary>
    /// <param name="nodes">
    /// The members. Leaving nodes are chosen only if they are needed to reach three voters. Joining and permanently
    /// lost nodes are chosen only if there are no other candidates.
    /// </param>
    /// <param name="current">The current voters.</param>
    /// <param name="level">
    /// The map's cluster level (feature version). Nodes of all releases must choose the same voters for an initial map.
    /// </param>
    /// <param name="mayGrow">
    /// Whether the number of voters may increase, which requires the caller to have seen that all members are alive.
    /// The map does not record liveness, and a dead voter would only delay decisions.
    /// </param>
    public static ushort[] Choose(
        IReadOnlyList<NodeInfo> nodes, IReadOnlyList<ushort> current, byte level, bool mayGrow = false)
    {
        List<NodeInfo> candidates = [.. nodes.Where(node => node.State == NodeState.Normal)];
        NodeInfo[] eligible = [.. nodes.Where(node => node.State is not (NodeState.Joining or NodeState.Gone))];
        if (candidates.Count < TolerantVotersMin && eligible.Length >= TolerantVotersMin)
            candidates = [.. eligible];
        if (candidates.Count == 0)
            candidates = [.. nodes];
        int wanted = Math.Min(mayGrow || current.Count == 0 ? ClusterMap.VotersMax : current.Count, candidates.Count - (candidates.Count + 1) % 2);
        var chosen = new List<NodeInfo>();
        while (chosen.Count < wanted)
        {
            NodeInfo next = candidates
                .OrderBy(node => chosen.Count(other => other.DataCenter == node.DataCenter))
                .ThenBy(node => chosen.Count(other => other.DataCenter == node.DataCenter && other.Rack == node.Rack))
                .ThenBy(node => current.Contains(node.Id) ? 0 : 1)
                .ThenBy(node => node.Id)
                .First();
            chosen.Add(next);
            candidates.Remove(next);
        }
        if (level >= ClusterLevel.SiteAwareVoters
            && !SurviveAnyDataCenter(chosen) && SurviveAnyDataCenter([.. chosen.Take(TolerantVotersMin)]))
            chosen = chosen[..TolerantVotersMin];
        return [.. chosen.Select(node => node.Id).Order()];
    }

    /// <summary>
    /// Whether a majority of the voters survives the loss of any one data center. This is true of three voters in three
    /// data centers, but not of five voters if two of the data centers have only one each.
    /// </summary>
    private static bool SurviveAnyDataCenter(List<NodeInfo> voters) =>
        voters.CountBy(static node => node.DataCenter).All(site => 2 * site.Value < voters.Count);
}
