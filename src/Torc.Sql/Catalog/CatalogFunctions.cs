using System.Globalization;
using Torc.Sql.Functions;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Catalog;

/// <summary>
/// PostgreSQL's session information functions, and the functions that clients call on system catalog rows.
/// </summary>
/// <remarks>
/// Each signature has the form <c>names(parameters) result</c>, where the names are aliases, <c>?</c> marks an optional
/// parameter and <c>...</c> a variadic one. An alias type, such as <c>regclass</c>, is an OID that is displayed as a
/// name.
/// </remarks>
internal static class CatalogFunctions
{
    private const int Utf8EncodingId = 6;

    /// <summary>Types that no value has here, but that clients name in order to filter the catalog.</summary>
    private static readonly (long Oid, string Name)[] PseudoTypes =
        [(2249, "record"), (2278, "void"), (2279, "trigger"), (3838, "event_trigger")];

    public static IEnumerable<Scalar> All =>
    [
        new("version() text", static _ => "PostgreSQL 15.0 (Torc)"),
        new("current_database current_catalog() name", static _ => Relation.DatabaseName),
        new("current_schema() name", static _ => "public"),
        new("current_schemas(bool) name[]", static a => Arrays.Write(a.Integer(0) != 0 ? ["pg_catalog", "public"] : ["public"])),
        new("current_user session_user current_role() name", static a => a.Session.Host.User),
        new("current_setting(text, bool?) text", static a => a.Session.FindSetting(a.Text(0))
            ?? (a.Count > 1 && a.Integer(1) != 0 ? null : throw new SqlException(
                SqlState.NoObject, $"unrecognized configuration parameter {SqlException.Quote(a.Text(0))}"))),
        new("set_config(text, text, bool) text", SetConfig) { TakesNulls = true, IsVolatile = true },
        new("pg_backend_pid() int4", static a => a.Session.Host.Id & int.MaxValue),
        new("pg_is_in_recovery() bool", static _ => false),
        new("pg_my_temp_schema() oid", static _ => 0),
        new("pg_is_other_temp_schema pg_relation_is_publishable(oid) bool", static _ => false),
        new("pg_encoding_to_char(int4) name", static a => a.Integer(0) == Utf8EncodingId ? "UTF8" : ""),
        new("pg_client_encoding getdatabaseencoding() name", static _ => "UTF8"),
        new("format_type(oid, int4) text", static a => a.Values[0] is long oid
            ? FindType(oid)?.WithModifier((int)(a.Values[1] as long? ?? -1)).ToString() ?? "???"
            : null) { TakesNulls = true },
        new("pg_get_expr(text, oid, bool?) text", static a => a[0]),
        new("pg_get_userbyid(oid) name", static a => a.Integer(0) == Relation.UserOid ? a.Session.Host.User : $"unknown (OID={a.Formatted(0)})"),
        new("pg_table_is_visible(oid) bool", static a => Relation.Find(a.Integer(0), a.Session) is { } relation
            ? relation.Namespace != Relation.InformationSchemaOid
            : null),
        new("pg_type_is_visible pg_function_is_visible pg_collation_is_visible(oid) bool", static _ => true),
        new("pg_get_indexdef(oid, int4?, bool?) text", IndexDefinition),
        new("pg_get_constraintdef(oid, bool?) text", static a =>
            Relation.Find(a.Integer(0) - Relation.KeyConstraintOffset + Relation.KeyIndexOffset, a.Session)
                is { IsKeyIndex: true } key ? $"PRIMARY KEY ({key.ColumnList})" : null),
        new("obj_description shobj_description(oid, text?) text", static a =>
            Relation.Find(a.Integer(0), a.Session) is { IsIndex: false, UserTable.Index: { } index }
            ? $"keys that begin with {string.Join(" or ", index.Prefixes.Select(static prefix =>
                TextFunctions.QuoteText(System.Text.Encoding.UTF8.GetString(prefix))).DefaultIfEmpty("''"))}" : null),

        // Subscripts start at 0 in the vectors of pg_index.
        new("generate_subscripts(array, int4) int4[]", static a => Arrays.Write(Subscripts(a))) { ReturnsRows = true },
        new("array_lower(array, int4) int4", static a => Subscripts(a).FirstOrDefault()),
        new("array_upper(array, int4) int4", static a => Subscripts(a).LastOrDefault()),

        // JDBC reads the columns of an index as records (x, n) of an item and its position. Here a record is text.
        new("_pg_expandarray(int8[]) text[]", static a => Records(a.ArrayItems(0))) { ReturnsRows = true },
        new(".x(text) int4", static a => FieldOf(a.Text(0), 0)),
        new(".n(text) int4", static a => FieldOf(a.Text(0), 1)),
        new("col_description(oid, int4) text", static _ => null),

        // Stubs for objects that Torc does not have, and for statistics that it does not collect.
        new("pg_get_viewdef pg_get_ruledef pg_get_triggerdef pg_get_partkeydef pg_get_statisticsobjdef_columns "
            + "pg_tablespace_location(any, any?) text", static _ => null),
        new("pg_get_function_result pg_get_function_arguments pg_get_function_identity_arguments pg_get_serial_sequence(any, any?) text", static _ => null),
        new("pg_table_size pg_relation_size pg_total_relation_size pg_indexes_size pg_database_size(any) int8", static _ => null),
        new("pg_stat_get_numscans(oid) int8", static _ => null),
        new("pg_advisory_unlock_all() text", static _ => ""),
        new("pg_size_pretty(number) text", static a => PrettySize(a.Integer(0))),

        // These always return true: the catalog lists only what the user may read, and ACLs are checked when each
        // command runs.
        new("has_table_privilege has_column_privilege has_any_column_privilege has_schema_privilege "
            + "has_database_privilege pg_has_role(any, any, any...) bool", static _ => true),
        new("parse_ident(text) text[]", static a => Arrays.Write(Read(a.Text(0), PartsOfName)
            ?? throw Scalar.InvalidArgument($"string is not a valid identifier: {SqlException.Quote(a.Text(0))}"))),
        new("to_regclass(text) regclass", static a => Find("regclass", a.Text(0), a.Session)),
        new("to_regtype(text) regtype", static a => Find("regtype", a.Text(0), a.Session)),
        new("to_regnamespace(text) regnamespace", static a => Find("regnamespace", a.Text(0), a.Session)),
    ];

    /// <summary>
    /// Returns the name of the object with this OID as it is written in SQL, or the OID itself if there is no such
    /// object.
    /// </summary>
    public static string NameOf(SqlType aliasType, long oid, ISessionFacts session) => aliasType.Name switch
    {
        "regtype" => FindType(oid)?.DisplayName ?? Array.Find(PseudoTypes, type => type.Oid == oid).Name,
        "regnamespace" or "regproc" => Array.Find(ObjectsOf(aliasType.Name), entry => entry.Oid == oid).Name,
        _ => Relation.Find(oid, session) is { } relation
            ? (relation.Namespace == Relation.InformationSchemaOid ? relation.Schema + "." : "")
            + TextFunctions.QuoteName(relation.Name)
            : null,
    } ?? (oid == 0 ? "-" : oid.ToString(CultureInfo.InvariantCulture));

    public static long OidOf(SqlType aliasType, string name, ISessionFacts session) =>
        long.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out long oid) ? oid
        : Find(aliasType.Name, name, session) ?? throw aliasType.Name switch
        {
            "regclass" => new SqlException(SqlState.NoTable, $"relation {SqlException.Quote(name)} does not exist"),
            _ => new SqlException(SqlState.NoObject,
                $"{(aliasType.Name == "regtype" ? "type" : aliasType.Name == "regproc" ? "function" : "schema")} "
                + $"{SqlException.Quote(name)} does not exist"),
        };

    private static long? Find(string aliasType, string text, ISessionFacts session) => aliasType == "regtype"
        ? Read(text, static tokens => SqlType.Of(TypeNames.Read(tokens)))?.Oid
            ?? PseudoTypes.Where(type => type.Name == text).Select(static type => (long?)type.Oid).FirstOrDefault()
        : (aliasType, Read(text, PartsOfName)) switch
        {
            ("regclass", [var name]) => Relation.All(session).FirstOrDefault(
                relation => relation.Name == name && relation.Namespace != Relation.InformationSchemaOid)?.Oid,
            ("regclass", [var schema, var name]) => Relation.All(session).FirstOrDefault(relation => relation.Name == name && relation.Schema == schema)?.Oid,
            (_, [.. [] or ["pg_catalog"], var name]) when Array.Find(ObjectsOf(aliasType), entry => entry.Name == name) is { Name: not null } found => found.Oid,
            _ => null,
        };

    private static (long Oid, string Name)[] ObjectsOf(string aliasType) => aliasType == "regproc" ? CatalogTables.Procedures : Relation.Namespaces;

    /// <summary>
    /// Parses the entire text, or returns null. A syntax error is not propagated, because its position would not refer
    /// to the statement.
    /// </summary>
    private static T? Read<T>(string text, Func<Tokens, T> read)
        where T : class
    {
        try
        {
            var tokens = new Tokens(text);
            T parsed = read(tokens);
            return tokens.Next.Kind == TokenKind.EndOfInput ? parsed : null;
        }
        catch (SqlException)
        {
            return null;
        }
    }

    private static string[] PartsOfName(Tokens tokens)
    {
        List<string> parts = [tokens.ExpectNameOrKeyword("a name")];
        while (tokens.Take("."))
            parts.Add(tokens.ExpectNameOrKeyword("a name"));
        return [.. parts];
    }

    private static SqlType? FindType(long oid) => oid is > 0 and <= int.MaxValue
        ? SqlType.Find((int)oid) ?? SqlType.Vectors.FirstOrDefault(vector => vector.Oid == oid)
        : null;

    private static IEnumerable<object> Subscripts(Arguments a) => Enumerable
        .Range(a.Types[0].IsCatalogVector ? 0 : 1, a.Integer(1) == 1 ? a.ArrayItems(0).Length : 0)
        .Select(static subscript => (object)(long)subscript);

    private static string Records(object?[] items) =>
        Arrays.Write(items.Select(static (item, position) => $"({item},{position + 1})"));

    private static object? FieldOf(string record, int position) => record.Trim('(', ')').Split(',') is { Length: 2 } fields
        ? fields[position].Length == 0 ? null : TextForm.Parse(fields[position], SqlType.Int4)
        : throw Scalar.InvalidArgument($"{SqlException.Quote(record)} is not a record of _pg_expandarray");

    private static string? SetConfig(Arguments a)
    {
        string name = a.Values[0] as string ?? throw Scalar.InvalidArgument("SET requires parameter name");
        a.Session.Set(name, a.Values[1] as string, isLocal: a.Values[2] is 1L);
        return a.Session.FindSetting(name);
    }

    private static string? IndexDefinition(Arguments a) =>
        Relation.Find(a.Integer(0), a.Session) is not { IsIndex: true } index
            ? null
            : (a.Count > 1 ? a.Integer(1) : 0) switch
            {
                0 => index.Definition,
                > 0 and var position when position <= index.Columns.Count =>
                    TextFunctions.QuoteName(index.Columns[(int)position - 1].Name),
                _ => "",
            };

    private static string PrettySize(double size)
    {
        string[] units = ["bytes", "kB", "MB", "GB", "TB", "PB"];
        int unit = 0;
        for (; unit < units.Length - 1 && Math.Abs(size) >= 10 * 1_024; unit++)
            size /= 1_024;
        return string.Create(CultureInfo.InvariantCulture, $"{Math.Round(size, MidpointRounding.AwayFromZero)} {units[unit]}");
    }
}
