using Torc.Search.Rows;
using Torc.Sql.Sqlite;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>What functions and the catalogue know of their session.</summary>
internal interface ISessionFacts
{
    ISqlHost Host { get; }

    /// <summary>When the transaction began, or else the statement.</summary>
    long NowMicros { get; }

    /// <summary>Of the statement that runs.</summary>
    Budget Budget { get; }

    IReadOnlyList<Table> Tables { get; }

    IEnumerable<(string Name, string Value)> Settings { get; }

    /// <summary>Null when there is none of that name.</summary>
    string? FindSetting(string name);

    void Set(string name, string? value, bool isLocal);
}

/// <summary>The values that a function is called with.</summary>
internal readonly record struct Arguments(object?[] Values, SqlType[] Types, ISessionFacts Session)
{
    public int Count => Values.Length;

    public object this[int place] => Values[place]!;

    public string Text(int place) => (string)this[place];

    public long Integer(int place) => (long)Numbers.Fit(this[place], SqlType.Int8);

    public double Real(int place) => Numbers.Real(this[place]);

    public long Micros(int place) => (long)this[place];

    public BigDecimal Decimal(int place) => Decimals.Of(this[place]);

    public Interval Interval(int place) => Sql.Values.Interval.Of(this[place]);

    public object?[] Items(int place) => Arrays.Read(Text(place));

    /// <summary>As PostgreSQL shows it; null for a null.</summary>
    public string? Shown(int place) => Values[place] is { } value ? TextForm.Format(value, Types[place]) : null;
}

/// <summary>
/// A function or an operator that SQLite has not, or has with another meaning. Its signature reads <c>name(type, type?, type...) result</c>. Beside names of types there are
/// <c>any</c>, <c>number</c>, <c>time</c> and <c>array</c>, which take an argument as it is, and the result <c>same</c>, which is the type of the first of these.
/// An <c>element</c> and the items of all <c>array</c> arguments are converted to one type.
/// </summary>
internal sealed class Scalar
{
    private const double SearchStepsMax = 1e10;

    private readonly string[] _parameters;
    private readonly Func<Arguments, object?> _body;

    /// <param name="body">Besides values, it may return a bool, an int, a BigDecimal or an Interval.</param>
    public Scalar(string signature, Func<Arguments, object?> body)
    {
        string[] parts = signature.Split('(', ')');
        (Signature, Names, _parameters, Result, _body) = (signature, parts[0].Split(' '), parts[1].Split(", ", StringSplitOptions.RemoveEmptyEntries), parts[2].Trim(), body);
    }

    public string Signature { get; }

    public string[] Names { get; }

    public string Result { get; }

    /// <summary>Otherwise a null among the arguments is the result.</summary>
    public bool TakesNulls { get; init; }

    public bool IsVolatile { get; init; }

    /// <summary>It looks for its second argument in its first. Nothing interrupts that, and at worst it takes the product of their lengths.</summary>
    public bool Searches { get; init; }

    /// <summary>It returns an array, of which each item is a row.</summary>
    public bool ReturnsRows { get; init; }

    /// <summary>Each of its rows is an array of two columns, <c>key</c> and <c>value</c>.</summary>
    public bool ReturnsPairs { get; init; }

    public static SqlException Refusal(string message) => new(SqlState.BadParameter, message);

    /// <summary>Before a text of that length is made.</summary>
    public static void RequireRoom(double length)
    {
        if (length > Database.ValueBytesMax)
            throw new SqlException(SqlState.LimitExceeded, $"a value would have more than {Database.ValueBytesMax} bytes");
    }

    /// <summary>The types that the arguments have to become; null when it does not take them.</summary>
    public SqlType[]? Match(IReadOnlyList<SqlType> arguments)
    {
        bool isVariadic = _parameters is [.., [.., '.']];
        if ((arguments.Count > _parameters.Length && !isVariadic) || arguments.Count < _parameters.Count(static parameter => parameter[^1] is not ('?' or '.')))
            return null;
        SqlType?[] types = [.. arguments.Select((type, place) => Match(ParameterAt(place), type))];
        return Array.Exists(types, static type => type is null) ? null : WithOneItemType([.. types.OfType<SqlType>()]);
    }

    public SqlType ResultFor(SqlType[] types) => Result.StartsWith("same", StringComparison.Ordinal) || Result == "item"
        ? types.Where((_, place) => ParameterAt(place) is "any" or "number" or "time" or "array").First() switch
        {
            var same when Result == "item" => same.Element!,
            var same when Result == "same[]" => same.Bare.Array,
            var same => same.Bare,
        }
        : SqlType.Named(Result);

    public object? Run(in Arguments arguments) => !TakesNulls && Array.IndexOf(arguments.Values, null) >= 0 ? null : Compute(arguments) switch
    {
        bool truth => truth ? 1L : 0L,
        int number => (long)number,
        BigDecimal exact => Decimals.Text(exact),
        Interval interval => interval.Value,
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
        int[] places =
            [.. Enumerable.Range(0, types.Length).Where(place => ParameterAt(place) is "array" or "element")];
        if (places.Length < 2)
            return types;
        if (Casts.Common(places.Select(place => types[place].Element ?? types[place])) is not { } item)
            return null;
        foreach (int place in places)
            types[place] = types[place].Element is null ? item : item.Array;
        return types;
    }

    private object? Compute(in Arguments arguments) => Searches && arguments.Values is [string text, string sought, ..] && (double)text.Length * sought.Length > SearchStepsMax
        ? throw new SqlException(SqlState.LimitExceeded,
            $"{Names[0]} would take too long: the product of the lengths of its two strings exceeds {SearchStepsMax:0}")
        : _body(arguments);

    private string ParameterAt(int place) => _parameters[Math.Min(place, _parameters.Length - 1)].TrimEnd('?', '.');
}
