using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Catalog;

/// <summary>
/// The tables of <c>pg_catalog</c> that psql, drivers and dashboards read. They show the session's user as the only
/// role, and as the owner of every object.
/// </summary>
/// <remarks>
/// Columns are declared in groups of one type, as <c>type: column column</c>. <c>column=value</c> is a constant,
/// <c>column?</c> is always null, and each row supplies the other values in order. Column names and letter codes are
/// those of PostgreSQL. <c>Place</c> is a column's one-based position.
/// </remarks>
internal static class CatalogTables
{
    private const long FirstOid = 12_000, SearchMethodOid = 4_000, ArrayInOid = 750, ArrayRecvOid = 2_400;
    private const long KeyOpClassOid = 10_001, SearchOpClassOid = 10_002;

    /// <summary>The only functions in pg_proc. Drivers recognize an array type by these input functions.</summary>
    public static readonly (long Oid, string Name)[] Procedures = [(ArrayInOid, "array_in"), (ArrayRecvOid, "array_recv")];

    /// <summary>The rows of the function <c>pg_get_keywords()</c>. Only reserved words are listed.</summary>
    public static readonly CatalogTable Keywords = new(
        "pg_get_keywords",
        "text: word; char: catcode=R; bool: barelabel=f; text: catdesc=reserved baredesc?",
        static _ => Tokens.ReservedWords.Select(static word => Row(word)));

    private static readonly CatalogTable[] Filled =
    [
        new("pg_namespace", "oid: oid; name: nspname; oid: nspowner=10; text[]: nspacl?",
            static _ => Relation.Namespaces.Select(static schema => Row(schema.Oid, schema.Name))),
        new(
            "pg_class",
            """
            oid: oid; name: relname; oid: relnamespace reltype=0 reloftype=0 relowner=10 relam relfilenode=0 reltablespace=0; int4: relpages=0; float4: reltuples=-1; int4: relallvisible=0;
            oid: reltoastrelid=0; bool: relhasindex relisshared=f; char: relpersistence=p relkind; int2: relnatts relchecks=0;
            bool: relhasrules=f relhastriggers=f relhassubclass=f relrowsecurity=f relforcerowsecurity=f relispopulated=t; char: relreplident=d; bool: relispartition=f;
            text[]: relacl? reloptions?; text: relpartbound?
            """,
            static session => Relation.All(session).Select(static relation => Row(
                relation.Oid, relation.Name, relation.Namespace, !relation.IsIndex ? Relation.HeapOid : relation.IsKeyIndex ? Relation.BtreeOid : SearchMethodOid,
                relation.Oid == relation.UserTable?.Oid, relation.UserTable is null ? "v" : relation.IsIndex ? "i" : "r", relation.Columns.Count))),
        new(
            "pg_attribute",
            """
            oid: attrelid; name: attname; oid: atttypid; int4: attstattarget=-1; int2: attlen attnum; int4: attndims atttypmod; char: attstorage=p attcompression=;
            bool: attnotnull atthasdef atthasmissing=f; char: attidentity attgenerated=; bool: attisdropped=f attislocal=t; int4: attinhcount=0; oid: attcollation=0;
            text[]: attacl? attoptions? attfdwoptions?
            """,
            static session => Relation.All(session).SelectMany(static relation => relation.Columns.Select(
                (column, position) => Attribute(relation, column.Name, column.Type, position + 1)))),
        new("pg_attrdef", "oid: oid=0 adrelid; int2: adnum; text: adbin", static session => Relation.ColumnsOfTables(session)
            .Where(static entry => entry.Column.Declaration?.DefaultText is not null)
            .Select(static entry => Row(entry.Table.Oid, entry.Place, entry.Column.Declaration!.DefaultText))),
        new(
            "pg_index",
            """
            oid: indexrelid indrelid; int2: indnatts indnkeyatts;
            bool: indisunique indnullsnotdistinct=f indisprimary indisexclusion=f indimmediate=t indisclustered=f indisvalid=t indisready=t indislive=t indisreplident=f;
            int2vector: indkey indoption; oidvector: indcollation indclass; text: indexprs? indpred?
            """,
            static session => Relation.Indexes(session).Select(Index)),
        new(
            "pg_constraint",
            """
            oid: oid; name: conname; oid: connamespace=2200; char: contype=p; bool: condeferrable=f condeferred=f convalidated=t; oid: conrelid contypid=0 conindid conparentid=0 confrelid=0;
            char: confupdtype= confdeltype= confmatchtype=; bool: conislocal=t; int4: coninhcount=0; bool: connoinherit=t; int2[]: conkey confkey?; text: conbin?
            """,
            static session => Relation.Indexes(session).Where(static index => index.IsKeyIndex)
                .Select(static key => Row(
                key.UserTable!.Oid + Relation.KeyConstraintOffset, key.Name, key.UserTable.Oid, key.Oid, key.ColumnPositions))),
        new(
            "pg_type",
            """
            oid: oid; name: typname; oid: typnamespace=11 typowner=10; int2: typlen; bool: typbyval=f; char: typtype=b typcategory; bool: typispreferred=f typisdefined=t; char: typdelim=,;
            oid: typrelid=0 typelem typarray typinput typoutput=0 typreceive typsend=0; char: typalign=i typstorage=p; bool: typnotnull=f; oid: typbasetype=0; int4: typtypmod=-1 typndims=0;
            oid: typcollation=0; text: typdefaultbin? typdefault?; text[]: typacl?
            """,
            static _ => SqlType.All.Select(static type => Row(
                type.Oid, type.Name, (int)type.Size, CategoryOf(type), type.Element?.Oid ?? 0, type.ArrayOid,
                type.Element is null ? 0 : ArrayInOid, type.Element is null ? 0 : ArrayRecvOid))),
        new(
            "pg_proc",
            """
            oid: oid; name: proname; oid: pronamespace=11 proowner=10 prolang=12; char: prokind=f; bool: prosecdef=f proisstrict=t proretset=f; char: provolatile=s; int2: pronargs=3; oid: prorettype=0;
            oid[]: proargtypes? proallargtypes?; text[]: proargmodes? proargnames? proacl?;
            text: prosrc? proargdefaults?
            """,
            static _ => Procedures.Select(static procedure => Row(procedure.Oid, procedure.Name))),
        new("pg_am", "oid: oid; name: amname; char: amtype", static _ =>
            [Row(Relation.HeapOid, "heap", "t"), Row(Relation.BtreeOid, "btree", "i"), Row(SearchMethodOid, "search", "i")]),
        new(
            "pg_opclass",
            """
            oid: oid opcmethod; name: opcname=default_ops; oid: opcnamespace=11 opcowner=10 opcfamily=0 opcintype=0;
            bool: opcdefault=t; oid: opckeytype=0
            """,
            static _ => [Row(KeyOpClassOid, Relation.BtreeOid), Row(SearchOpClassOid, SearchMethodOid)]),
        new(
            "pg_database",
            """
            oid: oid=5; name: datname; oid: datdba=10; int4: encoding=6; char: datlocprovider=c; bool: datistemplate=f datallowconn=t; int4: datconnlimit=-1; oid: dattablespace=1663;
            text: datcollate=C datctype=C daticulocale?; text[]: datacl?
            """,
            static _ => [Row(Relation.DatabaseName)]),
        new("pg_tablespace", "oid: oid=1663; name: spcname=pg_default; oid: spcowner=10; text[]: spcacl? spcoptions?", static _ => [Row()]),
        new(
            "pg_roles",
            """
            name: rolname; bool: rolsuper=f rolinherit=t rolcreaterole=f rolcreatedb=f rolcanlogin=t rolreplication=f; int4: rolconnlimit=-1; text: rolpassword?; timestamptz: rolvaliduntil?;
            bool: rolbypassrls=f; text[]: rolconfig?; oid: oid=10
            """,
            static session => [Row(session.Host.User)]),
        new("pg_user",
            "name: usename; oid: usesysid=10; bool: usecreatedb=f usesuper=f userepl=f usebypassrls=f; text: passwd?; "
            + "timestamptz: valuntil?; text[]: useconfig?",
            static session => [Row(session.Host.User)]),
        new("pg_settings", "text: name setting unit? category? short_desc? context=user vartype=string source=session",
            static session => session.Settings.Select(static setting => Row(setting.Name, setting.Value))),
        new("pg_tables",
            "name: schemaname=public tablename tableowner tablespace?; "
            + "bool: hasindexes=t hasrules=f hastriggers=f rowsecurity=f",
            static session => session.Tables.Select(table => Row(table.Name, session.Host.User))),
        new("pg_indexes", "name: schemaname=public tablename indexname tablespace?; text: indexdef",
            static session => Relation.Indexes(session)
            .Select(static index => Row(index.UserTable!.Name, index.Name, index.Definition))),
        new("pg_stat_user_tables", "oid: relid; name: schemaname=public relname; int8: n_live_tup?",
            static session => session.Tables.Select(static table => Row(table.Oid, table.Name))),
        new("pg_timezone_names", "text: name=UTC abbrev=UTC; interval: utc_offset=00:00:00; bool: is_dst=f", static _ => [Row()]),
    ];

    /// <summary>Empty tables for features that Torc lacks, because clients query them anyway.</summary>
    private static readonly CatalogTable[] Empty =
    [
        new("pg_auth_members", "oid: roleid member grantor; bool: admin_option"),
        new("pg_collation", "oid: oid; name: collname; oid: collnamespace collowner; char: collprovider; "
            + "bool: collisdeterministic; int4: collencoding; text: collcollate collctype colliculocale"),
        new("pg_depend", "oid: classid objid; int4: objsubid; oid: refclassid refobjid; int4: refobjsubid; char: deptype"),
        new("pg_description", "oid: objoid classoid; int4: objsubid; text: description"),
        new("pg_shdescription", "oid: objoid classoid; text: description"),
        new("pg_enum", "oid: oid enumtypid; float4: enumsortorder; name: enumlabel"),
        new("pg_extension", "oid: oid; name: extname; oid: extowner extnamespace; bool: extrelocatable; text: extversion"),
        new("pg_foreign_table", "oid: ftrelid ftserver; text[]: ftoptions"),
        new("pg_inherits", "oid: inhrelid inhparent; int4: inhseqno; bool: inhdetachpending"),
        new("pg_language", "oid: oid; name: lanname"),
        new("pg_matviews", "name: schemaname matviewname matviewowner tablespace; bool: hasindexes ispopulated; text: definition"),
        new("pg_partitioned_table", "oid: partrelid; char: partstrat; int2: partnatts; int2[]: partattrs"),
        new("pg_policy", "oid: oid; name: polname; oid: polrelid; char: polcmd; bool: polpermissive; oid[]: polroles; text: polqual polwithcheck"),
        new("pg_publication", "oid: oid; name: pubname; oid: pubowner; bool: puballtables pubinsert pubupdate pubdelete pubtruncate pubviaroot"),
        new("pg_publication_namespace", "oid: oid pnpubid pnnspid"),
        new("pg_publication_rel", "oid: oid prpubid prrelid; text: prqual; int2[]: prattrs"),
        new("pg_range", "oid: rngtypid rngsubtype rngmultitypid rngcollation"),
        new("pg_rewrite", "oid: oid; name: rulename; oid: ev_class; char: ev_type ev_enabled; bool: is_instead"),
        new("pg_sequence", "oid: seqrelid seqtypid; int8: seqstart seqincrement seqmax seqmin seqcache; bool: seqcycle"),
        new("pg_statistic_ext", "oid: oid stxrelid; name: stxname; oid: stxnamespace stxowner; int4: stxstattarget; int2[]: stxkeys; char[]: stxkind"),
        new("pg_trigger", "oid: oid tgrelid tgparentid; name: tgname; oid: tgfoid; int2: tgtype; char: tgenabled; bool: tgisinternal; oid: tgconstraint"),
        new("pg_views", "name: schemaname viewname viewowner; text: definition"),
    ];

    public static readonly IReadOnlyList<Relation> Relations = [.. Filled.Concat(Empty).Select(static table => (table, Schema: Relation.CatalogSchemaOid))
        .Concat(InformationSchema.Tables.Select(static table => (table, Schema: Relation.InformationSchemaOid)))
        .Select(static (entry, position) => new Relation(FirstOid + position, entry.table.Name, entry.Schema, entry.table.Columns, null))];

    /// <summary>Finds a catalog table. An unqualified name is looked up in <c>pg_catalog</c>.</summary>
    public static CatalogTable? Find(string? schema, string name) => (schema switch
    {
        null or "pg_catalog" when name.StartsWith("pg_", StringComparison.Ordinal) => Filled.Concat(Empty),
        "information_schema" => InformationSchema.Tables,
        _ => [],
    }).FirstOrDefault(table => table.Name == name);

    public static object?[] Row(params object?[] values) => values;

    private static object?[] Index(Relation index)
    {
        string ForEachColumn(long value) => Arrays.Write(index.Columns.Select(_ => (object)value));

        int count = index.Columns.Count;
        return Row(
            index.Oid, index.UserTable!.Oid, count, count, index.IsKeyIndex, index.IsKeyIndex, index.ColumnPositions,
            ForEachColumn(0), ForEachColumn(0), ForEachColumn(index.IsKeyIndex ? KeyOpClassOid : SearchOpClassOid));
    }

    private static object?[] Attribute(Relation relation, string name, SqlType type, int position)
    {
        TableColumn? column = relation.FindColumn(name);
        return Row(
            relation.Oid, name, type.Oid, (int)type.Size, position, type.Element is null ? 0 : 1, type.Modifier,
            column is { IsNotNull: true }, column?.Declaration?.DefaultText is not null, column?.Declaration is { IsSerial: true } ? "d" : "");
    }

    private static string CategoryOf(SqlType type) => type.Family switch
    {
        Family.Array => "A",
        Family.Boolean => "B",
        Family.Interval => "T",
        Family.Text => "S",
        _ => type.IsNumber ? "N" : type.IsTime ? "D" : "U",
    };
}
