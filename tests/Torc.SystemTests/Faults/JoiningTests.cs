using System.Net;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Tests a node that starts with <c>--seeds</c> and without <c>--first-nodes</c>. It waits to be admitted, and never
/// forms its own cluster.
/// </summary>
public sealed class JoiningTests
{
    [SystemFact]
    public void A_node_with_seeds_reports_that_it_waits_to_join_and_becomes_a_join_candidate()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--cluster-secret=joining-tests-secret", "--partitions=16");
        using TorcNode joiner = cluster.AddJoiner("--cluster-secret=joining-tests-secret");
        joiner.Start();
        Wait.Until("the seeds to be linked",
            () => joiner.TryGet("/readyz") is (HttpStatusCode.ServiceUnavailable, string text)
            && text.Contains("waiting for torc join", StringComparison.Ordinal),
            null, () => joiner.Process.Errors);

        using RespClient client = joiner.Connect();
        client.Text("SET", "k", "v").ShouldNotBeNull().ShouldStartWith("UNAVAILABLE this node has not joined a cluster yet; add it with torc join");
        client.Text("PING").ShouldBe("PONG");
        using RespClient member = cluster[0].Connect();
        Wait.Until("a plan with the candidate",
            () => member.Text("TORC.CLUSTER", "PLAN", "JOIN", $"127.0.0.1:{joiner.PeerPort}") is { } plan
            && !plan.StartsWith("ERR", StringComparison.Ordinal));
    }
}
