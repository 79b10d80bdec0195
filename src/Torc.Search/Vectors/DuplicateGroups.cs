using Torc.Base;
using Torc.Search.Tables;

namespace Torc.Search.Vectors;

/// <summary>
/// Groups the documents that have the same vector. One member of each group, its leader, is a node of the
/// <see cref="NeighborGraph"/> or is waiting to become one. A group is a circular list, so that a member can leave,
/// and two groups can merge, in constant time.
/// </summary>
internal sealed class DuplicateGroups(VectorStore vectors)
{
    private const int Alone = -1, BytesPerNode = 36, BytesPerCopy = 8;

    /// <summary>
    /// The maximum number of members that <see cref="MayPassFilter"/> tests, because a graph search cannot pause during that
    /// call.
    /// </summary>
    private const int TestedMembersMax = 16;

    private readonly Column<int> _next = new(Alone);
    private readonly Column<int> _previous = new(Alone);

    /// <summary>
    /// The graph nodes by the hash of their vector. A graph search would not reliably find a duplicate, because a
    /// vector need not be nearest to itself: for COSINE and IP, the zero vector is equally far from all vectors.
    /// </summary>
    private readonly Dictionary<int, int> _nodes = [];
    private readonly Column<int> _hashes = new();

    /// <summary>The number of members that are not leaders.</summary>
    public int Count { get; private set; }

    public long Bytes => ((long)_nodes.Count * BytesPerNode) + ((long)Count * BytesPerCopy);

    /// <summary>
    /// Registers a new graph node so that later duplicates find it. After a hash collision, only a graph search can
    /// find it.
    /// </summary>
    public void AddNode(int id)
    {
        _hashes.RefAt(id) = HashOf(id);
        _nodes.TryAdd(_hashes[id], id);
    }

    /// <summary>Joins the node that has the same bytes as this document, if there is one.</summary>
    public bool TryJoinIdentical(int id)
    {
        if (!_nodes.TryGetValue(HashOf(id), out int node) || !vectors[id].SequenceEqual(vectors[node]))
            return false;
        Join(id, node);
        return true;
    }

    /// <summary>Appends a document, and any group that it leads, to the group of a node.</summary>
    public void Join(int id, int node)
    {
        int last = PreviousOf(id);
        Connect(PreviousOf(node), id);
        Connect(last, node);
        Count++;
    }

    /// <summary>Takes a document out of its group. Returns the next member, or null if it was alone.</summary>
    public int? Remove(int id)
    {
        if (_nodes.TryGetValue(_hashes[id], out int node) && node == id)
            _nodes.Remove(_hashes[id]);
        int next = _next[id];
        if (next == Alone)
            return null;
        Connect(_previous[id], next);
        Connect(id, id);
        Count--;
        return next;
    }

    /// <summary>
    /// Lists a document and its copies. If the group changes during the enumeration, members may be skipped or
    /// repeated, but the enumeration always ends.
    /// </summary>
    public IEnumerable<int> MembersOf(int id)
    {
        int member = id;
        for (int left = Count; left >= 0; left--)
        {
            int next = _next[member];
            yield return member;
            if (next == Alone || next == id)
                yield break;
            member = next;
        }
    }

    /// <summary>Returns false only if neither the document nor any of its duplicates passes the filter.</summary>
    public bool MayPassFilter(int id, Func<int, bool> filter)
    {
        int member = id;
        for (int tested = 0; tested < TestedMembersMax && !filter(member); tested++)
        {
            member = _next[member];
            if (member == Alone || member == id)
                return false;
        }
        return true;
    }

    private int HashOf(int id) => (int)StableHash.Hash64(vectors[id]);

    private int PreviousOf(int id) => _previous[id] == Alone ? id : _previous[id];

    private void Connect(int first, int second)
    {
        _next.RefAt(first) = first == second ? Alone : second;
        _previous.RefAt(second) = first == second ? Alone : first;
    }
}
