using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.HotKeys;
using Torc.Simulator.Checkers;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// A client on each node sends SETs, updates and reads for one key, while the links deliver at very different and
/// changing speeds and the clocks differ. Nothing fails during a race, so every command must get a normal reply, and
/// the history must be linearizable with each SET taking effect once. <c>TORC_NIGHTLY=1</c> runs more seeds.
/// </summary>
public sealed class PlainWriteRaceTests
{
    private const int KeysPerSeed = 60, CommandsPerKey = 16, StepsMax = 200_000;
    private static readonly ulong Seeds = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? 300UL : 9UL;

    public enum Outage
    {
        None,
        DeadNode,
        FrozenNode,
    }

    [Theory]
    [InlineData(3, 3, 1, PipelineOrder.Bulk)]
    [InlineData(3, 3, 3, PipelineOrder.Bulk)]
    [InlineData(3, 3, 3, PipelineOrder.Key)]
    [InlineData(5, 3, 2, PipelineOrder.Key)]
    [InlineData(5, 5, 2, PipelineOrder.Key)]
    [Trait("Category", "Long")]
    public void On_a_healthy_cluster_each_command_takes_effect_once_and_gets_its_reply(
        int nodes, int replicas, int pipelineMax, PipelineOrder order) =>
        Race(nodes, replicas, pipelineMax, order, Outage.None);

    [Theory]
    [InlineData(3, 3, Outage.DeadNode)]
    [InlineData(3, 3, Outage.FrozenNode)]
    [InlineData(5, 3, Outage.DeadNode)]
    [InlineData(5, 5, Outage.DeadNode)]
    [InlineData(5, 5, Outage.FrozenNode)]
    [Trait("Category", "Long")]
    public void Racing_SETs_need_only_a_majority(int nodes, int replicas, Outage outage) =>
        Race(nodes, replicas, pipelineMax: 1, PipelineOrder.Key, outage);

    [Theory]
    [InlineData(true, "SET key 1", "SET key 2", "SET key 3")]
    [InlineData(true, "SET key 1", "SET key 2 NX", "DEL key")]
    [InlineData(true, "SET key 1", "INCR key", "GET key")]
    [InlineData(false, "SET key 1", "INCR key", "GET key")]
    public void A_stream_of_SETs_starves_no_other_client(bool usesOneRound, params string[] commands)
    {
        NodeOptions options = usesOneRound ? new NodeOptions() : LoopCluster.TwoRounds;
        options = options with { HotKeys = new HotKeyOptions { Coalesces = false } };
        var cluster = new LoopCluster(3, shards: 1, options: options, order: PipelineOrder.Key);
        cluster[0].ClockErrorMs = 5;
        for (int ms = 0; ms < 2 * options.OperationTimeoutMs; ms++)
        {
            for (int node = 0; node < commands.Length; node++)
            {
                if (node == 0 || cluster[node].IsIdle)
                    cluster[node].Receive(Encoding.ASCII.GetBytes($"{commands[node]}\r\n"));
                cluster[node].TakeOutput().ShouldNotContain("TIMEOUT");
            }
            cluster.ElapseOneHop();
        }
    }

    /// <summary>Messages are delivered without a tick, so nothing but the end of the update can wake the SETs.</summary>
    [Fact]
    public void SETs_that_paused_for_an_update_continue_as_soon_as_it_ends()
    {
        NodeOptions options = LoopCluster.TwoRounds with { HotKeys = new HotKeyOptions { Coalesces = false } };
        var cluster = new LoopCluster(3, shards: 1, options: options, order: PipelineOrder.Key);
        cluster[0].ClockErrorMs = 5;
        string key = Enumerable.Range(0, 20).Select(static number => $"key{number}")
            .First(key => cluster[0].ReplicasOf(key)[0] == 2);
        for (int ms = 0; !cluster[0].Node.Shards[0].IsWaitingForLogSpace; ms++)
        {
            ms.ShouldBeLessThan(options.OperationTimeoutMs, "no SET has paused");
            cluster[0].SendPipelined($"SET {key} 1");
            if (cluster[2].IsIdle)
                cluster[2].SendPipelined($"INCR {key}");
            cluster.ElapseOneHop();
        }
        while (!cluster[2].IsIdle)
            cluster.ElapseOneHop();

        cluster.Run();

        cluster[0].IsIdle.ShouldBeTrue();
    }

    /// <summary>The row does not record so long a reply, and a SET preempts the first attempt at any step.</summary>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 2)]
    [InlineData(2, 0)]
    public void An_update_that_races_with_a_SET_returns_its_long_reply(int updater, int writer)
    {
        string old = new('x', 5_000);
        var cluster = new LoopCluster(3, shards: 1);
        var random = new SeededRandom(1);
        for (int race = 0; race < 300; race++)
        {
            string key = $"key{race}";
            cluster[updater].CallAndWait("SET", key, old).ShouldBe("+OK");
            cluster.Elapse(20);
            cluster[updater].Send("GETSET", key, "updated").ShouldBeEmpty();
            for (int step = 0, setStep = random.Below(60); step < 100; step++)
            {
                if (step == setStep)
                    cluster[writer].Send("SET", key, "set").ShouldBeEmpty();
                cluster.Deliver(random.Below(3), random.Below(3));
            }
            cluster.Elapse(300);

            cluster[writer].TakeOutput().ShouldBe("+OK");
            string reply = cluster[updater].TakeOutput();
            reply.ShouldBeOneOf($"$5000 {old}", "$3 set");
            cluster[writer].CallAndWait("GET", key).ShouldBe(reply == "$3 set" ? "$7 updated" : "$3 set");
        }
    }

    private static void Race(int nodes, int replicas, int pipelineMax, PipelineOrder order, Outage outage)
    {
        List<string> problems = [];
        for (ulong seed = 0; seed < Seeds; seed++)
        {
            // A frozen node must stay in the state in which it does not count as down.
            NodeOptions options = seed % 3 == 2 ? LoopCluster.TwoRounds : new NodeOptions();
            options = options with { PeerSilenceMs = 3_600_000, ClockSkewMsMax = 500 };
            var cluster = new LoopCluster(nodes, options: options, replicas: replicas, order: order);
            var random = new SeededRandom(seed);
            int clients = outage == Outage.None ? nodes : nodes - 1;
            if (outage == Outage.DeadNode)
                cluster.Kill(clients);
            cluster.Paused = outage == Outage.None ? -1 : clients;
            cluster.Elapse(2_000);
            for (int key = 0; key < KeysPerSeed; key++)
            {
                var race = new KeyRace(cluster, random, $"{KeyModel.WithTtls}{key}", clients, pipelineMax);
                race.Run();
                if (race.Error is not null
                    || OrderSearch.Run(race.History, long.MaxValue, 1_000_000) != OrderVerdict.Ordered)
                    problems.Add($"seed {seed}: {race.Error ?? "not linearizable"}\n{race}");
            }
        }
        problems.Take(2).ShouldBeEmpty($"{problems.Count} of {Seeds * KeysPerSeed} races");
    }

    private sealed class KeyRace(LoopCluster cluster, SeededRandom random, string key, int nodes, int pipelineMax)
    {
        private const long FarFutureMs = 4_000_000_000_000;
        private static readonly double[] Speeds = [0.05, 0.2, 1, 1];

        private static readonly OperationKind[] Kinds =
        [
            OperationKind.Write, OperationKind.Write, OperationKind.Write, OperationKind.Write, OperationKind.Read,
            OperationKind.Read, OperationKind.Read, OperationKind.Read, OperationKind.Delete, OperationKind.Increment,
            OperationKind.WriteIfAbsent, OperationKind.Expire,
        ];

        private readonly Queue<Operation>[] _pending =
            [.. Enumerable.Range(0, nodes).Select(_ => new Queue<Operation>())];
        private readonly (int From, int To)[] _links =
        [
            .. Enumerable.Range(0, nodes * nodes).Select(index => (From: index / nodes, To: index % nodes))
                .Where(static link => link.From != link.To),
        ];

        private long _step;

        public List<Operation> History { get; } = [];

        public string? Error { get; private set; }

        public override string ToString() =>
            string.Join('\n', History.Select(static operation => $"{operation} {operation.Answer}"));

        public void Run()
        {
            for (int node = 0; node < nodes; node++)
                cluster[node].ClockErrorMs = random.Below(3);
            double[] speeds = [.. _links.Select(_ => Speeds[random.Below(Speeds.Length)])];
            while (History.Count < CommandsPerKey || _pending.Any(static queue => queue.Count > 0))
            {
                _step.ShouldBeLessThan(StepsMax);
                int node = random.Below(nodes), link = random.Below(_links.Length);
                if (_pending[node].Count == 0 && History.Count < CommandsPerKey && random.Chance(0.2))
                    Send(node, [.. Enumerable.Range(0, 1 + random.Below(pipelineMax)).Select(_ => DrawKind())]);
                if (random.Chance(speeds[link]))
                    cluster.Deliver(_links[link].From, _links[link].To);
                if (random.Chance(0.03))
                    speeds[link] = Speeds[random.Below(Speeds.Length)];
                if (random.Chance(0.012 / _links.Length))
                    TickWithoutDelivery();
                TakeReplies();
            }
            cluster.Elapse(100);
            Send(0, [OperationKind.Read]);
            cluster.Elapse(200);
            TakeReplies();
            _pending[0].ShouldBeEmpty();
        }

        private OperationKind DrawKind() => Kinds[random.Below(Kinds.Length)];

        private void TickWithoutDelivery()
        {
            Array.ForEach(_links, link => cluster.Cut(link.From, link.To));
            cluster.Elapse(20);
            Array.ForEach(_links, link => cluster.Heal(link.From, link.To));
        }

        private void Send(int node, OperationKind[] kinds)
        {
            using var commands = new ByteWriter();
            foreach (OperationKind kind in kinds)
            {
                var operation = new Operation
                {
                    Id = History.Count,
                    Observer = node,
                    Key = key,
                    Kind = kind,
                    InvokedMicros = ++_step,
                    ExpiryMs = random.Chance(0.5) ? FarFutureMs : 0,
                };
                if (operation.WritesValue)
                    operation.Value = (100 * (operation.Id + 1)).ToString(CultureInfo.InvariantCulture);
                History.Add(operation);
                _pending[node].Enqueue(operation);
                Torc.Simulator.Clients.RespRequests.Write(commands, operation);
            }
            cluster[node].Receive(commands.Written);
        }

        private void TakeReplies()
        {
            _step++;
            for (int node = 0; node < nodes; node++)
            {
                var lines = new Queue<string>(Encoding.ASCII.GetString(cluster[node].TakeOutputBytes())
                    .Split("\r\n", StringSplitOptions.RemoveEmptyEntries));
                while (lines.TryDequeue(out string? line))
                    Complete(_pending[node].Dequeue(), line[0] == '$' && line != "$-1" ? lines.Dequeue() : line);
            }
        }

        private void Complete(Operation operation, string reply)
        {
            Error ??= reply[0] == '-' ? $"#{operation.Id} got {reply}" : null;
            if (operation.Kind == OperationKind.Increment)
                operation.Answer = reply[1..];
            else if (operation.Kind == OperationKind.Read && reply != "$-1")
                operation.Value = reply;
            bool isApplied = operation.Kind == OperationKind.Read || reply is not ("$-1" or ":0");
            Torc.Simulator.Checkers.History.Complete(
                operation, isApplied ? OperationOutcome.Done : OperationOutcome.NotApplied, ++_step);
        }
    }
}
