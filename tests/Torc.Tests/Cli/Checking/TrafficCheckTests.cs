using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Torc.Cli.Checking;
using Torc.Cli.Migration;
using Torc.Commands;
using Torc.Core.Rows;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;
using Torc.Tests.Architecture;

namespace Torc.Tests.Cli.Checking;

/// <summary>Plants documented differences in recordings, and expects the check to find them and nothing else.</summary>
public sealed class TrafficCheckTests : IDisposable
{
    private const string Index = "FT.CREATE i SCHEMA t TEXT n NUMERIC;";

    private readonly TrialNode _node = new();
    private readonly DataSummary _data = new();

    public void Dispose() => _node.Dispose();

    [Fact]
    public void Missing_commands_and_options_are_found()
    {
        (string Traffic, string Expected)[] cases =
        [
            ("GRAPH.QUERY g x", "missing-command GRAPH.QUERY"),
            ("EVAL return 0; lua GRAPH.QUERY g x", "missing-command GRAPH.QUERY"),
            ("CLIENT IMPORT-SOURCE on", "missing-command CLIENT IMPORT-SOURCE"),
            ("FT.ADD i d 1 FIELDS f v", "missing-command FT.ADD"),
            ("CLUSTER RESET", "administration CLUSTER RESET"),
            ("SET k v NOSUCHOPTION", "refused-command SET"),
            ("INCRBYFLOAT f 0x1p3", "refused-command INCRBYFLOAT"),
            ("ZRANGEBYSCORE z 0x1 0x2", "refused-command ZRANGEBYSCORE"),
            ("MOVE k 16", "refused-command MOVE"),
            ("SWAPDB 0 16", "refused-command SWAPDB"),
            ("EVAL return( 0", "refused-command EVAL"),
            ("JSON.SET j $ 1 FORMAT JSON", "refused-command JSON.SET"),
            ("JSON.SET j $ [1]; JSON.GET j $[?(@==[1])]", "refused-command JSON.GET"),
            ("JSON.GET absent $[?(@==[1])]", "refused-command JSON.GET"),
            ("FT.CREATE g SCHEMA s GEOSHAPE", "refused-command FT.CREATE"),
            ("FT.CREATE g TEMPORARY 10 SCHEMA s TEXT", "refused-command FT.CREATE"),
            ("FT.CREATE g LANGUAGE tamil SCHEMA s TEXT", "refused-command FT.CREATE"),
            (Index + "FT.SEARCH i w SCORER HAMMING DIALECT 2", "refused-command FT.SEARCH"),
            (Index + "FT.AGGREGATE i * APPLY matched_terms() AS m DIALECT 2", "refused-command FT.AGGREGATE"),
            (Index + "FT.AGGREGATE i * GROUPBY 0 REDUCE COLLECT 0 DIALECT 2", "refused-command FT.AGGREGATE"),
            (Index + "FT.AGGREGATE i * FORMAT EXPAND DIALECT 3", "refused-command FT.AGGREGATE"),
            (Index + "FT.SEARCH i w", "setting search-default-dialect"),
            ("TS.RANGE absent - + NOSUCHOPTION", "refused-command TS.RANGE"),
            ("ARGREP absent - + RE a{~1}", "refused-command ARGREP"),
            ("JSON.GET absent $[?(1)]", "refused-command JSON.GET"),
            (@"JSON.GET absent $[?(@.a\x20+\x201==2)]", "refused-command JSON.GET"),
            ("JSON.ARRPOP absent $ last", "refused-command JSON.ARRPOP"),
            (Index + "FT.SEARCH i w SCORER BM25STD.NORM DIALECT 2", "refused-command FT.SEARCH"),
            ("FT.SEARCH unrecorded w SCORER HAMMING DIALECT 2", "refused-command FT.SEARCH"),
            ("FT.SEARCH unrecorded @color:{red} DIALECT 2", "incomplete index unrecorded"),
            ("FT.CONFIG SET MINPREFIX 2; FT.CONFIG SET TIMEOUT 9000", "administration FT.CONFIG SET MINPREFIX"),
            ("FT.CONFIG GET MAXEXPANSIONS; FT.CONFIG GET TIMEOUT", "administration FT.CONFIG GET MAXEXPANSIONS"),
            ("BF.RESERVE b 0.01 100 NONSCAL", "refused-command BF.RESERVE"),
            ("SET s a; BITCOUNT s 0", "setting BITCOUNT"),
            ("HEXPIRE h 10 XX GT FIELDS 1 f", "setting HEXPIRE"),
            ("EVAL return 0; lua FT.SEARCH none w DIALECT 2", "refused-in-transaction FT.SEARCH in a script"),
            ("EVAL return 0; lua FT.DROPINDEX none", "refused-in-transaction FT.DROPINDEX in a script"),
            ("EVAL return 0; lua TS.MGET FILTER a=b", "refused-in-transaction TS.MGET in a script"),
            ("EVAL return 0; lua SWAPDB 0 1", "refused-in-transaction SWAPDB in a script"),
            ("EVAL return 0; lua MIGRATE h 1 k 0 1", "refused-in-transaction MIGRATE in a script"),
            ("MULTI; MIGRATE h 1 k 0 1; EXEC", "refused-in-transaction MIGRATE in MULTI"),
            ("CLIENT TRACKING on NOLOOP", "slow-tracking CLIENT TRACKING"),
        ];

        Mismatches(cases).ShouldBeEmpty();
        Problems(["1.0 [16 127.0.0.1:1] \"get\" \"k\""]).ShouldBe("database database 16");
    }

    [Fact]
    public void Commands_that_exceed_a_limit_by_themselves_are_found()
    {
        string pattern = $"*{new string('a', 16_385)}*", nested = new string('[', 129) + new string(']', 129);
        (string Traffic, string Expected)[] cases =
        [
            ($"KEYS {pattern}", "refused-command KEYS"),
            ($"PSUBSCRIBE {pattern}", "refused-command PSUBSCRIBE"),
            ("SADD s a; SRANDMEMBER s -1048577", "refused-command SRANDMEMBER"),
            ($"SET a {new string('a', 5000)}; SET b {new string('b', 5000)}; LCS a b", "refused-command LCS"),
            ($"JSON.SET j $ {nested}", "refused-command JSON.SET"),
            ($"JSON.SET j $ 1; JSON.GET j $.{new string('a', 5000)}", "refused-command JSON.GET"),
            ($"TS.CREATE t LABELS a {new string('a', 17_000)}", "refused-command TS.CREATE"),
            ("BF.RESERVE b 0.0001 1000000000", "refused-command BF.RESERVE"),
            ($"FT.SUGADD s {new string('a', 1025)} 1", "refused-command FT.SUGADD"),
            (Index + $"FT.SEARCH i {new string('(', 65)}w{new string(')', 65)} DIALECT 2", "refused-command FT.SEARCH"),
            ($"CLIENT TRACKING on BCAST{Repeat(10_001, " PREFIX p#:")}", "refused-command CLIENT TRACKING"),
            ($"SET {new string('k', 16 << 20)} v", "refused-command SET"),
            ($"RPUSH l{Repeat(RespLimits.Default.ArgumentsMax, " a")}", "over-limit RPUSH arguments"),
            ($"WATCH{Repeat(Capabilities.TransactionKeysMax, " k#")}", "over-limit keys of a transaction"),
            ($"MULTI; EXISTS{Repeat(Capabilities.TransactionKeysMax / 2, " k#")}; GET k; "
                + $"EXISTS{Repeat(Capabilities.TransactionKeysMax / 2, " l#")}; EXEC",
                "over-limit keys of a transaction"),
            ($"MULTI; EVAL return 0{Repeat(Capabilities.QueuedScriptCallsMax + 1, "; lua PING")}; EXEC",
                "over-limit script in MULTI"),
        ];

        Mismatches(cases).ShouldBeEmpty();
        Problems(["1.0 [0 c] \"eval\" \"return\" \"0\"", "6.1 [0 lua] \"ping\""]).ShouldBe("near-limit script time");
    }

    [Fact]
    public void Queries_and_documents_that_exceed_a_limit_are_found() => Mismatches(
    [
        (Index + $"FT.SEARCH i w{Repeat(16_385, "|w#")} DIALECT 2", "refused-command FT.SEARCH"),
        (Index + $"FT.SEARCH i {new string('w', (1 << 20) + 1)} DIALECT 2", "refused-command FT.SEARCH"),
        (Index + $"FT.SEARCH i \\\"{Repeat(65, @"w#\x20")}\\\" DIALECT 2", "refused-command FT.SEARCH"),
        (Index + $"FT.AGGREGATE i *{Repeat(129, " APPLY 1 AS a#")} DIALECT 2", "refused-command FT.AGGREGATE"),
        (Index + $"FT.AGGREGATE i * APPLY 1{Repeat(1000, "+@n")} AS a DIALECT 2", "refused-command FT.AGGREGATE"),
        ($"FT.AGGREGATE unrecorded *{Repeat(129, " APPLY 1 AS a#")} DIALECT 2", "refused-command FT.AGGREGATE"),
        (Index + $"FT.SPELLCHECK i w{Repeat(9, " TERMS INCLUDE d#")}", "refused-command FT.SPELLCHECK"),
        ($"FT.DICTADD d{Repeat(20_000, " word#")}", "refused-command FT.DICTADD"),
        (Index + "FT.SEARCH i * LIMIT 100000 10 DIALECT 2", "near-limit FT.SEARCH rows"),
        (Index + "FT.AGGREGATE i * LIMIT 0 100001 DIALECT 2", "near-limit FT.AGGREGATE rows"),
        (Index + "FT.SEARCH i * LIMIT 99990 10 DIALECT 2; FT.AGGREGATE i * LIMIT 0 100001 WITHCURSOR DIALECT 2", ""),
        (Index + $"HSET d t {Repeat(100_001, "w,")}", "near-limit indexed document"),
        (Index + $"HSET d t {new string('w', (16 << 20) + 1)}", "near-limit indexed document"),
        (Index + $"HSET d t {Repeat(100_000, "w,")} n 1; HSET e n text", ""),
    ]).ShouldBeEmpty();

    [Fact]
    public void Parameters_and_work_that_exceed_a_limit_are_found() => Mismatches(
    [
        ("ARGREP absent - + RE (a{255}){255}", "refused-command ARGREP"),
        ($"ARGREP absent - +{Repeat(251, " EXACT #")}", "refused-command ARGREP"),
        ($"ARSET a 0 {new string('a', 200_000)}; ARGREP a - +{Repeat(250, " MATCH b#")}", "refused-command ARGREP"),
        ($"JSON.GET j $[?{new string('(', 33)}@.a{new string(')', 33)}]", "refused-command JSON.GET"),
        ($"VSIM absent VALUES 2 1 1 FILTER {Repeat(3000, ".a+")}1", "refused-command VSIM"),
        ($"VSIM absent ELE e FILTER {Repeat(3000, ".a+")}1", "refused-command VSIM"),
        ("VSIM absent VALUES 2 1 1 FILTER .a>1 COUNT 3; VSIM absent ELE values WITHSCORES", ""),
        ($"VADD v REDUCE 5000 VALUES 5000{Repeat(5000, " 1")} e", "refused-command VADD"),
        ($"VADD v VALUES 65537{Repeat(65_537, " 1")} e", "refused-command VADD"),
        ("CF.RESERVE c 1073741824", "refused-command CF.RESERVE"),
        ("CMS.INITBYDIM s 10 1025", "refused-command CMS.INITBYDIM"),
        ($"CMS.INITBYDIM s 10 1024; CMS.INCRBY s {new string('a', 200_000)} 1", "refused-command CMS.INCRBY"),
        ("TOPK.RESERVE t 100001", "refused-command TOPK.RESERVE"),
        ("TDIGEST.CREATE d COMPRESSION 100001", "refused-command TDIGEST.CREATE"),
        ("TS.CREATE {t}" + Repeat(65, "; TS.CREATE {t}#; TS.CREATERULE {t} {t}# AGGREGATION avg 10"),
            "refused-command TS.CREATERULE"),
        ("SETBIT b 300000000 1; BITFIELD b SET u8 0 1 SET u8 300000000 1", "refused-command BITFIELD"),
        ($"CLIENT SETNAME {new string('a', 1025)}", "refused-command CLIENT SETNAME"),
    ]).ShouldBeEmpty();

    [Fact]
    [Trait("Category", "Long")]
    public void Scripts_and_subscriptions_that_may_exceed_a_limit_are_found()
    {
        string third = new('a', 22 << 20);

        Mismatches(
        [
            ($"EVALSHA a 0 {third} {third} {third}", "near-limit script memory"),
            ($"SUBSCRIBE 1{third} 2{third}; SUBSCRIBE 3{third}", "near-limit subscriptions"),
            ($"SUBSCRIBE 1{third} 2{third}; UNSUBSCRIBE; SUBSCRIBE 3{third}", ""),
        ]).ShouldBeEmpty();
        Problems(["1.0 [0 c] \"multi\"", "2.0 [0 c] \"evalsha\" \"a\" \"0\"", "2.5 [0 c] \"exec\""])
            .ShouldBe("near-limit script in MULTI");
        Problems(["1.0 [0 c] \"multi\"", "2.0 [0 c] \"evalsha\" \"a\" \"0\"", "2.01 [0 c] \"exec\""]).ShouldBe("");
    }

    [Fact]
    public void Replies_and_changes_that_are_too_large_for_a_collection_of_the_source_are_found()
    {
        Remember("list", RowKind.List, 100 << 20, elements: 1000);
        Remember("set", RowKind.Set, 20 << 20, elements: 10);
        Remember("zset", RowKind.SortedSet, 2L << 30, elements: 1000);
        Remember("stream", RowKind.Stream, 100 << 20, elements: 1000);
        Remember("page:1", RowKind.String, 65 << 20);
        string half = new('a', 9 << 20);

        Mismatches(
        [
            ("LPOP list 300; LRANGE list 0 -1; MULTI; LRANGE list -100 -1; XRANGE stream - + COUNT 10; EXEC", ""),
            ("SRANDMEMBER set -100; XREAD COUNT 900 STREAMS stream 0; SORT ids GET other:*; GET page:1", ""),
            ("LPOP list 400", "near-limit LPOP reply"),
            ("BLMPOP 0 1 list LEFT COUNT 400", "near-limit BLMPOP reply"),
            ("XREAD COUNT 900 BLOCK 0 STREAMS stream $", "near-limit XREAD reply"),
            ("GEOSEARCH zset FROMLONLAT 0 0 BYRADIUS 1 km COUNT 900", "near-limit GEOSEARCH reply"),
            ("MULTI; LRANGE list 100 900; EXEC", "near-limit LRANGE reply"),
            ("EVALSHA a 0; lua ZRANGEBYSCORE zset -inf +inf", "near-limit ZRANGEBYSCORE reply"),
            ("SRANDMEMBER set -200", "near-limit SRANDMEMBER reply"),
            ("MULTI; SUNION set; EXEC", "near-limit SUNION value"),
            ("SORT ids GET page:*", "near-limit SORT value"),
            ("EVALSHA a 0; lua GET page:1", "near-limit script memory"),
            ($"RPUSH list {half}; RPUSH list {half}; RPUSH other {half} {half}", ""),
            ($"MULTI; RPUSH list {half}; RPUSH list {half}; EXEC", "near-limit change of a large value"),
            ($"MULTI{Repeat(2001, "; ZADD zset 1 m#")}; EXEC", "near-limit change of a large value"),
            ("EVALSHA a 0" + Repeat(512, "; lua LINDEX list #"), ""),
            ("EVALSHA a 0" + Repeat(513, "; lua LINDEX list #"), "near-limit commands of a script"),
        ]).ShouldBeEmpty();
    }

    [Fact]
    public void Commands_that_are_too_large_for_another_type_of_the_source_are_found()
    {
        Remember("json", RowKind.Json, 65 << 20);
        Remember("series", RowKind.Series, 5 << 20, elements: 3_000_000);
        Remember("bloom", RowKind.Bloom, 100 << 20);
        Remember("cuckoo", RowKind.Cuckoo, 1 << 20);
        Remember("sketch", RowKind.CountMinSketch, 30 << 20);
        Remember("ring", RowKind.Array, 20 << 20);
        _data.Indexes["large"] = new StoredIndex(RowKind.Hash, [], Documents: 100_001);
        _data.Indexes["small"] = new StoredIndex(RowKind.Hash, [], Documents: 100);

        Mismatches(
        [
            ("JSON.GET json; JSON.SET json $.a 1; JSON.MGET json $.a; BF.MADD bloom a; CMS.MERGE sketch 3 a b c", ""),
            ("TS.RANGE series - + COUNT 10; TS.RANGE series - + AGGREGATION avg 10; TS.RANGE series 5 6", ""),
            ("ARRING ring 10 a; ARRING ring 10 b; FT.SEARCH small * LIMIT 0 1000000 DIALECT 2", ""),
            ("JSON.GET json $..a", "near-limit JSON.GET value"),
            ("JSON.MGET json $", "near-limit JSON.MGET value"),
            ("TS.RANGE series - +", "near-limit TS.RANGE value"),
            ("DUMP json", "near-limit DUMP value"),
            ("DUMP ring; DUMP bloom; MULTI; CMS.MERGE sketch 2 a b; EXEC", ""),
            ("TS.DEL series - +", "near-limit TS.DEL value"),
            ($"BF.MADD bloom{Repeat(20_000, " #")}", "near-limit BF.MADD value"),
            ("CF.COMPACT cuckoo", "near-limit CF.COMPACT value"),
            ("MULTI; CMS.MERGE sketch 3 a b c; EXEC", "near-limit CMS.MERGE value"),
            ("ARRING ring 10 a; ARRING ring 20 b", "near-limit ARRING value"),
            ("FT.AGGREGATE large * DIALECT 2", "near-limit FT.AGGREGATE rows"),
            ("FT.CREATE large SCHEMA v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2; "
                + @"FT.SEARCH large *=>[KNN\x20100001\x20@v\x20$v] PARAMS 2 v a DIALECT 2",
                "near-limit FT.SEARCH rows"),
        ]).ShouldBeEmpty();
    }

    [Fact]
    public void The_differences_in_the_guides_get_a_note()
    {
        string[] commands =
        [
            "EVALSHA", "SUBSCRIBE", "CLIENT TRACKING", "ACL GETUSER", "MEMORY STATS", "SYNC", "TIME", "XINFO STREAM",
            "XINFO CONSUMERS", "ARINFO", "JSON.DEBUG MEMORY", "JSON.DEL", "JSON.NUMINCRBY", "JSON.MSET", "FT.SEARCH",
            "FT.AGGREGATE", "FT.HYBRID", "FT.PROFILE", "FT.ALTER", "FT.SYNUPDATE", "FT.DICTADD", "TS.CREATERULE",
            "TS.MGET", "BF.SCANDUMP", "CF.LOADCHUNK", "CF.DEL", "CMS.MERGE", "TOPK.INCRBY", "TDIGEST.QUANTILE",
            "VLINKS", "VADD",
        ];
        string[] options =
        [
            "RESTORE FREQ", "XREADGROUP CLAIM", "XTRIM MINID", "ARGREP RE", "FT.CREATE NOHL", "FT.CREATE PHONETIC",
            "FT.CREATE LANGUAGE", "FT.CREATE COMPRESSION", "FT.SEARCH WITHSCORES", "FT.SEARCH SUMMARIZE",
            "FT.SEARCH WITHSORTKEYS", "TS.CREATE CHUNK_SIZE", "TS.GET LATEST", "VSIM NOTHREAD",
        ];

        foreach (string command in commands)
            Notes(command).ShouldContain(command);
        foreach (string option in options)
            Notes(option.Replace(" ", " key ", StringComparison.Ordinal)).ShouldContain(option);
    }

    [Fact]
    public void Only_the_value_of_a_plain_SET_may_exceed_a_record()
    {
        string value = new('v', SizeCheck.RecordBytesMax + 1);

        Mismatches(
        [
            ($"SET k {value}", ""),
            ($"SET {new string('k', 70_000)} {value}", "over-limit SET key name"),
            ($"MULTI; SET k {value}; EXEC", "over-limit SET argument"),
            ($"HSET k f {value}", "over-limit HSET argument"),
        ]).ShouldBeEmpty();
    }

    [Fact]
    public void Commands_that_are_too_large_for_the_values_of_the_source_are_found()
    {
        _data.Remember(new KeyName(0, [.. "text"u8]), RowKind.String, 65 << 20);
        _data.Remember(new KeyName(0, [.. "{a}set"u8]), RowKind.Set, 65 << 20);
        _data.Remember(new KeyName(0, [.. "series"u8]), RowKind.Series, 65 << 20);
        _data.Add(new KeyName(0, new byte[100]), RowKind.String, 200, weight: 1_000_000);

        Mismatches(
        [
            ("GET text; SET text v; BITOP NOT to text; SMEMBERS {a}set; SUNION {a}set; DUMP {a}set", ""),
            ("RENAME {a}set {a}new; MULTI; SUNIONSTORE {a}set small; EXEC", ""),
            ("GETDEL text", "over-limit GETDEL value"),
            ("GETEX text", "over-limit GETEX value"),
            ("SET text v GET", "over-limit SET value"),
            ("MGET a text", "over-limit MGET value"),
            ("LCS text text", "over-limit LCS value"),
            ("MULTI; BITOP NOT to text; EXEC", "over-limit BITOP value"),
            ("EVAL return 0; lua SUNION {a}set", "near-limit SUNION value"),
            ("MULTI; DUMP {a}set; EXEC", "near-limit DUMP value"),
            ("DUMP series", "near-limit DUMP value"),
            ("SORT {a}set BY w* STORE to", "near-limit SORT value"),
            ("MULTI; SMEMBERS {a}set; EXEC", "near-limit SMEMBERS reply"),
            ("RENAME {a}set other", "slow-rename RENAME"),
            ("KEYS *", "near-limit KEYS"),
        ]).ShouldBeEmpty();
    }

    [Fact]
    public void A_busy_queue_needs_a_hash_tag() => Mismatches(
    [
        (Repeat(60, "EVALSHA a 0; lua HSET q:mail:# f v; lua LPUSH q:mail:wait #;"), "hash-tag \"q:mail:\""),
        (Repeat(60, "MULTI; SADD queues mail; LPUSH queue:mail #; EXEC;"), "hash-tag \"queues\""),
        (Repeat(60, "EVALSHA a 1 unused; lua HSET {q}:# f v; lua LPUSH {q}:wait #;"), ""),
        (Repeat(60, "MULTI; SET user:# v; SET mail:# v; EXEC;"), ""),
        (Repeat(60, "MULTI; GET a; GET b; EXEC;"), ""),
    ]).ShouldBeEmpty();

    [Fact]
    public void Errors_that_depend_on_the_data_are_no_alarm() => Problems(Lines(
        "SET s text; LPUSH s a; INCR s; INCRBYFLOAT s 1; RENAME absent b; LSET absent 0 a; "
        + "XREADGROUP GROUP g c BLOCK 0 STREAMS absent >; XGROUP CREATE absent g $; "
        + "XINFO STREAM absent; BLPOP absent 0; EVALSHA abc 0; FCALL f 0; "
        + "JSON.SET absent $.a 1; JSON.ARRAPPEND absent $ 1; TS.GET absent; BF.INFO absent; FT.INFO absent; "
        + "FT.SEARCH absent w DIALECT 2; FT.ALIASDEL absent; FT.CURSOR READ absent 1; FT.DROPINDEX absent; "
        + $"{Index}{Index} GEOSEARCH absent FROMMEMBER m BYRADIUS 1 km; ZADD z 0x10 m; CLIENT TRACKING on REDIRECT 99; "
        + "SUBSCRIBE c; WAIT 5 0; SHUTDOWN; MULTI; SELECT 1; PING; EXEC")).ShouldBe("");

    [Fact]
    public void Every_command_that_the_manual_says_behaves_differently_gets_a_note()
    {
        string table = Repository.Read("docs/start/coming-from-redis.md")
            .Split("## Commands that behave differently")[1].Split("\n## ")[0];
        string[] names = [.. table.Split('\n').Where(static row => row.StartsWith("| `", StringComparison.Ordinal))
            .SelectMany(static row => Regex.Matches(row.Split('|')[1], "`(.+?)`"))
            .Select(static name => name.Groups[1].Value)];

        names.Length.ShouldBeGreaterThan(20);
        foreach (string name in names)
            Notes(name).ShouldBe([name]);
    }

    [Fact]
    public void Options_and_patterns_that_behave_differently_get_a_note()
    {
        Notes("RESTORE k 0 x IDLETIME 5").ShouldBe(["RESTORE IDLETIME"]);
        Notes("BGSAVE; BGREWRITEAOF; SCRIPT FLUSH").ShouldBe(["BGREWRITEAOF", "BGSAVE", "SCRIPT FLUSH"]);
        Notes("SCRIPT DEBUG yes").ShouldBe(["SCRIPT DEBUG"]);
        Notes("SCRIPT LOAD --allow-oom").ShouldBe(["allow-oom"]);
        Notes(Index + "TS.CREATE t").ShouldBe(["search-flush-drops-indexes", "ts-duplicate-policy"]);
        Notes("SORT l BY w* ALPHA STORE to").ShouldBe(["SORT"]);
        Notes(Repeat(8, "SET k# v;")).ShouldBe(["SET pipeline"]);
        Notes(Repeat(7, "SET k# v;") + Repeat(8, "INCR n;")).ShouldBeEmpty();
    }

    [Fact]
    public void Errors_show_options_but_no_values()
    {
        Finding[] findings = Check(Lines(
            $"{Index} FT.SEARCH i @t:(hunter2 DIALECT 2; FT.AGGREGATE i * APPLY hunter2(1) AS a; JSON.SET j $ 1;"
            + "JSON.GET j $[?(@==['hunter2'])]; EVAL x='a'hunter2( 0; TS.CREATE t hunter2;"
            + "FT.CREATE g SCHEMA s GEOSHAPE"));

        findings.Count(static finding => finding.Rule == Rules.RefusedCommand).ShouldBe(6);
        findings.ShouldAllBe(static finding => !finding.Message.Contains("hunter"));
        findings.ShouldContain(static finding => finding.Message.Contains("GEOSHAPE"));
    }

    [Fact]
    public void A_recording_is_grouped_into_what_the_source_ran_without_interruption()
    {
        var findings = new Findings();
        RecordedRequest[] requests = [.. new MonitorReader("log", findings).Read(
        [
            "OK",
            "1.1 [0 [::1]:5] \"multi\"",
            "+1.2 [0 unix:/run/redis.sock] \"set\" \"a\\x00\\\"] \" \"\"  ",
            "",
            "1.3 [0 [::1]:5] \"evalsha\" \"abc\" \"0\"",
            "1.4 [0 lua] \"get\" \"a\"",
            "1.5 [2 [::1]:5] \"select\" \"2\"",
            "1.6 [2 [::1]:5] \"exec\"",
            "1.7 [2 [::1]:5] \"get\" \"b\"",
            "1.8 [2 [::1]:5] \"set\" \"b\" \"cut of",
        ])];

        requests
            .Select(static request => $"{request.IsMulti} {string.Join(',', request.WithCalls.Select(c => c.Name))}")
            .ShouldBe(["False set", "True evalsha,get,select", "False get"]);
        requests[0].Keys.ShouldBe([new KeyName(0, [.. "a\0\"] "u8])]);
        requests[2].Keys[0].Database.ShouldBe(2);
        findings.Sorted.ShouldHaveSingleItem().Examples.ShouldBe(["log line 10"]);
    }

    [Fact]
    public void Another_kind_of_file_is_refused_without_showing_it() =>
        Should.Throw<SettingException>(() => Check(["SET key hunter2"])).Message.ShouldNotContain("hunter2");

    /// <summary>Repeats a text, with its number in place of <c>#</c>.</summary>
    private static string Repeat(int count, string text) => string.Concat(Enumerable.Range(0, count)
        .Select(number => text.Replace("#", number.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal)));

    /// <summary>Formats commands, separated by semicolons, as MONITOR does. A script's own begin with "lua".</summary>
    private static IEnumerable<string> Lines(string traffic) => traffic
        .Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
        .Select(static command => command.Split(' ') switch
        {
            ["lua", .. var words] => $"1.0 [0 lua] \"{string.Join("\" \"", words)}\"",
            var words => $"1.0 [0 127.0.0.1:1] \"{string.Join("\" \"", words)}\"",
        });

    private void Remember(string key, RowKind kind, long bytes, long elements = 0) =>
        _data.Remember(new KeyName(0, Encoding.UTF8.GetBytes(key)), kind, bytes, elements);

    private string[] Mismatches((string Traffic, string Expected)[] cases) =>
    [
        .. cases.Select(plant => (plant.Traffic, plant.Expected, Found: Problems(Lines(plant.Traffic))))
            .Where(static plant => plant.Found != plant.Expected)
            .Select(static plant => $"{plant.Traffic[..Math.Min(plant.Traffic.Length, 90)]} gives '{plant.Found}'"),
    ];

    private string Problems(IEnumerable<string> lines) => string.Join(", ", Check(lines)
        .Where(static finding => finding.Rule.Severity != Severity.Note)
        .Select(static finding => $"{finding.Rule.Id} {finding.Subject}"));

    private string[] Notes(string traffic) => [.. Check(Lines(traffic))
        .Where(static finding => finding.Rule.Severity == Severity.Note).Select(static finding => finding.Subject)];

    private Finding[] Check(IEnumerable<string> lines)
    {
        _node.Call("FLUSHALL").IsError.ShouldBeFalse();
        var findings = new Findings();
        var check = new TrafficCheck(_node, _data, findings);
        foreach (RecordedRequest request in new MonitorReader("log", findings).Read(lines))
            check.Examine(request);
        check.Finish();
        return [.. findings.Sorted];
    }
}
