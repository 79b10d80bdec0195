using System.Diagnostics;
using System.Text;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Tests misbehaving clients. Each gets an error or is disconnected, memory stays bounded, and a well-behaved
/// ("polite") client of the same node is served throughout.
/// </summary>
public sealed class HostileClientTests(ITestOutputHelper output)
{
    private const long GrowthBytesMax = 96L << 20;

    /// <summary>
    /// The number of pipelined GETs that a node may start for a connection before it has seen how large their replies
    /// are. Those replies can exceed the output buffer limit, so the memory bound allows for them.
    /// </summary>
    private const int FirstReadsMax = 64;

    private static readonly TimeSpan PolitePauseMax = TimeSpan.FromSeconds(5);

    [SystemTheory]
    [InlineData("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$536870913\r\n", "ERR Protocol error: invalid bulk length")]
    [InlineData("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2097153\r\nonly a part of it", "ERR argument too long")]
    [InlineData("*2147483647\r\n", "ERR Protocol error: invalid multibulk length")]
    [InlineData("*-5\r\n*1\r\n$-3\r\n", "ERR Protocol error: invalid bulk length")]
    [InlineData("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", "ERR Protocol error: possible cross protocol attack")]
    [InlineData("POST /run HTTP/1.1\r\nHost: localhost\r\n\r\nFLUSHALL\r\n", "ERR Protocol error: possible cross protocol attack")]
    [InlineData("*1\r\n:1\r\n", "ERR Protocol error: expected '$', got ':'")]
    [InlineData("SET k \"unbalanced\r\n", "ERR Protocol error: unbalanced quotes")]
    public void A_malformed_frame_gets_an_error_and_closes_the_connection(string frame, string error)
    {
        RunBesidePoliteClient(SmallNode("--proto-max-bulk-len=2mb"), node =>
        {
            using RespClient hostile = node.Connect();
            hostile.Send(Encoding.ASCII.GetBytes(frame));
            RespValue reply = hostile.ReadReply();
            RespClient.IsError(reply).ShouldBeTrue();
            RespClient.TextOf(reply)!.ShouldStartWith(error);
            hostile.IsClosedByNode().ShouldBeTrue();
        });
    }

    [SystemFact]
    public void A_client_that_does_not_read_is_disconnected_and_uses_bounded_memory()
    {
        RunBesidePoliteClient(SmallNode("--client-output-buffer-limit=8mb", "--client-output-stall-seconds=2"), static node =>
        {
            using RespClient writer = node.Connect();
            writer.Text("SET", "large", new string('x', 1 << 20)).ShouldBe("OK");
            using RespClient hostile = node.Connect();
            SendUntilDisconnected(hostile, "GET", "large");
            Wait.UntilHolds(() => node.Process.Errors.ShouldContain("closed:", Case.Sensitive));
        }, GrowthBytesMax + FirstReadsMax * (1L << 20));
    }

    [SystemFact]
    public void Clients_that_declare_large_requests_but_send_few_bytes_use_little_memory()
    {
        const int clients = 300;
        RunBesidePoliteClient(SmallNode(), static node =>
        {
            RespClient[] hostile = [.. Enumerable.Range(0, clients).Select(_ => node.Connect())];
            foreach (RespClient client in hostile)
                client.Send("*1000000\r\n$3\r\nSET\r\n$2000000\r\nabc"u8);
            using (RespClient polite = node.Connect())
                polite.Text("GET", "polite").ShouldNotBeNull();
            foreach (RespClient client in hostile)
                client.Dispose();
        });
    }

    /// <summary>The client writes all of a command before it reads, as redis-cli does.</summary>
    [SystemFact]
    public void An_oversized_command_is_refused_after_it_is_read_and_the_connection_stays_usable()
    {
        RunBesidePoliteClient(SmallNode("--client-query-buffer-limit=8mb", "--proto-max-bulk-len=2mb"), static node =>
        {
            using RespClient client = node.Connect();
            string large = new('y', 1_000_000);
            client.Text("SET", "k", new string('y', 9_000_000))!.ShouldContain("proto-max-bulk-len");
            client.Text(["MSET", .. Enumerable.Range(0, 200).Select(index => index % 2 == 0 ? $"k{index}" : large)])!
                .ShouldContain("client-query-buffer-limit");
            client.Text("SET", "k", "v").ShouldBe("OK");
            client.Text("GET", "k").ShouldBe("v");
        });
    }

    [SystemFact]
    public void A_client_that_reads_gets_all_of_its_replies_however_large_they_are_together()
    {
        RunBesidePoliteClient(SmallNode("--client-output-buffer-limit=8mb"), static node =>
        {
            const int commands = 3_000;
            using RespClient client = node.Connect();
            string value = new('x', 100_000);
            client.Text("SET", "large", value).ShouldBe("OK");
            for (int sent = 0; sent < commands; sent++)
                client.Append("GET", "large");
            client.Flush();
            for (int read = 0; read < commands; read++)
                client.ReadReply().Bytes.Length.ShouldBe(value.Length);
        }, GrowthBytesMax / 2);
    }

    [SystemFact]
    public void A_client_over_maxclients_is_refused_until_another_disconnects()
    {
        using TorcCluster cluster = SmallNode("--maxclients=4");
        RespClient[] clients = [.. Enumerable.Range(0, 4).Select(_ => cluster[0].Connect())];
        foreach (RespClient client in clients)
            client.Text("SET", "k", "v").ShouldBe("OK");

        using (RespClient fifth = cluster[0].Connect())
        {
            RespClient.TextOf(fifth.ReadReply())!.ShouldBe("ERR max number of clients reached");
            fifth.IsClosedByNode().ShouldBeTrue();
        }
        clients[0].Dispose();
        Wait.UntilHolds(() =>
        {
            using RespClient next = cluster[0].Connect();
            next.Text("GET", "k").ShouldBe("v");
        });
        foreach (RespClient client in clients)
            client.Dispose();
    }

    private static TorcCluster SmallNode(params string[] options) => TorcCluster.Start(1, ["--shards=1", "--log-level=debug", .. options]);

    /// <summary>Runs <paramref name="attack"/> on a node beside a polite client, and checks the node's memory and the client's replies.</summary>
    private void RunBesidePoliteClient(TorcCluster cluster, Action<TorcNode> attack, long growthBytesMax = GrowthBytesMax)
    {
        using (cluster)
        {
            TorcNode node = cluster[0];
            using var polite = new PoliteClient(node);
            polite.WaitForRounds(20);
            long before = ProcessMemory.ResidentBytes(node.Process.Id);
            ProcessMemory.ResetPeak(node.Process.Id);

            attack(node);

            polite.WaitForRounds(20);
            long growth = ProcessMemory.PeakBytes(node.Process.Id) - before;
            TimeSpan pause = polite.Finish();
            output.WriteLine($"peak growth {growth >> 20} MiB, longest pause of the polite client {pause.TotalMilliseconds:0} ms");
            growth.ShouldBeLessThan(growthBytesMax);
            pause.ShouldBeLessThan(PolitePauseMax);
        }
    }

    private static void SendUntilDisconnected(RespClient client, params string[] command)
    {
        const int commandsMax = 2_000;
        var elapsed = Stopwatch.StartNew();
        try
        {
            for (int count = 0; count < commandsMax; count++)
                client.Append(command);
            client.Flush();
            while (elapsed.Elapsed < Wait.Timeout)
            {
                Thread.Sleep(100);
                client.Send("\r\n"u8);
            }
        }
        catch (Exception error) when (error is IOException or System.Net.Sockets.SocketException)
        {
            return;
        }
        throw new TimeoutException("a client that does not read is still connected");
    }
}
