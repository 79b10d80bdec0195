using Torc.Simulator.Checkers;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>Clients of several nodes write at once, in a database with the default settings.</summary>
public sealed class RacingWriteTests(ITestOutputHelper output)
{
    private const int Nodes = 3, ClientsPerNode = 3, Commands = 40_000, CommandsPerKey = 40, Grants = 600;

    [SystemFact]
    public void A_SET_takes_effect_once() => Race(
        OperationKind.Write, OperationKind.Write, OperationKind.Write, OperationKind.Delete, OperationKind.Read,
        OperationKind.Read, OperationKind.Read, OperationKind.Read);

    [SystemFact]
    public void SET_NX_PX_beside_SET_and_DEL_gets_no_TIMEOUT() =>
        Race(OperationKind.WriteIfAbsent, OperationKind.Write, OperationKind.Delete);

    [SystemFact]
    public void A_lock_has_one_holder_while_a_node_is_killed_and_restarted()
    {
        using TorcCluster cluster = TorcCluster.Start(Nodes);
        var guarded = new GuardedResource();
        LockClient[] clients =
            [.. Enumerable.Range(0, 2 * ClientsPerNode).Select(number => new LockClient(cluster[number % 2], guarded))];
        Run(clients, () =>
        {
            AwaitMore(clients, () => guarded.Grants, Grants);
            cluster[2].Kill();
            AwaitMore(clients, () => guarded.Grants, Grants);
            cluster[2].Restart();
            AwaitMore(clients, () => guarded.Grants, Grants);
        });
    }

    [SystemFact]
    public void Forwarded_SETs_succeed_while_a_node_is_frozen() =>
        SetDuring(static node => node.Process.Signal(Signals.Pause));

    [SystemFact]
    public void Forwarded_SETs_succeed_when_a_node_is_killed() => SetDuring(static node => node.Kill());

    /// <summary>Of five nodes, those of the clients are not replicas of many keys, and forward their SETs.</summary>
    private static void SetDuring(Action<TorcNode> fail)
    {
        const int SetsEach = 200;
        using TorcCluster cluster = TorcCluster.Start(5, "--partitions=16", "--shards=1");
        SetClient[] clients =
            [.. Enumerable.Range(0, 4 * ClientsPerNode).Select(number => new SetClient(cluster[number % 4], number))];
        int FewestSets() => clients.Min(static client => client.Sets);
        Run(clients, () =>
        {
            AwaitMore(clients, FewestSets, SetsEach);
            fail(cluster[4]);
            AwaitMore(clients, FewestSets, SetsEach);
        });
    }

    private void Race(params OperationKind[] kinds)
    {
        using TorcCluster cluster = TorcCluster.Start(Nodes);
        int seed = Environment.TickCount;
        var history = new SharedHistory(kinds, keysAtOnce: 1, CommandsPerKey);
        HistoryClient[] clients = [.. Enumerable.Range(0, ClientsPerNode * Nodes)
            .Select(number => new HistoryClient(cluster[number % Nodes], history, seed + number, isPaced: false))];

        Run(clients, () => AwaitMore(clients, () => history.Count, Commands));

        int failed = history.Operations
            .Count(static operation => operation.Outcome is not (OperationOutcome.Done or OperationOutcome.NotApplied));
        Violation[] violations =
            [.. OrderChecker.Check(history.Operations, new OrderOptions { WithPlainWrites = true })];
        string summary =
            $"seed {seed}: {history.Count} commands, {failed} errors, {violations.Length} keys without an order";
        Figures.Report(output, $"racing writes, {summary}");
        violations.Take(1).Select(static violation => violation.ToString()).ShouldBeEmpty(summary);
        failed.ShouldBe(0, summary);
    }

    private static void Run(NodeClient[] clients, Action meanwhile)
    {
        Array.ForEach(clients, static client => client.Start());
        try
        {
            meanwhile();
        }
        finally
        {
            Array.ForEach(clients, static client => client.RequestStop());
            Array.ForEach(clients, static client => client.Stop());
        }
        clients.Select(static client => client.Problem).OfType<string>().ShouldBeEmpty();
    }

    /// <summary>Waits until a count has grown by an amount, or a client has failed.</summary>
    private static void AwaitMore(NodeClient[] clients, Func<int> count, int amount)
    {
        bool HasFailed() => Array.Exists(clients, static client => client.Problem is not null);

        for (int seen = count(), end = seen + amount; seen < end && !HasFailed(); seen = count())
            Wait.UntilHolds(() => (count() > seen || HasFailed()).ShouldBeTrue("the clients make no progress"));
    }

    private sealed class GuardedResource
    {
        private int _holders, _grants;

        public int Grants => Volatile.Read(ref _grants);

        /// <summary>Returns false if another client is using the resource.</summary>
        public bool TryEnter()
        {
            Interlocked.Increment(ref _grants);
            return Interlocked.Increment(ref _holders) == 1;
        }

        public void Leave() => Interlocked.Decrement(ref _holders);
    }

    private sealed class SetClient(TorcNode node, int number) : NodeClient(node)
    {
        private int _sets;

        public int Sets => Volatile.Read(ref _sets);

        protected override void Send(RespClient connection)
        {
            string value = $"{Sets}";
            string key = $"client:{number}:{Sets % 100}";
            if (connection.Text("SET", key, value) is not "OK" and var reply)
                Report($"SET was answered: {reply}");
            else if (Sets % 10 == 0 && connection.Text("GET", key) is var read && read != value)
                Report($"GET was answered {read} instead of {value}");
            Interlocked.Increment(ref _sets);
        }
    }

    /// <summary>Takes the lock, extends its lease with EXPIRE and with a plain SET, and releases it.</summary>
    private sealed class LockClient(TorcNode node, GuardedResource guarded) : NodeClient(node)
    {
        private const string LeaseMs = "600000";

        protected override void Send(RespClient connection)
        {
            string token = Guid.NewGuid().ToString("N");
            Protocols.Resp.RespValue reply = connection.Call("SET", "lock", token, "NX", "PX", LeaseMs);
            if (reply.IsNull)
                return;
            Expect("SET NX PX", RespClient.TextOf(reply), "OK");
            if (!guarded.TryEnter())
                Report("the lock has two holders");
            Expect("PEXPIRE", connection.Text("PEXPIRE", "lock", LeaseMs), "1");
            Expect("SET", connection.Text("SET", "lock", token, "PX", LeaseMs), "OK");
            Expect("GET", connection.Text("GET", "lock"), token);
            guarded.Leave();
            Expect("DELEX", connection.Text("DELEX", "lock", "IFEQ", token), "1");
        }

        private void Expect(string command, string? reply, string expected)
        {
            if (reply != expected)
                Report($"{command} was answered: {reply}");
        }
    }
}
