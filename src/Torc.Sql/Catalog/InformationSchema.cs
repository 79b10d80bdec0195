using Torc.Sql.Functions;
using Torc.Sql.Tables;
using Torc.Sql.Values;
using static Torc.Sql.Catalog.CatalogTables;

namespace Torc.Sql.Catalog;

/// <summary>
/// The SQL standard's <c>information_schema</c>, which lists the user's tables but not its own. Columns are declared in
/// groups of one type: <c>column=value</c> is a constant, <c>column?</c> is always null, and each row supplies the
/// other values (see <see cref="CatalogTable"/>).
/// </summary>
internal static class InformationSchema
{
    private const string TableNameColumns = "table_catalog=torc table_schema=public table_name",
        ConstraintNameColumns = "constraint_catalog=torc constraint_schema=public constraint_name";

    public static readonly CatalogTable[] Tables =
    [
        new("schemata", "name: catalog_name=torc schema_name schema_owner",
            static session => Relation.Namespaces.Select(schema => Row(schema.Name, session.Host.User))),
        new("tables", $"name: {TableNameColumns}; varchar: table_type is_insertable_into=YES is_typed=NO",
            static session => session.Tables.Select(static table => Row(table.Name, "BASE TABLE"))),
        new(
            "columns",
            $"""
            name: {TableNameColumns} column_name; int4: ordinal_position; varchar: column_default is_nullable data_type;
            int4: character_maximum_length character_octet_length? numeric_precision numeric_precision_radix numeric_scale datetime_precision;
            name: character_set_catalog? character_set_schema? character_set_name? collation_catalog? collation_schema? collation_name?;
            name: domain_catalog? domain_schema? domain_name? udt_catalog=torc udt_schema=pg_catalog udt_name;
            varchar: is_identity identity_generation is_generated=NEVER generation_expression? is_updatable=YES
            """,
            // Place is the column's one-based position.
            static session => Relation.ColumnsOfTables(session).Select(static entry => Column(entry.Table, entry.Column, entry.Place))),
        new(
            "table_constraints",
            $"name: {ConstraintNameColumns} {TableNameColumns}; varchar: constraint_type is_deferrable=NO initially_deferred=NO enforced=YES",
            static session => Keys(session).Select(static key => Row(key.Name, key.UserTable!.Name, "PRIMARY KEY"))),
        new("key_column_usage", $"name: {ConstraintNameColumns} {TableNameColumns} column_name; int4: ordinal_position=1 position_in_unique_constraint?", KeyColumns),
        new("constraint_column_usage", $"name: {ConstraintNameColumns} {TableNameColumns} column_name", KeyColumns),
        new("referential_constraints",
            $"name: {ConstraintNameColumns} unique_constraint_catalog unique_constraint_schema "
            + "unique_constraint_name; varchar: match_option update_rule delete_rule"),
        new("check_constraints", $"name: {ConstraintNameColumns}; varchar: check_clause"),
        new("views", $"name: {TableNameColumns}; varchar: view_definition check_option is_updatable"),
        new("routines", "name: specific_schema specific_name routine_catalog routine_schema routine_name; varchar: routine_type data_type routine_definition"),
        new("sequences",
            "name: sequence_catalog sequence_schema sequence_name; "
            + "varchar: data_type start_value minimum_value maximum_value increment cycle_option"),
        new("triggers",
            "name: trigger_catalog trigger_schema trigger_name event_object_schema event_object_table; "
            + "varchar: event_manipulation action_statement action_timing"),
    ];

    private static IEnumerable<Relation> Keys(ISessionFacts session) => Relation.Indexes(session).Where(static index => index.IsKeyIndex);

    private static IEnumerable<object?[]> KeyColumns(ISessionFacts session) =>
        Keys(session).Select(static key => Row(key.Name, key.UserTable!.Name, key.Columns[0].Name));

    private static object?[] Column(Table table, TableColumn column, int position)
    {
        (SqlType type, bool isSerial) = (column.Type, column.Declaration is { IsSerial: true });
        int? length = type.Length > 0 ? type.Length : null;
        (int? Digits, int? Radix, int? Scale) number = type.Family switch
        {
            Family.Integer => (type.Size * 8, 2, 0),
            Family.Real => (type.Size == sizeof(float) ? 24 : 53, 2, null),
            Family.Numeric => (length, 10, type.Scale),
            _ => (null, null, null),
        };
        return Row(
            table.Name, column.Name, position, column.Declaration?.DefaultText, column.IsNotNull ? "NO" : "YES",
            type.Element is null ? type.DisplayName : "ARRAY", type.Family == Family.Text ? length : null,
            number.Digits, number.Radix, number.Scale, type.Family switch { Family.Date => 0, Family.Timestamp or Family.Interval => 6, _ => null },
            type.Name, isSerial ? "YES" : "NO", isSerial ? "BY DEFAULT" : null);
    }
}
