using Torc.Search.SqlScans;
using Torc.Sql.Sqlite;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>The session state that is available to functions and catalog tables.</summary>
internal interface ISessionFacts
{
    ISqlHost Host { get; }

    /// <summary>The start time of the transaction, or of the statement if no transaction is open.</summary>
    long NowMicros { get; }

    /// <summary>The time, row and memory limits of the running statement.</summary>
    Budget Budget { get; }

    IReadOnlyList<Table> Tables { get; }

    IEnumerable<(string Name, string Value)> Settings { get; }

    /// <summary>Returns the value of a setting, or null if the setting does not exist.</summary>
    string? FindSetting(string name);

    void Set(string name, string? value, bool isLocal);
}

/// <summary>The values that a function is called with.</summary>
internal readonly record struct Arguments(object?[] Values, SqlType[] Types, ISessionFacts Session)
{
    public int Count => Values.Length;

    public object this[int index] => Values[index]!;

    public string Text(int index) => (string)this[index];

    public long Integer(int index) => (long)Numbers.CoerceTo(this[index], SqlType.Int8);

    public double Real(int index) => Numbers.ToDouble(this[index]);

    public long Micros(int index) => (long)this[index];

    public BigDecimal Decimal(int index) => Decimals.Of(this[index]);

    public Interval Interval(int index) => Sql.Values.Interval.Of(this[index]);

    public object?[] ArrayItems(int index) => Arrays.Read(Text(index));

    /// <summary>Returns an argument in PostgreSQL's text format, or null if the argument is null.</summary>
    public string? Formatted(int index) => Values[index] is { } value ? TextForm.Format(value, Types[index]) : null;
}

/// <summary>
/// A function or operator that SQLite lacks or defines differently from PostgreSQL. Its signature has the form
/// <c>name(type, type?, type...) result</c>, where <c>?</c> marks an optional parameter and <c>...</c> a variadic one.
/// The pseudo-types <c>any</c>, <c>number</c>, <c>time</c> and <c>array</c> accept an argument without converting it,
/// and the result type <c>same</c> is the type of the first such argument. An <c>element</c> argument and the items of
/// all <c>array</c> arguments are converted to a common type.
/// The result type <c>item</c> is the element type of the array argument.
/// </summary>
internal sealed class Scalar
{
    private const double SearchStepsMax = 1e10;

    private readonly string[] _parameters;
    private readonly Func<Arguments, object?> _body;

    /// <param name="body">
    /// The implementation. It returns an SQL value, or a bool, int, BigDecimal or Interval that is converted to one.
    /// </param>
    public Scalar(string signature, Func<Arguments, object?> body)
    {
        string[] parts = signature.Split('(', ')');
        (Signature, Names, _parameters, Result, _body) = (signature, parts[0].Split(' '),
            parts[1].Split(", ", StringSplitOptions.RemoveEmptyEntries), parts[2].Trim(), body);
    }

    public string Signature { get; }

    public string[] Names { get; }

    public string Result { get; }

    /// <summary>Whether the body handles null arguments. If false, any null argument makes the result null.</summary>
    public bool TakesNulls { get; init; }

    public bool IsVolatile { get; init; }

    /// <summary>
    /// Whether the function searches its first argument for its second. The input size is then limited, because the
    /// search cannot be interrupted and its worst-case time is the product of the two lengths.
    /// </summary>
    public bool IsSubstringSearch { get; init; }

    /// <summary>Whether this is a set-returning function. Its body returns an array with one item per row.</summary>
    public bool ReturnsRows { get; init; }

    /// <summary>Whether each returned row is an array of two columns, <c>key</c> and <c>value</c>.</summary>
    public bool ReturnsKeyValueRows { get; init; }

    public static SqlException InvalidArgument(string message) => new(SqlState.BadParameter, message);

    /// <summary>Throws if a value of this length would be too large. Call it before building the value.</summary>
    public static void CheckLength(double length)
    {
        if (length > Database.ValueBytesMax)
            throw new SqlException(SqlState.LimitExceeded, $"a value would have more than {Database.ValueBytesMax} bytes");
    }

    /// <summary>Returns the types to convert the arguments to, or null if they do not match the signature.</summary>
    public SqlType[]? Match(IReadOnlyList<SqlType> arguments)
    {
        bool isVariadic = _parameters is [.., [.., '.']];
        if ((arguments.Count > _parameters.Length && !isVariadic) || arguments.Count < _parameters.Count(static parameter => parameter[^1] is not ('?' or '.')))
            return null;
        SqlType?[] types = [.. arguments.Select((type, index) => Match(ParameterAt(index), type))];
        return Array.Exists(types, static type => type is null) ? null : WithOneItemType([.. types.OfType<SqlType>()]);
    }

    public SqlType ResultFor(SqlType[] types) => Result.StartsWith("same", StringComparison.Ordinal) || Result == "item"
        ? types.Where((_, index) => ParameterAt(index) is "any" or "number" or "time" or "array").First() switch
        {
            var same when Result == "item" => same.Element!,
            var same when Result == "same[]" => same.WithoutModifiers.Array,
            var same => same.WithoutModifiers,
        }
        : SqlType.Named(Result);

    public object? Run(in Arguments arguments) => !TakesNulls && Array.IndexOf(arguments.Values, null) >= 0 ? null : Compute(arguments) switch
    {
        bool truth => truth ? 1L : 0L,
        int number => (long)number,
        BigDecimal exact => Decimals.Text(exact),
        Interval interval => interval.Encoded,
        var value => value,
    };

    private static SqlType? Match(string parameter, SqlType type) => (parameter, type.Family) switch
    {
        ("any", Family.Unknown) => SqlType.Text,
        ("number", Family.Unknown) => SqlType.Float8,
        ("time", Family.Unknown or Family.Date) => SqlType.TimestampTz,
        ("element", not Family.Array) or ("any", _) or ("array", Family.Array) or ("time", Family.Timestamp) => type,
        ("number", _) => type.IsNumber ? type : null,
        ("time" or "array" or "element", _) => null,
        _ => SqlType.Named(parameter) is var wanted && Casts.IsImplicit(type, wanted) ? wanted : null,
    };

    private SqlType[]? WithOneItemType(SqlType[] types)
    {
        int[] indexes =
            [.. Enumerable.Range(0, types.Length).Where(index => ParameterAt(index) is "array" or "element")];
        if (indexes.Length < 2)
            return types;
        if (Casts.CommonType(indexes.Select(index => types[index].Element ?? types[index])) is not { } item)
            return null;
        foreach (int index in indexes)
            types[index] = types[index].Element is null ? item : item.Array;
        return types;
    }

    private object? Compute(in Arguments arguments) =>
        IsSubstringSearch && arguments.Values is [string text, string sought, ..]
        && (double)text.Length * sought.Length > SearchStepsMax
        ? throw new SqlException(SqlState.LimitExceeded,
            $"{Names[0]} would take too long: the product of the lengths of its two strings exceeds {SearchStepsMax:0}")
        : _body(arguments);

    private string ParameterAt(int index) => _parameters[Math.Min(index, _parameters.Length - 1)].TrimEnd('?', '.');
}
