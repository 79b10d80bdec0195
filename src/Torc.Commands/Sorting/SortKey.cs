using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Sorting;

/// <param name="Number">The numeric weight, which is 0 with ALPHA.</param>
/// <param name="Text">The weight with ALPHA. A missing weight is null, and sorts first.</param>
/// <param name="Element">The element itself, which breaks ties.</param>
/// <param name="Position">The element's index before sorting.</param>
internal readonly record struct SortKey(double Number, byte[]? Text, byte[] Element, int Position)
{
    /// <summary>Parses a numeric weight. An empty one counts as 0.</summary>
    public static bool TryNumber(ReadOnlySpan<byte> weight, out double number)
    {
        number = 0;
        return weight.IsEmpty || ArgumentText.TryDouble(weight, out number);
    }

    public int CompareWeights(in SortKey other)
    {
        int order = Number.CompareTo(other.Number);
        if (order == 0)
            order = (Text is not null).CompareTo(other.Text is not null);
        return order != 0 ? order : Text.AsSpan().SequenceCompareTo(other.Text);
    }
}
