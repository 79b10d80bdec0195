namespace Torc.Tests.Node.Feeds.Capture;

/// <summary>
/// An example of every write command for the change feed tests, preceded by setup commands that ensure that it changes
/// a key. Those tests also send random commands to the same keys, so the examples run on values of every size. <c>#</c>
/// stands for an increasing number.
/// </summary>
internal static class WriteExamples
{
    private const string Seconds = "4102444800", Millis = "4102444800000";

    public static IReadOnlyList<string[]> All { get; } =
    [
        .. After("SET n 5; DEL n2",
            "SET n # EX 99999", "SETEX n 99999 v", "PSETEX n 99999999 v", "SETNX n2 v", "GETSET n v", "GETDEL n",
            "GETEX n EX 99999", "INCR n", "DECR n", "INCRBY n 2", "DECRBY n 2", "INCRBYFLOAT n 0.5", "INCREX n",
            "DEL n n2", "UNLINK n", "DELEX n IFEQ 5", "DELIFEQ n 5", "MSET n 1 n2 2 n 3", "MSETNX n2 1",
            "MSETEX 2 n 1 n2 2 EX 99999", "RENAME n n2", "RENAMENX n n2", "BITOP NOT n2 n", "APPEND a x#",
            "SETRANGE n 3 x", "SETBIT n 0 1", "BITFIELD n SET u8 8 7", "PFADD n2 #", "PFADD p #; PFMERGE n2 p",
            "PFADD n2 1; PFDEBUG TODENSE n2", "RESTORE n 0 <dump> REPLACE", "RESTORE-ASKING n2 0 <dump>",
            "TORC.LOAD n \u0001\0\0\0\0\0\0\0\0 v", "TORC.CHECKPOINT n v", "PEXPIREAT n 39102444800000; TORC.UNHOLD n",
            "TORC.MCSET n v", "TORC.MCINCR n 1 NEWCAS #", "TORC.MCDEL n", "TORC.MCTOUCH n2 VIVIFY 0 NEWCAS #",
            "TORC.REQUEST id# INCR n", "SET m# v; MOVE m# <database>"),
        .. After("HSET h f 1",
            "HSET h f 2", "HMSET h f 2", "HSETNX h g# 1", "HINCRBY h f 1", "HINCRBYFLOAT h f 0.5", "HDEL h f",
            "HGETDEL h FIELDS 1 f", "EXPIRE h 99999", "PEXPIRE h 99999999", $"EXPIREAT h {Seconds}",
            $"PEXPIREAT h {Millis}", "EXPIRE h 99999; PERSIST h", "COPY h h2 REPLACE"),
        .. After("HSET h f 1; COPY h h2 REPLACE",
            "HEXPIRE h2 99999 FIELDS 1 f", "HPEXPIRE h2 99999999 FIELDS 1 f", $"HEXPIREAT h2 {Seconds} FIELDS 1 f",
            $"HPEXPIREAT h2 {Millis} FIELDS 1 f", "HGETEX h2 EX 99999 FIELDS 1 f", "HSETEX h2 EX 99999 FIELDS 1 f 2",
            "HEXPIRE h2 99999 FIELDS 1 f; HPERSIST h2 FIELDS 1 f", "HPEXPIREAT h2 1 FIELDS 1 f", "RENAME h2 h",
            "SET h2 text", "PEXPIREAT h2 1"),
        .. After("SADD s m",
            "SADD s m#", "SREM s m", "SMOVE s s2 m", "SADD s3 m; SPOP s3", "SUNIONSTORE s2 s s2",
            "SINTERSTORE s2 s s", "SDIFFSTORE s2 s none"),
        .. After("ZADD z 1 m",
            "ZADD z 2 m", "ZINCRBY z 1 m", "ZREM z m", "ZPOPMIN z", "ZPOPMAX z", "BZPOPMIN z 1", "BZPOPMAX z 1",
            "ZMPOP 2 none z MIN", "BZMPOP 1 1 z MAX", "ZREMRANGEBYRANK z 0 1", "ZREMRANGEBYSCORE z 1 1",
            "ZADD z3 0 a 0 b; ZREMRANGEBYLEX z3 - [a", "ZUNIONSTORE z2 1 z", "ZINTERSTORE z2 2 z z",
            "ZDIFFSTORE z2 1 z", "ZRANGESTORE z2 z 0 50"),
        .. After("GEOADD g 13 38 m",
            "GEOADD g 13 39 m#", "GEORADIUS g 13 38 9 km STORE z2", "GEORADIUSBYMEMBER g m 9 km STORE z2",
            "GEOSEARCHSTORE z2 g FROMMEMBER m BYRADIUS 9 km"),
        .. After("RPUSH l e e#",
            "LPUSH l e", "RPUSH l e", "LPUSHX l e", "RPUSHX l e", "LPOP l", "RPOP l", "BLPOP l 1", "BRPOP none l 1",
            "LMPOP 1 l LEFT", "BLMPOP 1 1 l RIGHT", "LSET l 1 v#", "LINSERT l AFTER e v", "LREM l 0 e", "LTRIM l 1 -1",
            "LMOVE l l2 LEFT RIGHT", "BLMOVE l l2 RIGHT LEFT 1", "RPOPLPUSH l l2", "BRPOPLPUSH l l 1",
            "SORT l ALPHA STORE l2"),
        .. After("XGROUP CREATE y g $ MKSTREAM; XADD y #-1 f v g w; XREADGROUP GROUP g c STREAMS y >",
            "XADD y #-2 f v", "XDEL y #-1", "XDELEX y IDS 1 #-1", "XACKDEL y g IDS 1 #-1", "XTRIM y MAXLEN 0",
            "XACK y g #-1", "XNACK y g FAIL IDS 1 #-1", "XCLAIM y g d 0 #-1", "XAUTOCLAIM y g d 0 #-1", "XSETID y #-5",
            "XADD y #-2 f v; XREADGROUP GROUP g c STREAMS y >", "XCFGSET y IDMP-MAXSIZE #", "XIDMPRECORD y p i# #-1",
            "XGROUP CREATE y g# $", "XGROUP SETID y g #-0", "XGROUP DESTROY y g", "XGROUP CREATECONSUMER y g c#",
            "XGROUP DELCONSUMER y g c"),
        .. After("""JSON.SET j $ {"a":[1,2],"n":2,"s":"x","b":true}""",
            "JSON.SET j $.n 3", "JSON.MSET j $.n 3 j2 $ #", "JSON.MERGE j $.n 4", "JSON.DEL j $.n", "JSON.FORGET j",
            "JSON.CLEAR j $.a", "JSON.TOGGLE j $.b", "JSON.STRAPPEND j $.s \"y\"", "JSON.NUMINCRBY j $.n 2",
            "JSON.NUMMULTBY j $.n 2", "JSON.NUMPOWBY j $.n 2", "JSON.ARRAPPEND j $.a 3", "JSON.ARRINSERT j $.a 0 3",
            "JSON.ARRPOP j $.a", "JSON.ARRTRIM j $.a 0 0"),
        .. After("DEL u v; TS.ADD u 1 1; TS.CREATE v",
            "DEL v; TS.CREATE v", "TS.ALTER u LABELS a b", "TS.MADD u 2 2 v 2 2", "TS.INCRBY u 1 TIMESTAMP 2",
            "TS.DECRBY u 1 TIMESTAMP 1", "TS.DEL u 0 5", "TS.CREATERULE u v AGGREGATION sum 10",
            "TS.CREATERULE u v AGGREGATION sum 10; TS.ADD u 12 2; TS.ADD u 25 3",
            "TS.CREATERULE u v AGGREGATION sum 10; TS.DELETERULE u v"),
        .. After("ARINSERT array a b c",
            "ARSET array 1 x# y", "ARMSET array 0 x# 9000000000 y", "ARINSERT array #", "ARRING array 4 # y",
            "ARSEEK array 1", "ARSET array 2 x; ARDEL array 2", "ARDELRANGE array 0 9000000000"),
        .. After("VADD vectors VALUES 1 1 a BIN; VADD vectors VALUES 1 -1 b# BIN",
            "VADD vectors VALUES 1 1 c# BIN", "VSETATTR vectors a #", "VREM vectors a"),
        .. After("DEL bf",
            "BF.RESERVE bf 0.1 9", "BF.ADD bf a", "BF.MADD bf a b", "BF.INSERT bf ITEMS a",
            "BF.LOADCHUNK bf 1 <filter>"),
        .. After("DEL cf",
            "CF.RESERVE cf 9", "CF.ADD cf a", "CF.ADDNX cf a", "CF.INSERT cf ITEMS a", "CF.INSERTNX cf ITEMS a",
            "CF.ADD cf a; CF.DEL cf a", "CF.ADD cf a; CF.ADD cf b; CF.DEL cf a; CF.COMPACT cf",
            "CF.LOADCHUNK cf 1 <cuckoo>"),
        .. After("DEL cms cms2; CMS.INITBYDIM cms 9 2",
            "CMS.INITBYDIM cms2 9 2", "CMS.INITBYPROB cms2 0.1 0.1", "CMS.INCRBY cms a 1",
            "CMS.INCRBY cms a 1; CMS.MERGE cms 2 cms cms"),
        .. After("DEL top top2; TOPK.RESERVE top 3", "TOPK.RESERVE top2 3", "TOPK.ADD top a", "TOPK.INCRBY top a 2"),
        .. After("DEL td td2; TDIGEST.CREATE td; TDIGEST.ADD td 1",
            "TDIGEST.CREATE td2", "TDIGEST.ADD td 2", "TDIGEST.RESET td", "TDIGEST.MERGE td2 1 td"),
        .. After("FT.SUGADD words w 2", "FT.SUGADD words w# 2", "FT.SUGDEL words w"),
    ];

    private static IEnumerable<string[]> After(string setup, params string[] calls) =>
        calls.Select(call => $"{setup}; {call}".Split("; "));
}
