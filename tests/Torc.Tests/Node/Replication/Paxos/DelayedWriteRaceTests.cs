using Torc.Base;
using Torc.Node;
using Torc.Simulator.Checkers;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// A client on each of three nodes sends SET, INCR and GET for one key, while the links deliver at very different and
/// changing speeds. Every history must be linearizable. SET writes only two values, so that different attempts of an
/// INCR often have the same reply. <c>TORC_NIGHTLY=1</c> runs more seeds.
/// </summary>
public sealed class DelayedWriteRaceTests(ITestOutputHelper output)
{
    private const int Nodes = 3, KeysPerSeed = 100, CommandsPerKey = 12, StepsMax = 100_000;
    private static readonly ulong Seeds = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? 400UL : 40UL;

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 1)]
    [InlineData(true, Nodes)]
    [InlineData(false, Nodes)]
    [Trait("Category", "Long")]
    public void Every_history_is_linearizable(bool usesOneRound, int writers) =>
        ShouldBeLinearizable(usesOneRound, writers, firstSeed: 0, Seeds);

    /// <summary>
    /// With these seeds, an INCR waits at its coordinator when the link to that node breaks. Another node applies the
    /// INCR, and a SET overwrites it before the first coordinator continues.
    /// </summary>
    [Theory]
    [InlineData(true, 9UL)]
    [InlineData(false, 1UL)]
    public void A_coordinator_does_not_repeat_a_command_that_was_retried_elsewhere(bool usesOneRound, ulong seed) =>
        ShouldBeLinearizable(usesOneRound, writers: Nodes, seed, seeds: 1, breaksLinks: true);

    /// <summary>A command whose link breaks is retried at once, while its first coordinator may still run it.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void Every_history_with_broken_links_is_linearizable(bool usesOneRound) =>
        ShouldBeLinearizable(usesOneRound, writers: Nodes, firstSeed: 0, Seeds, breaksLinks: true);

    private void ShouldBeLinearizable(
        bool usesOneRound, int writers, ulong firstSeed, ulong seeds, bool breaksLinks = false)
    {
        List<string> violations = [];
        int unknown = 0;
        for (ulong seed = firstSeed; seed < firstSeed + seeds; seed++)
        {
            var cluster = new LoopCluster(Nodes, options: usesOneRound ? new NodeOptions() : LoopCluster.TwoRounds);
            var random = new SeededRandom(seed);
            for (int key = 0; key < KeysPerSeed; key++)
            {
                List<Operation> history = new KeyRace(cluster, random, $"key{key}", writers).Run(breaksLinks);
                unknown += history.Count(static operation => operation.Outcome == OperationOutcome.Unknown);
                if (OrderSearch.Run(history, long.MaxValue, 1_000_000) != OrderVerdict.Ordered)
                    violations.Add($"seed {seed}\n" + string.Join('\n', history.Select(Describe)));
            }
        }
        output.WriteLine($"{seeds * KeysPerSeed} histories, {violations.Count} violations, {unknown} unknown outcomes");
        violations.Take(3).ShouldBeEmpty();
    }

    private static string Describe(Operation operation) => $"{operation} {operation.Answer}";

    private sealed class KeyRace(LoopCluster cluster, SeededRandom random, string key, int writers)
    {
        private static readonly (int From, int To)[] Links = [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)];
        private static readonly double[] Speeds = [0.02, 0.2, 1, 1];

        private readonly List<Operation> _history = [];
        private readonly Operation?[] _pending = new Operation?[Nodes];
        private (int From, int To)? _broken; // only From knows that the link is down
        private long _step;

        public List<Operation> Run(bool breaksLinks)
        {
            int firstWriter = random.Below(Nodes);
            double[] speeds = [.. Links.Select(_ => Speeds[random.Below(Speeds.Length)])];
            while (_history.Count < CommandsPerKey || _pending.Any(static operation => operation is not null))
            {
                _step.ShouldBeLessThan(StepsMax);
                int node = random.Below(Nodes), link = random.Below(Links.Length);
                if (_pending[node] is null && _history.Count < CommandsPerKey && random.Chance(0.2))
                    Send(node, (node + firstWriter) % Nodes < writers ? random.Below(3) : 1 + random.Below(2));
                if (breaksLinks && random.Chance(0.005) && !TryReconnect())
                    Break(Links[link]);
                if (random.Chance(speeds[link]) && !IsBroken(Links[link]))
                    cluster.Deliver(Links[link].From, Links[link].To);
                if (random.Chance(0.03))
                    speeds[link] = Speeds[random.Below(Speeds.Length)];
                if (random.Chance(0.01))
                    TickWithoutDelivery();
                TakeReplies();
            }
            TryReconnect();
            cluster.Elapse(100);
            Send(0, choice: 2);
            cluster.Elapse(100);
            TakeReplies();
            _pending[0].ShouldBeNull();
            return _history;
        }

        private bool IsBroken((int From, int To) link) => _broken == link || _broken == (link.To, link.From);

        private void Break((int From, int To) link)
        {
            _broken = link;
            cluster[link.From].LinkDown((ushort)link.To);
        }

        private bool TryReconnect()
        {
            if (_broken is not (int from, int to))
                return false;
            _broken = null;
            cluster[to].LinkDown((ushort)from);
            cluster.Link(from, to);
            cluster.Link(to, from);
            return true;
        }

        private void TickWithoutDelivery()
        {
            Array.ForEach(Links, link => cluster.Cut(link.From, link.To));
            cluster.Elapse(20);
            Array.ForEach(Links, link => cluster.Heal(link.From, link.To));
        }

        private void Send(int node, int choice)
        {
            string value = random.Chance(0.5) ? "10" : "20";
            (OperationKind kind, string[] command) = choice switch
            {
                0 => (OperationKind.Write, new[] { "SET", key, value }),
                1 => (OperationKind.Increment, ["INCR", key]),
                _ => (OperationKind.Read, ["GET", key]),
            };
            _history.Add(_pending[node] = new Operation
            {
                Id = _history.Count,
                Observer = node,
                Key = key,
                Kind = kind,
                InvokedMicros = ++_step,
                Value = kind == OperationKind.Write ? value : null,
            });
            Complete(node, cluster[node].Send(command));
        }

        private void TakeReplies()
        {
            _step++;
            for (int node = 0; node < Nodes; node++)
                Complete(node, cluster[node].TakeOutput());
        }

        private void Complete(int node, string reply)
        {
            if (reply == "")
                return;
            Operation operation = _pending[node]!;
            _pending[node] = null;
            if (reply[0] == ':')
                operation.Answer = reply[1..];
            else if (reply[0] == '$' && reply != "$-1")
                operation.Value = reply.Split(' ')[1];
            History.Complete(operation, reply[0] == '-' ? OperationOutcome.Unknown : OperationOutcome.Done, ++_step);
        }
    }
}
