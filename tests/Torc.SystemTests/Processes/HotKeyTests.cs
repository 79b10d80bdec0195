using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Processes;

/// <summary>Tests a counter that the clients of three real nodes read and increment concurrently.</summary>
public sealed class HotKeyTests
{
    private const int Pairs = 50;

    [SystemFact]
    public async Task A_hot_counter_is_detected_and_coalesced_and_returns_each_value_once()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--durability=os");
        using var terminal = new PageTerminal(cluster.Nodes);
        using var ended = new CancellationTokenSource(4 * Wait.Timeout);
        Task<List<long>>[] clients = StartClients(cluster, pipelineOrder: "key", ended.Token);
        try
        {
            foreach (TorcNode node in cluster.Nodes)
                Wait.UntilHolds(() => node.Get("/metrics").ShouldMatch(@"\ntorc_hot_requests_spared_total\{kind=""increment""\} [1-9]"));
            terminal.Verify("hot-keys.md", "torc hotkeys", until: "yes", varies: VaryingOutput.Numbers);
        }
        finally
        {
            await ended.CancelAsync();
        }

        await ShouldHaveEachNumberOnce(clients);
    }

    [SystemFact]
    public async Task A_hot_counter_in_ordered_pipelines_is_detected_and_returns_each_value_once()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--durability=os");
        using var ended = new CancellationTokenSource(4 * Wait.Timeout);
        Task<List<long>>[] clients = StartClients(cluster, pipelineOrder: "bulk", ended.Token);
        try
        {
            foreach (TorcNode node in cluster.Nodes)
            {
                using RespClient client = node.Connect();
                Wait.UntilHolds(() => Mentions(client.Call("TORC.HOTKEYS"), "visits").ShouldBeTrue());
                Wait.UntilHolds(() => node.Get("/metrics")
                    .ShouldMatch(@"\ntorc_writes_by_route_total\{route=""(home|group)""\} [1-9]\d{3}"));
            }
        }
        finally
        {
            await ended.CancelAsync();
        }

        await ShouldHaveEachNumberOnce(clients);
    }

    private static bool Mentions(RespValue reply, string key) =>
        reply.Items.Count > 0 ? reply.Items.Any(item => Mentions(item, key)) : RespClient.TextOf(reply) == key;

    private static Task<List<long>>[] StartClients(TorcCluster cluster, string pipelineOrder, CancellationToken ended) =>
    [
        .. cluster.Nodes.Select(node => Task.Factory.StartNew(
            () => Count(node, pipelineOrder, ended),
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)),
    ];

    private static async Task ShouldHaveEachNumberOnce(Task<List<long>>[] clients)
    {
        long[] numbers = [.. (await Task.WhenAll(clients)).SelectMany(static replies => replies).Order()];
        numbers.SequenceEqual(Enumerable.Range(1, numbers.Length).Select(static number => (long)number)).ShouldBeTrue();
    }

    private static List<long> Count(TorcNode node, string pipelineOrder, CancellationToken ended)
    {
        using RespClient client = node.Connect();
        client.Text("TORC.CONSISTENCY", "PIPELINE-ORDER", pipelineOrder).ShouldBe("OK");
        var numbers = new List<long>();
        while (!ended.WaitHandle.WaitOne(5))
        {
            for (int pair = 0; pair < Pairs; pair++)
            {
                client.Append("INCR", "visits");
                client.Append("GET", "visits");
            }
            client.Flush();
            for (int pair = 0; pair < Pairs; pair++)
            {
                numbers.Add(client.ReadReply().Integer);
                long.Parse(client.ReadReply().Text, null).ShouldBeGreaterThanOrEqualTo(numbers[^1]);
            }
        }
        return numbers;
    }
}
