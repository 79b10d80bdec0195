using Torc.Simulator.Leases;

namespace Torc.Tests.Simulator.Checkers;

public sealed class LeaseCheckerTests
{
    private readonly LeaseChecker _checker = new();

    [Theory]
    [InlineData(700, false)]
    [InlineData(900, true)]
    public void A_key_must_not_be_missing_before_its_ttl_has_passed(long missedMs, bool isValid)
    {
        _checker.OnMissed(LeaseOf("session", sentMs: 0, acknowledgedMs: 10), missedMs * 1_000);
        _checker.Check(clockErrorMs: 0).Any().ShouldBe(!isValid);
    }

    [Theory]
    [InlineData("lock", 690, 700, false)]
    [InlineData("lock", 690, 900, true)]
    [InlineData("other", 690, 700, true)]
    public void A_lock_must_not_have_two_holders(string key, long sentMs, long acknowledgedMs, bool isValid)
    {
        _checker.OnGranted(LeaseOf("lock", sentMs: 0, acknowledgedMs: 10));
        _checker.OnGranted(LeaseOf(key, sentMs, acknowledgedMs));
        _checker.Check(clockErrorMs: 0).Any().ShouldBe(!isValid);
    }

    private static Lease LeaseOf(string key, long sentMs, long acknowledgedMs) =>
        new(key, sentMs * 1_000, acknowledgedMs * 1_000, TtlMs: 1_000);
}
