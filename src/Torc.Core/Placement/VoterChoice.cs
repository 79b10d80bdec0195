using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// Who decides the next map: the largest odd number of members up to <see cref="ClusterMap.VotersMax"/>, spread over data centres, then
/// racks. An even number would only add a node that has to be up. Whoever votes already stays where that spreads as well. A change that would leave one
/// voter of three keeps those that leave until it is over: with one voter, the loss of its disk would end all changes for ever.
/// </summary>
public static class VoterChoice
{
    /// <summary>With fewer, one votes.</summary>
    private const int FewNodes = 3;

    /// <summary>Ids in ascending order.</summary>
    /// <param name="nodes">The members; those that join are not chosen unless there are no others, those that leave while there are enough others, those that are gone for ever not either.</param>
    /// <param name="present">Who votes now.</param>
    /// <param name="level">The map's level. Nodes of all releases must choose the same voters for a first map.</param>
    /// <param name="mayGrow">More may vote than now: whoever asks has seen that all live. A map alone does not tell, and one that is dead would only be waited for.</param>
    public static ushort[] Choose(
        IReadOnlyList<NodeInfo> nodes, IReadOnlyList<ushort> present, byte level, bool mayGrow = false)
    {
        List<NodeInfo> open = [.. nodes.Where(node => node.State == NodeState.Normal)];
        NodeInfo[] able = [.. nodes.Where(node => node.State is not (NodeState.Joining or NodeState.Gone))];
        if (open.Count < FewNodes && able.Length >= FewNodes)
            open = [.. able];
        if (open.Count == 0)
            open = [.. nodes];
        int wanted = Math.Min(mayGrow || present.Count == 0 ? ClusterMap.VotersMax : present.Count, open.Count - (open.Count + 1) % 2);
        var chosen = new List<NodeInfo>();
        while (chosen.Count < wanted)
        {
            NodeInfo next = open
                .OrderBy(node => chosen.Count(other => other.DataCentre == node.DataCentre))
                .ThenBy(node => chosen.Count(other => other.DataCentre == node.DataCentre && other.Rack == node.Rack))
                .ThenBy(node => present.Contains(node.Id) ? 0 : 1)
                .ThenBy(node => node.Id)
                .First();
            chosen.Add(next);
            open.Remove(next);
        }
        if (level >= ClusterLevel.SiteVoters
            && !SurviveAnyDataCentre(chosen) && SurviveAnyDataCentre([.. chosen.Take(FewNodes)]))
            chosen = chosen[..FewNodes];
        return [.. chosen.Select(node => node.Id).Order()];
    }

    /// <summary>Three voters in three data centers do, but five do not if two of those have only one node.</summary>
    private static bool SurviveAnyDataCentre(List<NodeInfo> voters) =>
        voters.CountBy(static node => node.DataCentre).All(site => 2 * site.Value < voters.Count);
}
