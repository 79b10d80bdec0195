using System.Buffers.Binary;

namespace Torc.Core.Repair;

/// <summary>
/// Finds the hash ranges in which a peer's Merkle tree differs from the local tree. It descends level by level,
/// requesting the children of the nodes that differ, down to the leaves of the shallower tree.
/// </summary>
/// <remarks>
/// Usually only the peer's rows matter, so a node whose hash is 0 on the peer is skipped as empty. Both sides keep
/// accepting writes during the descent. At worst, a range is listed unnecessarily, or a new row is left for the next
/// exchange. No old row is missed: a row that the peer had before the first request, and that the local replica still
/// lacks, makes every node on its path differ.
/// </remarks>
public sealed class TreeDescent
{
    /// <summary>
    /// The maximum number of nodes in one request. The reply has 16 child hashes of 8 bytes for each node.
    /// </summary>
    public const int NodesPerRequestMax = 128;

    private readonly List<int> _asked = [];
    private readonly List<int> _differing = [];
    private readonly List<int> _rechecked = []; // the leaves that differed before, during a recheck
    private readonly List<(ulong From, ulong End)> _ranges = [];
    private int _depth, _from;
    private bool _bothWays;

    /// <summary>The level of the nodes whose children must be requested next.</summary>
    public int Level { get; private set; }

    /// <summary>Whether the descent has finished, so that <see cref="Ranges"/> is final.</summary>
    public bool IsFinished { get; private set; }

    /// <summary>The differing ranges in ascending order, with adjacent ranges merged.</summary>
    public IReadOnlyList<(ulong From, ulong End)> Ranges => _ranges;

    /// <summary>Starts the descent of two trees whose roots differ.</summary>
    /// <param name="ownDepth">The depth of the local tree.</param>
    /// <param name="peerDepth">The depth of the peer's tree.</param>
    /// <param name="bothWays">Whether to also report ranges in which only the local replica has rows.</param>
    public void Begin(int ownDepth, int peerDepth, bool bothWays = false)
    {
        _bothWays = bothWays;
        _depth = Math.Min(ownDepth, peerDepth);
        Check.That(_depth >= MerkleTree.DepthMin);
        Level = 0;
        IsFinished = false;
        _ranges.Clear();
        _differing.Clear();
        _rechecked.Clear();
        _asked.Clear();
        _asked.Add(0);
        _from = 0;
    }

    /// <summary>
    /// Compares the differing leaves once more, after the descent has finished. Only those that differ again remain,
    /// because a leaf that was equal at any time has no old row that the local replica lacks.
    /// </summary>
    public void Recheck()
    {
        Check.That(IsFinished && Level == _depth && _asked.Count > 0);
        _rechecked.Clear();
        _rechecked.AddRange(_asked);
        _asked.Clear();
        foreach (int leaf in _rechecked)
        {
            if (_asked.Count == 0 || _asked[^1] != leaf / MerkleTree.FanOut)
                _asked.Add(leaf / MerkleTree.FanOut);
        }
        _ranges.Clear();
        Level--;
        IsFinished = false;
    }

    /// <summary>
    /// Skips the descent and reports the whole hash space as one range. This is used when either side has no tree, or
    /// the local replica has no rows.
    /// </summary>
    public void SelectFullRange()
    {
        IsFinished = true;
        _ranges.Clear();
        _ranges.Add((0, 0));
    }

    /// <summary>The nodes on <see cref="Level"/> whose children must be requested next.</summary>
    public ReadOnlySpan<int> NodesToExpand =>
        System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_asked).Slice(_from, Math.Min(NodesPerRequestMax, _asked.Count - _from));

    /// <summary>
    /// Processes the peer's reply, which has the hashes of all children of <see cref="NodesToExpand"/> in order. Returns
    /// false if the reply is malformed, or if the local tree is no longer deep enough.
    /// </summary>
    public bool TryAcceptReply(ReadOnlySpan<byte> hashes, MerkleTree? own)
    {
        ReadOnlySpan<int> requested = NodesToExpand;
        if (IsFinished || hashes.Length != requested.Length * MerkleTree.FanOut * sizeof(ulong) || own is null || own.Depth <= Level)
            return false;
        foreach (int node in requested)
        {
            for (int child = node * MerkleTree.FanOut; child < (node + 1) * MerkleTree.FanOut; child++)
            {
                ulong theirs = BinaryPrimitives.ReadUInt64LittleEndian(hashes);
                hashes = hashes[sizeof(ulong)..];
                if ((theirs != 0 || _bothWays) && theirs != own.NodeAt(Level + 1, child)
                    && (_rechecked.Count == 0 || _rechecked.BinarySearch(child) >= 0))
                    _differing.Add(child);
            }
        }
        _from += requested.Length;
        if (_from == _asked.Count)
            Descend();
        return true;
    }

    /// <summary>
    /// Writes the reply to a peer's request for child hashes. Returns false if the tree is not deep enough or a node
    /// index is out of range.
    /// </summary>
    public static bool TryAnswer(MerkleTree? tree, int level, ReadOnlySpan<byte> nodes, ByteWriter answer)
    {
        if (level < 0 || level >= MerkleTree.DepthMax || (tree is not null && tree.Depth <= level))
            return false;
        for (; nodes.Length >= sizeof(int); nodes = nodes[sizeof(int)..])
        {
            int node = BinaryPrimitives.ReadInt32LittleEndian(nodes);
            if (node < 0 || node >= MerkleTree.NodesAt(level))
                return false;
            for (int child = 0; child < MerkleTree.FanOut; child++)
                answer.WriteUInt64(tree?.NodeAt(level + 1, node * MerkleTree.FanOut + child) ?? 0);
        }
        return nodes.IsEmpty;
    }

    private void Descend()
    {
        Level++;
        _asked.Clear();
        _asked.AddRange(_differing);
        _differing.Clear();
        _from = 0;
        if (Level < _depth && _asked.Count > 0)
            return;
        IsFinished = true;
        foreach (int node in _asked)
        {
            ulong from = MerkleTree.FirstHash(Level, node), end = MerkleTree.FirstHash(Level, node + 1);
            if (_ranges.Count > 0 && _ranges[^1].End == from)
                _ranges[^1] = (_ranges[^1].From, end);
            else
                _ranges.Add((from, end));
        }
    }
}
