namespace Torc.SystemTests.SqlDifferential;

/// <summary>
/// Templates for random SQL statements, one per line. <c>{int}</c> expands the rule "int" using the table alias a, and
/// <c>{int:ab}</c> using the aliases a and b. <c>§</c> becomes one of those aliases, <c>«x;y»</c> becomes x or y, and
/// <c>{int?}</c> may become NULL. If a statement ends with <c>--ordered</c>, the order of its rows is compared too.
/// </summary>
internal static class SqlGrammar
{
    internal const string Ordered = "--ordered";

    internal static readonly string[] Queries = Lines("""
        SELECT * FROM {table} a WHERE {filter}
        SELECT id, {column} FROM {table} a WHERE {filter} «AND;OR;AND NOT» {filter}
        SELECT id FROM {table} a WHERE ({filter} OR {filter}) AND {bool}
        SELECT count(*), {plain} FROM {table} a WHERE {filter}
        SELECT {group}, {plain}, {plain} FROM {table} a WHERE {filter} GROUP BY 1
        SELECT {group}, {group}, {plain} FROM {table} a GROUP BY 1, 2 ORDER BY 1 {order}, 2 {order} --ordered
        SELECT id, {column} FROM {table} a ORDER BY 2 {order}, id LIMIT {k} «;OFFSET {k}» --ordered
        SELECT {column} FROM {table} a WHERE {filter} ORDER BY 1 {order} «LIMIT 10;FETCH FIRST 3 ROWS ONLY» --ordered
        SELECT id, {any} FROM {table} a WHERE {bool} ORDER BY 2 {order}, 1 DESC LIMIT 20 --ordered
        SELECT id, {int}, {int} FROM {table} a
        SELECT id, {number}, {real} FROM {table} a
        SELECT id, {text}, {text} FROM {table} a
        SELECT id, {date}, {time}, {span} FROM {table} a
        SELECT id, {json}, {bool} FROM {table} a
        SELECT DISTINCT {group}, {any} FROM {table} a
        SELECT DISTINCT ON (a.grp) a.grp, id, {any} FROM {table} a ORDER BY a.grp, {column} {order}, id --ordered
        SELECT {aggregate}, {aggregate} FROM {table} a «;WHERE {bool};WHERE id < 0»
        SELECT {any}, {aggregate} FROM {table} a GROUP BY 1 HAVING «count(*) > {k};sum(a.qty) > 0;max(a.name) > 'b';count(a.price) = count(*)»
        SELECT a.id, b.id, {any:ab} FROM {table} a {join} {table} b ON {link} «;;AND {filter:b}» WHERE «true;{filter};{filter:b};b.id IS NULL»
        SELECT a.id, b.id FROM {table} a {join} {table} b ON {link} AND {bool:ab}
        SELECT {group:b}, {plain}, count(b.id) FROM {table} a {join} {table} b ON {link} GROUP BY 1
        SELECT b.tag, {plain}, count(*) FROM {table} a JOIN {table} b ON a.grp = b.id WHERE {filter:ab} GROUP BY b.tag
        SELECT a.id, b.id, c.id FROM {table} a {join} shops b ON a.grp = b.id {join} docs c ON c.id = «a.id;b.grp» WHERE {filter:abc}
        SELECT «id;*» FROM {table} a {join} {table} b USING («id;id, grp»)
        SELECT * FROM (SELECT id, grp FROM {table}) a NATURAL {join} (SELECT id, tag FROM {table}) b
        SELECT count(*), {aggregate:ab} FROM shops a«,; CROSS JOIN» docs b WHERE «a.id < b.grp;{bool:ab}»
        SELECT id, {window} OVER («;PARTITION BY {group}» ORDER BY {column} {order}, id {frame}) FROM {table} a
        SELECT id, «rank();dense_rank();percent_rank();cume_dist();{plain}» OVER w FROM {table} a WINDOW w AS («;PARTITION BY {group}» ORDER BY {column} {order})
        SELECT id, {plain} OVER («;PARTITION BY {group};ORDER BY a.grp RANGE BETWEEN 2 PRECEDING AND CURRENT ROW;ORDER BY a.tag GROUPS 1 PRECEDING») FROM {table} a WHERE {filter}
        SELECT a.tag, sum(a.qty), sum(sum(a.qty)) OVER (ORDER BY a.tag), rank() OVER (ORDER BY count(*) DESC) FROM {table} a GROUP BY a.tag
        SELECT * FROM (SELECT id, row_number() OVER (PARTITION BY {group} ORDER BY {column} {order}, id) AS n FROM {table} a) t WHERE n <= 2
        WITH t AS «;MATERIALIZED» (SELECT a.grp, {aggregate} AS v FROM {table} a GROUP BY a.grp), u(id, w) AS (SELECT id, {any} FROM shops a) SELECT * FROM t {join} u ON t.grp = u.id
        WITH t AS (SELECT * FROM {table} a WHERE {filter}) SELECT a.id, b.id FROM t a JOIN t b ON {link}
        WITH RECURSIVE t(n, f, s) AS (SELECT 1, 1::bigint, 'x' UNION ALL SELECT n + 1, f * n, s || n FROM t WHERE n < {k}) SELECT * FROM t
        WITH RECURSIVE t AS (SELECT id, grp FROM {table} a WHERE {filter} UNION SELECT b.id, b.grp FROM t JOIN {table} b ON «b.id = t.grp;b.grp = t.id») SELECT * FROM t
        SELECT id FROM {table} a WHERE «a.grp;a.id;a.qty» «IN;NOT IN;= ANY;> ALL;< ANY;<> ALL» (SELECT «b.grp;b.id» FROM {table} b WHERE {filter:b})
        SELECT id FROM {table} a WHERE «;NOT» EXISTS (SELECT 1 FROM {table} b WHERE {link} AND {filter:b})
        SELECT id, (SELECT {plain:b} FROM {table} b WHERE {link}) FROM shops a
        SELECT id FROM {table} a WHERE a.price {compare} (SELECT «avg;min;max»(b.price) FROM {table} b «;WHERE b.grp = a.grp»)
        SELECT {group} FROM shops a WHERE (a.grp, a.tag) «;NOT» IN (SELECT b.grp, b.tag FROM docs b WHERE {filter:b})
        SELECT {int}, a.tag FROM {table} a {set} SELECT «b.grp;b.qty;b.price», b.tag FROM {table} b
        (SELECT {text} FROM {table} a ORDER BY id LIMIT 9) {set} SELECT a.name FROM docs a {set} SELECT a.tag FROM shops a ORDER BY 1 {order} --ordered
        SELECT v.n, v.s, count(a.id) FROM (VALUES (1, 'one'), (2, NULL), ({k}, 'k')) v(n, s) LEFT JOIN {table} a ON a.grp = v.n GROUP BY 1, 2
        SELECT n, count(a.id) FROM generate_series(0, {k}) n LEFT JOIN {table} a ON a.grp = n GROUP BY n ORDER BY n --ordered
        SELECT a.id, e FROM {table} a, «jsonb_array_elements;jsonb_array_elements_text»(a.doc->'list') e
        """);

    /// <summary>Write statements. Each affects only a few rows, so that later queries still return results.</summary>
    internal static readonly string[] Writes = Lines("""
        INSERT INTO {table} VALUES («;200 + ;400 + »{key}, {row}), (600 + {key}, {row})
        INSERT INTO {table} (id, name) VALUES ({key}, {text=}) ON CONFLICT «DO NOTHING;(id) DO UPDATE SET name = excluded.name || '!'» RETURNING *
        INSERT INTO shops (id, grp, name) SELECT id + 20 * {k}, a.grp, {text} FROM docs a WHERE id < 4 ON CONFLICT DO NOTHING
        UPDATE {table} a SET qty = {int}, name = left({text}, 20) WHERE {filter} AND id % 4 = 0 RETURNING id, qty, name
        UPDATE {table} a SET «price = {number};ok = {bool};day = {date};at = {time};note = NULL;tag = DEFAULT» WHERE id «= {key};IN (1, 2, {key})»
        UPDATE docs a SET grp = b.grp FROM shops b WHERE b.id = a.id AND {filter:b}
        DELETE FROM {table} a WHERE {filter} AND id % 13 = {k} «;RETURNING *»
        DELETE FROM {table} WHERE id = {key}
        """);

    internal static readonly string[] InvalidStatements = Lines("""
        SELECT FROM WHERE
        SELECT 'open
        SELECT * FROM nowhere
        SELECT nothing FROM {table}
        SELECT b.id FROM {table} a
        SELECT id FROM sales a, docs b
        SELECT 1 FROM sales a, docs a
        SELECT name, count(*) FROM {table} GROUP BY tag
        SELECT id FROM {table} WHERE sum(qty) > 1
        SELECT sum(count(*)) FROM {table}
        SELECT id FROM {table} WHERE rank() OVER () = 1
        SELECT id FROM {table} ORDER BY 2
        SELECT DISTINCT tag FROM {table} ORDER BY name
        SELECT id FROM {table} WHERE qty
        SELECT id FROM {table} WHERE name = 1
        SELECT id FROM {table} WHERE id = 'x'
        SELECT id FROM {table} LIMIT -1
        SELECT id FROM sales UNION SELECT name FROM docs
        SELECT id FROM sales UNION SELECT id, name FROM docs
        SELECT (SELECT id FROM {table})
        SELECT nothing(id) FROM {table}
        SELECT sum(name) FROM {table}
        SELECT id / (id - id) FROM {table}
        SELECT 2147483647 + id FROM {table}
        SELECT 9223372036854775807 + id FROM {table}
        SELECT name::integer FROM {table}
        SELECT day::boolean FROM {table}
        SELECT 1::nothing
        SELECT 'soon'::date
        SELECT '2024-02-30'::date
        SELECT '[1'::jsonb
        SELECT 'a' ~ '('
        INSERT INTO {table} (id) VALUES (900), (900)
        INSERT INTO {table} (id) VALUES (NULL)
        INSERT INTO {table} (id, tag) VALUES (901, 'longer than it may be')
        INSERT INTO {table} (id, price) VALUES (902, 1e9)
        INSERT INTO {table} (id, qty) VALUES (903, true)
        INSERT INTO {table} (id, qty) VALUES (904)
        UPDATE {table} SET nothing = 1
        UPDATE {table} SET qty = 1 / (id % 2)
        CREATE TABLE sales (id integer PRIMARY KEY)
        DROP TABLE nowhere
        """);

    private static readonly Dictionary<string, string> Clauses = new()
    {
        ["table"] = "sales\nsales\ndocs\ndocs\nshops",
        ["k"] = "«1;2;3;4;5;7;12»",
        ["key"] = "({k} * {k} + {k})",
        ["grp"] = "«0;1;2;3;4;5;6;7;8;9;11;14»",
        ["row"] = "{grp?}, {int=?}, {number=?}, {real=?}, {text=?}, {tag?}, {text=?}, {bool=?}, {date=?}, {time=?}, {json=?}",
        ["tag"] = "«'red';'Red';'green';'a,b';' pad ';'';'10'»",
        ["compare"] = "«=;<>;<;<=;>;>=»",
        ["order"] = "«;DESC;NULLS FIRST;DESC NULLS LAST»",
        ["join"] = "«;;LEFT;LEFT;RIGHT;FULL» JOIN",
        ["link"] = "«a.grp = b.id;a.grp = b.id;a.id = b.grp;a.id = b.id;a.name = b.name;"
            + "a.day = b.day AND a.ok = b.ok;a.qty = b.price;a.id + 1 = b.id»",
        ["set"] = "«UNION;UNION ALL;INTERSECT;EXCEPT;INTERSECT ALL;EXCEPT ALL»",
        ["frame"] = "«;;ROWS BETWEEN 2 PRECEDING AND 1 FOLLOWING;ROWS UNBOUNDED PRECEDING;"
            + "ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING;ROWS BETWEEN 3 PRECEDING AND 1 PRECEDING»",
        ["column"] = "§.«grp;qty;price;ratio;name;tag;note;ok;day;at»",
        ["group"] = "§.«grp;tag;ok;note;day;price»",
        ["any"] = "{int}\n{number}\n{real}\n{text}\n{bool}\n{date}\n{time}",
        ["plain"] = "count({column})\n«sum;avg;min;max»(§.«grp;qty;price;ratio»)\n«sum;avg»(§.«qty;price»)\n"
            + "«min;max»(§.«name;tag;day;at»)",
        ["window"] = "row_number()\nntile({k})\n«lag;lead»({column}«;, 2»)\nlag(§.qty, 1, 0)\n"
            + "«first_value;last_value»({column})\nnth_value({column}, 2)\n{plain}\n{plain}",
        ["aggregate"] = """
            count(«;DISTINCT» {any})
            «sum;avg;min;max»(«;;DISTINCT» «{int};{number};{real}»)
            «min;max»(«{text};{date};{time};{span}»)
            «count(*);{plain}» FILTER (WHERE {bool})
            «bool_and;bool_or;every»({bool})
            «stddev;variance;stddev_pop;var_pop»(§.«grp;price;ratio»)
            string_agg(a.name, ',' ORDER BY §.grp, a.name «;DESC»)
            «array_agg;jsonb_agg»(a.«name;grp» ORDER BY §.grp, a.id)::text
            """,
        ["filter"] = """
            §.id {compare} {key}
            §.id «;NOT» IN ({k}, {key}, «{key};NULL;2.5»)
            §.«grp;qty;price;ratio» {compare} «{k};{int=};{number=}»
            «{k};{number=}» {compare} §.«id;grp;qty;price»
            §.«grp;qty;price» «;NOT» BETWEEN «-5;0;2;2.5» AND «{k};100»
            §.«name;note» {compare} {text=}
            §.tag «=;=;<>;>=» {tag}
            §.tag «;NOT» IN ({tag}, «{tag};NULL»)
            §.«name;tag;note» «;NOT» «LIKE;ILIKE» «'a%';'%e%';'r_d';'%\%%';'R%';'%'»
            {column} IS «;NOT» NULL
            «§.ok;(NOT §.ok);§.ok = false;§.ok IS NOT TRUE»
            §.«day;at» {compare} «{date=};{time=};'2024-02-29'»
            """,
    };

    private static readonly Dictionary<string, string> Numbers = new()
    {
        ["int="] = "«{k};{k};0;(-3);(-17);100;999»",
        ["int."] = "§.«id;grp;qty»",
        ["int"] = """
            ({int} «+;-;*» {int})
            ({int} «/;%» NULLIF({int}, 0))
            «abs;- »({int})
            «length;octet_length;ascii»({text})
            «strpos({text}, 'a');position('e' IN {text})»
            «{number};{real};{bool}»::integer
            ({date} - {date})
            (§.doc->>'n')::«int;bigint;smallint»
            jsonb_array_length(§.doc->'list')
            CASE WHEN {bool} THEN {int} «;ELSE {int}» END
            «coalesce;greatest;least;nullif»({int}, {int})
            """,
        ["number="] = "«0.10;2.5;(-2.5);19.99;3.00;1234.56;0.07;(-0.35);100;7»::numeric",
        ["number."] = "§.price",
        ["number"] = """
            ({number} «+;-;*» «{number};{int}»)
            ({number} / NULLIF({int}, 0))
            «abs;ceil;floor;round;trunc;sign»({number})
            «round;trunc»({number}, «0;1;-1»)
            CAST(«{int};{number};{real}» AS numeric(14, 1))
            extract(«year;quarter;month;week;day;dow;doy;hour;minute;second;epoch» FROM {time})
            «coalesce;greatest;least»({number}, «{number};{int}»)
            mod({number}, {k})
            """,
        ["real="] = "«0.5;(-1.25);2.5;1000;0.125;3;0»::float8",
        ["real."] = "§.ratio",
        ["real"] = """
            ({real} «+;-;*» «{real};{int};{number}»)
            ({real} / NULLIF({real}, 0))
            «abs;ceil;floor;round;atan;cbrt»({real})
            «sqrt;ln;log»(abs({real}) + 1)
            «power({real}, 2);({real} ^ 2)»
            «{int};{number}»::double precision
            date_part('«year;day;hour;epoch»', {time})
            """,
    };

    private static readonly Dictionary<string, string> OtherValues = new()
    {
        ["text="] = """«'apple';'Apple pie';'banana';'b';'';' two  words ';'it''s';'100%';'a_b';'茶 tea';'😀x';'42';'-- no /* comment';'back\slash "q"'»::text""",
        ["text."] = "§.«name;tag;note»",
        ["text"] = """
            ({text} || «{text};{int};'-'»)
            «upper;lower;trim;ltrim;rtrim;reverse;md5»({text})
            «left;right;repeat;substr»({text}, «0;2;-1;3»)
            substring({text} FROM {k} - 2 FOR {k})
            «lpad;rpad»({text}, {k}«;, '.:'»)
            «replace;translate;regexp_replace»({text}, «'a';'pl'», «'';'XY'»)
            split_part({text}, ' ', «1;2;-1»)
            «concat;concat_ws»({text}, {column}, {int})
            «{int};{bool};{date};{time};{json};§.price;§.ratio»::text
            CAST({text} AS varchar(3))
            to_char({time}, '«YYYY-MM-DD;HH24:MI:SS;Mon DD, YYYY»')
            ({json} «->> 'n';->> 's';->> 0;#>> ARRAY['inner', 'x']»)
            jsonb_typeof({json})
            CASE {int} WHEN 1 THEN {text} WHEN 2 THEN 'two' «;ELSE {text}» END
            «coalesce;nullif;greatest»({text}, {text})
            """,
        ["bool="] = "«true;false»",
        ["bool."] = "§.ok\n({filter})\n({filter})",
        ["bool"] = """
            ({int} {compare} «{int};{number};{real}»)
            ({text} {compare} {text})
            ({time} {compare} «{time};{date}»)
            ({bool} «AND;OR;=» {bool})
            (NOT {bool})
            ({int} IS «;NOT» DISTINCT FROM {int})
            ({any} IS NULL)
            ({text} «~;~*;!~» «'^a';'[0-9]+';'(an)+a$'»)
            ({int} = ANY (ARRAY[1, {k}, {int}]))
            ({json} «? 's';@> '{"n": 1}';= {json}»)
            """,
        ["date="] = "DATE '«2024-02-29;2024-01-31;2023-12-31;2025-01-01;1999-06-15;1969-12-31»'",
        ["date."] = "§.day",
        ["date"] = "({date} «+;-» ({int})::integer % 400)\n{time}::date\nmake_date(2020 + {k}, {k}, 28)\n"
            + "coalesce({date}, {date})",
        ["time="] = "TIMESTAMP '«2024-02-29;2024-03-31;2023-12-31;1965-01-01» «00:00:00;23:59:59.5;12:34:56.789012;08:00»'",
        ["time."] = "§.at",
        ["time"] = "(«{time};{date}» «+;-» INTERVAL '«1 day;90 minutes;1 month;2 years;1 week»')\n"
            + "date_trunc('«year;quarter;month;week;day;hour»', {time})\n{date}::timestamp\ngreatest({time}, {time})",
        ["span"] = "({time} - {time})\n(§.grp * INTERVAL '«1 hour;20 minutes;1 day»')",
        ["json="] = """'{"n": «1;1;-4;30», «"s": "x", ;"s": null, ;"s": "é\n", ;»"list": [«;1, 2;"a", true, 2.5;[1], null»]«;, "inner": {"x": 1.5}»}'::jsonb""",
        ["json."] = "§.doc",
        ["json"] = "({json} -> «'list';'inner';'s';0;-1»)\nto_jsonb(§.«qty;name;ok;day;at;ratio»)\n"
            + "jsonb_build_object('k', {int}, 'a', {text})\njsonb_build_array({bool}, {json})",
    };

    /// <summary>
    /// All rules by name. A rule whose name ends with "=" produces constants, and one that ends with "." produces
    /// columns. These are the leaves of an expression.
    /// </summary>
    internal static readonly Dictionary<string, string[]> Rules = Clauses.Concat(Numbers).Concat(OtherValues)
        .ToDictionary(static rule => rule.Key, static rule => Lines(rule.Value));

    private static string[] Lines(string text) => text.Split('\n');
}
