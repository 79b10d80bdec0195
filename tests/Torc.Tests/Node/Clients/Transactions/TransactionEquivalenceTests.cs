using System.Globalization;
using Torc.Base;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Checks that commands between MULTI and EXEC give the same replies and leave the same data as when they are sent one
/// by one.
/// </summary>
public sealed class TransactionEquivalenceTests
{
    private const int Rounds = 12, CommandsMax = 12;

    /// <summary>Command templates, in which k and l stand for keys, e for an element, and n for a number.</summary>
    private static readonly string[] Commands =
    [
        "SET k n", "SET k e", "SET k n NX", "SET k e EX 100", "GET k", "GETDEL k", "GETSET k n", "APPEND k e", "INCR k", "INCRBYFLOAT k 0.5", "SETRANGE k n e",
        "DEL k l", "EXISTS k l", "MSET k n l e", "MSETNX k n l e", "MGET k l", "RENAME k l", "RENAMENX k l",
        "COPY k l", "COPY k l REPLACE", "EXPIRE k 50", "PERSIST k", "TTL k", "TYPE k",
        "RPUSH k e n", "LPUSH k e", "LPOP k", "RPOP k 2", "LRANGE k 0 -1", "LMOVE k l LEFT RIGHT", "LREM k 0 e",
        "LTRIM k 0 1", "LINSERT k BEFORE e n", "LMPOP 2 k l RIGHT",
        "SADD k e n", "SREM k e", "SMEMBERS k", "SMOVE k l e", "SUNIONSTORE k k l", "SINTER k l", "SDIFFSTORE l k l", "SORT k ALPHA",
        "HSET k e n", "HDEL k e", "HINCRBY k e n", "HGETALL k",
        "ZADD k n e", "ZINCRBY k n e", "ZREM k e", "ZRANGE k 0 -1 WITHSCORES", "ZUNIONSTORE k 2 k l", "ZPOPMIN k",
        "SET k n IFEQ n", "SET k e IFNE n GET", "DELEX k IFEQ e", "DIGEST k", "MSETEX 2 k n l e", "MSETEX 2 k n l e NX EX 100", "MSETEX 2 k n l e XX KEEPTTL",
        "SETBIT k n 1", "BITCOUNT k", "BITPOS k 0", "BITOP XOR k k l", "BITOP NOT l k", "BITFIELD k INCRBY u4 n 5 GET u4 n",
        "PFADD k e n", "PFCOUNT k l", "PFMERGE k l",
        "GEOADD k n n e", "GEOSEARCH k FROMMEMBER e BYRADIUS 300 km WITHDIST", "GEORADIUS k n n 300 km STORE l",
        "GEOSEARCHSTORE k l FROMLONLAT n n BYBOX 500 500 km STOREDIST",
        "XADD k 1-* e n", "XLEN k", "XRANGE k - +", "XTRIM k MAXLEN 1", "EVAL redis.call('incr',KEYS[1]);return{redis.call('get',KEYS[1]),KEYS[2]} 2 k l",
    ];

    private static readonly string[] ReadCommands =
    [
        "GET k", "LRANGE k 0 -1", "SMEMBERS k", "HGETALL k", "ZRANGE k 0 -1 WITHSCORES", "XRANGE k - +",
        "PEXPIRETIME k"
    ];

    [Theory]
    [InlineData(1, "{t}")]
    [InlineData(2, "")]
    [InlineData(3, "")]
    public void A_transaction_matches_its_commands_sent_one_by_one(int seed, string tag)
    {
        var random = new SeededRandom((ulong)seed);
        LoopCluster transactional = new(3), sequential = new(3);
        for (int round = 0; round < Rounds; round++)
        {
            int node = random.Below(3);
            string[][] commands = [.. Enumerable.Range(0, 1 + random.Below(CommandsMax)).Select(_ => RandomCommand(random, tag))];
            string script = string.Join("; ", commands.Select(static command => string.Join(' ', command)));
            transactional[node].Call("MULTI").ShouldBe("+OK");
            foreach (string[] command in commands)
                transactional[node].Call(command).ShouldBe("+QUEUED", $"seed {seed}, round {round}: {script}");

            string execReply = transactional[node].Call("EXEC");
            string[] replies = [.. commands.Select(command => sequential[node].Call(command))];

            execReply.ShouldBe(string.Join(' ', [$"*{replies.Length}", .. replies]), $"seed {seed}, round {round}: {script}");
            foreach (string key in Keys(tag))
            {
                foreach (string read in ReadCommands)
                {
                    string[] words = [.. read.Split(' ').Select(word => word == "k" ? key : word)];
                    transactional[0].Call(words).ShouldBe(sequential[0].Call(words), $"{key} after seed {seed}, round {round}: {script}");
                }
            }
        }
    }

    private static string[] Keys(string tag) => [.. Enumerable.Range(0, 4).Select(key => string.Create(CultureInfo.InvariantCulture, $"{tag}key{key}"))];

    private static string[] RandomCommand(SeededRandom random, string tag)
    {
        string[] keys = Keys(tag);
        int first = random.Below(keys.Length);
        string k = keys[first], l = keys[(first + 1 + random.Below(keys.Length - 1)) % keys.Length];
        return [.. Commands[random.Below(Commands.Length)].Split(' ').Select(word => word switch
        {
            "k" => k,
            "l" => l,
            "e" => ((char)('a' + random.Below(3))).ToString(),
            "n" => random.Below(6).ToString(CultureInfo.InvariantCulture),
            _ => word,
        })];
    }
}
