namespace Torc.Tests.Core.Repair;

/// <summary>
/// Checks tombstone collection with <see cref="WatermarkModel"/>. The GC watermark is the timestamp up to which
/// tombstones may be collected, and its "hold" step pulls all older writes from the other replicas.
/// </summary>
public sealed class WatermarkModelTests
{
    private const int Steps = 1_500, RemovalSeeds = 1_500;

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void Replicas_converge_without_resurrecting_deleted_keys_or_losing_acknowledged_writes(int replicas)
    {
        int raised = 0, collected = 0, pruned = 0;
        for (ulong seed = 1; seed <= 300; seed++)
        {
            WatermarkModel model = Run(seed, replicas);
            model.Violation.ShouldBeNull($"seed {seed}");
            raised += model.Raised;
            collected += model.Collected;
            pruned += model.Pruned;
        }
        raised.ShouldBeGreaterThan(200);
        collected.ShouldBeGreaterThan(50);
        pruned.ShouldBeGreaterThan(0);
    }

    [Fact]
    public void The_model_detects_a_watermark_that_is_raised_without_the_hold_step() =>
        Enumerable.Range(1, 300).Any(seed => Run((ulong)seed, 3, skipsHolding: true).Violation is not null).ShouldBeTrue();

    [Fact]
    public void Watermarks_agreed_without_a_removed_replica_are_safe_even_if_it_returns()
    {
        int raised = 0, answered = 0, refused = 0;
        for (ulong seed = 1; seed <= RemovalSeeds; seed++)
        {
            WatermarkModel model = Run(new WatermarkModel(seed, 3) { RemovesReplica = true });
            model.Violation.ShouldBeNull($"seed {seed}");
            raised += model.RaisedWithoutGone;
            answered += model.Scans.Answered;
            refused += model.Scans.Refused;
        }
        raised.ShouldBeGreaterThan(RemovalSeeds / 3);
        refused.ShouldBeGreaterThan(0);
        answered.ShouldBeGreaterThan(10 * refused);
    }

    [Fact]
    public void A_scan_without_the_fence_is_caught() => Enumerable.Range(1, RemovalSeeds)
        .Select(seed => Run(new WatermarkModel((ulong)seed, 3) { RemovesReplica = true, ScansWithoutFence = true }))
        .Select(model => model.Violation).FirstOrDefault(violation => violation is not null).ShouldStartWith("a scan");

    [Fact]
    public void A_removed_replica_that_returns_without_catching_up_is_caught() => Enumerable.Range(1, 300)
        .Select(seed => Run(new WatermarkModel((ulong)seed, 3) { RemovesReplica = true, AdoptsWatermarkUnchecked = true }))
        .Any(model => model.Violation is not null).ShouldBeTrue();

    [Fact]
    public void An_agreement_that_continues_after_a_late_write_is_caught() => Enumerable.Range(1, RemovalSeeds)
        .Select(seed => Run(new WatermarkModel((ulong)seed, 3) { RemovesReplica = true, IgnoresLateWrites = true }))
        .Any(model => model.Violation is not null).ShouldBeTrue();

    private static WatermarkModel Run(ulong seed, int replicas, bool skipsHolding = false) =>
        Run(new WatermarkModel(seed, replicas, skipsHolding));

    private static WatermarkModel Run(WatermarkModel model)
    {
        for (int step = 0; step < Steps; step++)
            model.Step(withFaults: true);
        model.Settle();
        return model;
    }
}
