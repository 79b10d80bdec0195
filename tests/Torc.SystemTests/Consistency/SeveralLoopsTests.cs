using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>Event loops compete for the shards, which a small machine does not do by default.</summary>
public sealed class SeveralLoopsTests
{
    private const int Clients = 9;
    private const int Rounds = 60;
    private const int Keys = 8;

    [SystemTheory]
    [InlineData(1, 1)]
    [InlineData(1, 3)]
    [InlineData(3, 2)]
    public async Task Pipelined_commands_keep_their_order_and_run_once(int nodes, int shards)
    {
        using TorcCluster cluster = TorcCluster.Start(
            nodes, "--storage=memory", "--partitions=16", "--event-loops=3", $"--shards={shards}");

        await Task.WhenAll(Enumerable.Range(0, Clients).Select(number => Task.Factory.StartNew(
            () => RunClient(cluster[number % nodes], number), TaskCreationOptions.LongRunning)));

        using RespClient client = cluster[0].Connect();
        client.Text("GET", "shared").ShouldBe($"{Clients * Rounds}");
        client.Text("INFO", "commandstats")!.ShouldContain($"cmdstat_append:calls={Clients / nodes * Rounds * Keys},");
    }

    private static void RunClient(TorcNode node, int number)
    {
        using RespClient client = node.Connect();
        string[] keys = [.. Enumerable.Range(0, Keys).Select(key => $"{number}:{key}")];
        for (int round = 0; round < Rounds; round++)
        {
            foreach (string key in keys)
            {
                client.Append("SET", key, $"{round}");
                client.Append("APPEND", key, key);
                client.Flush();
                client.Append("GET", key);
            }
            client.Append(["MGET", .. keys]);
            client.Append("INCR", "shared");
            client.Flush();

            string[] values = [.. keys.Select(key => $"{round}{key}")];
            foreach (string value in values)
            {
                RespClient.TextOf(client.ReadReply()).ShouldBe("OK");
                RespClient.TextOf(client.ReadReply()).ShouldBe($"{value.Length}");
                RespClient.TextOf(client.ReadReply()).ShouldBe(value);
            }
            client.ReadReply().Items.Select(static item => item.Text).ShouldBe(values);
            RespClient.IsError(client.ReadReply()).ShouldBeFalse();
        }
    }
}
