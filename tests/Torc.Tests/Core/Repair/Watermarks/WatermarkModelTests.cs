using Torc.Core.Maps;
using Torc.Core.Replication;
using static Torc.Tests.Core.Repair.Watermarks.ModelEvent;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>
/// Checks tombstone collection with random runs of <see cref="WatermarkModel"/>. <see cref="ModelLayout"/> explains
/// the notation of the layouts.
/// </summary>
public sealed class WatermarkModelTests
{
    private const int Seeds = 300, DefectSeedsMax = 2_000;

    [Theory]
    [InlineData("aa", ConsistencyLevel.Quorum)]
    [InlineData("aaa", ConsistencyLevel.Quorum)]
    [InlineData("aaa+aa", ConsistencyLevel.Quorum)]
    [InlineData("aaaaa", ConsistencyLevel.Quorum)]
    [InlineData("aaaaa+a", ConsistencyLevel.Two)]
    [InlineData("abc+ab", ConsistencyLevel.Quorum)]
    [InlineData("aabbc+a", ConsistencyLevel.Quorum)]
    [InlineData("aaabb+ab", ConsistencyLevel.LocalQuorum)]
    public void Replicas_converge_without_resurrecting_deleted_keys_or_losing_acknowledged_writes(
        string layout, ConsistencyLevel level)
    {
        ClusterMap map = ModelLayout.Parse(layout, level);
        WatermarkModel[] runs = [.. Runs(map, ModelDefect.None, Seeds)];
        for (int run = 0; run < runs.Length; run++)
            runs[run].Violation.ShouldBeNull($"seed {run + 1}");
        List<ModelEvent> expected = [Raised, Collected, Expired, Renewed, ScanAnswered];
        if (map.ReplicasOf(0).Length > 2)
            expected.AddRange(RaisedWithoutSome, Pruned, Rejoined, ScanRefused);
        if (map.Nodes.Count > map.ReplicasOf(0).Length)
            expected.AddRange(SloppyWrite, HintRedirected);
        foreach (ModelEvent outcome in expected)
            runs.Sum(run => run.CountOf(outcome)).ShouldBeGreaterThan(Seeds / 5, outcome.ToString());
    }

    [Theory]
    [InlineData(ModelDefect.SkipsHold, "aaa", ConsistencyLevel.Quorum, "resurrected")]
    [InlineData(ModelDefect.AdoptsWatermarkUnchecked, "aaa", ConsistencyLevel.Quorum, "resurrected")]
    [InlineData(ModelDefect.IgnoresLateWrites, "aaa", ConsistencyLevel.Quorum, "lost")]
    [InlineData(ModelDefect.ScansWithoutFence, "aaa", ConsistencyLevel.Quorum, "resurrected: a scan")]
    [InlineData(ModelDefect.IgnoresCoverage, "aaaaa", ConsistencyLevel.Two, "lost")]
    [InlineData(ModelDefect.IgnoresCoverage, "aaabb", ConsistencyLevel.LocalQuorum, "lost")]
    [InlineData(ModelDefect.IgnoresFallbacks, "aaa+a", ConsistencyLevel.Quorum, "lost")]
    [InlineData(ModelDefect.DamagedRejoins, "aaa", ConsistencyLevel.Quorum, "lost")]
    [InlineData(ModelDefect.ExpiresWithNewVersion, "aaa", ConsistencyLevel.Quorum, "lost")]
    public void A_broken_rule_is_caught(ModelDefect defect, string layout, ConsistencyLevel level, string violation) =>
        Runs(ModelLayout.Parse(layout, level), defect, DefectSeedsMax)
            .Any(run => run.Violation?.StartsWith(violation, StringComparison.Ordinal) == true).ShouldBeTrue();

    private static IEnumerable<WatermarkModel> Runs(ClusterMap map, ModelDefect defect, int seeds) =>
        Enumerable.Range(1, seeds).Select(seed => new WatermarkModel((ulong)seed, map, defect).Run());
}
