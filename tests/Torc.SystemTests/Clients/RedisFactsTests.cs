using System.Globalization;
using System.Text.RegularExpressions;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Compares the metadata that clients rely on with Debian's redis-server 7.0: COMMAND descriptions, RESP3 reply types
/// and INFO counters.
/// </summary>
[Collection(SharedClusterTests.Name)]
public sealed class RedisFactsTests(SharedCluster shared)
{
    private const int Flags = 2, Tips = 7, KeySpecifications = 8, Subcommands = 9;

    /// <summary>Commands whose descriptions changed between Redis 7.0 and 7.2. Torc follows 7.2.</summary>
    private static readonly string[] ChangedInRedis72 =
        ["cluster|shards", "cluster|slots", "command|getkeys", "command|getkeysandflags", "msetnx", "randomkey", "scan", "zrank", "zrevrank"];

    /// <summary>
    /// Redis asks clients to send these commands to every shard. In Torc they apply to the whole cluster, so a second
    /// node would reply that the library already exists.
    /// </summary>
    private static readonly string[] ClusterWide = ["function|load", "function|delete", "function|flush", "function|restore"];

    /// <summary>
    /// Commands whose destination key follows a keyword (STORE). Torc's key specifications cannot describe such a key
    /// in addition to other keys, so COMMAND GETKEYS omits it.
    /// </summary>
    private static readonly string[] WithStoreKeyword = ["georadius", "georadiusbymember"];

    /// <summary>Newer versions of Redis let scripts call these commands, which then do not block.</summary>
    private static readonly string[] AllowedInScripts =
        ["blmove", "blpop", "brpop", "brpoplpush", "bzpopmax", "bzpopmin", "wait"];

    private const string ToEachShard = "[request_policy:all_shards,response_policy:all_succeeded]";

    /// <summary>Commands that cover the various reply types, on both existing and missing keys.</summary>
    private static readonly string[] ReplyTypeSamples =
    [
        "PING", "ECHO a", "SET a 1", "SET a 2 GET", "SET none 2 XX", "GET a", "GET none", "MGET a none",
        "INCRBYFLOAT a 1.5", "APPEND a x", "SET b ax", "LCS a b", "LCS a b LEN", "LCS a b IDX",
        "TTL a", "TYPE a", "EXISTS a none", "OBJECT ENCODING a", "OBJECT ENCODING none", "OBJECT HELP", "KEYS a",
        "SCAN 0 COUNT 1", "RENAME b c", "COPY a d", "DEL a c d", "TIME", "LOLWUT", "INFO server",
        "CONFIG GET maxclients", "CONFIG GET none", "CLIENT ID", "CLIENT GETNAME", "CLIENT INFO", "CLIENT LIST", "CLIENT TRACKINGINFO", "CLIENT GETREDIR",
        "COMMAND COUNT", "COMMAND INFO get none", "COMMAND GETKEYS get a", "COMMAND GETKEYSANDFLAGS set a b",
        "COMMAND DOCS get", "COMMAND LIST FILTERBY PATTERN client|i*",
        "SLOWLOG LEN", "SLOWLOG HELP", "LATENCY LATEST", "LATENCY HISTORY command", "LATENCY HISTOGRAM get", "LATENCY DOCTOR", "LATENCY RESET", "NONE",
        "ACL WHOAMI", "ACL USERS", "ACL LIST", "ACL CAT", "ACL CAT geo", "ACL GENPASS", "ACL GETUSER default", "ACL GETUSER none", "ACL HELP",
    ];

    [SystemFact]
    public void Commands_are_described_as_redis_does()
    {
        using var redis = new RedisServer();
        using RespClient reference = redis.Connect(), torc = shared.Cluster[0].Connect();
        Dictionary<string, string> expected = Descriptions(reference), described = Descriptions(torc);

        foreach (string name in ClusterWide)
            expected[name] = expected[name].Replace(ToEachShard, "[]", StringComparison.Ordinal);
        foreach (string name in AllowedInScripts)
            expected[name] = Regex.Replace(expected[name], ",?noscript", "");
        // Torc forbids SWAPDB in scripts, because it changes cluster-wide metadata that the nodes must agree on.
        expected["swapdb"] = expected["swapdb"].Replace("[fast,write]", "[fast,noscript,write]", StringComparison.Ordinal);
        // Torc forbids MIGRATE in MULTI and in scripts, because they cannot wait for the target server's reply.
        expected["migrate"] = expected["migrate"].Replace("movablekeys,", "movablekeys,no_multi,noscript,");
        string[] both = [.. described.Keys.Where(expected.ContainsKey).Except(ChangedInRedis72).Except(WithStoreKeyword)];

        both.Length.ShouldBeGreaterThan(100);
        both.Where(name => described[name] != expected[name]).Select(name => $"{name}: {described[name]}; redis: {expected[name]}").ShouldBeEmpty();
    }

    [SystemFact]
    public void Replies_have_the_types_of_redis()
    {
        using var redis = new RedisServer();
        using RespClient reference = redis.Connect(), torc = shared.Cluster[0].Connect();
        reference.Call("HELLO", "3");
        torc.Call("HELLO", "3");
        var different = new List<string>();
        foreach (string command in ReplyTypeSamples)
        {
            string expected = ShapeOf(reference.Call(command.Split(' '))), actual = ShapeOf(torc.Call(command.Split(' ')));
            if (actual != expected)
                different.Add($"{command}: {actual}; redis: {expected}");
        }
        different.ShouldBeEmpty();
    }

    [SystemFact]
    public void Info_counts_what_redis_counts()
    {
        string[] commands =
        [
            "SET a 1", "GET a", "GET none", "MGET a none a", "EXISTS a none", "TTL a", "TYPE none", "STRLEN a",
            "GETRANGE none 0 1", "SET a 2 GET", "SET a 3 NX", "GETSET a 4", "GETSET new 1",
            "GETEX a EX 100", "GETDEL new", "GETDEL new", "INCR a", "APPEND a x", "EXPIRE none 1", "TOUCH a none",
            "OBJECT ENCODING a", "RENAME a b", "DEL b none",
            "INCR", "NONE", "CLIENT NONE", "SET a word", "INCR a", "HELLO 9", "DEL a",
        ];
        using var redis = new RedisServer();
        using RespClient reference = redis.Connect();
        RespClient[] nodes = [.. shared.Cluster.Nodes.Select(static node => node.Connect())];
        foreach (RespClient client in nodes.Append(reference))
            client.Text("CONFIG", "RESETSTAT").ShouldBe("OK");
        foreach (string command in commands)
        {
            reference.Call(command.Split(' '));
            nodes[0].Call(command.Split(' '));
        }
        foreach (string name in new[] { "keyspace_hits", "keyspace_misses", "total_error_replies", "errorstat_ERR", "errorstat_NOPROTO" })
            nodes.Sum(node => Count(node, name)).ShouldBe(Count(reference, name), name);
        Array.ForEach(nodes, static node => node.Dispose());
    }

    private static long Count(RespClient client, string name)
    {
        string? line = client.Text("INFO", "everything")!.Split("\r\n").FirstOrDefault(line => line.StartsWith(name + ":", StringComparison.Ordinal));
        return line is null ? 0 : long.Parse(line[(name.Length + 1)..].Replace("count=", "", StringComparison.Ordinal), CultureInfo.InvariantCulture);
    }

    private static Dictionary<string, string> Descriptions(RespClient client)
    {
        var found = new Dictionary<string, string>();
        foreach (RespValue command in client.Call("COMMAND").Items)
        {
            foreach (RespValue one in command.Items[Subcommands].Items.Prepend(command))
                found[one.Items[0].Text] = string.Join(' ', one.Items.Skip(1).Take(Subcommands - 1).Select((item, index) => Canonical(item, index + 1)));
        }
        return found;
    }

    /// <summary>
    /// Formats a field of a COMMAND reply for comparison: sorts unordered lists and omits free-text notes.
    /// </summary>
    private static string Canonical(RespValue value, int index)
    {
        if (value.Items.Count == 0 && value.Kind != RespKind.Array)
            return RespClient.TextOf(value) ?? "nil";
        IEnumerable<string> items = index == KeySpecifications
            ? value.Items.Select(static specification => $"{Canonical(specification["flags"]!, Flags)} " +
                $"{Text(specification["begin_search"]!)} {Text(specification["find_keys"]!)}")
            : value.Items.Select(static item => RespClient.TextOf(item)!);
        return $"[{string.Join(',', index is >= Flags and <= Tips + 1 ? items.Order(StringComparer.Ordinal) : items)}]";
    }

    private static string Text(RespValue value) => value.Items.Count == 0 ? RespClient.TextOf(value)! : $"({string.Join(' ', value.Items.Select(Text))})";

    /// <summary>
    /// Describes a reply's type, including the type of an array's first element or the distinct types of a map's
    /// values.
    /// </summary>
    private static string ShapeOf(RespValue value) => value.Kind switch
    {
        RespKind.Array or RespKind.Set when value.Items.Count > 0 => $"{value.Kind}({ShapeOf(value.Items[0])})",
        RespKind.Map => $"Map({string.Join(' ', value.Items.Where(static (_, index) => index % 2 == 1)
            .Select(ShapeOf).Distinct().Order(StringComparer.Ordinal))})",
        _ => value.Kind.ToString(),
    };
}
