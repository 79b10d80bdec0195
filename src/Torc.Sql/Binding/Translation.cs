// The state of translating one statement into SQLite's SQL. The result never contains user-supplied text or
// identifiers: strings are written as hexadecimal bytes, and all names are generated here.
//
// A statement is bound again each time it runs, with its parameter values as constants.

using System.Globalization;
using System.Text;
using Torc.Sql.Catalog;
using Torc.Sql.Functions;
using Torc.Sql.Sqlite;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>The session services that binding needs.</summary>
internal interface IBindingSession : ISessionFacts
{
    Database Database { get; }

    /// <exception cref="SqlException">The table does not exist.</exception>
    Table FindSource(Syntax.TableName name);

    TableReader NewReader(Table table);
}

/// <param name="parameters">The parameter types that are known so far. Binding adds those that it infers.</param>
/// <param name="values">
/// The parameter values, or null if the statement is only being described and reads no data.
/// </param>
/// <remarks>
/// A guessed numeric is undeclared text that looks like a number. <c>At</c> is an offset in the statement text for
/// error messages, or -1 if there is none.
/// </remarks>
internal sealed class Translation(IBindingSession session, List<SqlType?> parameters, object?[]? values) : IDisposable
{
    /// <summary>Keeps SQLite from merging a query into the one around it, which would repeat its calls.</summary>
    public const string NoFlattening = " LIMIT -1 OFFSET 0";

    /// <summary>
    /// The complexity limit. BETWEEN and aliases in GROUP BY bind an operand more than once, and SQLite copies a WITH
    /// query for each use, so nesting them grows the SQL exponentially.
    /// </summary>
    private const long CostMax = 100_000_000;

    private const int CostPerNode = 100;

    private readonly List<VirtualTable> _virtualTables = [];

    /// <summary>
    /// Maps the SQL of each <c>char(n)</c> key to that of its raw stored value, which a join needs to look rows up by
    /// key.
    /// </summary>
    private readonly Dictionary<string, string> _unpaddedKeys = [];

    private int _names;
    private int _sources;

    public IBindingSession Session => session;

    public bool IsDescribeOnly => values is null;

    /// <summary>The tables that the statement reads, in order of appearance.</summary>
    public List<(string Alias, TableReader Reader, JoinedRows Rows)> Readers { get; } = [];

    /// <summary>The number of calls of volatile functions, such as random(), bound so far.</summary>
    public int VolatileCalls { get; private set; }

    public bool ReadsCatalog => _sources > Readers.Count;

    /// <summary>Whether a write to the table's keys can change the rows of this statement.</summary>
    public bool Reads(Table table) =>
        // A reader with fixed rows gets them from the statement, and does not read stored keys.
        Readers.Exists(use => use.Reader.SuppliedRows is null && use.Reader.Table.Overlaps(table));

    public string NewAlias() => $"r{_names++}";

    /// <summary>The cost of the translation so far: roughly the number of characters of SQL generated.</summary>
    public long Cost { get; private set; }

    public void AddCost(long cost, int at)
    {
        session.Budget.CheckTimeout();
        if ((Cost += CostPerNode + cost) > CostMax)
            throw new SqlException(SqlState.TooComplex, "the statement is too complex", at)
            {
                Hint = "Split the statement, or use COPY to load many rows.",
            };
    }

    /// <summary>
    /// Binds a subquery so that its volatile calls are evaluated once per row. SQLite would otherwise inline its
    /// expressions wherever their columns are used. An OFFSET prevents that.
    /// </summary>
    public BoundQuery BindUnflattened(Func<BoundQuery> bind)
    {
        (int before, BoundQuery query) = (VolatileCalls, bind());
        return VolatileCalls == before ? query : query with { Sql = $"SELECT * FROM ({query.Sql}){NoFlattening}" };
    }

    public JoinedRows AddRowSource(IRowSource source)
    {
        _sources++;
        return new JoinedRows(source, session.Budget, () => _sources == 1);
    }

    /// <summary>
    /// Exposes the rows as a SQLite virtual table, and returns its name. Their set of columns must be final.
    /// </summary>
    public string AttachTable(JoinedRows rows)
    {
        if (IsDescribeOnly)
            return "";
        IEnumerable<TableColumn> columns = Readers.Find(table => table.Rows == rows).Reader?.OutputColumns ?? [];
        int[] decimals = [.. columns.Index().Where(static column =>
            column.Item.Type.Family == Family.Numeric).Select(static column => column.Index)];
        _virtualTables.Add(session.Database.RentTable(rows, decimals));
        return _virtualTables[^1].Name;
    }

    public TypedSql Parameter(int number, int at)
    {
        if (!IsDescribeOnly)
            return number <= values!.Length
                ? Constant(values[number - 1], parameters[number - 1]!, at)
                : throw new SqlException(SqlState.NoParameter, $"there is no parameter ${number}", at);
        parameters.AddRange(Enumerable.Repeat<SqlType?>(null, Math.Max(number - parameters.Count, 0)));
        return new TypedSql($"?{number}", parameters[number - 1] ?? SqlType.Unknown, at) { UntypedParameter = parameters[number - 1] is null ? number : 0 };
    }

    /// <summary>
    /// Builds a literal. A double is passed as its bit pattern, because SQLite does not parse every decimal exactly.
    /// </summary>
    public TypedSql Constant(object? value, SqlType type, int at = -1) => new(
        value switch
        {
            null => "NULL",
            long integer => integer < 0 ? $"({integer})" : integer.ToString(CultureInfo.InvariantCulture),
            double real => CallCustom("bits", static bits => BitConverter.Int64BitsToDouble((long)bits[0]!), $"{BitConverter.DoubleToInt64Bits(real)}"),
            string text => $"(+CAST(x'{System.Convert.ToHexString(Encoding.UTF8.GetBytes(text))}' AS TEXT))",
            _ => $"x'{System.Convert.ToHexString((byte[])value)}'",
        },
        type,
        at)
    { IsConstant = true, Value = value };

    /// <summary>Evaluates an expression that references no column.</summary>
    public object? Evaluate(TypedSql constant) => constant.IsConstant || IsDescribeOnly ? constant.Value : session.Database.QueryRows($"SELECT {constant.Sql}").First()[0];

    /// <param name="key">
    /// The cache key of the function, which must identify everything on which its body depends.
    /// </param>
    public string CallCustom(string key, Func<object?[], object?> body, params IEnumerable<string> arguments) =>
        session.Database.Call(key, body, isVolatile: false, arguments);

    public string CallCustom(Scalar function, TypedSql[] arguments)
    {
        SqlType[] types = [.. arguments.Select(static argument => argument.Type)];
        ISessionFacts facts = session;
        VolatileCalls += function.IsVolatile ? 1 : 0;
        return session.Database.Call($"{function.Signature} {CacheKeyOf(types)}",
            args => function.Run(new Arguments(args, types, facts)), function.IsVolatile,
            arguments.Select(static argument => argument.Sql));
    }

    /// <summary>Calls a function whose result is null if its argument is.</summary>
    public TypedSql CallStrict(string key, SqlType result, Func<object, object> body, TypedSql argument) =>
        new(CallCustom(key, args => args[0] is { } value ? body(value) : null, argument.Sql), result);

    public TypedSql CallStrict(string key, SqlType result, Func<object, object, object> body, TypedSql left, TypedSql right) =>
        new(CallCustom(key, args => args is [{ } one, { } other] ? body(one, other) : null, left.Sql, right.Sql), result);

    /// <summary>Returns the SQL of a table column's value, given the SQL of its raw stored value (its cell).</summary>
    public string ColumnValueSql(TableColumn column, string cell)
    {
        SqlType type = column.Type;
        if (StoredForm.NeedsConversion(type))
        {
            string value = CallStrict($"stored {CacheKeyOf(type)}", type, stored =>
                StoredForm.Read((string)stored, type), new TypedSql(cell, type)).Sql;
            if (column.IsKey)
                _unpaddedKeys[value] = cell;
            return value;
        }

        // The + keeps SQLite from joining through the table's own lookup, which compares bytes.
        return type.Family is Family.Json or Family.Array ? $"(+{cell})" : cell;
    }

    public static string CacheKeyOf(params IEnumerable<SqlType> types) => string.Join(' ', types.Select(static type =>
        $"{type.Oid}/{type.Length}/{type.Scale}/{type.Element?.Length}/{type.Element?.Scale}"));

    /// <summary>Converts a <c>char(n)</c> to text, and leaves other values unchanged.</summary>
    public TypedSql Unpadded(TypedSql value) => !value.Type.IsBlankPadded ? value
        : _unpaddedKeys.TryGetValue(value.Sql, out string? cell) ? new TypedSql(cell, SqlType.Text, value.At)
        : Convert(value, SqlType.Text);

    /// <summary>Converts a value to a type. The caller must have checked that the conversion is allowed.</summary>
    public TypedSql Convert(TypedSql value, SqlType to)
    {
        SqlType from = value.Type;
        if (value.UntypedParameter > 0)
            parameters[value.UntypedParameter - 1] ??= InferredType(to);
        if (from == to)
            return value;
        ISessionFacts facts = session;
        Func<object?, object?>? convert = to.IsOidAlias && from.Family is Family.Text or Family.Unknown
            ? name => name is null ? null : CatalogFunctions.OidOf(to, (string)name, facts)
            : from.IsOidAlias && to.Family == Family.Text ? oid => oid is null ? null : CatalogFunctions.NameOf(from, (long)oid, facts)
            : Casts.IsNoOp(from, to) ? null
            : any => Casts.Convert(any, from, to);
        if (convert is null)
            return value with { Type = to, UntypedParameter = 0 };
        if (!value.IsConstant && from.Family == Family.Integer && to == SqlType.Numeric)
            return new TypedSql($"(+CAST({value.Sql} AS TEXT))", to, value.At);
        if (to.IsTime && value.Value is string word && Times.ParseRelative(word, facts.NowMicros) is long time)
            return Constant(Casts.Convert(time, SqlType.TimestampTz, to), to, value.At);
        if (!value.IsConstant)
            return new TypedSql(CallCustom($"cast {CacheKeyOf(from, to)}", args => convert(args[0]), value.Sql), to, value.At);
        try
        {
            return Constant(convert(value.Value), to, value.At);
        }
        catch (SqlException error) when (error.At < 0)
        {
            error.At = value.At;
            throw;
        }
    }

    /// <param name="context">The clause or function to name in the error message.</param>
    public TypedSql Coerce(TypedSql value, SqlType to, string context) => Casts.IsImplicit(value.Type, to) || (value.Type.IsNumber && to.IsNumber)
        ? Convert(value, to)
        : throw new SqlException(SqlState.TypeMismatch, $"argument of {context} must be type {to.DisplayName}, not type {value.Type.DisplayName}", value.At);

    /// <summary>Resolves a value of unknown type to text.</summary>
    public TypedSql ResolveUnknown(TypedSql value) => value.Type.Family == Family.Unknown ? Convert(value, SqlType.Text) : value;

    public TypedSql[] Unify(IReadOnlyList<TypedSql> all, string context)
    {
        SqlType common = Casts.CommonType(all.Select(static value => value.Type)) ?? throw Mismatch(all, context);
        if (all.Any(static value => value is { Type.Family: Family.Unknown } and not { IsConstant: true, Value: null }))
            common = common.IsInferredFromText ? common : common.WithoutModifiers;
        return [.. all.Select(value => Convert(value, common))];
    }

    public void Dispose() => _virtualTables.ForEach(static table => table.Rows = null);

    private static SqlType InferredType(SqlType wanted) => wanted.IsOidAlias ? SqlType.Text
        : wanted.Family == Family.Numeric ? SqlType.InferredNumeric
        : wanted.Element?.Family == Family.Numeric ? SqlType.InferredNumeric.Array
        : wanted.WithoutModifiers;

    private static SqlException Mismatch(IReadOnlyList<TypedSql> all, string context) =>
        new(SqlState.TypeMismatch,
            $"{context} types {string.Join(" and ", all.Where(static value => value.Type.Family != Family.Unknown)
                .Select(static value => value.Type.DisplayName).Distinct())} cannot be matched", all[^1].At);
}
