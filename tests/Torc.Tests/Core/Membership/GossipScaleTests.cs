using Torc.Core.Maps;
using Torc.Core.Membership;

namespace Torc.Tests.Core.Membership;

/// <summary>
/// Simulates a thousand nodes that detect failures by gossip alone, without the help of broken connections.
/// </summary>
[Trait("Category", "Nightly")]
[Trait("Nightly", "slow")]
public sealed class GossipScaleTests(ITestOutputHelper output)
{
    private const int Nodes = 1_000;
    private const int StepMs = 200;
    private const int SettleMs = 8_000;
    private const int KnownWithinMs = 15_000;
    private const double BytesPerSecondMax = 10_000;

    [Fact]
    public void A_thousand_nodes_learn_of_changes_quickly_and_with_little_traffic()
    {
        var cluster = new GossipCluster(Nodes, 2026, new PeerHealthTunables { IntervalsMax = 8 }, delayStepsMax: 1, StepMs);
        cluster.Elapse(SettleMs);
        cluster.FalsePositives().ShouldBe(0, "all came up");

        double quiet = Measure(cluster, 2_000);
        ClusterMap next = GossipCluster.Next(cluster.Map);
        Array.Clear(cluster.SentBytes);
        cluster.UseMap(500, next);
        long mapMs = cluster.Until(() => Enumerable.Range(0, Nodes).All(node => cluster[node].Map!.Epoch == next.Epoch), KnownWithinMs);
        double whileMap = cluster.SentBytes.Max() * 1_000.0 / mapMs;

        Array.Clear(cluster.SentBytes);
        cluster.Kill(321);
        long deathMs = cluster.Until(() => cluster.EverybodySees(321, live: false), KnownWithinMs);
        double whileDeath = cluster.SentBytes.Max() * 1_000.0 / deathMs;
        int wrong = cluster.FalsePositives();

        output.WriteLine(
            $"quiet {quiet:F0} B/s; map known after {mapMs} ms at {whileMap:F0} B/s; "
            + $"death after {deathMs} ms at {whileDeath:F0} B/s; false positives {wrong}");
        mapMs.ShouldBeInRange(1, KnownWithinMs - 1);
        deathMs.ShouldBeInRange(1, KnownWithinMs - 1);
        new[] { quiet, whileMap, whileDeath }.ShouldAllBe(static rate => rate < BytesPerSecondMax);
        wrong.ShouldBe(0);
    }

    /// <summary>Runs the cluster, and returns the highest send rate of any node in bytes per second.</summary>
    private static double Measure(GossipCluster cluster, int milliseconds)
    {
        Array.Clear(cluster.SentBytes);
        cluster.Elapse(milliseconds);
        return cluster.SentBytes.Max() * 1_000.0 / milliseconds;
    }
}
