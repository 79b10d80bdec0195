namespace Torc.SystemTests.SqlDifferential;

/// <summary>
/// Templates for random SQL with edge cases of money, times, casts and mixed types. As in <see cref="SqlGrammar"/>,
/// <c>{name}</c> expands a rule, <c>{name?}</c> may become NULL, <c>«x;y»</c> becomes x or y, and <c>§</c> becomes a
/// table alias. A rule whose name ends with "=" produces constants, and with "." columns.
/// Operands that SQL may skip, such as CASE branches, never fail, because PostgreSQL evaluates constants early and
/// would report an error that Torc never reaches.
/// </summary>
internal static class ValueGrammar
{
    internal const int Rows = 40;

    /// <summary>
    /// The columns of the test table. Most are named after the grammar rule that generates their values.
    /// </summary>
    internal const string Columns = "id integer PRIMARY KEY, small smallint, int integer, big bigint, "
        + "money numeric(12, 2), number numeric, wide numeric(30, 10), single real, real double precision, "
        + "date date, time timestamp, coarse timestamp(2), zoned timestamptz, span interval, code char(5), "
        + "text text, json jsonb, list numeric[], raw json";

    internal const string Row = "{small=?}, {int=?}, {big=?}, {money?}, {number=?}, {money}{digits}, {single?}, "
        + "{real=?}, {date=?}, {time=?}, {time=?}, {zoned=?}, {span=?}, {code?}, {text=?}, {json=?}, {list=?}, "
        + "{raw=?}";

    private static readonly Dictionary<string, string> Statements = new()
    {
        ["statement"] = """
            SELECT {number} FROM vals a WHERE id = {id}
            SELECT {number} FROM vals a WHERE id = {id}
            SELECT «{int};{big};{small};{real}» FROM vals a WHERE id = {id}
            SELECT «{time};{zoned};{date}» FROM vals a WHERE id = {id}
            SELECT {span} FROM vals a WHERE id = {id}
            SELECT {text} FROM vals a WHERE id = {id}
            SELECT «{bool};{bool};{json};{list}» FROM vals a WHERE id = {id}
            {query}
            SELECT {match} FROM vals a WHERE id = {id}
            «SELECT {padded} FROM vals a WHERE id = {id};SELECT {raw} FROM vals a WHERE id = {id};{edge};{edge}»
            """,
        ["query"] = """
            SELECT count(*), sum(§.«money;number;wide;big;int;span»), avg(§.«money;number;big;int;span») {some}
            SELECT trim_scale(«min;max»(§.«money;number;wide»)), «min;max»(§.«time;zoned;code;big») {some}
            SELECT «sum;avg;variance;stddev;var_pop;stddev_pop»(«{number};§.money;§.big») {some}
            SELECT count(DISTINCT «{key};{number}») {some}
            SELECT min(id), count(*), sum(§.«money;number») {some} GROUP BY {key} ORDER BY 1
            SELECT id {some} ORDER BY {key} «;DESC», id LIMIT «3;10»
            SELECT id, «sum;avg»(§.«money;number;big;span») OVER (ORDER BY id ROWS 2 PRECEDING) {some} ORDER BY id
            SELECT id, rank() OVER (ORDER BY {key}) {some} ORDER BY id
            SELECT count(*) OVER (ORDER BY «a.money RANGE 10.5;a.time RANGE '400 days'» PRECEDING) {some} ORDER BY id
            SELECT count(*) FROM vals a JOIN vals b ON «{amount} = {amount:b};a.span = b.span;a.json = b.json»
            SELECT count(*) FROM vals a WHERE {amount} IN (SELECT {amount:b} FROM vals b)
            SELECT count(*) FROM (SELECT {amount} FROM vals a «UNION;INTERSECT;EXCEPT» SELECT {amount} FROM vals a) t
            SELECT x::text FROM (SELECT §.«money;number;span» AS x {some} ORDER BY x, id LIMIT 20) t ORDER BY 1
            """,
        ["some"] = "FROM vals a «;WHERE {filter};WHERE {filter}»",
        ["key"] = "§.«money;number;wide;span;time;code;json;list;real»",
        ["amount"] = "§.«money;number;small;int;big;real»",
        ["filter"] = """
            §.«money;number;wide;int;big;real;single» {compare} «{money};{number=};{small=};{big=};{real=}»
            §.«money;number;small;single» «;NOT» IN ({plain}, {plain}, {small=})
            §.«money;number;small» = ANY (ARRAY[{plain}, {small=}])
            §.«time;coarse;zoned;date» {compare} «{time=};{zoned=};{date=}»
            §.span {compare} {span=}
            §.code «=;<>;<» {code}
            """,
        ["id"] = "1 + {d}{d} % 40",
        ["compare"] = "«=;<>;<;<=;>;>=»",
        ["d"] = "«0;1;2;3;4;5;6;7;8;9;0;5;9»",
        ["digits"] = "«{d};{d}{d};{d}{d}{d};{d}{d}{d}{d}{d}{d};{d}{d}{d}{d}{d}{d}{d}{d}{d}»",
    };

    private static readonly Dictionary<string, string> Numbers = new()
    {
        ["small="] = "(«0;1;2;3;7;-1;-2;10;100;32767;-32768»)::smallint",
        ["small."] = "§.small",
        ["small"] = "({small} «+;-;*;/;%;<<» {small})\n«abs;- »({small})\n«{int};{number};{real}»::smallint",
        ["int="] = "(«0;1;3;-1;12;{d}{d};-{digits};{digits};2147483647;-2147483648»)",
        ["int."] = "§.int",
        ["int"] = """
            ({int} «+;-;*;/;%;&;<<;>>» «{int};{small}»)
            «abs;- »({int})
            «{big};{number};{real};{text};{json};{bool}»::integer
            ({date} - {date})
            «scale({number});length(§.code);array_position({list}, {plain})»
            """,
        ["big="] = "(«{digits};-{digits}{digits};9007199254740993;9223372036854775807;-9223372036854775808;2»)::bigint",
        ["big."] = "§.big",
        ["big"] = "({big} «+;-;*;/;%» «{big};{int}»)\n«abs;- »({big})\n«{number};{real};{text}»::bigint",
        ["plain"] = "«0.1;0.10;1.0;1;2.5;-2.5;100.10;0.00;3.000;-0.005;7»",
        ["money"] = "«;-»«{digits};{d};0».{d}{d}\n«0.10;1.00;2.50;100.10;7.00»",
        ["number="] = "(«{money};{money};{plain};{plain};{digits}{digits}.{digits}{digits};"
            + "0.000{digits};{d}.{d}e«;-»{d}{d}»)::numeric",
        ["number."] = "§.«money;money;number;wide»",
        ["number"] = """
            ({number} «+;-;*» «{number};{number};{int};{big}»)
            («{number};{number};{int};{big}» «/;/;%» {number})
            «abs;- ;ceil;floor;round;trunc;sign;trim_scale»({number})
            «round;trunc»({number}, «0;1;2;5;25;-1;-3»)
            «{number};{big};{real};{single};{text};{json}»::«numeric;numeric(10, 2);numeric(20, 8);numeric(5)»
            «div;mod;nullif;greatest;least»({number}, «{number};{int}»)
            «coalesce({number}, {plain});CASE {number} WHEN {plain} THEN §.money ELSE §.int END»
            «sqrt;ln;log;exp»(«{number};abs({number})»)
            «power({number}, «2;3;-2;0;0.5;1.75»);log(«2;0.5;1.01», {number})»
            extract({field} FROM «{time};{zoned};{date};{span}»)
            """,
        ["single"] = "(«{plain};{money};16777217;1e30;1e-30»)::real",
        ["real="] = "(«{plain};{money};0.1;1e15;1e308;1e-300;9007199254740993;'Infinity';'-0'»)::float8",
        ["real."] = "§.real",
        ["real"] = """
            («{real};§.single» «+;-;*;/» «{real};{number};{big};{single}»)
            «abs;- ;ceil;floor;round;trunc;sign;sqrt;ln;exp;degrees»(«{real};{int}»)
            «{number};{big};{text};§.single;{real}»::«float8;real;float(10)»::float8
            «power;greatest;nullif»({real}, «2;-1;0.5»)
            date_part('{field}', «{time};{date};{span}»)
            """,
    };

    private static readonly Dictionary<string, string> Times = new()
    {
        ["day"] = """
            «2024-02-29;2024-01-31;2023-12-31;2025-03-30;2025-11-02;2025-10-26;2025-03-09;2021-01-03;1969-12-31»
            «19;20;20;21;27»{d}{d}-«01;02;03;06;10;12»-«01;11;15;22;28»
            «9999-12-31;0001-01-01;1999-12-31;2000-01-01»
            """,
        ["clock"] = "«00:00;23:59:59.999999;01:30:00;02:30;05:20:00;06:20:00;12:00:00.5;1{d}:3{d}:0{d}.{digits}»",
        ["unit"] = "«microseconds;milliseconds;second;minute;hour;day;week;month;quarter;year;decade;century»",
        ["field"] = "«{unit};{unit};epoch;epoch;dow;isodow;doy;isoyear;millennium»",
        ["zone"] = "'«UTC;CET;EST;America/New_York;europe/london;Europe/Berlin;Asia/Kolkata;Australia/Lord_Howe»'",
        ["date="] = "DATE '{day}'",
        ["date."] = "§.date",
        ["date"] = """
            ({date} «+;-» «{int};{small}»)
            «{time};{zoned};{text};'infinity'::timestamp»::date
            make_date(«2023;2024;0», «2;12;13», «1;29;31»)
            «to_date('{day}', 'YYYY-MM-DD');to_date('«29;1;31» «Feb;mar» 20{d}{d}', 'DD Mon YYYY')»
            to_date('«0{d}0{d}{d}{d};3{d}1{d}{d}{d}»', '«DDMMYY;YYMMDD»')
            """,
        ["time="] = "TIMESTAMP '{day} {clock}'",
        ["time."] = "§.«time;coarse»",
        ["time"] = """
            («{time};{time};{date}» «+;-» {span})
            date_trunc('{unit}', {time})
            «{time};{zoned};{date};{text}»::timestamp«;(0);(3)»
            '{day} «24:00:00;24:30:00;23:59:60;12:60;25:00;10:00+02;10:00+16»'::timestamp
            ({zoned} AT TIME ZONE {zone})
            date_bin('«15 minutes;1 day;7 days 1 second»', {time}, TIMESTAMP '2001-01-01')
            make_timestamp(2024, 2, 2{d}, «0;23;24», {d}, «0;59.9999999;1.5»)
            «greatest;least»({time}, «{time};{date}»)
            """,
        ["zoned="] = "TIMESTAMPTZ '{day} {clock}«;Z;+02;-04;+05:30»'",
        ["zoned."] = "§.zoned",
        ["zoned"] = """
            ({zoned} «+;-» {span})
            ({time} AT TIME ZONE {zone})
            date_trunc('{unit}', {zoned}, {zone})
            to_timestamp(«{real};{number};{int}»)
            to_timestamp('{day} {clock}', 'YYYY-MM-DD HH24:MI«;:SS;:SS.US;:SS.MS»')
            to_timestamp('March {d}, 2024 «12;0{d}»:15 «am;PM»', 'Month DD, YYYY HH12:MI AM')
            """,
        ["count"] = "«;;-»«1;2;{d}{d};1.5;0.{digits};{d}{d}{d}»",
        ["span="] = """
            INTERVAL '{count} «years;months;weeks;days;hours;minutes;seconds;ms»«;; ago»'
            INTERVAL '{count} «year;mon» {count} days «;-»{d}{d}:3{d}«;:0{d};:0{d}.{digits}»'
            INTERVAL '«1 month;30 days;720 hours;1 day;24:00;1-2;-1-2 3 4:05:06;P1Y2M3DT4H5M6.5S;PT36H;90;0»'
            INTERVAL '«-;»{d}{d}' «YEAR;MONTH;DAY;MINUTE»
            """,
        ["span."] = "§.span",
        ["span"] = """
            ({span} «+;-» {span})
            ({span} «*;/» «{small};{plain};{number};{real}»)
            «- {span};{span}::interval(«0;2»);{text}::interval;date_trunc('{unit}', {span})»
            «({time} - {time});({zoned} - {zoned});age({time}, {time});age({date}, {date})»
            make_interval(«{small}, {small}, 1, {small};days => {int}, secs => {plain};months => {small}»)
            '«1 day 1 day;1-12;1 2;1:60;1:2.5;1 day 2;3 4:05;@ 1 min;1 hour 02:00;1 fortnight»'::interval
            «greatest;nullif»({span}, {span})
            """,
    };

    private static readonly Dictionary<string, string> Others = new()
    {
        ["code"] = "'«ab;ab ;ab   ;abc;; a»'",
        ["text="] = "«'12';' 7 ';'1.50';'-0';'1e3';'abc';'';'99999999999999999999';"
            + "'2024-02-29';'1 day';E'12\\n';'a b'»::text",
        ["text."] = "§.text",
        ["pattern"] = "«;;FM»«YYYY;YY;IYYY;MM;Mon;MONTH;DD;DDD;DDth;D;ID;Day;dy;WW;IW;W;Q;"
            + "CC;J;HH24;HH12;MI;SS;MS;US;FF2;SSSS;am;TZ;OF;BC»",
        ["text"] = """
            «{number};{real};{big};{time};{zoned};{span};{json};{list};§.code;§.single»::text
            to_char(«{time};{zoned};{date}», '{pattern}«-; ;:;"T"; at »{pattern}')
            to_char(«{number};{number};{int};{real}», '«;FM»«;$»«9;999;0999;990;9,999,999;9G990»«;.9;.00;D99;.099»«;%»')
            («{text};§.code» || «{number};{span};§.code»)
            concat({text}::char«;(3)», {number}, '|')
            substring({text} FROM '«\d+$;^[0-9.]+;\y\w;[]1]+;\.\d»')
            array_to_string(«{list};ARRAY[{span}, NULL]», ',')
            """,
        ["bool="] = "«true;false»",
        ["bool."] = "({filter})",
        ["bool"] = """
            («{number};{big};{real};§.single» {compare} «{number};{big};{int};{real}»)
            ({number} «IN ({plain}, {plain});= ANY ({list});> ALL ({list});IS DISTINCT FROM {number}»)
            («{time};{date};{zoned}» {compare} «{time};{zoned}»)
            («{span} {compare} {span};{json} {compare} {json};{list} {compare} {list};{text} {compare} {text}»)
            ({list} «@>;<@;&&» {list})
            (§.code «= {code};= {text};LIKE 'ab';LIKE 'ab %'»)
            ({text} ~ '«^\d+$;a\b;\ya\y;^[[:digit:].]+\Z»')
            """,
        ["json="] = """'«9;100;1.0;1;1e2;"a";null;true;[];[1, "a", 2.50];[2];"""
            + """{"a": 1.10, "b": [1, {"c": 2}]};{"a": 2}»'::jsonb""",
        ["json."] = "§.json",
        ["json"] = """
            to_jsonb(«{number};{real};{time};{zoned};{span};{list}»)
            ({json} «- 'a';- 0;- -1;- ARRAY['a', 'b'];#- ARRAY['b', '1'];-> 'a';|| {json}»)
            jsonb_set({json}, ARRAY[«'a';'z';'b', '1', 'c';'b', '-9';'5'»], {json}«;, false»)
            «(SELECT jsonb_agg(key || value::text) FROM jsonb_each({json}));to_jsonb(a)»
            """,
        ["list="] = "ARRAY[«{plain};{plain}, {plain};{plain}, NULL, {small=}»]::numeric[]",
        ["list."] = "§.list",
        ["list"] = """
            «({list} || {list});array_append({list}, {number});({int} || {list});{list}::numeric(6, 1)[]»
            ARRAY(SELECT generate_series({plain}, «3;-3.5», «1;0.75;-2»))::numeric[]
            """,
    };

    /// <summary>
    /// Further edge cases. Floating-point sums use a fixed row order, and averages avoid huge values whose squares
    /// overflow in PostgreSQL. Letters are ASCII, because the reference PostgreSQL server has no locale.
    /// </summary>
    private static readonly Dictionary<string, string> Edges = new()
    {
        ["edge"] = """
            SELECT sum(x«;::real») FROM (VALUES ({huge}), ({huge}), ({huge})) t(x)
            SELECT «avg(x);array_agg(x);json_agg(x)» FROM (VALUES ({term}), ({term}), ({term}), ({term})) t(x)
            SELECT sum(§.«real;single») OVER (ORDER BY id ROWS «1;3;UNBOUNDED» PRECEDING) {some} ORDER BY id
            SELECT sum(x) OVER (ROWS 1 PRECEDING) FROM (VALUES ({huge}), ({huge}), ({term}), ({term})) t(x)
            SELECT timezone('{place}', «TIMESTAMP;TIMESTAMPTZ» '{era}-«01;03;04;07;09;10;11»-«0;1;2»{d} {clock}')
            SELECT date_trunc('«hour;day;month;year»', TIMESTAMPTZ '{era}-«03;10»-2{d} {clock}', '{place}')
            SELECT «octet_length;length;to_json;quote_literal;upper;concat»({padded}) FROM vals a WHERE id = {id}
            SELECT {padded} «{compare};||;LIKE» «{padded};{code};{code}::text;{code}::varchar» FROM vals a WHERE id = 7
            SELECT «ARRAY[{padded}, {code}];ARRAY[{padded}]::«text;char(2);varchar(2)»[]» FROM vals a WHERE id = {id}
            SELECT {padded} «= ANY (ARRAY[{padded}]);IN ({code}, {code})» FROM vals a WHERE id = {id}
            SELECT «array_agg({padded} ORDER BY id);string_agg({padded}, '|' ORDER BY id)» {some}
            SELECT count(DISTINCT {padded}) {some}
            SELECT x FROM (SELECT id, {padded} AS x {some} UNION ALL SELECT 0, {padded=}) t ORDER BY x, id
            SELECT {raw} «->> 'a';->> 0;#>> ARRAY['a', 'b'];::jsonb;::text» FROM vals a WHERE id = {id}
            SELECT json_«object_keys;array_elements;array_elements_text;typeof»({raw}) FROM vals a WHERE id = {id}
            SELECT * FROM json_each«;_text»({raw=})
            SELECT json_agg(«{raw};§.list;t» ORDER BY id) FROM vals a JOIN (SELECT 1 AS id, 'x' AS b) t USING (id)
            """,
        ["term"] = "(«{plain};{money};0.1;1e15;1e-300;'Infinity';'-Infinity';NULL»)::float8\n(1 / 3::float8)",
        ["huge"] = "(«1e308;-1e308;1.7e308;3e38;16777216»)::float8\n{term}",
        ["era"] = "«18{d}{d};19«0;1;2;3;4;6;7»{d};19{d}{d};20{d}{d};2{d}{d}{d}»",
        ["place"] = """
            «Africa/Monrovia;Europe/Amsterdam;Europe/Dublin;Asia/Kolkata;America/St_Johns;Europe/Paris;Asia/Tehran»
            «America/Santiago;Asia/Jerusalem;America/Nuuk;Africa/Cairo;Africa/Casablanca;Pacific/Chatham;Etc/GMT+5»
            """,
        ["match"] = """
            «substring;regexp_match;regexp_match;regexp_like»('{subject}', '{regex}')
            regexp_matches('{subject}', '{regex}', '«g;gi»')
            regexp_replace('{subject}', '{regex}', '«<\&>;[\1|\2];»'«;, 'g'»)
            """,
        ["subject"] = "{letters}{letters}{letters}«;{letters}{letters}»",
        ["letters"] = "«a;a;b;ab;ab;abc;aa;bc;c;12; ;B;😀»",
        ["regex"] = "«;;;^»{branch}«;;|{branch}»«;;;$»",
        ["branch"] = "{piece}«;{piece};{piece};{piece}{piece}»",
        ["piece="] = "«a;b;ab;c;.;[ab];[^a];\\d;\\S»«;;{times}»",
        ["piece."] = "{piece=}",
        ["piece"] = "(«;;?:»{piece}«;{piece}»«;|{piece};|{piece}{piece};|»)«;{times}»\n{piece=}",
        ["times"] = "«*;+;?;*;+;?;{2};{1,2};{0,2};{1,1};{2,}»«;;;?»",
        ["padded="] = "{code}::«char(2);char(4);char(6);bpchar»",
        ["padded."] = "§.code",
        ["padded"] = """
            «coalesce;nullif»({padded}, «{padded};{code};{code}::text;{code}::varchar»)
            «greatest;least»({padded}, «'b ';'A'::char(3)»)
            CASE WHEN id % 2 = 0 THEN {padded} ELSE «{padded};{code}» END
            «{padded};{padded}::text;{padded}::varchar(3)»::«char(3);char(7);bpchar»
            (ARRAY[{padded}, {padded}])[«1;2»]
            """,
        ["raw="] = """
            '«{"b":1e2,  "a": {"z":1.0,"b" : [ 1,2 ]}};{"a":1, "a" : [ "\u0041" ],"":null}; [ {"a" :2} , 1.50 ] »'::json
            '«7;"x";null;[];[[1,  2],"a\/b"];{"bb":true,"a":"\n"}»'::json
            """,
        ["raw."] = "§.raw",
        ["raw"] = """
            ({raw} «-> 'a';-> 'b';-> 0;-> -1;#> ARRAY['a', 'b'];#> ARRAY['0'];#> ARRAY[]::text[]»)
            json_extract_path({raw}, «'a';'0', 'a'»)
            «json_build_array({raw}, {json});json_build_object('k', {raw}, 'k', §.code);to_json({json});{json}::json»
            «to_jsonb({raw});jsonb_build_object('b', {raw}, 'a', 1);{raw}::jsonb»::json
            """,
    };

    internal static readonly Dictionary<string, string[]> Rules = Statements
        .Concat(Numbers).Concat(Times).Concat(Others).Concat(Edges)
        .ToDictionary(static rule => rule.Key, static rule => rule.Value.Split('\n'));
}
