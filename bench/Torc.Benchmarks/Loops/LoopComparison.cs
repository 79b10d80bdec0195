using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using Torc.Base;
using Torc.Cli.Serve;
using Torc.Hosting;
using Torc.Hosting.Clients;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;
using Torc.Protocols.Resp;

namespace Torc.Benchmarks.Loops;

/// <summary>
/// Compares the CPU time per operation of a node with two event loops and a node with one. The nodes run in this
/// process, with in-memory storage, uniformly distributed keys and no sockets.
/// </summary>
/// <remarks>
/// Two single-loop nodes are also measured while they run concurrently. They share only the machine, so their cost is a
/// lower bound for a node with two loops.
/// </remarks>
internal static class LoopComparison
{
    private const int ClientsPerLoop = 50, Pipeline = 16, Operations = 1_600_000, Keys = 400_000, ValueBytes = 100;

    // Many short rounds keep the samples of a ratio close in time, because the speed of a shared machine drifts.
    private const int Slices = 10, Rounds = 31;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    public static int Run()
    {
        NodeOnLoops one = new(1), another = new(1), two = new(2);
        string value = new('v', ValueBytes);
        (string Name, Func<int, string[]> Command, int ReplyBytes)[] loads =
        [
            ("SET", key => ["SET", $"key:{key}", value], "+OK\r\n".Length),
            ("GET", static key => ["GET", $"key:{key}"], $"${ValueBytes}\r\n{value}\r\n".Length),
            ("HSET", static key => ["HSET", $"hash:{key / 10}", $"field:{key % 10}", "value"], ":0\r\n".Length),
        ];
        foreach ((string name, Func<int, string[]> command, int replyBytes) in loads)
        {
            byte[][][] slices = [.. BatchesOf(command).Chunk(Operations / Pipeline / Slices)];
            (double One, double Two, double Apart)[] rounds =
            [
                .. Enumerable.Range(0, Slices + Rounds).Select(round => slices[round % Slices]).Select(batches => (
                    MicrosOf(batches, replyBytes, one),
                    MicrosOf(batches, replyBytes, two),
                    MicrosOf(batches, replyBytes, one, another))),
            ];
            rounds = rounds[Slices..]; // the first pass creates the keys and warms up
            Console.WriteLine(
                $"{name}: {Median(rounds, static round => round.One):F2} µs on one loop, "
                + $"{Median(rounds, static round => round.Two):F2} on two, "
                + $"ratio {Median(rounds, static round => round.Two / round.One):F2}; "
                + $"two nodes at once {Median(rounds, static round => round.Apart / round.One):F2}");
        }
        return 0;
    }

    private static double MicrosOf(byte[][] batches, int replyBytes, params NodeOnLoops[] nodes)
    {
        using var done = new CountdownEvent(nodes.Sum(static node => node.Clients));
        TimeSpan before = Environment.CpuUsage.TotalTime;
        foreach (NodeOnLoops node in nodes)
            node.Begin(batches, replyBytes, done);
        if (!done.Wait(WaitTimeout))
            throw new TimeoutException("the replies are not the expected ones");
        return (Environment.CpuUsage.TotalTime - before).TotalMicroseconds / (batches.Length * Pipeline) / nodes.Length;
    }

    private static double Median<T>(T[] rounds, Func<T, double> figure) => rounds.Select(figure).Order().ElementAt(rounds.Length / 2);

    /// <summary>
    /// Encodes the pipelined batches of a workload. The seed is fixed, so all workloads use the same keys.
    /// </summary>
    private static byte[][] BatchesOf(Func<int, string[]> command)
    {
        var random = new SeededRandom(1);
        byte[][] batches = new byte[Operations / Pipeline][];
        for (int batch = 0; batch < batches.Length; batch++)
        {
            using var bytes = new ByteWriter();
            for (int sent = 0; sent < Pipeline; sent++)
                bytes.Command(command(random.Below(Keys)));
            batches[batch] = bytes.Written.ToArray();
        }
        return batches;
    }

    /// <summary>An in-memory node with the given number of event loops. It runs until the process exits.</summary>
    private sealed class NodeOnLoops
    {
        private readonly EventLoop[] _loops;
        private readonly Func<ConnectionContext, ClientConnection> _open;

        public NodeOnLoops(int loops)
        {
            var options = new Dictionary<string, string> { ["storage"] = "memory", ["event-loops"] = $"{loops}", ["shards"] = $"{loops}" };
            SettingValues settings = SettingSources.Read(options, new Dictionary<string, string>(), null);
            var fatalErrors = new FatalErrorHandler(NullLogger.Instance);
            var clients = new ClientRegistry();
            NodeStorage storage = NodeStorage.Open(settings);
            storage.BeginStart();
            var transport = new LoopTransport(loops, static () => HostClock.Now, 0, fatalErrors.Fail);
            var live = new LiveSettings(settings, () => settings);
            var tls = new NodeTls(live, TlsPolicy.Load(settings), NullLogger.Instance, fatalErrors.Fail);
            var host = new NodeHost(live, 0, storage, clients, transport, fatalErrors, NullLoggerFactory.Instance) { UnauthenticatedPeersMax = 1, Tls = tls };
            host.Recover(isCanceled: static () => false);
            host.Start();
            SpinWait.SpinUntil(() => host.View.NotMemberError is null, WaitTimeout);
            _loops = [.. Enumerable.Range(0, loops).Select(transport.LoopFor)];
            _open = connection =>
            {
                ClientConnection client = host.OpenClient(connection, clients.NextId(), "", "", isClusterClient: false);
                clients.Add(client);
                return client;
            };
        }

        public int Clients => ClientsPerLoop * _loops.Length;

        public void Begin(byte[][] batches, int replyBytes, CountdownEvent done)
        {
            foreach ((int number, byte[][] own) in batches.Chunk(batches.Length / Clients).Index())
            {
                EventLoop loop = _loops[number % _loops.Length];
                var client = new LoopClient(loop, own, Pipeline * replyBytes, done);
                _ = _open(new DefaultConnectionContext { Transport = client }).Run();
                loop.Post(client);
            }
        }
    }
}
