using Torc.Base;

namespace Torc.Search.SqlScans;

public enum Comparison : byte
{
    In = 0,
    NotIn = 1,
    Less = 2,
    LessOrEqual = 3,
    Greater = 4,
    GreaterOrEqual = 5,
    IsNull = 6,
    IsNotNull = 7,
}

/// <summary>
/// A condition on one column, with SQL semantics: a null satisfies only <see cref="Comparison.IsNull"/>.
/// </summary>
/// <param name="Values">
/// The non-null operands as encoded cells, in ascending order. An inequality has exactly one.
/// </param>
public sealed record RowFilter(int Column, Comparison Comparison, byte[][] Values)
{
    /// <summary>The maximum number of values in one filter.</summary>
    public const int ValuesMax = 100_000;

    internal bool IsValid =>
        Comparison is Comparison.In or Comparison.NotIn or Comparison.IsNull or Comparison.IsNotNull
        || (Enum.IsDefined(Comparison) && Values.Length == 1);

    /// <summary>Creates a filter from unsorted values.</summary>
    public static RowFilter Of(int column, Comparison comparison, IEnumerable<byte[]> values) =>
        new(column, comparison, [.. values.Order(Comparer<byte[]>.Create(static (one, other) => Cell.Compare(Cell.Decode(one), Cell.Decode(other))))]);

    public bool Accepts(in Cell cell) => cell.IsNull ? Comparison == Comparison.IsNull : Comparison switch
    {
        Comparison.In => Has(cell),
        Comparison.NotIn => !Has(cell),
        Comparison.Less => CompareTo(cell, 0) < 0,
        Comparison.LessOrEqual => CompareTo(cell, 0) <= 0,
        Comparison.Greater => CompareTo(cell, 0) > 0,
        Comparison.GreaterOrEqual => CompareTo(cell, 0) >= 0,
        _ => Comparison == Comparison.IsNotNull,
    };

    internal static RowFilter Read(ref ByteReader from)
    {
        (int column, var comparison) = (from.ReadUInt16(), (Comparison)from.ReadByte());
        List<byte[]> values = [];
        for (uint left = Math.Min(from.ReadUInt32(), ValuesMax); left > 0 && !from.Failed; left--)
            values.Add(from.ReadBlob().ToArray());
        return new RowFilter(column, comparison, [.. values]);
    }

    internal void Write(ByteWriter to)
    {
        to.WriteUInt16((ushort)Column);
        to.WriteByte((byte)Comparison);
        to.WriteUInt32((uint)Values.Length);
        foreach (byte[] value in Values)
            to.WriteBlob(value);
    }

    private int CompareTo(in Cell cell, int index) => Cell.Compare(cell, Cell.Decode(Values[index]));

    private bool Has(in Cell cell)
    {
        for (int low = 0, high = Values.Length - 1; low <= high;)
        {
            int middle = (low + high) >> 1, order = CompareTo(cell, middle);
            if (order == 0)
                return true;
            (low, high) = order < 0 ? (low, middle - 1) : (middle + 1, high);
        }
        return false;
    }
}
