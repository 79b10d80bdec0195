using System.Text;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Clients;

/// <summary>Hashes, sets, sorted sets, lists and streams give the replies of Debian's redis-server, whichever node is asked, in both protocols.</summary>
[Collection(SharedClusterTests.Name)]
public sealed class TypesTwinTests(SharedCluster shared)
{
    private const int Commands = 50_000, PipelineDepth = 25, MismatchesMax = 10;

    /// <summary>The index of the idle time in an XPENDING entry.</summary>
    private const int IdleIndex = 2;

    /// <summary>
    /// Fields that describe Redis's internal stream layout. They are ignored, because Redis also counts blocks whose
    /// entries are all deleted.
    /// </summary>
    private static readonly string?[] RadixTreeFields = ["radix-tree-keys", "radix-tree-nodes"];

    /// <summary>Redis 7.0 miscounts these after a deletion. Torc counts as Redis 8 does.</summary>
    private static readonly string?[] GroupCounters = ["entries-read", "lag"];

    /// <summary>Commands that return their elements in an unspecified order.</summary>
    private static readonly string[] Unordered =
        ["HGETALL", "HKEYS", "HVALS", "HRANDFIELD", "SMEMBERS", "SUNION", "SINTER", "SDIFF", "SPOP", "SRANDMEMBER", "ZRANDMEMBER"];

    [SystemTheory]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_collection_commands_match_Redis(int protocol)
    {
        int seed = Random.Shared.Next();
        Compare(protocol, seed, new RandomTypeCommands(seed).Next);
    }

    [SystemTheory]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_stream_commands_match_Redis(int protocol)
    {
        int seed = Random.Shared.Next();
        Compare(protocol, seed, new RandomStreamCommands(seed).Next);
    }

    [SystemFact]
    public void Random_commands_on_many_pending_entries_match_Redis()
    {
        int seed = Random.Shared.Next();
        Compare(protocol: 2, seed, new RandomStreamCommands(seed).NextWithBacklog);
    }

    [SystemTheory]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_bitmap_commands_match_Redis(int protocol)
    {
        int seed = Random.Shared.Next();
        Compare(protocol, seed, new RandomBitCommands(seed).Next);
    }

    [SystemTheory]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_HyperLogLog_commands_match_Redis(int protocol)
    {
        int seed = Random.Shared.Next();
        Compare(protocol, seed, new RandomHyperLogLogCommands(seed).Next);
    }

    [SystemTheory]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_geo_commands_match_Redis(int protocol)
    {
        int seed = Random.Shared.Next();
        Compare(protocol, seed, new RandomGeoCommands(seed).Next);
    }

    [SystemFact]
    [Trait(Nightly.Trait, Nightly.Migration)]
    public void Consumer_groups_report_the_lag_that_redis_8_reports()
    {
        int seed = Random.Shared.Next();
        var commands = new RandomStreamCommands(seed);
        Compare(protocol: 2, seed, Next, RedisBuild.Redis8);

        string[] Next() => commands.Next() switch
        {
            ["XINFO", "STREAM", string key] => ["XINFO", "GROUPS", key],
            string[] command => command,
        };
    }

    private void Compare(int protocol, int seed, Func<string[]> next, RedisBuild build = RedisBuild.Debian)
    {
        using var redis = new RedisServer(build);
        using RespClient reference = redis.Connect();
        RespClient[] nodes = [.. shared.Cluster.Nodes.Select(static node => node.Connect())];
        foreach (RespClient client in nodes.Append(reference))
            client.Call("HELLO", $"{protocol}").IsError.ShouldBeFalse();
        nodes[0].Text("FLUSHALL").ShouldBe("OK");

        var different = new List<string>();
        for (int sent = 0; sent < Commands / 2 && different.Count < MismatchesMax; sent += PipelineDepth)
        {
            string[][] pipeline = [.. Enumerable.Range(0, PipelineDepth).Select(_ => next())];
            string[] expected = Run(reference, pipeline, build);
            string[] actual = Run(nodes[sent / PipelineDepth % nodes.Length], pipeline, build);
            int first = Enumerable.Range(0, PipelineDepth).FirstOrDefault(at => actual[at] != expected[at], -1);
            if (first < 0)
                continue;
            different.Add($"{string.Join(' ', pipeline[first])}: {actual[first]}; redis: {expected[first]}");
            nodes[0].Text("FLUSHALL").ShouldBe("OK");
            reference.Text("FLUSHALL").ShouldBe("OK");
        }
        Array.ForEach(nodes, static node => node.Dispose());
        different.ShouldBeEmpty($"seed {seed}");
    }

    private static string[] Run(RespClient client, string[][] pipeline, RedisBuild build)
    {
        foreach (string[] command in pipeline)
            client.Append(command);
        client.Flush();
        return [.. pipeline.Select(command => TextOf(client.ReadReply(), command, build))];
    }

    private static string TextOf(RespValue reply, string[] command, RedisBuild build)
    {
        // If a command has two errors, the servers may report different ones.
        if (reply.IsError)
            return "an error";
        if (command[0] == "XPENDING" && command.Length > 3)
            return string.Join(' ', reply.Items.Select(static entry => string.Join(',', entry.Items.Where(static (_, at) => at != IdleIndex).Select(Plain))));
        if (command[0] == "XINFO" && command[1] == "STREAM")
            return Without(reply, RadixTreeFields);
        if (command[0] == "XINFO" && command[1] == "GROUPS" && build == RedisBuild.Debian)
            return string.Join(';', reply.Items.Select(static group => Without(group, GroupCounters)));
        if (reply.Items.Count == 0 || !Unordered.Contains(command[0]))
            return Plain(reply);
        bool isFlat = command[0] == "HGETALL" || (command[^1].StartsWith("WITH", StringComparison.Ordinal) && reply.Items[0].Items.Count == 0);
        IEnumerable<string> elements = isFlat ? reply.Items.Select(Plain).Chunk(2).Select(static pair => string.Join('=', pair)) : reply.Items.Select(Plain);
        return $"{reply.Kind} {string.Join(',', elements.Order(StringComparer.Ordinal))}";
    }

    private static string Without(RespValue map, string?[] names) =>
        string.Join(' ', map.Items.Where((_, at) => at == 0 || !names.Contains(map.Items[at - 1].Text)).Select(Plain));

    /// <summary>Formats a reply for comparison. "-0" becomes "0", because Torc does not store negative zero.</summary>
    private static string Plain(RespValue reply) => reply.Items.Count == 0
        ? $"{reply.Kind} {(reply.Kind is RespKind.Array or RespKind.Set or RespKind.Map ? ""
            : RespClient.TextOf(reply) is "-0" ? "0" : RespClient.TextOf(reply))}"
        : $"{reply.Kind}({new StringBuilder().AppendJoin(',', reply.Items.Select(Plain))})";
}
