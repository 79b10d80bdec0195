using System.Diagnostics;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Caches;

/// <summary>
/// The peak resident memory of a real process stays within its limit. The runtime treats <c>GCTotalPhysicalMemory</c>
/// like the memory limit of a container.
/// </summary>
[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class PeakMemoryTests
{
    private const long Limit = 400 << 20;
    private const int Keys = 192;
    private const int Clients = 32;
    private static readonly string Value = new('v', 3 << 20);

    [SystemFact]
    public void Many_clients_with_pipelines_of_large_values_wait_for_memory()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--durability=os", "--shards=2", $"--maxmemory={Limit}");

        WriteAndRead(cluster[0]);

        PeakBytes(cluster[0]).ShouldBeLessThan(Limit * 11 / 10);
    }

    [SystemFact]
    public void Without_maxmemory_a_node_stays_within_its_container_and_evicts_nothing()
    {
        using TorcCluster cluster =
            TorcCluster.Prepare(1, "--durability=os", "--shards=2", "--maxmemory-policy=allkeys-lru");
        cluster[0].Variables = [$"DOTNET_GCTotalPhysicalMemory={Limit:X}"];
        TorcCluster.StartPrepared(cluster);

        WriteAndRead(cluster[0]);

        PeakBytes(cluster[0]).ShouldBeLessThan(Limit);
        using RespClient client = cluster[0].Connect();
        client.Text("INFO", "memory")!.ShouldContain("\nmaxmemory:0\r\n");
    }

    private static void WriteAndRead(TorcNode node)
    {
        Pipeline(node, static key => ["SET", key, Value], "OK");
        Pipeline(node, static key => ["GET", key], Value);
    }

    /// <summary>Each client sends the commands for all its keys, and then reads the replies.</summary>
    private static void Pipeline(TorcNode node, Func<string, string[]> command, string reply)
    {
        Task.WaitAll(Enumerable.Range(0, Clients).Select(number => Task.Factory.StartNew(
            () =>
            {
                using RespClient client = node.Connect();
                for (int key = number; key < Keys; key += Clients)
                    client.Append(command($"key:{key}"));
                client.Flush();
                for (int key = number; key < Keys; key += Clients)
                    (RespClient.TextOf(client.ReadReply()) == reply).ShouldBeTrue($"the reply for key:{key}");
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
    }

    private static long PeakBytes(TorcNode node)
    {
        using var process = Process.GetProcessById(node.Process.Id);
        return process.PeakWorkingSet64;
    }
}
