using System.Globalization;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.SystemTests.Faults;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Upgrades;

/// <summary>
/// Collections that the third release stored in chunks become paged (read from disk on demand) after an upgrade.
/// </summary>
public sealed class PagedUpgradeTests(ITestOutputHelper output)
{
    /// <summary>Each collection exceeds 4 MB, the size above which a value is stored in chunks.</summary>
    private const int Elements = 25_000, ElementBytes = 200, Samples = 700_000;

    private const int BatchElements = 1_000, IncrementsPerStep = 20;

    /// <summary>Counters inside the large collections, which background clients increment and verify.</summary>
    private static readonly TestCounterCommands[] Loads =
    [
        new(["HINCRBY", "hash", "count", "1"], ["HGET", "hash", "count"]),
        new(Script("tonumber(redis.call('zincrby', KEYS[1], 1, 'count'))", "zset"), ["ZSCORE", "zset", "count"]),
        new(Script($"redis.call('rpush', KEYS[1], 'added') - {Elements}", "list"),
            Script($"redis.call('llen', KEYS[1]) - {Elements}", "list")),
    ];

    [SystemFact]
    [Trait(Nightly.Trait, Nightly.Upgrades)]
    public void Chunked_collections_keep_every_element_through_an_upgrade_and_paging()
    {
        using TorcCluster cluster = TorcCluster.Prepare(3, "--shards=1");
        Array.ForEach(cluster.Nodes, static node => node.Released = ReleasedBuild.Third);
        cluster.StartAll();
        Fill(cluster[0]);

        AlternatingClient[] clients = [.. Loads.Select(load => new AlternatingClient(cluster.Nodes, load))];
        try
        {
            foreach (TorcNode node in cluster.Nodes)
            {
                WaitForMore(clients);
                node.StopCleanly();
                WaitForMore(clients);
                node.Released = null;
                node.Restart();
            }
            foreach (TorcNode node in cluster.Nodes)
                Wait.Until($"node {node.Id} to reach the newest level", () => node.Level == ClusterLevel.Newest);
            Array.ForEach(cluster.Nodes, LimitMemory);
            Array.ForEach(cluster.Nodes, WaitUntilPaged);
            WaitForMore(clients);
        }
        finally
        {
            Array.ForEach(clients, static client => client.Dispose());
        }

        Array.ForEach(clients, static client => client.Finish());
        foreach (TorcNode node in cluster.Nodes)
        {
            CheckElements(node);
            Figures.Report(output, $"node {node.Id} has {Info(node, "torc_paged_bytes")} bytes of pages");
            Info(node, "torc_page_cache_misses").ShouldBeGreaterThan(0);
            node.Get("/metrics").ShouldMatch(@"\ntorc_paged_bytes [1-9]");
        }
    }

    private static string[] Script(string expression, string key) => ["EVAL", $"return {expression}", "1", key];

    private static string Element(int number) => $"{number:000000}".PadRight(ElementBytes, (char)('a' + (number % 26)));

    /// <summary>Returns a time series value that compresses poorly, so that the series exceeds 4 MB.</summary>
    private static double Sample(int time) => time * 2_654_435_761L % 1_000_003 / 7.0;

    private static void WaitForMore(AlternatingClient[] clients) =>
        Array.ForEach(clients, static client => client.WaitForMore(IncrementsPerStep));

    private static void Fill(TorcNode node)
    {
        using RespClient client = node.Connect();
        foreach (int[] batch in Enumerable.Range(1, Elements).Chunk(BatchElements))
        {
            Call(client, ["HSET", "hash", .. batch.SelectMany(static i => (string[])[$"{i}", Element(i)])]);
            Call(client, ["SADD", "set", .. batch.Select(Element)]);
            Call(client, ["ZADD", "zset", .. batch.SelectMany(static i => (string[])[$"{-i}", Element(i)])]);
            Call(client, ["RPUSH", "list", .. batch.Select(Element)]);
            Array.ForEach(batch, i => client.Append("XADD", "stream", $"{i}-1", "field", Element(i)));
            client.Flush();
            Array.ForEach(batch, i => client.ReadReply().Text.ShouldBe($"{i}-1"));
        }
        Call(client, "TS.CREATE", "series");
        foreach (int[] batch in Enumerable.Range(1, Samples).Chunk(5 * BatchElements))
        {
            Call(client, ["TS.MADD", .. batch.SelectMany(static time =>
                (string[])["series", $"{time}", Sample(time).ToString(CultureInfo.InvariantCulture)])]);
        }
    }

    private static void LimitMemory(TorcNode node)
    {
        using RespClient client = node.Connect();
        Call(client, "CONFIG", "SET", "maxmemory-scope", "data");
        Call(client, "CONFIG", "SET", "maxmemory", "8mb");
    }

    /// <summary>
    /// Waits until the node has converted all collections to pages. Keeps reading them, because a node converts only
    /// values that it has loaded into memory.
    /// </summary>
    private static void WaitUntilPaged(TorcNode node)
    {
        // Five collections count as six, because the sorted set stores its members twice. The series adds 4 MB.
        const long bytesMin = (6L * Elements * ElementBytes) + (4 << 20);
        using RespClient client = node.Connect();
        string[] reads =
            ["HGET hash 1", "SISMEMBER set x", "ZRANGE zset 0 0", "LINDEX list 0", "XLEN stream", "TS.GET series"];
        Wait.Until($"node {node.Id} to page all collections", () =>
        {
            Array.ForEach(reads, read => client.Call(read.Split(' ')));
            return Info(node, "torc_paged_bytes") >= bytesMin;
        }, 2 * Wait.Timeout, () => client.Text("INFO", "memory")!);
    }

    private static void CheckElements(TorcNode node)
    {
        using RespClient client = node.Connect();
        Call(client, "TORC.CONSISTENCY", "READ", "ONE");
        foreach (int[] batch in Enumerable.Range(1, Elements).Chunk(BatchElements))
        {
            string[] expected = [.. batch.Select(Element)];
            Texts(Call(client, ["HMGET", "hash", .. batch.Select(static i => $"{i}")])).ShouldBe(expected);
            Call(client, ["SMISMEMBER", "set", .. expected]).Items
                .Sum(static item => item.Integer).ShouldBe(batch.Length);
            Texts(Call(client, "ZREVRANGEBYSCORE", "zset", $"{-batch[0]}", $"{-batch[^1]}")).ShouldBe(expected);
            Texts(Call(client, "LRANGE", "list", $"{batch[0] - 1}", $"{batch[^1] - 1}")).ShouldBe(expected);
            Call(client, "XRANGE", "stream", $"{batch[0]}", $"{batch[^1]}").Items
                .Select(static entry => entry.Items[1].Items[1].Text).ShouldBe(expected);
        }
        foreach (int[] batch in Enumerable.Range(1, Samples).Chunk(50 * BatchElements))
        {
            Call(client, "TS.RANGE", "series", $"{batch[0]}", $"{batch[^1]}").Items
                .Select(static sample => double.Parse(sample.Items[1].Text, CultureInfo.InvariantCulture))
                .SequenceEqual(batch.Select(Sample)).ShouldBeTrue($"the samples from {batch[0]} on");
        }
        ((string[])["HLEN hash", "ZCARD zset", "SCARD set", "XLEN stream"])
            .Select(count => Call(client, count.Split(' ')).Integer)
            .ShouldBe([Elements + 1, Elements + 1, Elements, Elements]);
    }

    private static IEnumerable<string> Texts(RespValue reply) => reply.Items.Select(static item => item.Text);

    private static RespValue Call(RespClient client, params string[] command)
    {
        RespValue reply = client.Call(command);
        reply.IsError.ShouldBeFalse($"{command[0]} {command[1]}: {reply.Text}");
        return reply;
    }

    private static long Info(TorcNode node, string field)
    {
        using RespClient client = node.Connect();
        string line = client.Text("INFO", "memory")!.Split("\r\n")
            .Single(line => line.StartsWith($"{field}:", StringComparison.Ordinal));
        return long.Parse(line.AsSpan(field.Length + 1), CultureInfo.InvariantCulture);
    }
}
