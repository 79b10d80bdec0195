namespace Torc.Commands.Arrays;

/// <summary>An inclusive range of indexes, which may descend, and the elements that it contains.</summary>
/// <param name="From">The index at which to start.</param>
/// <param name="To">The index at which to end.</param>
/// <param name="FirstRank">The rank of the element with the lowest index.</param>
/// <param name="Count">The number of elements.</param>
internal readonly record struct ArrayRange(ulong From, ulong To, int FirstRank, int Count)
{
    public bool IsReversed => From > To;

    public ArrayRange Reversed => this with { From = To, To = From };

    public int EndRank => FirstRank + Count;

    /// <summary>The number of indexes, whether they are used or not.</summary>
    public ulong Length => PositionOf(To) + 1;

    public ulong PositionOf(ulong index) => IsReversed ? From - index : index - From;

    /// <summary>Keeps the elements that come first in the range's direction.</summary>
    public ArrayRange Take(long countMax)
    {
        int count = (int)Math.Min(Count, countMax);
        return this with { FirstRank = IsReversed ? EndRank - count : FirstRank, Count = count };
    }
}
