using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Homes;

/// <summary>
/// Freezes and later kills a job queue's home while clients of the other nodes use the queue. The home is the node to
/// which the others forward all transactions on the queue's keys.
/// </summary>
public sealed class FailedHomeTests(ITestOutputHelper output)
{
    private const string Tag = "{jobs}";
    private const int ClientsPerNode = 2, RoundsPerPhase = 40, GroupCommitsMin = 100, FreezeMs = 1_000;

    [SystemFact]
    public void On_three_nodes_no_job_is_lost_or_doubled_and_no_client_gets_an_error() => Run(nodes: 3, freezes: 2);

    [SystemFact]
    [Trait(Nightly.Trait, Nightly.Operations)]
    public void On_six_nodes_no_job_is_lost_or_doubled_and_no_client_gets_an_error() => Run(nodes: 6, freezes: 5);

    private void Run(int nodes, int freezes)
    {
        using TorcCluster cluster = TorcCluster.Start(nodes);
        TorcNode home = FindHome(cluster);
        TorcNode[] others = [.. cluster.Nodes.Where(node => node != home)];
        JobClient[] clients =
            [.. from node in others from _ in Enumerable.Range(0, ClientsPerNode) select new JobClient(node, Tag)];
        Array.ForEach(clients, static client => client.Start());
        try
        {
            LongestWait(clients, fault: null); // warms the nodes up
            double healthyMs = LongestWait(clients, fault: null);
            double[] frozenMs =
                [.. Enumerable.Range(0, freezes).Select(_ => LongestWait(clients, () => Freeze(home)))];
            double killedMs = LongestWait(clients, () => WhenHome(home, home.Kill));
            Figures.Report(output, $"longest pause of a job queue on {nodes} nodes: {healthyMs:0} ms without a fault, "
                + $"{string.Join(", ", frozenMs.Select(static ms => $"{ms:0}"))} ms with its home frozen, "
                + $"{killedMs:0} ms killed");
        }
        finally
        {
            Array.ForEach(clients, static client => client.RequestStop());
            Array.ForEach(clients, static client => client.Stop());
        }
        Verify(others[0], clients);
    }

    private static void Verify(TorcNode node, JobClient[] clients)
    {
        clients.Select(static client => client.Problem).OfType<string>().ShouldBeEmpty();
        long[] jobs =
            [.. Enumerable.Range(1, clients.Sum(static client => client.Rounds)).Select(static id => (long)id)];
        clients.SelectMany(static client => client.Added).Order().ShouldBe(jobs);
        clients.SelectMany(static client => client.Taken).Order().ShouldBe(jobs);
        using RespClient connection = node.Connect();
        connection.Text("GET", $"{Tag}id").ShouldBe($"{jobs.Length}");
        connection.Text("GET", $"{Tag}completed").ShouldBe($"{jobs.Length}");
        connection.Text("EXISTS", $"{Tag}waiting", $"{Tag}active").ShouldBe("0");
    }

    /// <summary>Returns the longest wait during a fault and the next rounds of all clients, in milliseconds.</summary>
    private static double LongestWait(JobClient[] clients, Action? fault)
    {
        fault?.Invoke();
        int[] before = [.. clients.Select(static client => client.Rounds)];
        Wait.Until("all clients make progress", () => clients.Zip(before).All(
            static pair => pair.First.Problem is not null || pair.First.Rounds >= pair.Second + RoundsPerPhase));
        return clients.Max(static client => client.TakeLongestWait()).TotalMilliseconds;
    }

    private static void Freeze(TorcNode home) => WhenHome(home, () =>
    {
        home.Process.Signal(Signals.Pause);
        Thread.Sleep(FreezeMs);
        home.Process.Signal(Signals.Continue);
    });

    /// <summary>
    /// Waits until the node acts as the home, and then injects the fault. The node has no clients of its own, so its
    /// count of group-committed transactions grows only while the others forward transactions to it.
    /// </summary>
    private static void WhenHome(TorcNode home, Action fault)
    {
        long before = GroupCommitCount(home);
        Wait.Until("the node is the queue's home", () => GroupCommitCount(home) > before + GroupCommitsMin);
        fault();
    }

    private static long GroupCommitCount(TorcNode node)
    {
        using RespClient connection = node.Connect();
        return long.Parse(connection.Text("INFO", "everything")!.Split("torc_route_group:")[1].Split('\r')[0]);
    }

    /// <summary>Finds the home through CLUSTER SLOTS, which lists a slot's usual coordinator as its master.</summary>
    private static TorcNode FindHome(TorcCluster cluster)
    {
        using var connection = new RespClient(cluster[0].ClusterPort);
        long slot = connection.Call("CLUSTER", "KEYSLOT", Tag).Integer;
        long port = connection.Call("CLUSTER", "SLOTS").Items
            .Single(range => range.Items[0].Integer <= slot && slot <= range.Items[1].Integer)
            .Items[2].Items[1].Integer;
        return cluster.Nodes.Single(node => node.ClusterPort == port);
    }
}
