using System.Globalization;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Generates random commands for hashes, sets, sorted sets and lists, with few keys, few members and every option. Some
/// commands use a key of the wrong type.
/// </summary>
internal sealed class RandomTypeCommands(int seed)
{
    private static readonly string[] Names = ["a", "b", "c", "d", "e", "f", "g", "", "1", "2", "3", "10", "-1", new('x', 70)];
    private static readonly string[] Scores = ["1", "2", "2.5", "-3", "inf", "-inf", "+inf", "1e3", "0", "3.25"];
    private static readonly string[] LexBounds = ["-", "+", "[a", "(a", "[c", "(c", "[e", "(1", "[", "[zz"];
    private static readonly string[] All = ["h1", "h2", "s1", "s2", "s3", "z1", "z2", "z3", "l1", "l2", "l3", "str"];

    private readonly Random _random = new(seed);

    public string[] Next() => _random.Next(6) switch
    {
        0 => Hash(Key('h')),
        1 => Set(Key('s')),
        2 => SortedSet(Key('z')),
        3 => Range(Key('z')),
        4 => List(Key('l')),
        _ => Any(),
    };

    private string[] Hash(string key) => _random.Next(13) switch
    {
        < 3 => ["HSET", key, .. Many(() => [Name(), Name()])],
        3 => ["HSETNX", key, Name(), Name()],
        4 => ["HGET", key, Name()],
        5 => ["HMGET", key, .. Many(() => [Name()])],
        6 => ["HDEL", key, .. Many(() => [Name()])],
        7 => [Pick("HGETALL", "HKEYS", "HVALS", "HLEN"), key],
        8 => [Pick("HEXISTS", "HSTRLEN"), key, Name()],
        9 => ["HINCRBY", key, Name(), Index()],
        10 => ["HINCRBYFLOAT", key, Name(), Pick("1", "-2.5", "0.1", "3")],
        11 => ["HRANDFIELD", key, "100", .. Maybe("WITHVALUES")],
        _ => ["HMSET", key, Name(), Name()],
    };

    private string[] Set(string key) => _random.Next(13) switch
    {
        < 3 => ["SADD", key, .. Many(() => [Name()])],
        3 => ["SREM", key, .. Many(() => [Name()])],
        4 => [Pick("SCARD", "SMEMBERS"), key],
        5 => ["SISMEMBER", key, Name()],
        6 => ["SMISMEMBER", key, .. Many(() => [Name()])],
        7 => ["SMOVE", key, Key('s'), Name()],
        8 => ["SPOP", key, Pick("100", "0", "-1")],
        9 => ["SRANDMEMBER", key, Pick("100", "0")],
        10 => [Pick("SUNION", "SINTER", "SDIFF"), key, .. Many(() => [Key('s')])],
        11 => [Pick("SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE"), key, .. Many(() => [Key('s')])],
        _ => ["SINTERCARD", Pick("1", "2", "0", "5"), key, Key('s'), .. Maybe("LIMIT", Pick("0", "1", "2"))],
    };

    private string[] SortedSet(string key) => _random.Next(12) switch
    {
        < 3 => ["ZADD", key, .. Many(() => [Number(-9, 9), Name()])],
        3 => ["ZADD", key, .. Maybe("NX"), .. Maybe("XX"), .. Maybe("GT"), .. Maybe("LT"), .. Maybe("CH"),
            .. Maybe("INCR"), .. Many(() => [Pick(Scores), Name()])],
        4 => ["ZINCRBY", key, Pick(Scores), Name()],
        5 => ["ZREM", key, .. Many(() => [Name()])],
        6 => ["ZCARD", key],
        7 => ["ZMSCORE", key, .. Many(() => [Name()])],
        8 => [Pick("ZRANK", "ZREVRANK", "ZSCORE"), key, Name()],
        9 => [Pick("ZPOPMIN", "ZPOPMAX"), key, .. Maybe(Index())],
        10 => ["ZRANDMEMBER", key, "100", .. Maybe("WITHSCORES")],
        _ => ["ZMPOP", "2", key, Key('z'), Pick("MIN", "MAX"), .. Maybe("COUNT", Index())],
    };

    private string[] Range(string key) => _random.Next(14) switch
    {
        0 => ["ZRANGE", key, Index(), Index(), .. Maybe("REV"), .. Maybe("WITHSCORES")],
        1 => ["ZRANGE", key, Bound(), Bound(), "BYSCORE", .. Maybe("REV"),
            .. Maybe("LIMIT", Index(), Index()), .. Maybe("WITHSCORES")],
        2 => [Pick("ZRANGEBYSCORE", "ZREVRANGEBYSCORE"), key, Bound(), Bound(),
            .. Maybe("WITHSCORES"), .. Maybe("LIMIT", Index(), Index())],
        3 => ["ZREVRANGE", key, Index(), Index(), .. Maybe("WITHSCORES")],
        4 => ["ZCOUNT", key, Bound(), Bound()],
        5 => ["ZREMRANGEBYRANK", key, Index(), Index()],
        6 => ["ZREMRANGEBYSCORE", key, Bound(), Bound()],
        7 => ["ZRANGESTORE", key, Key('z'), Bound(), Bound(), "BYSCORE", .. Maybe("REV"), .. Maybe("LIMIT", Index(), Index())],
        8 => [Pick("ZUNION", "ZINTER"), "2", key, Pick(Key('z'), Key('s')), .. Maybe("WEIGHTS", Pick(Scores), "2"),
            .. Maybe("AGGREGATE", Pick("SUM", "MIN", "MAX")), .. Maybe("WITHSCORES")],
        9 => [Pick("ZUNIONSTORE", "ZINTERSTORE"), key, "2", Key('z'), Key('z'), .. Maybe("WEIGHTS", "2", "-1"),
            .. Maybe("AGGREGATE", Pick("SUM", "MIN", "MAX"))],
        10 => ["ZDIFF", "2", key, Key('z'), .. Maybe("WITHSCORES")],
        // Lexicographic ranges are defined only if all scores are equal.
        11 => ["ZADD", "x", .. Many(() => ["1", Name()])],
        12 => [Pick("ZRANGEBYLEX", "ZREVRANGEBYLEX"), "x", Pick(LexBounds), Pick(LexBounds), .. Maybe("LIMIT", Index(), Index())],
        _ => [Pick("ZLEXCOUNT", "ZREMRANGEBYLEX"), "x", Pick(LexBounds), Pick(LexBounds)],
    };

    private string[] List(string key) => _random.Next(14) switch
    {
        < 3 => [Pick("LPUSH", "RPUSH", "LPUSHX", "RPUSHX"), key, .. Many(() => [Name()])],
        3 => [Pick("LPOP", "RPOP"), key, .. Maybe(Index())],
        4 => ["LRANGE", key, Index(), Index()],
        5 => ["LRANGE", key, "0", "-1"],
        6 => ["LINDEX", key, Index()],
        7 => ["LSET", key, Index(), Name()],
        8 => ["LINSERT", key, Pick("BEFORE", "AFTER"), Name(), Name()],
        9 => ["LREM", key, Index(), Name()],
        10 => ["LTRIM", key, Index(), Index()],
        11 => ["LPOS", key, Name(), .. Maybe("RANK", Index()), .. Maybe("COUNT", Index()), .. Maybe("MAXLEN", Index())],
        12 => ["LMOVE", key, Key('l'), Pick("LEFT", "RIGHT"), Pick("LEFT", "RIGHT")],
        _ => ["LMPOP", "2", key, Key('l'), Pick("LEFT", "RIGHT"), .. Maybe("COUNT", Index())],
    };

    private string[] Any() => _random.Next(9) switch
    {
        0 => ["TYPE", Pick(All)],
        1 => ["DEL", Pick(All)],
        2 => ["RENAME", Pick(All), Pick(All)],
        3 => ["COPY", Pick(All), Pick(All), .. Maybe("REPLACE")],
        4 => ["EXPIREAT", Pick(All), "4102444800"],
        5 => ["EXPIRETIME", Pick(All)],
        6 => ["SET", "str", Name()],
        7 => [Pick("GET", "STRLEN", "INCR", "EXISTS", "PERSIST"), Pick(All)],
        _ => ["SORT", Key('l'), "ALPHA", .. Maybe("DESC"), .. Maybe("LIMIT", "1", "2")],
    };

    private T Pick<T>(params ReadOnlySpan<T> from) => from[_random.Next(from.Length)];

    private string[] Maybe(params string[] words) => _random.Next(4) == 0 ? words : [];

    private string[] Many(Func<string[]> one) => [.. Enumerable.Range(0, 1 + _random.Next(4)).SelectMany(_ => one())];

    private string Key(char type) => _random.Next(20) == 0 ? Pick(All) : $"{type}{1 + _random.Next(3)}";

    private string Name() => Pick(Names);

    private string Number(int from, int to) => _random.Next(from, to).ToString(CultureInfo.InvariantCulture);

    private string Index() => Number(-4, 6);

    private string Bound() => Pick("(", "", "") + Pick(Scores);
}
