using Torc.Base;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>
/// Runs the same random commands on two clusters, and requires identical replies. One cluster splits large collections
/// into pages and large strings into blocks, and the other stores every value in one piece.
/// </summary>
public sealed class LargeCollectionTests
{
    private static readonly string[] Reads =
    [
        "HLEN h", "HGETALL h", "SCARD s", "SMEMBERS s", "ZCARD z", "ZRANGE z 0 -1 WITHSCORES", "ZRANGEBYLEX z - +", "LLEN l",
            "LRANGE l 0 -1", "TYPE z", "OBJECT ENCODING h", "DUMP h", "DUMP s",
        "DUMP z", "DUMP l", "HSTRLEN h f1", "SINTER s s", "SORT l ALPHA LIMIT 0 5", "ZUNION 1 z", "GEOPOS z m1", "EXISTS h s z l",
    ];

    [Theory]
    [InlineData(1, StorageMode.Memory, 1, false)]
    [InlineData(1, StorageMode.Log, 2, false)]
    [InlineData(3, StorageMode.Memory, 3, false)]
    [InlineData(3, StorageMode.Log, 4, false)]
    [InlineData(1, StorageMode.Memory, 5, true)]
    [InlineData(1, StorageMode.Log, 6, true)]
    [InlineData(3, StorageMode.Memory, 7, true)]
    [InlineData(3, StorageMode.Log, 8, true)]
    public void Large_and_small_representations_give_the_same_replies(int nodes, StorageMode mode, int seed, bool usesStrings)
    {
        var random = new SeededRandom((ulong)seed);
        LoopCluster large = Make(nodes, mode, new LargeCollections(rowBytesMin: 300)), small = Make(nodes, mode, null);
        for (int step = 0; step < 2_400; step++)
        {
            string[] command = (usesStrings ? RandomStringCommand(random) : RandomCommand(random, grows: step / 400 % 2 == 0)).Split(' ');
            int at = random.Below(nodes);
            string expected = small[at].CallAndWait(command);
            large[at].CallAndWait(command).ShouldBe(expected, $"step {step}: {string.Join(' ', command)}");
        }
        large[0].CallAndWait(usesStrings ? ["SETBIT", "a", "90000", "1"] : ["ZADD", "z", "1", "last"]).ShouldNotBeEmpty();
        large[0].CallAndWait("SETBIT", "a", "2", "1").ShouldNotBeEmpty();
        large[0].Node.Shards[0].Store.Statistics.LargeRows.ShouldBeGreaterThan(0);
    }

    [Theory]
    [InlineData(1, StorageMode.Memory)]
    [InlineData(3, StorageMode.Log)]
    public void Large_and_small_stream_representations_give_the_same_replies(int nodes, StorageMode mode)
    {
        var random = new SeededRandom((ulong)nodes);
        LoopCluster large = Make(nodes, mode, new LargeCollections(rowBytesMin: 300)), small = Make(nodes, mode, null);
        for (int step = 0; step < 3_000; step++)
        {
            string[] command = RandomStreamCommand(random, step).Split(' ');
            int at = random.Below(nodes);
            large[at].CallAndWait(command).ShouldBe(small[at].CallAndWait(command), $"step {step}: {string.Join(' ', command)}");
        }
        large[0].Node.Shards[0].Store.Statistics.LargeRows.ShouldBe(1);
    }

    /// <summary>
    /// Returns a random stream command. Entry IDs are step numbers, and no reply contains a time, because times could
    /// differ between the two clusters.
    /// </summary>
    internal static string RandomStreamCommand(SeededRandom random, int step)
    {
        int recent = Math.Max(step - random.Below(300), 0);
        string group = $"g{random.Below(2)}", ids = string.Join(' ', Enumerable.Range(Math.Max(step - random.Below(40), 0), 1 + random.Below(25)));
        string entry = $"{step + 1} {(random.Chance(0.1) ? "other" : "f")} {new string('v', 1 + random.Below(random.Chance(0.05) ? 5_000 : 300))}";
        return random.Below(30) switch
        {
            < 14 => $"XADD x {entry}",
            14 => $"XADD x MAXLEN {(random.Chance(0.5) ? "~" : "=")} {random.Below(150)} {entry}",
            15 => $"XTRIM x MINID {recent}",
            16 => $"XDEL x {recent} {ids}",
            17 => $"XRANGE x {recent} + COUNT 30",
            18 => $"XREVRANGE x {recent + 50} {recent}",
            19 => $"XREAD COUNT 3 STREAMS x {recent}",
            20 => random.Chance(0.8) ? $"XGROUP CREATE x {group} {recent}" : $"XGROUP DESTROY x {group}",
            < 24 => $"XREADGROUP GROUP {group} c{random.Below(3)} COUNT 5 STREAMS x {(random.Chance(0.8) ? ">" : "0")}",
            24 => $"XACK x {group} {ids}",
            25 => $"XAUTOCLAIM x {group} c0 0 {recent} COUNT 4",
            26 => $"XPENDING x {group}",
            27 => "XINFO STREAM x",
            28 => "XINFO GROUPS x",
            _ => random.Chance(0.5) ? "EXPIRE x 10000" : "PERSIST x",
        };
    }

    /// <summary>
    /// Creates a cluster with a low chunking threshold, so that in log mode values switch between chunked and unchunked
    /// storage as they grow and shrink.
    /// </summary>
    internal static LoopCluster Make(int nodes, StorageMode mode, LargeCollections? rows) =>
        new(
            nodes, partitions: 2, shards: 1,
            options: new NodeOptions { ChunkedRowBytesMin = 1_200, ChunkBytes = 512 },
            storage: new StorageOptions { SegmentBytes = 1 << 18, Mode = mode, LargeRows = rows });

    internal static string RandomCommand(SeededRandom random, bool grows)
    {
        string RandomNames(string prefix, int countMax = 4) => string.Join(' ', Enumerable.Range(0, 1 + random.Below(countMax)).Select(_ => $"{prefix}{random.Below(400)}"));
        string Pairs(Func<string> value) => string.Join(' ', Enumerable.Range(0, 1 + random.Below(5)).Select(_ => value()));
        int a = random.Below(300), b = a + random.Below(30);
        return random.Below(grows ? 40 : 52) switch
        {
            < 5 => $"HSET h {Pairs(() => $"f{random.Below(400)} value{random.Below(10_000)}")}",
            < 7 => RandomFieldTtlCommand(random),
            < 13 => $"SADD s {RandomNames("m", 6)}",
            < 20 => $"ZADD z {Pairs(() => $"{random.Below(40) / 4.0} m{random.Below(400)}")}",
            < 24 => $"{(random.Chance(0.5) ? "LPUSH" : "RPUSH")} l {RandomNames("e", 6)}",
            24 => $"ZADD z {random.Below(3) switch { 0 => "GT CH", 1 => "XX", _ => "INCR" }} {random.Below(9)} m{random.Below(400)}",
            25 => $"ZINCRBY z {random.Below(9) - 4} m{random.Below(400)}",
            26 => $"HINCRBY h n{random.Below(3)} {random.Below(100)}",
            27 => $"HMGET h f{a} f{b} f{b}",
            28 => $"ZRANGE z {a} {b} {(random.Chance(0.5) ? "REV " : "")}WITHSCORES",
            29 => $"ZRANGEBYSCORE z {(random.Chance(0.5) ? "(" : "")}{a % 10} ({b % 12} LIMIT {random.Below(5)} 10",
            30 => $"{(random.Chance(0.5) ? "ZRANK" : "ZREVRANK")} z m{a} WITHSCORE",
            31 => $"LRANGE l {a} {b}",
            32 => $"LINDEX l {(random.Chance(0.5) ? "-" : "")}{a}",
            33 => $"LSET l {a % 50} set{b}",
            34 => random.Below(4) switch
            {
                0 => $"LPOS l e{a} RANK {(random.Chance(0.5) ? -1 : 2)} COUNT 3 MAXLEN {b}",
                1 => random.Chance(0.5) ? "RPOPLPUSH l l" : "LMOVE l l LEFT RIGHT",
                _ => $"LINSERT l {(random.Chance(0.5) ? "BEFORE" : "AFTER")} e{a} new{b}",
            },
            35 => random.Chance(0.5) ? $"EXPIRE {"hszl"[random.Below(4)]} 10000" : $"PERSIST {"hszl"[random.Below(4)]}",
            36 => random.Chance(0.5) ? $"COPY {"hszl"[random.Below(4)]} {{copy}} REPLACE" : "SMOVE s s2 m1",
            37 => $"ZCOUNT z {a % 10} {b % 12}",
            38 => $"HSETNX h f{a} once",
            39 => Reads[random.Below(Reads.Length)],
            < 42 => $"HDEL h {RandomNames("f", 30)}",
            < 44 => $"SREM s {RandomNames("m", 30)}",
            < 46 => $"ZREM z {RandomNames("m", 30)}",
            < 48 => $"{(random.Chance(0.5) ? "LPOP" : "RPOP")} l {1 + random.Below(20)}",
            48 => $"{(random.Chance(0.5) ? "ZPOPMIN" : "ZPOPMAX")} z {random.Below(5)}",
            49 => $"ZREMRANGEBYRANK z {a} {b}",
            50 => random.Chance(0.5) ? $"LTRIM l {random.Below(3)} -{1 + random.Below(3)}" : $"LREM l {random.Below(5) - 2} e{a}",
            _ => random.Chance(0.2) ? $"DEL {"hszl"[random.Below(4)]}" : $"ZREMRANGEBYSCORE z ({a % 10} {a % 10 + 0.25}",
        };
    }

    /// <summary>The fields do not expire during a test, because the clocks of its clusters may differ.</summary>
    private static string RandomFieldTtlCommand(SeededRandom random)
    {
        long expiryMs = 1_900_000_000_000 + random.Below(20);
        string fields = $"FIELDS 3 f{random.Below(400)} f{random.Below(400)} f{random.Below(400)}";
        return random.Below(6) switch
        {
            < 2 => $"HSETEX h PXAT {expiryMs} FIELDS 2 f{random.Below(400)} a f{random.Below(400)} b",
            2 => $"HPEXPIREAT h {expiryMs} {fields}",
            3 => $"HGETEX h PXAT {expiryMs} {fields}",
            4 => $"HPERSIST h {fields}",
            _ => $"HPEXPIRETIME h {fields}",
        };
    }

    internal static string RandomStringCommand(SeededRandom random)
    {
        string key = random.Chance(0.7) ? "a" : "b";
        int at = random.Below(15_000), length = random.Chance(0.1) ? 9_000 : random.Below(40);
        string text = new((char)('a' + random.Below(26)), length);
        return random.Below(30) switch
        {
            < 4 => $"SETBIT {key} {at * 8 + random.Below(8)} {random.Below(2)}",
            < 7 => $"SETRANGE {key} {at} x{text}",
            < 10 => $"APPEND {key} x{text}",
            10 => $"BITFIELD {key} SET u13 {at * 3} {random.Below(8_000)} INCRBY i9 {at * 3 + 20} {random.Below(100)} GET u32 {random.Below(200_000)}",
            11 => $"BITFIELD_RO {key} GET u63 {at * 8 + 3}",
            < 14 => $"GETRANGE {key} {at} {at + length}",
            14 => $"GETRANGE {key} -{length} -1",
            15 => $"STRLEN {key}",
            16 => $"GETBIT {key} {at * 8}",
            17 => $"BITCOUNT {key} {at} -1",
            18 => $"BITPOS {key} {random.Below(2)} {at}",
            19 => $"GET {key}",
            20 => $"DUMP {key}",
            21 => $"OBJECT ENCODING {key}",
            22 => $"{(random.Chance(0.5) ? "EXPIRE" : "TTL")} {key} {(random.Chance(0.5) ? "1000" : "")}".TrimEnd(),
            23 => $"PERSIST {key}",
            24 => $"COPY {key} c REPLACE",
            25 => $"BITOP XOR c a b",
            26 => random.Chance(0.3) ? $"SET {key} {text} EX 500" : $"INCR {key}",
            27 => random.Chance(0.3) ? $"DEL {key}" : $"SET {key} v{text} KEEPTTL",
            28 => $"GETEX {key} PERSIST",
            _ => $"DIGEST {key}",
        };
    }
}
