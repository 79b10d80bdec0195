using System.Net.Sockets;
using StackExchange.Redis;
using Torc.Protocols.Resp;
using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Clients;

[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class SentinelClientTests
{
    private const string Password = "secret";

    [SystemFact]
    public Task Sentinel_clients_keep_working_when_their_node_is_killed() => KillMasters(static _ => []);

    [SystemFact]
    public Task Sentinel_clients_keep_writing_to_the_master_if_replicas_are_listed()
    {
        int first = FreePorts.Take(3);
        return KillMasters(id => [$"--sentinel-replica-port={first + id}"]);
    }

    /// <summary>All of these clients except redis-py check the role that a replica reports.</summary>
    [SystemFact]
    public async Task Clients_that_read_from_replicas_use_another_node()
    {
        int[] ports = [.. Enumerable.Range(FreePorts.Take(3), 3)];
        int first = FreePorts.Take(3);
        using var cluster = TorcCluster.Start(
            3, id => [$"--sentinel-port={ports[id]}", $"--sentinel-replica-port={first + id}"],
            $"--requirepass={Password}", "--sentinel-auth=no");
        TorcNode master = AgreedMaster(cluster, ports);
        string[] others = [.. cluster.Nodes.Where(node => node != master).Select(static node => $"{node.Port}")];
        using RespClient sentinel = Connect(ports[0]), writer = Connect(master.Port);
        Wait.UntilHolds(() => sentinel.Call("SENTINEL", "REPLICAS", "mymaster").Items.Count.ShouldBe(2));
        writer.Text("SET", "key", "value").ShouldBe("OK");

        string[][] commands =
        [
            ["node", "node/sentinel-replica.js"], [Tool.Python, "python/sentinel_replica.py"],
            ["php", "php/sentinel-replica.php"], ["ruby", "ruby/sentinel_replica.rb"],
        ];
        foreach (string[] command in commands)
        {
            using var client = new ScriptClient(command, Password, $"{ports[0]}");
            client.Ask("key", Wait.Timeout).ShouldBeOneOf([.. others.Select(static port => $"value {port}")]);
        }
        using ConnectionMultiplexer stackExchange = await ConnectionMultiplexer.ConnectAsync(
            $"127.0.0.1:{ports[0]},serviceName=mymaster,password={Password},allowAdmin=true");
        $"{stackExchange.GetDatabase().StringGet("key", CommandFlags.DemandReplica)}".ShouldBe("value");
    }

    private static async Task KillMasters(Func<int, string[]> optionsOf)
    {
        int[] ports = [.. Enumerable.Range(FreePorts.Take(3), 3)];
        using var cluster = TorcCluster.Start(
            3, id => [$"--sentinel-port={ports[id]}", .. optionsOf(id)], $"--requirepass={Password}");
        TorcNode master = AgreedMaster(cluster, ports);
        string[] arguments = [Password, .. ports.Select(static port => $"{port}")];
        using var ioredis = new ScriptClient(["node", "node/sentinel.js"], arguments);
        using var redisPy = new ScriptClient([Tool.Python, "python/sentinel.py"], arguments);
        string sentinels = string.Join(',', ports.Select(static port => $"127.0.0.1:{port}"));
        using ConnectionMultiplexer stackExchange = await ConnectionMultiplexer.ConnectAsync(
            $"{sentinels},serviceName=mymaster,password={Password},allowAdmin=true");
        int writes = 0;
        await WriteWithEachClient();

        for (int round = 0; round < 2; round++)
        {
            TorcNode killed = master;
            using RespClient subscriber = Connect(ports[(killed.Id + 1) % 3]);
            subscriber.Call("SUBSCRIBE", "+switch-master");

            killed.Kill();

            master = AgreedMaster(cluster, ports);
            subscriber.ReadReply().Items[2].Text.ShouldBe($"mymaster 127.0.0.1 {killed.Port} 127.0.0.1 {master.Port}");
            await WriteWithEachClient();

            killed.Restart();

            AgreedMaster(cluster, ports).ShouldBe(master);
            await WriteWithEachClient();
        }

        async Task WriteWithEachClient()
        {
            string member = $"{++writes}";
            (await ioredis.AskAsync(member).WaitAsync(Wait.Timeout)).ShouldBe($"{writes} {master.Port}");
            (await redisPy.AskAsync(member).WaitAsync(Wait.Timeout)).ShouldBe($"{writes} {master.Port}");
            IDatabase database = stackExchange.GetDatabase();
            Wait.Until(
                "StackExchange.Redis to reconnect", () => database.IsConnected("dotnet", CommandFlags.DemandMaster));
            database.SetAdd("dotnet", member);
            database.SetLength("dotnet").ShouldBe(writes);

            // A client that alternated between two nodes would reorder its pipelined commands.
            for (int i = 0; i < 4; i++)
                database.IdentifyEndpoint("dotnet")!.ToString().ShouldEndWith($":{master.Port}");
        }
    }

    /// <summary>
    /// The node must close the connection instead of replying that it knows no master, because the Java client Lettuce
    /// tries the next Sentinel only after a failed handshake.
    /// </summary>
    [SystemFact]
    public void A_node_that_knows_no_master_closes_new_Sentinel_connections()
    {
        int[] ports = [.. Enumerable.Range(FreePorts.Take(3), 3)];
        using var cluster = TorcCluster.Start(3, id => [$"--sentinel-port={ports[id]}"], $"--requirepass={Password}");
        AgreedMaster(cluster, ports);
        using RespClient earlier = Connect(ports[0]);

        cluster[1].Kill();
        cluster[2].Kill();

        Wait.UntilHolds(() => earlier.Text("SENTINEL", "CKQUORUM", "mymaster").ShouldStartWith("NOQUORUM"));
        using var refused = new RespClient(ports[0]);
        refused.Append("HELLO", "3", "AUTH", "default", Password);
        refused.Flush();
        refused.IsClosedByNode().ShouldBeTrue();
        Wait.UntilHolds(() => cluster[0].Process.Errors.ShouldContain("the Sentinel port closes new connections"));

        cluster[1].Restart();

        AgreedMaster(cluster, ports).ShouldBe(cluster[0]);
    }

    private static TorcNode AgreedMaster(TorcCluster cluster, int[] sentinelPorts)
    {
        TorcNode[] running = [.. cluster.Nodes.Where(static node => node.IsRunning)];
        TorcNode? master = null;
        Wait.UntilHolds(() =>
        {
            string[] answers = [.. running.Select(node => MasterPort(sentinelPorts[node.Id]))];
            string port = answers.Distinct().ShouldHaveSingleItem();
            master = running.Where(node => $"{node.Port}" == port).ShouldHaveSingleItem();
        });
        return master!;
    }

    private static string MasterPort(int sentinelPort)
    {
        try
        {
            using RespClient client = Connect(sentinelPort);
            RespValue address = client.Call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster");
            return address.Items is [_, var port] ? port.Text : "";
        }
        catch (Exception error) when (error is EndOfStreamException or SocketException)
        {
            return "";
        }
    }

    private static RespClient Connect(int port)
    {
        var client = new RespClient(port);
        client.Text("AUTH", Password).ShouldBe("OK");
        return client;
    }
}
