using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Forms;

internal sealed class StringSubject(Twin twin, Random random) : Subject(twin, random)
{
    public override (int Size, string Form)[] Stages =>
        [(6, "packed"), (120, "pages"), (640, "chunks"), (1_600, "chunks"), (6, "packed")];

    public override void Change()
    {
        Twin.Write("SETRANGE", Key, $"{Any() * ElementBytes}", $"{Random.Next()}");
        Twin.Write("SETBIT", Key, $"{Any() * ElementBytes * 8}", $"{Random.Next(2)}");
        Twin.Read("BITCOUNT", Key, $"{Any()}", $"{-Any() - 1}");
        Twin.Read("BITPOS", Key, "0", $"{Any() * ElementBytes}");
    }

    public override void ReadAll() => Twin.Read("GET", Key);

    public override string[] StoreCommand(string source) => ["BITOP", "OR", Key, source];

    protected override void Add(int[] numbers) => Twin.Write("APPEND", Key, string.Concat(numbers.Select(Element)));

    /// <summary>A string cannot be truncated, so the last step replaces it.</summary>
    protected override void Remove(int[] numbers)
    {
        if (numbers[0] < BatchElements)
            Twin.Write("SET", Key, string.Concat(Enumerable.Range(0, numbers[0]).Select(Element)));
    }
}

internal class HashSubject(Twin twin, Random random) : Subject(twin, random)
{
    public override void Change()
    {
        Add(Scattered());
        RunScript("call('HSET', ARGV[1], 5) return call('HINCRBY', ARGV[1], 2)", "counter");
        Twin.Read(["HMGET", Key, "missing", .. Scattered().Select(Field)]);
        Twin.Read("HLEN", Key);
    }

    public override void ReadAll() => Twin.ReadUnordered(2, "HGETALL", Key);

    protected static string Field(int number) => $"field{number}";

    protected override void Add(int[] numbers) =>
        Twin.Write(["HSET", Key, .. numbers.SelectMany(n => new[] { Field(n), Element(Random.Next(1_000)) })]);

    protected override void Remove(int[] numbers) => Twin.Write(["HDEL", Key, .. numbers.Select(Field)]);
}

/// <summary>Every other field has a TTL. A model has the TTLs too, because Redis 7.0 lacks them.</summary>
internal sealed class ExpiringHashSubject(Twin twin, Random random) : HashSubject(twin, random)
{
    private const long FarMs = 4_000_000_000_000;

    private readonly Dictionary<int, long> _expiries = [];

    public override void Change()
    {
        base.Change();
        Twin.WriteTorc("HSETEX", Key, "PX", "1", "FIELDS", "1", "brief", "value").Integer.ShouldBe(1);
        Wait.Until("a field to expire", () => Twin.Torc("HEXISTS", Key, "brief").Integer == 0);
    }

    public override void ReadAll()
    {
        base.ReadAll();
        IEnumerable<int> all = Enumerable.Range(0, Size);
        string[] command = ["HPEXPIRETIME", Key, "FIELDS", $"{Size}", .. all.Select(Field)];
        string expected = $"[{string.Join(' ', all.Select(number => _expiries.GetValueOrDefault(number, -1)))}]";
        Twin.ShouldMatch(Twin.TextOf(Twin.Torc(command)), expected, command);
        if (Twin.RedisHasFieldTtls)
            Twin.Read(command);
    }

    protected override void Add(int[] numbers)
    {
        base.Add(numbers);
        int[] expiring = [.. numbers.Where(static number => number % 2 == 0)];
        long expiryMs = FarMs + Random.Next();
        Array.ForEach(expiring, number => _expiries[number] = expiryMs);
        string[] command =
            ["HPEXPIREAT", Key, $"{expiryMs}", "FIELDS", $"{expiring.Length}", .. expiring.Select(Field)];
        if (expiring.Length > 0 && Twin.RedisHasFieldTtls)
            Twin.Write(command);
        else if (expiring.Length > 0)
            Twin.WriteTorc(command).Items.Sum(static item => item.Integer).ShouldBe(expiring.Length);
    }
}

internal sealed class SetSubject(Twin twin, Random random) : Subject(twin, random)
{
    public override void Change()
    {
        int[] numbers = Scattered();
        Remove(numbers);
        Twin.Read(["SMISMEMBER", Key, .. Scattered().Select(Element)]);
        Add(numbers);
        RunScript("call('SREM', ARGV[1]) call('SADD', ARGV[1]) return call('SCARD')", Element(Any()));
    }

    public override void ReadAll() => Twin.ReadUnordered(1, "SMEMBERS", Key);

    public override string[] StoreCommand(string source) => ["SUNIONSTORE", Key, source];

    protected override void Add(int[] numbers) => Twin.Write(["SADD", Key, .. numbers.Select(Element)]);

    protected override void Remove(int[] numbers) => Twin.Write(["SREM", Key, .. numbers.Select(Element)]);
}

internal sealed class SortedSetSubject(Twin twin, Random random) : Subject(twin, random)
{
    private const int ScoreMax = 1_000;

    public override void Change()
    {
        Add(Scattered());
        RunScript("call('ZINCRBY', 7, ARGV[1]) return call('ZRANK', ARGV[1])", Element(Any()));
        Twin.Read("ZRANGE", Key, $"{Random.Next(ScoreMax)}", "-inf", "BYSCORE", "REV", "LIMIT", "1", "5", "WITHSCORES");
        Twin.Read(["ZMSCORE", Key, .. Scattered().Select(Element)]);
    }

    public override void ReadAll() => Twin.Read("ZRANGE", Key, "0", "-1", "WITHSCORES");

    public override string[] StoreCommand(string source) => ["ZUNIONSTORE", Key, "1", source];

    protected override void Add(int[] numbers) =>
        Twin.Write(["ZADD", Key, .. numbers.SelectMany(n => new[] { $"{Random.Next(ScoreMax)}", Element(n) })]);

    protected override void Remove(int[] numbers) => Twin.Write(["ZREM", Key, .. numbers.Select(Element)]);
}

internal sealed class ListSubject(Twin twin, Random random) : Subject(twin, random)
{
    public override void Change()
    {
        for (int mark = 0; mark < 3; mark++)
            Twin.Write("LINSERT", Key, Random.Next(2) == 0 ? "BEFORE" : "AFTER", Element(Any()), "mark");
        Twin.Read("LPOS", Key, "mark", "RANK", Random.Next(2) == 0 ? "2" : "-1", "COUNT", "0");
        RunScript("call('LPUSH', 'mark') return call('LREM', -2, 'mark')");
        Twin.Write("LREM", Key, "0", "mark");
    }

    public override void ReadAll() => Twin.Read("LRANGE", Key, "0", "-1");

    public override string[] StoreCommand(string source) => ["SORT", source, "BY", "nosort", "STORE", Key];

    protected override void Add(int[] numbers) => Twin.Write(["RPUSH", Key, .. numbers.Select(Element)]);

    protected override void Remove(int[] numbers) => Twin.Write("LTRIM", Key, "0", $"{numbers[0] - 1}");
}

/// <summary>Nearly every entry is pending in each of two groups.</summary>
internal sealed class StreamSubject(Twin twin, Random random) : Subject(twin, random)
{
    private const int Consumers = 4;

    private static readonly string[] Groups = ["g1", "g2"];

    public override void Change()
    {
        string[] ids = [.. Scattered().Select(Id)];
        Twin.Write(["XCLAIM", Key, "g1", "claimer", "0", .. ids, "JUSTID"]);
        Twin.Write("XACK", Key, "g2", Id(Any()));
        Twin.Write("XGROUP", "DELCONSUMER", Key, "g1", "claimer");
        Twin.Read("XPENDING", Key, "g2", "IDLE", "100000000", "-", "+", "10");
        Twin.Read("XREVRANGE", Key, Id(Any()), "-", "COUNT", "3");
    }

    public override void ReadAll()
    {
        Twin.Read("XRANGE", Key, "-", "+");
        foreach (string group in Groups)
        {
            Twin.Read("XPENDING", Key, group);
            string[] command = ["XPENDING", Key, group, "-", "+", $"{Size}"];
            Twin.ShouldMatch(WithoutIdleTimes(Twin.Torc(command)), WithoutIdleTimes(Twin.Redis(command)), command);
        }

        static string WithoutIdleTimes(RespValue reply) => string.Join(' ', reply.Items.Select(
            static entry => $"{entry.Items[0].Text} {entry.Items[1].Text} {entry.Items[3].Integer}"));
    }

    protected override void Add(int[] numbers)
    {
        RunScript(
            "for i = 1, #ARGV, 2 do call('XADD', ARGV[i], 'f', ARGV[i + 1]) end return call('XLEN')",
            [.. numbers.SelectMany(static number => new[] { Id(number), Element(number) })]);
        foreach (string group in Groups)
        {
            if (numbers[0] == 0)
                Twin.Write("XGROUP", "CREATE", Key, group, "0");
            RunScript(
                "for i = 1, ARGV[2] do redis.call('XREADGROUP', 'GROUP', ARGV[1], 'c' .. i, 'COUNT', ARGV[3], "
                    + "'STREAMS', KEYS[1], '>') end",
                group, $"{Consumers}", $"{(numbers.Length / Consumers) + 1}");
        }
    }

    protected override void Remove(int[] numbers)
    {
        Twin.Write(["XDEL", Key, .. numbers.Select(Id)]);
        foreach (string group in Groups)
            Twin.Write(["XACK", Key, group, .. numbers.Select(Id)]);
    }

    private static string Id(int number) => $"{number + 1}-0";
}
