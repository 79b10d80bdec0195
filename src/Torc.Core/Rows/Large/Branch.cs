using System.Runtime.Intrinsics;

namespace Torc.Core.Rows.Large;

/// <summary>
/// An interior node of a <see cref="PageTree"/>. It keeps each child's size and first score in arrays, so that a search
/// reads a few cache lines instead of visiting the children.
/// </summary>
internal sealed class Branch : PageTreeNode
{
    public const int ChildrenMax = 64;

    public PageTreeNode[] Children { get; } = new PageTreeNode[ChildrenMax];

    /// <summary>The number of elements under each child.</summary>
    public int[] Counts { get; } = new int[ChildrenMax];

    /// <summary>The number of bytes under each child.</summary>
    public int[] Lengths { get; } = new int[ChildrenMax];

    /// <summary>For a sorted set, the first score under each child.</summary>
    public double[] Scores { get; } = new double[ChildrenMax];

    public int Size { get; private set; }

    public bool IsFull => Size == ChildrenMax;

    /// <summary>
    /// Finds the child that contains an element or a byte, and makes the position relative to that child.
    /// </summary>
    /// <param name="numbers">The <see cref="Counts"/> or the <see cref="Lengths"/>.</param>
    /// <param name="size">The number of children. A position beyond the end maps to the last child.</param>
    /// <param name="position">The element's rank, or the byte's offset.</param>
    public static int IndexOf(int[] numbers, int size, ref int position)
    {
        int index = 0, rest = position;
        for (; index + Vector256<int>.Count < size; index += Vector256<int>.Count)
        {
            int sum = Vector256.Sum(Vector256.Create(numbers, index));
            if (rest < sum)
                break;
            rest -= sum;
        }
        for (; index < size - 1 && rest >= numbers[index]; index++)
            rest -= numbers[index];
        position = rest;
        return index;
    }

    /// <summary>
    /// Prefetches the array entries that are needed to compute a child's position and to descend to it.
    /// </summary>
    public void PrefetchUpTo(int child)
    {
        int bytes = PrefetchBytes + (child * sizeof(int));
        CpuCache.Prefetch(Children, PrefetchBytes + (child * nint.Size));
        CpuCache.Prefetch(Counts, bytes);
        CpuCache.Prefetch(Lengths, bytes);
    }

    public void Insert(int at, PageTreeNode child)
    {
        int moved = Size - at;
        Array.Copy(Children, at, Children, at + 1, moved);
        Array.Copy(Counts, at, Counts, at + 1, moved);
        Array.Copy(Lengths, at, Lengths, at + 1, moved);
        Array.Copy(Scores, at, Scores, at + 1, moved);
        (Children[at], Counts[at], Lengths[at], Scores[at]) = (child, 0, 0, 0);
        Size++;
        child.Parent = this;
        Renumber(at);
    }

    public void Remove(int at)
    {
        int moved = --Size - at;
        Children[at].Parent = null;
        Array.Copy(Children, at + 1, Children, at, moved);
        Array.Copy(Counts, at + 1, Counts, at, moved);
        Array.Copy(Lengths, at + 1, Lengths, at, moved);
        Array.Copy(Scores, at + 1, Scores, at, moved);
        Children[Size] = null!;
        Renumber(at);
    }

    /// <summary>Moves the children from an index onward to an empty branch.</summary>
    public void MoveTo(Branch other, int from)
    {
        int moved = Size - from;
        Array.Copy(Children, from, other.Children, 0, moved);
        Array.Copy(Counts, from, other.Counts, 0, moved);
        Array.Copy(Lengths, from, other.Lengths, 0, moved);
        Array.Copy(Scores, from, other.Scores, 0, moved);
        Array.Clear(Children, from, moved);
        Size = from;
        other.Size = moved;
        for (int at = 0; at < moved; at++)
            other.Children[at].Parent = other;
        other.Renumber(0);
    }

    /// <summary>Returns the sum of the first <paramref name="count"/> numbers.</summary>
    public static int Sum(int[] numbers, int count)
    {
        Vector256<int> sums = Vector256<int>.Zero;
        int index = 0;
        for (; index + Vector256<int>.Count <= count; index += Vector256<int>.Count)
            sums += Vector256.Create(numbers, index);
        int sum = Vector256.Sum(sums);
        foreach (int number in numbers.AsSpan(index..count))
            sum += number;
        return sum;
    }

    private void Renumber(int from)
    {
        for (int at = from; at < Size; at++)
            Children[at].IndexInParent = at;
    }
}
