using Torc.Base;

namespace Torc.Simulator.Feeds;

/// <summary>
/// Generates random writes to the keys that a change feed covers. Each family (data type) has two keys at a time, and
/// every value is a unique token. Tokens move only from the first key to the second, so no token enters or leaves a key
/// twice.
/// </summary>
internal sealed class WriteDraws(FeedWorkload workload, SeededRandom random)
{
    /// <summary>
    /// The letters for strings (s), counters (c), hashes (h), sets (u), sorted sets (z) and lists (l). Repeated letters
    /// are picked more often.
    /// </summary>
    public const string Families = "sschhuzl";

    private const int Elements = 6, TtlMsMax = 400;

    private int _lastToken = 1_000;

    private string Ttl => $"{1 + random.Below(TtlMsMax)}";

    private string Element => $"e{random.Below(Elements)}";

    public static char FamilyOf(string key) => key[^2];

    public WriteStep Draw(long nowMicros, WriteForm form)
    {
        // Some writes return to earlier keys, which may have expired or left memory.
        long generation = nowMicros / workload.KeyLifeMicros;
        generation = random.Chance(0.05) ? random.Between(0, generation + 1) : generation;
        string tag = generation % 3 == 0 ? $"{{{generation}}}" : $"{generation}";
        string pair = $"{FeedWorkload.Prefix}{tag}{workload.Families[random.Below(workload.Families.Length)]}";
        string key = $"{pair}{random.Below(2)}", token = $"{++_lastToken}";
        return random.Below(20) switch
        {
            0 => Conditional("del", "DEL", key),
            1 => Conditional("expire", "PEXPIRE", key, Ttl),
            2 or 3 when form != WriteForm.Request => OnPair($"{pair}0", $"{pair}1", token, form),
            4 when form == WriteForm.Command && FamilyOf(key) == 's' && workload.LongValueBytes > 0 =>
                Adding(token, "SET", key, token.PadRight(workload.LongValueBytes, '.')),
            _ => OnKey(key, token),
        };
    }

    private static WriteStep Adding(string token, params string[] command) =>
        new(command, new SentChange(command[1], command[0].ToLowerInvariant(), token));

    private static WriteStep Conditional(string keyEvent, params string[] command) =>
        new(command, new SentChange(command[1], keyEvent)) { IsConditional = true };

    private static WriteStep Taking(string keyEvent, params string[] command) =>
        Conditional(keyEvent, command) with { ReturnsToken = true };

    private WriteStep OnKey(string key, string token) => (FamilyOf(key), random.Below(8)) switch
    {
        ('s', 0) => Taking("del", "GETDEL", key),
        ('s', 1) => Adding(token, "SET", key, token, "NX") with { IsConditional = true },
        ('s', 2) => Adding(token, "SET", key, token, "PX", Ttl),
        ('s', 3 or 4) => Adding(token, "APPEND", key, $"+{token}"),
        ('s', _) => Adding(token, "SET", key, token),
        ('c', _) => Adding(token, "INCRBY", key, token),
        ('h', 0) => Conditional("hdel", "HDEL", key, Element),
        ('h', 1 or 2) => Conditional("hexpire", "HPEXPIRE", key, Ttl, "FIELDS", "1", Element),
        ('h', _) => Adding(token, "HSET", key, Element, token),
        ('u', < 2) => Taking("spop", "SPOP", key),
        ('u', _) => Adding(token, "SADD", key, token),
        ('z', < 2) => Taking("zpopmin", "ZPOPMIN", key),
        ('z', _) => Adding(token, "ZADD", key, token, Element),
        (_, < 2) => Taking("lpop", "LPOP", key),
        _ => Adding(token, "RPUSH", key, token),
    };

    private WriteStep OnPair(string first, string second, string token, WriteForm form)
    {
        string other = $"{++_lastToken}";
        return (FamilyOf(first), random.Below(3)) switch
        {
            ('s', < 2) =>
                new(["MSET", first, token, second, other], new(first, "set", token), new(second, "set", other)),
            ('l', 0) when form == WriteForm.Command => Taking("lpop", "BLPOP", first, "0.1"),
            ('l', 1) => Taking("lpop", "LMOVE", first, second, "LEFT", "LEFT") with
            {
                Changes = [new(first, "lpop"), new(second, "lpush")],
            },
            _ => Conditional("rename_from", "RENAME", first, second) with
            {
                Changes = [new(first, "rename_from"), new(second, "rename_to")],
            },
        };
    }
}
