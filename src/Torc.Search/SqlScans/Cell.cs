using Torc.Base;

namespace Torc.Search.SqlScans;

/// <summary>The type of a <see cref="Cell"/>. The numeric values are part of the wire format.</summary>
public enum CellKind : byte
{
    Null = 0,
    Integer = 1,
    Real = 2,
    Text = 3,
    Bytes = 4,

    /// <summary>
    /// An exact number in the form of <see cref="DecimalText"/>. Requires cluster level 7. The cluster level is the
    /// feature version that all nodes support.
    /// </summary>
    Decimal = 5,
}

/// <summary>
/// One column value of a SQL row. A row is the concatenation of its cells, each of which is encoded as:
/// <code>
/// | kind u8 | nothing, 8 bytes of a number, or a blob |
/// </code>
/// </summary>
public readonly ref struct Cell
{
    /// <summary>A double represents every integer up to this magnitude exactly.</summary>
    public const double ExactIntegerMax = 1L << 53;

    private readonly long _bits;

    private Cell(CellKind kind, long bits, ReadOnlySpan<byte> bytes)
    {
        (Kind, _bits) = (kind, bits);
        Bytes = bytes;
    }

    public CellKind Kind { get; }

    public ReadOnlySpan<byte> Bytes { get; }

    public bool IsNull => Kind == CellKind.Null;

    public bool IsNumber => Kind is CellKind.Integer or CellKind.Real;

    public long Integer => _bits;

    /// <summary>The value of an integer or real cell as a double.</summary>
    public double Real => Kind == CellKind.Integer ? _bits : BitConverter.Int64BitsToDouble(_bits);

    public static Cell Of(long integer) => new(CellKind.Integer, integer, default);

    public static Cell Of(double real) =>
        double.IsNaN(real) ? default : new(CellKind.Real, BitConverter.DoubleToInt64Bits(real), default);

    /// <summary>
    /// Creates an integer cell if the number is integral, so that equal numbers have the same encoding.
    /// </summary>
    public static Cell OfNumber(double number) => double.IsInteger(number) && Math.Abs(number) <= ExactIntegerMax ? Of((long)number) : Of(number);

    public static Cell OfText(ReadOnlySpan<byte> text) => new(CellKind.Text, 0, text);

    public static Cell OfBytes(ReadOnlySpan<byte> bytes) => new(CellKind.Bytes, 0, bytes);

    public static Cell OfDecimal(ReadOnlySpan<byte> text) => new(CellKind.Decimal, 0, text);

    public static Cell Read(scoped ref ByteReader from) => (CellKind)from.ReadByte() switch
    {
        (CellKind.Integer or CellKind.Real) and var kind => new Cell(kind, from.ReadInt64(), default),
        (CellKind.Text or CellKind.Bytes or CellKind.Decimal) and var kind => new Cell(kind, 0, from.ReadBlob()),
        _ => default,
    };

    /// <summary>Returns the cell at a column index of an encoded row.</summary>
    public static Cell Decode(ReadOnlySpan<byte> row, int index = 0)
    {
        var cells = new ByteReader(row);
        for (; index > 0; index--)
            Read(ref cells);
        return Read(ref cells);
    }

    /// <summary>
    /// Orders numbers by value and text by its bytes, with numbers before text. A decimal is compared by value only
    /// with another decimal.
    /// </summary>
    public static int Compare(scoped in Cell one, scoped in Cell other) =>
        one.Kind == CellKind.Integer && other.Kind == CellKind.Integer ? one._bits.CompareTo(other._bits)
        : one.IsNumber && other.IsNumber ? one.Real.CompareTo(other.Real)
        : one.Kind != other.Kind ? ((int)one.Kind).CompareTo((int)other.Kind)
        : one.Kind == CellKind.Decimal ? DecimalText.Compare(one.Bytes, other.Bytes)
        : one.Bytes.SequenceCompareTo(other.Bytes);

    public void Write(ByteWriter to)
    {
        to.WriteByte((byte)Kind);
        if (IsNumber)
            to.WriteInt64(_bits);
        else if (!IsNull)
            to.WriteBlob(Bytes);
    }

    public byte[] Encode()
    {
        using var bytes = new ByteWriter();
        Write(bytes);
        return bytes.Written.ToArray();
    }
}
