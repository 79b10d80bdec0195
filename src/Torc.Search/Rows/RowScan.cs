using System.Text;
using Torc.Base;
using Torc.Search.Definitions;

namespace Torc.Search.Rows;

/// <summary>Where a column has its value from. The numbers are sent, as are those of the other choices of a scan.</summary>
public enum Origin : byte
{
    /// <summary>A field of a hash, or a JSONPath.</summary>
    Field = 0,

    /// <summary>What follows the prefix.</summary>
    Key = 1,
    WholeKey = 2,

    /// <summary>All of a string, or the pairs of a hash as an object of JSON.</summary>
    Document = 3,

    /// <summary>A <see cref="DocumentKind"/>.</summary>
    Kind = 4,
}

/// <summary>How a stored value is read. One that cannot be read so is null.</summary>
public enum Reading : byte
{
    Text = 0,
    Integer = 1,
    Real = 2,

    /// <summary>An integer where it is whole, and otherwise a double. Only earlier releases ask for it.</summary>
    Number = 3,
    Truth = 4,

    /// <summary>Seconds since 1970, or a time of ISO 8601; gives microseconds.</summary>
    Time = 5,
    Bytes = 6,
    Json = 7,

    /// <summary>An exact decimal number. From cluster level 7.</summary>
    Decimal = 8,
}

public enum Summing : byte
{
    /// <summary>Has no column.</summary>
    Rows = 0,
    Count = 1,
    Sum = 2,
    Min = 3,
    Max = 4,
}

public sealed record RowColumn(Origin Origin, Reading Reading, string Path = "")
{
    /// <summary>The decimal places that <see cref="Reading.Decimal"/> rounds to. Null keeps the stored ones.</summary>
    public int? Scale { get; init; }

    internal static RowColumn Read(ref ByteReader from)
    {
        var origin = (Origin)from.ReadByte();
        var column = new RowColumn(origin, (Reading)from.ReadByte(), Encoding.UTF8.GetString(from.ReadBlob()));
        bool hasScale = column.Reading == Reading.Decimal && from.ReadByte() != 0;
        return hasScale ? column with { Scale = from.ReadByte() } : column;
    }

    internal void Write(ByteWriter to)
    {
        to.Write([(byte)Origin, (byte)Reading]);
        to.WriteBlob(Encoding.UTF8.GetBytes(Path));
        if (Reading == Reading.Decimal)
            to.Write(Scale is int scale ? [1, (byte)scale] : [0]);
    }
}

public sealed record RowSum(Summing Summing, int Column);

public sealed record RowOrder(int Column, bool IsDescending, bool AreNullsFirst);

/// <summary>
/// What a query wants of a table's rows, to be done where they are. Each shard answers with rows of the shown columns. With sums a row stands for a group, and has the sums behind
/// its columns; a group may come more than once, and whoever asks adds those up.
/// </summary>
/// <param name="Columns">Those that are shown come first.</param>
public sealed record RowScan(IReadOnlyList<RowColumn> Columns, int Shown)
{
    public const int ColumnsMax = 2 * IndexDefinition.FieldsMax;

    /// <summary>
    /// The error for rows that exceed <see cref="BytesMax"/>, after which SQL asks for less at a time. Nodes of
    /// released versions send and match this exact text, so it must not change.
    /// </summary>
    public const string TooMuch = "ERR the rows are too many for one reply";

    /// <summary>Of the keys that are rows; null: any.</summary>
    public DocumentKind? Kind { get; init; }

    public int PrefixLength { get; init; }

    public IReadOnlyList<RowFilter> Filters { get; init; } = [];

    public IReadOnlyList<RowSum> Sums { get; init; } = [];

    /// <summary>By shown columns. It decides which rows are within the limit, and not in which order they come.</summary>
    public IReadOnlyList<RowOrder> Order { get; init; } = [];

    public long Limit { get; init; } = long.MaxValue;

    /// <summary>Of one shard's answer.</summary>
    public int BytesMax { get; init; } = int.MaxValue;

    /// <summary>Sent as a last byte unless there are none. Nodes below cluster level 7 refuse that byte.</summary>
    public TypeChecks Checks { get; init; }

    public int Width => Shown + Sums.Count;

    /// <summary>Null when the bytes are no scan.</summary>
    public static RowScan? Decode(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        List<RowColumn> columns = [];
        List<RowFilter> filters = [];
        List<RowSum> sums = [];
        List<RowOrder> order = [];
        for (int left = from.ReadUInt16(); left > 0; left--)
            columns.Add(RowColumn.Read(ref from));
        for (int left = from.ReadUInt16(); left > 0; left--)
            filters.Add(RowFilter.Read(ref from));
        for (int left = from.ReadUInt16(); left > 0; left--)
            sums.Add(new RowSum((Summing)from.ReadByte(), from.ReadUInt16()));
        for (int left = from.ReadUInt16(); left > 0; left--)
            order.Add(new RowOrder(from.ReadUInt16(), from.ReadByte() != 0, from.ReadByte() != 0));
        var scan = new RowScan(columns, from.ReadUInt16())
        {
            Kind = (DocumentKind)from.ReadByte() is var kind && Enum.IsDefined(kind) ? kind : null,
            PrefixLength = (int)from.ReadUInt32(),
            Limit = from.ReadInt64(),
            BytesMax = (int)from.ReadUInt32(),
            Checks = from.Remaining > 0 ? (TypeChecks)from.ReadByte() : TypeChecks.None,
            Filters = filters,
            Sums = sums,
            Order = order,
        };
        return from.Complete && scan.IsSound ? scan : null;
    }

    public byte[] Encode()
    {
        using var to = new ByteWriter();
        to.WriteUInt16((ushort)Columns.Count);
        foreach (RowColumn column in Columns)
            column.Write(to);
        to.WriteUInt16((ushort)Filters.Count);
        foreach (RowFilter filter in Filters)
            filter.Write(to);
        to.WriteUInt16((ushort)Sums.Count);
        foreach (RowSum sum in Sums)
        {
            to.WriteByte((byte)sum.Summing);
            to.WriteUInt16((ushort)sum.Column);
        }
        to.WriteUInt16((ushort)Order.Count);
        foreach (RowOrder by in Order)
        {
            to.WriteUInt16((ushort)by.Column);
            to.Write([by.IsDescending ? (byte)1 : (byte)0, by.AreNullsFirst ? (byte)1 : (byte)0]);
        }
        to.WriteUInt16((ushort)Shown);
        to.WriteByte((byte?)Kind ?? byte.MaxValue);
        to.WriteUInt32((uint)PrefixLength);
        to.WriteInt64(Limit);
        to.WriteUInt32((uint)BytesMax);
        if (Checks != TypeChecks.None)
            to.WriteByte((byte)Checks);
        return to.Written.ToArray();
    }

    private bool IsSound => new[] { Columns.Count, Filters.Count, Sums.Count, Order.Count }.Max() <= ColumnsMax && Shown <= Columns.Count && PrefixLength >= 0
        && Columns.All(static column => Enum.IsDefined(column.Origin) && Enum.IsDefined(column.Reading))
        && Filters.All(filter => filter.Column < Columns.Count && filter.IsSound)
        && Sums.All(sum => sum.Summing == Summing.Rows || (Enum.IsDefined(sum.Summing) && sum.Column < Columns.Count))
        && Checks <= (TypeChecks.ForChange | TypeChecks.Guessed | TypeChecks.Deciding)
        && Order.All(by => by.Column < Shown);
}
