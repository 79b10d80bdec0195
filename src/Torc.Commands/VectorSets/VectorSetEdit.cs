using System.Runtime.InteropServices;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;

namespace Torc.Commands.VectorSets;

/// <summary>Collects one command's changes to a vector set, and turns them into a <see cref="ValuePatch"/>.</summary>
internal sealed class VectorSetEdit(VectorRow row)
{
    private readonly Dictionary<int, List<int>[]> _links = [];

    /// <summary>Changes to the nodes and names. Insertions at the same rank are in their final order.</summary>
    private readonly List<(int Rank, int Removed, byte[]? Added)> _splices = [];
    private int _count = row.Count;

    public HeaderPart Header { get; set; } = row.Header;

    /// <summary>A node's neighbors with the changes so far. The span is valid until the next read or change.</summary>
    public ReadOnlySpan<int> Neighbors(int slot, int level) => _links.TryGetValue(slot, out List<int>[]? levels)
        ? CollectionsMarshal.AsSpan(levels[level])
        : row.Links(slot).On(level);

    public void Link(int first, int second, int level)
    {
        LinksToChange(first)[level].Add(second);
        LinksToChange(second)[level].Add(first);
    }

    public void Unlink(int first, int second, int level)
    {
        LinksToChange(first)[level].Remove(second);
        LinksToChange(second)[level].Remove(first);
    }

    /// <summary>Adds an element without links, in the slot after the last.</summary>
    public void Append(byte[] node, int namePosition, int topLevel)
    {
        int slot = _count++;
        _links[slot] = LinksPart.Unlinked(topLevel);
        _splices.Add((row.RankOfNode(slot), 0, node));
        _splices.Add((row.RankOfName(namePosition), 0, NamePart.Pack(slot, new NodePart(node).Name)));
        CountAttributes(new NodePart(node), 1);
    }

    /// <summary>Changes the vector or the attributes of an element.</summary>
    public void Replace(int slot, byte[] node)
    {
        CountAttributes(row.Node(slot), -1);
        CountAttributes(new NodePart(node), 1);
        _splices.Add((row.RankOfNode(slot), 1, node));
    }

    /// <summary>Removes an element that has no links left, and is not the entry.</summary>
    public void Remove(int slot, int namePosition)
    {
        int last = --_count;
        CountAttributes(row.Node(slot), -1);
        if (slot != last)
            Move(last, slot);
        _links.Remove(last);
        _splices.Add((VectorRow.RankOfLinks(last), 1, null));
        _splices.Add((row.RankOfNode(last), 1, null));
        _splices.Add((row.RankOfName(namePosition), 1, null));
    }

    public void WritePatch(ByteWriter to)
    {
        List<(int Rank, int Removed, byte[]? Added)> splices = Header == row.Header ? [] : [(0, 1, Header.Pack())];
        foreach ((int slot, List<int>[] levels) in _links)
            splices.Add((VectorRow.RankOfLinks(slot), slot < row.Count ? 1 : 0, LinksPart.Pack(levels)));
        var patch = new PatchWriter(to);
        foreach ((int rank, int removed, byte[]? added) in splices.Concat(_splices).OrderBy(static each => each.Rank))
        {
            long offset = row.OffsetOf(rank);
            patch.Splice(offset, removed == 0 ? 0 : row.OffsetOf(rank + removed) - offset);
            if (added is not null)
                ElementWriter.WriteBytes(to, added);
        }
        ElementWriter.WriteHeader(patch.Header(), 1 + (VectorRow.PartsPerElement * _count));
    }

    private void Move(int from, int to)
    {
        List<int>[] levels = LinksToChange(from);
        _links[to] = levels;
        for (int level = 0; level < levels.Length; level++)
        {
            foreach (int neighbor in levels[level])
                CollectionsMarshal.AsSpan(LinksToChange(neighbor)[level]).Replace(from, to);
        }
        byte[] node = row.PartAt(row.RankOfNode(from)).ToArray();
        ReadOnlySpan<byte> name = new NodePart(node).Name;
        _splices.Add((row.RankOfNode(to), 1, node));
        _splices.Add((row.RankOfName(row.Search(name)), 1, NamePart.Pack(to, name)));
        if (Header.Entry == from)
            Header = Header with { Entry = to };
    }

    private void CountAttributes(NodePart node, int change)
    {
        if (!node.Attributes.IsEmpty)
            Header = Header with { WithAttributes = Header.WithAttributes + change };
    }

    private List<int>[] LinksToChange(int slot)
    {
        if (!_links.TryGetValue(slot, out List<int>[]? levels))
            _links[slot] = levels = row.Links(slot).ToLists();
        return levels;
    }
}
