using System.Numerics;

namespace Torc.Commands.VectorSets;

/// <summary>
/// The slots that a search has seen. A search tests every link that it follows, and this table takes a quarter of the
/// memory of a <see cref="HashSet{T}"/>, and less time.
/// </summary>
internal sealed class SlotSet(int expected)
{
    private const int InitialCellsMax = 8192;

    /// <summary>Each cell has a slot plus 1, or 0 if it is empty. At most half of the cells are used.</summary>
    private int[] _cells = new int[BitOperations.RoundUpToPowerOf2((uint)Math.Min(2L * expected, InitialCellsMax))];
    private int _count;

    public bool Add(int slot)
    {
        ref int cell = ref CellOf(slot + 1);
        if (cell != 0)
            return false;
        cell = slot + 1;
        if (2 * ++_count > _cells.Length)
            Grow();
        return true;
    }

    public void Clear()
    {
        Array.Clear(_cells);
        _count = 0;
    }

    private ref int CellOf(int value)
    {
        int[] cells = _cells;
        int at = (int)((uint)value * 0x9E3779B1u * (ulong)cells.Length >> 32);
        while (cells[at] != 0 && cells[at] != value)
            at = (at + 1) & (cells.Length - 1);
        return ref cells[at];
    }

    private void Grow()
    {
        int[] old = _cells;
        _cells = new int[2 * old.Length];
        foreach (int value in old)
        {
            if (value != 0)
                CellOf(value) = value;
        }
    }
}
