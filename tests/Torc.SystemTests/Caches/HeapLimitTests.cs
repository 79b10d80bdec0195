using System.Diagnostics;
using System.Text.Json;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Caches;

/// <summary>
/// Large collections and indexes are on the .NET heap, whose limit may be below <c>maxmemory</c>. The runtime treats
/// <c>GCTotalPhysicalMemory</c> like the memory limit of a container.
/// </summary>
[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class HeapLimitTests
{
    private const long Megabyte = 1 << 20;
    private const int FieldsPerCommand = 100;
    private static readonly string Value = new('v', 200);
    private static readonly string LowHeapLimit = $"DOTNET_GCHeapHardLimit={192 * Megabyte:X}";

    [SystemFact]
    public void With_the_advised_container_limit_collections_fill_maxmemory()
    {
        using TorcCluster cluster = Start(Container(1_126), "--storage=memory", "--maxmemory=1gb");

        Grow(cluster[0], 60_000, static command => $"hash:{command / 5}").ShouldBeLessThan(60_000);

        using var process = Process.GetProcessById(cluster[0].Process.Id);
        process.PeakWorkingSet64.ShouldBeInRange(950 * Megabyte, 1_126 * Megabyte);
        ShouldReadAndDelete(cluster[0]);
    }

    [SystemTheory]
    [InlineData("--storage=memory", 500)]
    [InlineData("--storage=memory", 1)]
    [InlineData("--level-max=7", 1)] // which has no paged collections
    public void Collections_that_outgrow_a_low_heap_limit_get_OOM_replies(string option, int keys)
    {
        using TorcCluster cluster = Start([LowHeapLimit], option, "--maxmemory=1gb");

        Grow(cluster[0], 20_000, command => $"hash:{command % keys}").ShouldBeInRange(2_000, 19_999);

        Wait.UntilHolds(() => cluster[0].Process.Errors.ShouldContain("DOTNET_GCHeapHardLimit"));
        ShouldReadAndDelete(cluster[0]);
    }

    [SystemTheory]
    [InlineData("memory", "allkeys-lru")]
    [InlineData("log", "noeviction")]
    public void Collections_are_evicted_or_left_on_disk_at_a_low_heap_limit(string storage, string policy)
    {
        using TorcCluster cluster =
            Start([LowHeapLimit], $"--storage={storage}", "--maxmemory=1gb", $"--maxmemory-policy={policy}");

        Grow(cluster[0], 15_000, static command => $"hash:{command / 5}").ShouldBe(15_000);
    }

    [SystemFact]
    public void A_paged_collection_grows_beyond_a_low_heap_limit()
    {
        using TorcCluster cluster = Start([LowHeapLimit], "--maxmemory=1gb");

        Grow(cluster[0], 11_000, static _ => "hash:0").ShouldBe(11_000);

        ShouldReadAndDelete(cluster[0]);
    }

    [SystemFact]
    public void An_index_that_outgrows_a_low_heap_limit_is_unloaded()
    {
        using TorcCluster cluster = Start([LowHeapLimit], "--storage=memory", "--maxmemory=2gb");
        using RespClient client = cluster[0].Connect();
        client.Text("FT.CREATE", "tags", "SCHEMA", "tag", "TAG", "SORTABLE").ShouldBe("OK");

        for (int key = 0; key < 120_000; key += 100)
        {
            for (int i = key; i < key + 100; i++)
                client.Append("HSET", $"doc:{i}", "tag", $"{i}".PadRight(2_000, 't'));
            client.Flush();
            for (int i = 0; i < 100; i++)
                RespClient.TextOf(client.ReadReply()).ShouldBe("1");
        }

        client.Text("FT.SEARCH", "tags", "*", "LIMIT", "0", "0").ShouldStartWith("OOM");
    }

    [SystemTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Defaults_follow_the_memory_of_the_container_and_not_the_heap_limit(bool hasLowHeapLimit)
    {
        string[] variables = hasLowHeapLimit ? [.. Container(1_000), LowHeapLimit] : Container(1_000);
        using TorcCluster cluster = Start(variables, "--storage=memory");
        using RespClient client = cluster[0].Connect();

        Wait.UntilHolds(() => client.Text("INFO", "memory")!.ShouldContain($"maxmemory:{500 * Megabyte}\r\n"));
        using var status = JsonDocument.Parse(cluster[0].Get("/v1/node"));
        status.RootElement.GetProperty("vitals").GetProperty("memoryBytesMax").GetInt64().ShouldBe(1_000 * Megabyte);
    }

    private static string[] Container(long megabytes) => [$"DOTNET_GCTotalPhysicalMemory={megabytes * Megabyte:X}"];

    private static TorcCluster Start(string[] variables, params string[] options)
    {
        TorcCluster cluster = TorcCluster.Prepare(1, ["--durability=os", "--shards=2", .. options]);
        cluster[0].Variables = variables;
        return TorcCluster.StartPrepared(cluster);
    }

    /// <summary>Adds fields to hashes, and returns the number of commands before the first OOM reply.</summary>
    private static int Grow(TorcNode node, int commandsMax, Func<int, string> keyOf)
    {
        using RespClient client = node.Connect();
        for (int command = 0; command < commandsMax; command++)
        {
            IEnumerable<string> fields = Enumerable.Range(command * FieldsPerCommand, FieldsPerCommand)
                .SelectMany(static field => new[] { $"f{field}", Value });
            RespValue reply = Should.NotThrow(
                () => client.Call(["HSET", keyOf(command), .. fields]), $"the node stopped at command {command}");
            if (RespClient.IsError(reply))
            {
                reply.Text.ShouldStartWith("OOM");
                return command;
            }
        }
        return commandsMax;
    }

    private static void ShouldReadAndDelete(TorcNode node)
    {
        using RespClient client = node.Connect();
        client.Text("HGET", "hash:0", "f0").ShouldBe(Value);
        client.Text("HDEL", "hash:0", "f1").ShouldBe("1");
        client.Text("DEL", "hash:0").ShouldBe("1");
        client.Text("FLUSHALL").ShouldBe("OK");
        Wait.UntilHolds(() => Grow(node, 100, static _ => "hash:new").ShouldBe(100));
    }
}
