using System.Globalization;
using System.Text.RegularExpressions;
using Torc.Base;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Caches;

/// <summary>Tests that a real process stays within <c>maxmemory</c>, as measured by the operating system.</summary>
public sealed class MaxMemoryTests
{
    private const int Pipeline = 100;
    private const long Limit = 200 << 20;
    private static readonly string Value = new('v', 10_000);

    [SystemFact]
    public void A_memory_only_node_refuses_writes_until_an_eviction_policy_is_set()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory", "--shards=2", $"--maxmemory={Limit}");
        using RespClient client = cluster[0].Connect();
        Write(client, "refused", Limit).ShouldContain("OOM command not allowed when used memory > 'maxmemory'.");
        InfoField(client, "evicted_keys").ShouldBe(0);

        client.Text("CONFIG", "SET", "maxmemory-policy", "ALLKEYS-LFU").ShouldBe("OK");
        Wait.Until("the policy to take effect", () => client.Call("SET", "first", Value).Text == "OK");
        Write(client, "taken", Limit).ShouldBe(["OK"]);
        ShouldSettleNear(cluster[0], Limit);
        InfoField(client, "evicted_keys").ShouldBeGreaterThan(Limit / Value.Length / 2);
        InfoField(client, "maxmemory").ShouldBe(Limit);
        cluster[0].Get("/metrics").ShouldMatch(@"\ntorc_evicted_keys_total [1-9]");

        client.Text("CONFIG", "SET", "maxmemory", "160mb").ShouldBe("OK");
        ShouldSettleNear(cluster[0], 160 << 20);
        client.Call("CONFIG", "SET", "maxmemory-policy", "lru").Text.ShouldContain("allkeys-lru | allkeys-lfu");
    }

    [SystemFact]
    public void Values_that_do_not_fit_in_memory_are_read_from_disk()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--durability=os", "--shards=1", $"--maxmemory={Limit}");
        using RespClient client = cluster[0].Connect();
        Write(client, "key", Limit).ShouldBe(["OK"]);
        ShouldSettleNear(cluster[0], Limit);
        client.Text("GET", "key0").ShouldBe(Value);
        InfoField(client, "evicted_keys").ShouldBe(0);
    }

    [SystemFact]
    public void A_node_whose_keys_alone_fill_its_memory_reports_that_it_refuses_writes()
    {
        using TorcCluster cluster = TorcCluster.Start(
            1, "--durability=os", "--shards=1", "--segment-bytes=1mb", "--maxmemory=2mb", "--maxmemory-scope=data");
        using RespClient client = cluster[0].Connect();
        int written = 0;
        Wait.Until("a write to be refused", () => Enumerable.Range(0, 100).Any(_ =>
            client.Text(["MSET", .. Enumerable.Range(0, 500).SelectMany(_ => (string[])[$"{{k}}{written++}", "v"])])!
                .StartsWith("OOM", StringComparison.Ordinal)));

        Wait.Until("the status to report it", () => cluster[0].Get("/v1/status").Contains("Node 0 is out of memory"));
        cluster[0].Get("/v1/status").ShouldNotContain("Every key can be read and written");
        cluster[0].Get("/metrics").ShouldContain("torc_memory_full{shard=\"0\"} 1");
        Wait.Until("/readyz to report it", () => cluster[0].Get("/readyz").Contains("memory is full"));

        client.Text("CONFIG", "SET", "maxmemory", "64mb").ShouldBe("OK");
        Wait.Until("the node to recover", () => cluster[0].Get("/v1/status").Contains("All is well"));
        client.Text("SET", "new", "v").ShouldBe("OK");
    }

    [SystemFact]
    public void With_data_scope_the_whole_limit_is_available_for_keys()
    {
        const long Small = 40 << 20;
        using TorcCluster cluster = TorcCluster.Start(
            1, "--storage=memory", "--shards=2", $"--maxmemory={Small}", "--maxmemory-policy=allkeys-lru");
        using RespClient client = cluster[0].Connect();
        if (!PortableMode.IsOn) // Portable mode always limits only the data, so it has no reason to warn.
            Wait.Until("the warning", () => cluster[0].Process.Errors.Contains("set maxmemory-scope to data"));

        client.Text("CONFIG", "SET", "maxmemory-scope", "data").ShouldBe("OK");
        Write(client, "key", 3 * Small).ShouldBe(["OK"]);

        Wait.Until("used memory to be at its limit", () => InfoField(client, "used_memory") <= Small);
        InfoField(client, "maxmemory").ShouldBe(Small);
        (client.Call("DBSIZE").Integer * Value.Length).ShouldBeInRange(Small * 3 / 4, Small);
    }

    [SystemFact]
    public void A_node_warns_if_its_overhead_takes_a_third_of_the_limit()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory", "--maxmemory=160mb");

        Wait.Until("the warning", () => cluster[0].Process.Errors.Contains("To give the whole limit to keys and values"));
    }

    /// <summary>Writes values of the given total size, and returns the distinct replies.</summary>
    private static HashSet<string> Write(RespClient client, string prefix, long bytes)
    {
        var replies = new HashSet<string>();
        for (int first = 0; first < bytes / Value.Length; first += Pipeline)
        {
            for (int key = first; key < first + Pipeline; key++)
                client.Append("SET", prefix + key, Value);
            client.Flush();
            for (int key = 0; key < Pipeline; key++)
                replies.Add(client.ReadReply().Text);
        }
        return replies;
    }

    private static void ShouldSettleNear(TorcNode node, long bytes)
    {
        Wait.Until("resident memory to be at its limit", () => Resident(node) <= bytes * 1.05);
        Resident(node).ShouldBeGreaterThan(bytes * 3 / 4);
    }

    private static long Resident(TorcNode node) => 1024 * Number(File.ReadAllText($"/proc/{node.Process.Id}/status"), "VmRSS");

    private static long InfoField(RespClient client, string name) => Number(client.Text("INFO")!, name);

    private static long Number(string text, string name) => long.Parse(Regex.Match(text, $@"\n{name}:\s*(\d+)").Groups[1].Value, CultureInfo.InvariantCulture);
}
