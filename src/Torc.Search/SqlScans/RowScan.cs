using System.Text;
using Torc.Base;
using Torc.Search.Definitions;

namespace Torc.Search.SqlScans;

/// <summary>
/// The source of a column's value. The numeric values of all enums in this file are part of the wire format.
/// </summary>
public enum Origin : byte
{
    /// <summary>A field of a hash, or a JSONPath.</summary>
    Field = 0,

    /// <summary>The key without the table's prefix.</summary>
    KeyWithoutPrefix = 1,
    WholeKey = 2,

    /// <summary>The entire value of a string or JSON key, or all fields of a hash as a JSON object.</summary>
    Document = 3,

    /// <summary>The key's <see cref="DocumentKind"/>.</summary>
    KeyType = 4,
}

/// <summary>The type to which a stored value is converted. A value that cannot be converted reads as null.</summary>
public enum ReadType : byte
{
    Text = 0,
    Integer = 1,
    Real = 2,

    /// <summary>
    /// An integer if the value is integral, and otherwise a double. Only earlier releases request this type.
    /// </summary>
    Number = 3,
    Boolean = 4,

    /// <summary>Unix seconds or an ISO 8601 time, converted to microseconds since 1970.</summary>
    Time = 5,
    Bytes = 6,
    Json = 7,

    /// <summary>
    /// An exact decimal number. Requires cluster level 7. The cluster level is the feature version that all nodes
    /// support.
    /// </summary>
    Decimal = 8,
}

public enum AggregateKind : byte
{
    /// <summary><c>COUNT(*)</c>, which takes no column.</summary>
    Rows = 0,
    Count = 1,
    Sum = 2,
    Min = 3,
    Max = 4,
}

public sealed record RowColumn(Origin Origin, ReadType ReadType, string Path = "")
{
    /// <summary>The decimal places that <see cref="ReadType.Decimal"/> rounds to. Null keeps the stored ones.</summary>
    public int? Scale { get; init; }

    internal static RowColumn Read(ref ByteReader from)
    {
        var origin = (Origin)from.ReadByte();
        var column = new RowColumn(origin, (ReadType)from.ReadByte(), Encoding.UTF8.GetString(from.ReadBlob()));
        bool hasScale = column.ReadType == ReadType.Decimal && from.ReadByte() != 0;
        return hasScale ? column with { Scale = from.ReadByte() } : column;
    }

    internal void Write(ByteWriter to)
    {
        to.Write([(byte)Origin, (byte)ReadType]);
        to.WriteBlob(Encoding.UTF8.GetBytes(Path));
        if (ReadType == ReadType.Decimal)
            to.Write(Scale is int scale ? [1, (byte)scale] : [0]);
    }
}

public sealed record RowAggregate(AggregateKind AggregateKind, int Column);

public sealed record RowOrder(int Column, bool IsDescending, bool AreNullsFirst);

/// <summary>
/// The part of a SQL query that is pushed down to the shards. Each shard returns rows of the output columns. If there
/// are aggregates, each row represents a group, and its aggregates follow the output columns. A group may be returned
/// more than once, and the caller must combine those rows.
/// </summary>
/// <param name="Columns">The columns to read, starting with the <paramref name="OutputCount"/> output columns.</param>
public sealed record RowScan(IReadOnlyList<RowColumn> Columns, int OutputCount)
{
    public const int ColumnsMax = 2 * IndexDefinition.FieldsMax;

    /// <summary>
    /// The error for rows that exceed <see cref="BytesMax"/>, after which SQL asks for less at a time. Nodes of
    /// released versions send and match this exact text, so it must not change.
    /// </summary>
    public const string TooLargeError = "ERR the rows are too many for one reply";

    /// <summary>The type of the keys that belong to the table, or null for any type.</summary>
    public DocumentKind? KeyType { get; init; }

    public int PrefixLength { get; init; }

    public IReadOnlyList<RowFilter> Filters { get; init; } = [];

    public IReadOnlyList<RowAggregate> Aggregates { get; init; } = [];

    /// <summary>
    /// The sort keys, which must be output columns. They select the rows within the limit, but the rows are returned
    /// unsorted.
    /// </summary>
    public IReadOnlyList<RowOrder> Order { get; init; } = [];

    public long Limit { get; init; } = long.MaxValue;

    /// <summary>The maximum size of one shard's reply.</summary>
    public int BytesMax { get; init; } = int.MaxValue;

    /// <summary>
    /// The type checks, encoded as a trailing byte if any are set. Nodes below cluster level 7 reject that byte.
    /// </summary>
    public TypeChecks Checks { get; init; }

    public int Width => OutputCount + Aggregates.Count;

    /// <summary>Returns null if the bytes are not a valid scan.</summary>
    public static RowScan? Decode(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        List<RowColumn> columns = [];
        List<RowFilter> filters = [];
        List<RowAggregate> aggregates = [];
        List<RowOrder> order = [];
        for (int left = from.ReadUInt16(); left > 0; left--)
            columns.Add(RowColumn.Read(ref from));
        for (int left = from.ReadUInt16(); left > 0; left--)
            filters.Add(RowFilter.Read(ref from));
        for (int left = from.ReadUInt16(); left > 0; left--)
            aggregates.Add(new RowAggregate((AggregateKind)from.ReadByte(), from.ReadUInt16()));
        for (int left = from.ReadUInt16(); left > 0; left--)
            order.Add(new RowOrder(from.ReadUInt16(), from.ReadByte() != 0, from.ReadByte() != 0));
        var scan = new RowScan(columns, from.ReadUInt16())
        {
            KeyType = (DocumentKind)from.ReadByte() is var kind && Enum.IsDefined(kind) ? kind : null,
            PrefixLength = (int)from.ReadUInt32(),
            Limit = from.ReadInt64(),
            BytesMax = (int)from.ReadUInt32(),
            Checks = from.Remaining > 0 ? (TypeChecks)from.ReadByte() : TypeChecks.None,
            Filters = filters,
            Aggregates = aggregates,
            Order = order,
        };
        return from.IsFullyRead && scan.IsValid ? scan : null;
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
        to.WriteUInt16((ushort)Aggregates.Count);
        foreach (RowAggregate aggregate in Aggregates)
        {
            to.WriteByte((byte)aggregate.AggregateKind);
            to.WriteUInt16((ushort)aggregate.Column);
        }
        to.WriteUInt16((ushort)Order.Count);
        foreach (RowOrder by in Order)
        {
            to.WriteUInt16((ushort)by.Column);
            to.Write([by.IsDescending ? (byte)1 : (byte)0, by.AreNullsFirst ? (byte)1 : (byte)0]);
        }
        to.WriteUInt16((ushort)OutputCount);
        to.WriteByte((byte?)KeyType ?? byte.MaxValue);
        to.WriteUInt32((uint)PrefixLength);
        to.WriteInt64(Limit);
        to.WriteUInt32((uint)BytesMax);
        if (Checks != TypeChecks.None)
            to.WriteByte((byte)Checks);
        return to.Written.ToArray();
    }

    private bool IsValid => new[] { Columns.Count, Filters.Count, Aggregates.Count, Order.Count }.Max() <= ColumnsMax && OutputCount <= Columns.Count && PrefixLength >= 0
        && Columns.All(static column => Enum.IsDefined(column.Origin) && Enum.IsDefined(column.ReadType))
        && Filters.All(filter => filter.Column < Columns.Count && filter.IsValid)
        && Aggregates.All(aggregate => aggregate.AggregateKind == AggregateKind.Rows || (Enum.IsDefined(aggregate.AggregateKind) && aggregate.Column < Columns.Count))
        // Reject unknown flags.
        && Checks <= (TypeChecks.ForWrite | TypeChecks.InferredTypes | TypeChecks.StrictFilters)
        && Order.All(by => by.Column < OutputCount);
}
