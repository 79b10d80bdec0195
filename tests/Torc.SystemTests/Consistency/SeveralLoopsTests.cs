using System.Globalization;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>
/// Tests that commands and notifications stay in order when a node has several event loop threads. Any of them may run
/// a shard's commands, and a different one may then send the replies.
/// </summary>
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

    /// <summary>The length that each push returns shows how many pushes ran before it.</summary>
    [SystemTheory]
    [InlineData("always")]
    [InlineData("everysec")]
    public async Task Notifications_of_one_key_arrive_in_the_order_of_its_writes(string durability)
    {
        const int writes = 300;
        using TorcCluster cluster = TorcCluster.Start(1, $"--durability={durability}", "--event-loops=3", "--shards=1");
        using RespClient subscriber = cluster[0].Connect();
        subscriber.Text("CONFIG", "SET", "notify-keyspace-events", "Kl").ShouldBe("OK");
        subscriber.Append("SUBSCRIBE", "__keyspace@0__:list");
        subscriber.Flush();
        subscriber.ReadReply();
        string?[] executed = new string[Clients * writes];

        await Task.WhenAll(Enumerable.Range(0, Clients).Select(number => Task.Factory.StartNew(
            () => Push(number % 2 == 0 ? "lpush" : "rpush"), TaskCreationOptions.LongRunning)));

        executed.Select(_ => subscriber.ReadReply().Items[2].Text).ToArray().ShouldBe(executed);

        void Push(string command)
        {
            using RespClient client = cluster[0].Connect();
            for (int write = 0; write < writes; write++)
                executed[int.Parse(client.Text(command, "list", "x")!, CultureInfo.InvariantCulture) - 1] = command;
        }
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
