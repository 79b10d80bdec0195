using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Verifies the cluster examples in <c>docs/operations</c>. <see cref="PageTerminal.Take"/> runs a command from a page,
/// and compares its output with the page.
/// </summary>
public sealed class ClusterPageTests
{
    private const int Keys = 1_000;

    /// <summary>Matches the process ID and epoch columns of the node table, which vary between runs.</summary>
    private const string Processes = @"(?<=:83\d\d +)\d+ +\d+";

    [SystemFact]
    public void A_cluster_is_looked_at_and_loses_its_nodes()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using var terminal = new PageTerminal(cluster.Nodes);
        new KnownKeys("user", Keys, 100).Write(cluster[0]);

        terminal.Take("running.md", "torc status", until: "(?s)(up [^\n]* 1,000 .*){3}", varies: Processes);
        terminal.Take("running.md", "torc ring");
        terminal.Take("failures.md", "torc repair", varies: @"(?<=^ +\d .*)" + Varying.Numbers);
        terminal.Take("cluster-clients.md", "redis-cli --cluster check");
        terminal.Take("monitoring.md", "curl -s http://127.0.0.1:8379/readyz");
        terminal.Take("monitoring.md", "curl -s http://127.0.0.1:8379/metrics");

        cluster[2].Kill();
        terminal.Take("failures.md", "torc status", until: "down", varies: Processes);
        terminal.Take("dashboard.md", "torc status", until: "Node 2 is down");
        cluster[1].Kill();
        terminal.Take("failures.md", "torc cli set", exitCode: 1, until: "UNAVAILABLE");
        terminal.Take("changing.md", "torc remove 1 2", exitCode: 1);
        terminal.Take("changing.md", "torc recover-voters");
        terminal.Take("changing.md", "torc remove 2 1");
    }

    [SystemFact]
    public void A_cluster_is_changed()
    {
        const string Partitions = "--partitions=16";
        using TorcCluster cluster = TorcCluster.Start(3, Partitions);
        using TorcNode third = cluster.AddJoiner(Partitions), fourth = cluster.AddJoiner(Partitions), fifth = cluster.AddJoiner(Partitions, "--dc=dc2");
        using var terminal = new PageTerminal(cluster.Nodes);
        new KnownKeys("user", Keys, 100).Write(cluster[0]);

        StartWaiting(terminal, third, 3);
        terminal.Take("changing.md", "torc join");
        terminal.Take("sizing.md", "torc ring");
        terminal.Take("changing.md", "torc weight");
        terminal.Take("changing.md", "torc keyspace");
        third.Kill();
        terminal.Run("torc cli torc.cluster weight 3 200");
        Wait.UntilHolds(() => terminal.Run("torc cli torc.cluster status").ShouldContain("Node 3 must receive replicas but is down"));
        terminal.Take("changing.md", "torc cancel");
        terminal.Take("changing.md", "torc progress");
        StartWaiting(terminal, fourth, 4);
        terminal.Take("changing.md", "torc replace");
        terminal.Take("changing.md", "torc leave");

        terminal.Run("torc copies dc1:3");
        StartWaiting(terminal, fifth, 5);
        terminal.Run("torc join");
        terminal.Take("data-centres.md", "torc copies");
        fifth.Kill();
        Wait.UntilHolds(() => terminal.Run("torc cli set user:1 ada"));
        terminal.Take("data-centres.md#monitoring-replication-lag", "torc status", until: @"\d s ");
    }

    [SystemFact]
    public void Torc_dev_starts_one()
    {
        using var terminal = new PageTerminal();
        terminal.ExportDevPorts(3);

        terminal.Start("running.md", "torc dev", until: "Ctrl-C stops all nodes", varies: @"(?<= )\d+\b");
    }

    private static void StartWaiting(PageTerminal terminal, TorcNode joiner, int number)
    {
        terminal.Add(joiner, number);
        joiner.Start();
        Wait.UntilHolds(() => terminal.Run("torc cli torc.cluster plan join"));
    }
}
