using Torc.Core.Rows.Steps;

namespace Torc.Core.Rows.Streams;

/// <summary>A run of adjacent entries to remove from a block, or a run of whole blocks.</summary>
internal readonly record struct Gap(long Block, long Start, long End, int Entries)
{
    public bool IsWholeBlocks => Start == Block;
}

/// <summary>
/// How far a trim with DELREF or ACKED has got (<see cref="CommandProgress"/>). It is saved before each block. A step
/// that ends within a block repeats that block, which is safe because removing a pending entry twice changes nothing.
/// </summary>
internal sealed class TrimProgress
{
    private int _savedGaps;

    public GroupReferences? References { get; set; }

    public List<Gap> Gaps { get; } = [];

    /// <summary>The offset of the next block.</summary>
    public long Start { get; private set; }

    /// <summary>The number of entries before that block.</summary>
    public int Visited { get; private set; }

    /// <summary>How many of those entries are removed.</summary>
    public int Removed { get; private set; }

    public void Save(long start, int visited, int removed)
    {
        // Adjacent whole blocks become one gap, so that writing the patch need not read them again.
        if (Gaps is [.., { IsWholeBlocks: true } previous, { IsWholeBlocks: true } last] && previous.End == last.Start)
        {
            Gaps.RemoveAt(Gaps.Count - 1);
            Gaps[^1] = previous with { End = last.End, Entries = previous.Entries + last.Entries };
        }
        _savedGaps = Gaps.Count;
        Start = start;
        Visited = visited;
        Removed = removed;
    }

    public void DropUnsavedGaps() => Gaps.RemoveRange(_savedGaps, Gaps.Count - _savedGaps);
}
