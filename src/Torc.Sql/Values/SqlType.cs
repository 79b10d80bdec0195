using System.Collections.Frozen;
using Torc.Sql.Syntax;

namespace Torc.Sql.Values;

/// <summary>
/// The types of one family have the same representation. A value is null, a long, a double, a string or bytes, as in
/// SQLite: a boolean is 1 or 0, a time is microseconds since 1970 in UTC, a numeric is its digits, an interval is
/// <see cref="Values.Interval.Encoded"/>, and an array is JSON text.
/// </summary>
internal enum Family
{
    /// <summary>A string literal, NULL or parameter whose type has not yet been inferred from its context.</summary>
    Unknown,
    Boolean,
    Integer,
    Numeric,
    Real,
    Text,
    Uuid,
    Bytes,
    Json,
    Date,
    Timestamp,
    Interval,
    Array,
}

/// <summary>A PostgreSQL type, with its internal name, its display name and its OIDs.</summary>
/// <param name="Size">The size of the binary form in bytes, or negative if the size is variable.</param>
internal sealed record SqlType(string Name, string DisplayName, int Oid, int ArrayOid, Family Family, short Size)
{
    public const int ScaleMax = 100;

    public static readonly SqlType Unknown = new("unknown", "unknown", 705, 0, Family.Unknown, -2);
    public static readonly SqlType Boolean = new("bool", "boolean", 16, 1000, Family.Boolean, 1);
    public static readonly SqlType Int2 = new("int2", "smallint", 21, 1005, Family.Integer, 2);
    public static readonly SqlType Int4 = new("int4", "integer", 23, 1007, Family.Integer, 4);
    public static readonly SqlType Int8 = new("int8", "bigint", 20, 1016, Family.Integer, 8);
    public static readonly SqlType Numeric = new("numeric", "numeric", 1700, 1231, Family.Numeric, -1);
    public static readonly SqlType InferredNumeric = Numeric with { IsInferredFromText = true };
    public static readonly SqlType Float4 = new("float4", "real", 700, 1021, Family.Real, 4);
    public static readonly SqlType Float8 = new("float8", "double precision", 701, 1022, Family.Real, 8);
    public static readonly SqlType Text = new("text", "text", 25, 1009, Family.Text, -1);
    public static readonly SqlType Character = new("bpchar", "character", 1042, 1014, Family.Text, -1);
    public static readonly SqlType Bytes = new("bytea", "bytea", 17, 1001, Family.Bytes, -1);
    public static readonly SqlType Jsonb = new("jsonb", "jsonb", 3802, 3807, Family.Json, -1);
    public static readonly SqlType Date = new("date", "date", 1082, 1182, Family.Date, 4);
    public static readonly SqlType Timestamp = new("timestamp", "timestamp without time zone", 1114, 1115, Family.Timestamp, 8);
    public static readonly SqlType TimestampTz = new("timestamptz", "timestamp with time zone", 1184, 1185, Family.Timestamp, 8);
    public static readonly SqlType Interval = new("interval", "interval", 1186, 1187, Family.Interval, 16);

    /// <summary>Arrays in <c>pg_index</c>. Their subscripts start at 0, and spaces separate their items.</summary>
    public static readonly IReadOnlyList<SqlType> Vectors =
    [
        new("int2vector", "int2vector", 22, 0, Family.Array, -1) { Element = Int2 },
        new("oidvector", "oidvector", 30, 0, Family.Array, -1)
        {
            Element = new("oid", "oid", 26, 1028, Family.Integer, 4),
        },
    ];

    public static readonly IReadOnlyList<SqlType> Scalars =
    [
        Boolean, Int2, Int4, Int8, Numeric, Float4, Float8, Text, Bytes, Jsonb, Date, Timestamp, TimestampTz, Interval,
        new("varchar", "character varying", 1043, 1015, Family.Text, -1), Character,
        new("name", "name", 19, 1003, Family.Text, 64), new("char", "\"char\"", 18, 1002, Family.Text, 1),
        new("uuid", "uuid", 2950, 2951, Family.Uuid, 16), new("json", "json", 114, 199, Family.Json, -1),
        new("oid", "oid", 26, 1028, Family.Integer, 4), new("regclass", "regclass", 2205, 2210, Family.Integer, 4),
        new("regtype", "regtype", 2206, 2211, Family.Integer, 4),
        new("regnamespace", "regnamespace", 4089, 4090, Family.Integer, 4),
        new("regproc", "regproc", 24, 1008, Family.Integer, 4),
    ];

    public static readonly IReadOnlyList<SqlType> All = [.. Scalars, .. Scalars.Select(static type => type.Array)];

    private const int LengthMax = 10 << 20;

    private static readonly FrozenDictionary<string, SqlType> ByName = Scalars.Select(static type => (type.Name, type))
        .Concat([("boolean", Boolean), ("smallint", Int2), ("int", Int4), ("integer", Int4), ("bigint", Int8),
            ("decimal", Numeric), ("real", Float4), ("float", Float8)])
        .ToFrozenDictionary(static named => named.Item1, static named => named.Item2);

    private static readonly FrozenDictionary<int, SqlType> ByOid = All.ToFrozenDictionary(static type => type.Oid);

    public SqlType? Element { get; private init; }

    /// <summary>The maximum length of a string or the precision of a numeric, or 0 if it is unlimited.</summary>
    public int Length { get; init; }

    /// <summary>The declared decimal places of a numeric, or of the seconds of a timestamp or an interval.</summary>
    public int? Scale { get; init; }

    /// <summary>
    /// A numeric that was read from text without a declared type, and so may be a label such as the version 1.10.
    /// </summary>
    public bool IsInferredFromText { get; init; }

    public SqlType Array => new("_" + Name, DisplayName + "[]", ArrayOid, 0, Family.Array, -1) { Element = this };

    /// <summary>The type without its declared length, precision and scale.</summary>
    public SqlType WithoutModifiers =>
        Element is { } element && !IsCatalogVector ? element.WithoutModifiers.Array
        : this with { Length = 0, Scale = null, IsInferredFromText = false };

    /// <summary><c>char(n)</c>, whose trailing spaces are ignored in comparisons and lost in a cast to text.</summary>
    public bool IsBlankPadded => Oid == Character.Oid;

    public bool IsCatalogVector => Family == Family.Array && Name[0] != '_';

    public bool IsNumber => Family is Family.Integer or Family.Numeric or Family.Real;

    public bool IsTime => Family is Family.Date or Family.Timestamp;

    /// <summary>
    /// Whether this is an OID alias such as <c>regclass</c>, which is read and displayed as an object name.
    /// </summary>
    public bool IsOidAlias => Family == Family.Integer && Name.StartsWith("reg", StringComparison.Ordinal);

    /// <summary>
    /// The length and scale, encoded as a PostgreSQL type modifier (<c>atttypmod</c>), which adds 4 for the header of a
    /// variable-length value.
    /// </summary>
    public int Modifier => Length == 0 ? -1 : 4 + (Family == Family.Numeric ? (Length << 16) | Scale!.Value : Length);

    public static SqlType? Find(int oid) => ByOid.GetValueOrDefault(oid);

    /// <summary>
    /// Looks up a type name that is hard-coded in Torc's source. The suffix [] selects the array type.
    /// </summary>
    public static SqlType Named(string name) => name.EndsWith("[]", StringComparison.Ordinal) ? Named(name[..^2]).Array
        : ByName.GetValueOrDefault(name) ?? Vectors.First(vector => vector.Name == name);

    public static SqlType Of(TypeName name)
    {
        SqlType type = ByName.GetValueOrDefault(name.Name) ?? throw new SqlException(
            SqlState.NoObject, $"type {SqlException.Quote(name.Name)} does not exist", name.At)
        {
            Hint = "Supported types are "
                + string.Join(", ", Scalars.Where(static scalar => !scalar.IsOidAlias).Select(static scalar => scalar.Name))
                + ", and arrays of them.",
        };
        type = (type.Family, name.Modifiers) switch
        {
            (_, []) or (Family.Real, [_]) => type,
            (Family.Timestamp or Family.Interval, [var digits]) =>
                type with { Scale = Math.Min(digits, Times.FractionDigits) },
            (Family.Text, [> 0 and <= LengthMax and var length]) => type with { Length = length },
            (Family.Numeric, [> 0 and <= 1_000 and var digits]) => type with { Length = digits, Scale = 0 },
            (Family.Numeric, [> 0 and <= 1_000 and var digits, <= ScaleMax and var scale]) => type with { Length = digits, Scale = scale },
            _ => throw new SqlException(SqlState.BadParameter, $"invalid modifiers of type {type.DisplayName}", name.At),
        };
        return name.IsArray ? type.Array : type;
    }

    public SqlType WithModifier(int modifier) => modifier < 4 ? this
        : Family == Family.Numeric ? this with { Length = (modifier - 4) >> 16, Scale = (modifier - 4) & 0xffff }
        : Family == Family.Text ? this with { Length = modifier - 4 } : this;

    public override string ToString() => Length == 0 ? DisplayName : Family == Family.Numeric ? $"{DisplayName}({Length},{Scale})" : $"{DisplayName}({Length})";
}
