using System.Numerics;

namespace Torc.Commands.VectorSets;

/// <summary>
/// Chooses the links of a node that is added, and repairs the graph around a node that is removed. Links go both ways,
/// so dropping a full node's farthest link, as plain HNSW does, could cut off a whole cluster. A link is dropped only
/// if a path of two shorter links replaces it.
/// </summary>
internal sealed class GraphLinker(VectorRow row, VectorSetEdit edit, NodeDistances distances)
{
    /// <summary>A larger M links nodes as this one does, because the work grows with its square.</summary>
    public const int EffectiveMMax = 64;

    /// <summary>Only the nearest results of a search can become neighbors.</summary>
    private const int CandidatesMax = 512;

    /// <summary>Each level has 1 in 2^N of the nodes of the level below.</summary>
    private const int BitsPerLevel = 3;

    private readonly int _m = Math.Min(row.Shape.M, EffectiveMMax);

    /// <summary>A node gets this many links even if some are redundant, so that it survives removals.</summary>
    private int LinksMin => _m * 3 / 4;

    /// <summary>A hash takes the place of a random number, because handlers must be deterministic.</summary>
    public static int LevelOf(ReadOnlySpan<byte> name) =>
        Math.Min(BitOperations.TrailingZeroCount(StableHash.Hash64(name)) / BitsPerLevel, LinksPart.LevelMax);

    /// <summary>Links a node that has no links on a level to some of the candidates, which are sorted.</summary>
    public void Connect(int slot, int level, Candidate[] candidates)
    {
        foreach (Candidate chosen in Choose(slot, level, candidates))
        {
            int neighbor = chosen.Slot;
            if (edit.Neighbors(neighbor, level).Contains(slot))
                continue;
            if (Degree(neighbor, level) >= UsualLinks(level))
                DropRedundantLink(neighbor, level);
            if (Degree(neighbor, level) < LinksMax(level))
                edit.Link(slot, neighbor, level);
            else if (Degree(slot, level) == 0)
                SplitLink(slot, neighbor, level);
        }
    }

    /// <summary>Removes all links of a node, and links its former neighbors to each other instead.</summary>
    public void Disconnect(int slot)
    {
        for (int level = row.Links(slot).TopLevel; level >= 0; level--)
        {
            int[] neighbors = edit.Neighbors(slot, level).ToArray();
            foreach (int neighbor in neighbors)
                edit.Unlink(slot, neighbor, level);
            // Only an imported node can have more neighbors than fit into one group.
            foreach (int[] group in neighbors.Chunk(LinksMax(level)))
                Reconnect(group, level);
        }
    }

    private int UsualLinks(int level) => level == 0 ? 2 * _m : _m;

    private int LinksMax(int level) => UsualLinks(level) + _m;

    private int Degree(int slot, int level) => edit.Neighbors(slot, level).Length;

    /// <summary>Prefers candidates in different directions: those nearer to the node than to any chosen one.</summary>
    private List<Candidate> Choose(int slot, int level, Candidate[] candidates)
    {
        List<Candidate> chosen = [], redundant = [];
        foreach (Candidate candidate in candidates.AsSpan(0, Math.Min(candidates.Length, CandidatesMax)))
        {
            if (candidate.Slot != slot)
                (IsCovered(candidate, chosen) ? redundant : chosen).Add(candidate);
            if (chosen.Count == UsualLinks(level))
                break;
        }
        chosen.AddRange(redundant.Take(LinksMin - chosen.Count));
        return chosen;
    }

    private bool IsCovered(Candidate candidate, List<Candidate> chosen)
    {
        foreach (Candidate other in chosen)
        {
            float between = distances.Between(candidate.Slot, other.Slot);
            // Three equal distances mean copies of one vector, which must not use up all links.
            if (between < candidate.Distance || (between == candidate.Distance && between == other.Distance))
                return true;
        }
        return false;
    }

    /// <summary>
    /// Drops the longest link of a node that is also the longest side of a triangle, if there is one.
    /// </summary>
    private void DropRedundantLink(int slot, int level)
    {
        int[] neighbors = edit.Neighbors(slot, level).ToArray();
        float[] lengths = Array.ConvertAll(neighbors, neighbor => distances.Between(slot, neighbor));
        Array.Sort(lengths, neighbors);
        for (int at = neighbors.Length - 1; at > 0; at--)
        {
            int[] onward = edit.Neighbors(neighbors[at], level).ToArray();
            if (onward.Length <= LinksMin)
                continue;
            foreach (int via in onward)
            {
                if (!neighbors.AsSpan(0, at).Contains(via) || distances.Between(via, neighbors[at]) > lengths[at])
                    continue;
                edit.Unlink(slot, neighbors[at], level);
                return;
            }
        }
    }

    /// <summary>Puts a node into the middle of one of a full neighbor's links, which changes no other degree.</summary>
    private void SplitLink(int slot, int neighbor, int level)
    {
        int other = edit.Neighbors(neighbor, level).ToArray().MinBy(each => distances.Between(slot, each));
        edit.Unlink(neighbor, other, level);
        edit.Link(slot, neighbor, level);
        edit.Link(slot, other, level);
    }

    /// <summary>
    /// Adds the shortest links that keep a group connected, as Kruskal's algorithm does, and then those that make up
    /// for the link that each node has lost.
    /// </summary>
    private void Reconnect(int[] group, int level)
    {
        int[] components = [.. Enumerable.Range(0, group.Length)];
        bool[] isRepaid = new bool[group.Length];
        List<(float Distance, int First, int Second)> pairs = UnlinkedPairs(group, level, components);
        foreach ((_, int first, int second) in pairs)
        {
            if (components[first] != components[second] && TryLink(first, second, LinksMax(level)))
                components.AsSpan().Replace(components[first], components[second]);
        }
        int[] degrees = Array.ConvertAll(group, slot => Degree(slot, level));
        foreach ((_, int first, int second) in pairs)
        {
            bool isWanted = !(isRepaid[first] || isRepaid[second])
                || Math.Min(degrees[first], degrees[second]) < LinksMin;
            if (!isWanted || !TryLink(first, second, UsualLinks(level)))
                continue;
            degrees[first]++;
            degrees[second]++;
        }

        bool TryLink(int first, int second, int linksMax)
        {
            if (Degree(group[first], level) >= linksMax || Degree(group[second], level) >= linksMax
                || edit.Neighbors(group[first], level).Contains(group[second]))
                return false;
            edit.Link(group[first], group[second], level);
            isRepaid[first] = true;
            isRepaid[second] = true;
            return true;
        }
    }

    /// <summary>Returns the pairs without a link, nearest first, and merges the components of the others.</summary>
    private List<(float Distance, int First, int Second)> UnlinkedPairs(int[] group, int level, int[] components)
    {
        List<(float Distance, int First, int Second)> pairs = [];
        for (int first = 0; first < group.Length; first++)
        {
            for (int second = first + 1; second < group.Length; second++)
            {
                if (edit.Neighbors(group[first], level).Contains(group[second]))
                    components.AsSpan().Replace(components[first], components[second]);
                else
                    pairs.Add((distances.Between(group[first], group[second]), first, second));
            }
        }
        pairs.Sort();
        return pairs;
    }
}
