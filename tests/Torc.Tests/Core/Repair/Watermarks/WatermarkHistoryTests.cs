namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>
/// The shortest history that shows why each of these rules exists. A history must be safe with the rule, and unsafe
/// without it.
/// </summary>
public sealed class WatermarkHistoryTests
{
    private const int A = 0, B = 1, C = 2, D = 3, E = 4;
    private const int TtlMs = ModelHistory.TtlMs;

    [Fact]
    public void An_expiry_spares_a_PERSIST_that_its_replica_missed() =>
        Check("aaa", ModelDefect.ExpiresWithNewVersion, "lost", history => history
            .Set(A, TtlMs).Cut(C).Persist(A).Heal().Wait(TtlMs).Expire(C));

    [Fact]
    public void A_replica_with_an_unacknowledged_renewal_does_not_expire_the_key_alone() =>
        Check("aaa", ModelDefect.ExpiresRenewedRows, "lost", history => history
            .Set(A, TtlMs).RenewAndFail(C).Cut(C).Wait(100).Persist(A).Wait(2 * TtlMs).Expire(C));

    // B's clock is behind, so B still renews the key after C has expired it and pulled from both peers.
    [Fact]
    public void The_tombstone_of_an_expired_key_waits_for_a_watermark_beyond_its_deadline() =>
        Check("aaa", ModelDefect.IgnoresListingTime, "stale", history => history
            .Set(A, TtlMs).Wait(TtlMs).Cut(C).Expire(C).Heal().Close(lagMs: TtlMs / 2).Hold(C)
            .Wait(-TtlMs / 4).Cut(C).Persist(B).Heal().Hold(A, B).RaiseAndCollect()
            .Wipe(A).Pull(A, B, C).Cut(B).Scan(A));

    // The value reaches A after B's last pull, so B has no record of a live key below its watermark.
    [Fact]
    public void A_renewal_of_a_key_without_a_record_does_not_become_a_tombstone() =>
        Check("aaa", ModelDefect.StoresImpliedDeletes, "lost", history => history
            .Cut(C).Set(C, TtlMs).Wait(100).Close().Hold().Heal().Pull(A, C).RaiseAndCollect()
            .Pull(C, A).Wait(100).Persist(A));

    [Fact]
    public void The_fence_rejects_a_write_that_repair_has_brought_after_the_Hold_step() =>
        Check("aaa", ModelDefect.AdmitsStoredWrites, "lost", history => history
            .Cut(C).Set(C).Wait(100).Close().Hold().Heal().Pull(A, C).Receive(A).RaiseAndCollect());

    // A acknowledges the write together with a hint on D, and then loses its disk.
    [Fact]
    public void A_hint_for_an_absent_replica_reaches_the_others_before_the_watermark_passes_it() =>
        Check("aaa+a", ModelDefect.SkipsHintsForAbsent, "lost", history => history
            .Cut(A, D).Set(A).Heal().Wipe(A).Pull(A, B, C).Wait(100).Cut(B).Agree());

    [Theory]
    [InlineData(ModelDefect.None, false)]
    [InlineData(ModelDefect.AwaitsHintsForAbsent, true)]
    public void A_hint_for_an_absent_replica_does_not_block_the_watermark(ModelDefect defect, bool isBlocked) =>
        new ModelHistory("aaa+a", defect).Cut(B).Set(A).Wait(100).Agree().IsBlocked.ShouldBe(isBlocked);

    // Quorums would still be protected by the fence, but E would again serve the deleted value at level ONE.
    [Fact]
    public void A_replica_does_not_rejoin_through_a_peer_that_was_left_out_too() =>
        Check("aaaaa", ModelDefect.RejoinsFromLowerWatermark, "resurrected", history => history
            .Set(A).Wait(100).Agree().Cut(D, E).Wait(100).Delete(A).Wait(100).Agree().Heal().Learn(E, A).Pull(E, D));

    [Fact]
    public void A_wiped_replica_does_not_rejoin_through_one_peer() =>
        Check("aaa", ModelDefect.DamagedRejoins, "stale", history => history
            .Agree().Wait(100).Cut(B).Set(A).Heal().Wipe(C).Cut(A).Pull(C, B).Scan(C));

    private static void Check(string layout, ModelDefect defect, string kind, Func<ModelHistory, ModelHistory> steps)
    {
        ModelHistory correct = steps(new ModelHistory(layout, ModelDefect.None));
        correct.IsBlocked.ShouldBeFalse();
        correct.Finish().ShouldBeNull();
        steps(new ModelHistory(layout, defect)).Finish().ShouldStartWith(kind);
    }
}
