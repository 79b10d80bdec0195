using Torc.Base;
using Torc.Core.Membership;

namespace Torc.Tests.Core.Membership;

public sealed class ClockAgreementTests
{
    private const long EpochMs = 1_800_000_000_000, SkewMs = 500, HourMs = 3_600_000;

    private readonly ClockAgreement _agreement = new();

    [Theory]
    [InlineData(3, new long[] { 0, 300, 10 }, ClockBasis.Majority, 10, 10)]
    [InlineData(3, new long[] { 300, 0, 0 }, ClockBasis.Majority, 0, 0)]
    [InlineData(4, new long[] { 0, HourMs, 0, 0 }, ClockBasis.Majority, 0, 0)]
    [InlineData(3, new long[] { 0, HourMs }, ClockBasis.Disputed, 0, HourMs)]
    [InlineData(4, new long[] { 0, 0, -HourMs, -HourMs }, ClockBasis.Disputed, -HourMs, 0)]
    [InlineData(5, new long[] { 0, 100 }, ClockBasis.Unknown, 0, 100)]
    public void The_time_lies_between_what_a_majority_has_reached_and_what_it_has_not_passed(
        int nodes, long[] errorsMs, ClockBasis basis, long earliestMs, long latestMs)
    {
        AgreedClock agreed = Agree(nodes, errorsMs, atMs: 0);
        agreed.ShouldBe(new AgreedClock(basis, new EpochRange(EpochMs + earliestMs, EpochMs + latestMs), SkewMs));
    }

    [Fact]
    public void Synchronized_clocks_are_not_corrected_by_an_asymmetric_delay()
    {
        for (ushort peer = 1; peer <= 2; peer++)
            _agreement.Observe(peer, EpochMs + 90, null, askedMicros: 0, At(95));
        _agreement.Agree(0, [0, 1, 2], SkewMs, At(95)).Correct(At(200)).ShouldBe(At(200));
    }

    [Fact]
    public void A_jump_of_the_own_clock_has_no_effect_even_before_the_next_measurement()
    {
        AgreedClock agreed = Agree(3, [0, 0, 0], atMs: 0);
        agreed.Correct(At(1_000, HourMs)).ShouldBe(At(1_000));
        agreed.ErrorMsOf(At(1_000, -HourMs)).ShouldBe(-HourMs);
        agreed.ErrorMsOf(At(1_000, SkewMs)).ShouldBe(0);
    }

    [Fact]
    public void A_node_that_is_cut_off_counts_on_from_the_agreed_time()
    {
        Agree(3, [0, 0, 0], atMs: 0);
        _agreement.ForgetBefore(1);
        AgreedClock agreed = Agree(3, [HourMs], atMs: 60_000);
        agreed.Basis.ShouldBe(ClockBasis.Extrapolated);
        agreed.Correct(At(60_000, HourMs)).ShouldBe(At(60_000));
    }

    /// <summary>In a large cluster only the voters' clocks count, but every member may know the time.</summary>
    [Fact]
    public void A_node_that_reaches_no_voter_learns_the_time_from_another_member()
    {
        Instant own = At(0, HourMs);
        _agreement.Observe(peer: 8, EpochMs - HourMs, new EpochRange(HourMs, HourMs), askedMicros: 0, own);
        AgreedClock agreed = _agreement.Agree(self: 9, [0, 1, 2], SkewMs, own);
        agreed.Basis.ShouldBe(ClockBasis.Extrapolated);
        agreed.Correct(own).ShouldBe(At(0));
    }

    [Fact]
    public void The_time_follows_a_majority_that_is_corrected()
    {
        Agree(3, [HourMs, HourMs, HourMs], atMs: 0);
        Agree(3, [0, 0, HourMs], atMs: 500).Correct(At(500)).ShouldBe(At(500));
    }

    /// <summary>A minority of the clocks jumps at random, and any set of peers may be out of reach.</summary>
    [Fact]
    public void The_range_contains_the_true_time_while_a_majority_of_the_clocks_is_right()
    {
        int known = 0;
        for (ulong seed = 0; seed < 2_000; seed++)
        {
            var random = new SeededRandom(seed);
            var agreement = new ClockAgreement();
            ushort[] nodes = [.. Enumerable.Range(0, 2 + random.Below(8)).Select(static node => (ushort)node)];
            ushort self = nodes[random.Below(nodes.Length)];
            for (long ms = 1_000; ms < 20_000; ms += 1_000)
            {
                foreach (ushort peer in nodes.Where(peer => peer != self && random.Chance(0.3)))
                {
                    long askedMicros = (ms - random.Between(0, 900)) * Instant.MicrosPerMs;
                    long readMs = random.Between(askedMicros / Instant.MicrosPerMs, ms + 1);
                    agreement.Observe(peer, EpochMs + readMs + ErrorOf(peer), null, askedMicros, At(ms));
                }
                agreement.ForgetBefore((ms - 3_000) * Instant.MicrosPerMs);
                Instant own = At(ms, ErrorOf(self)), now = agreement.Agree(self, nodes, SkewMs, own).Correct(own);
                now.EarliestMs.ShouldBeLessThanOrEqualTo(EpochMs + ms + 105, $"seed {seed}");
                if (now.IsTimeKnown)
                    now.LatestMs.ShouldBeGreaterThanOrEqualTo(EpochMs + ms - 105, $"seed {seed}");
                known += now.IsTimeKnown ? 1 : 0;
            }

            long ErrorOf(ushort node) =>
                node < (nodes.Length - 1) / 2 ? random.Between(-1_000, 1_000) * (random.Chance(0.5) ? 1 : 3_600) : 0;
        }
        known.ShouldBeGreaterThan(20_000);
    }

    private static Instant At(long ms, long errorMs = 0) => new(ms * Instant.MicrosPerMs, EpochMs + ms + errorMs);

    /// <summary>Measures the given clocks, of which the first is this node's, without any delay.</summary>
    private AgreedClock Agree(int nodes, long[] errorsMs, long atMs)
    {
        Instant now = At(atMs, errorsMs[0]);
        for (ushort peer = 1; peer < errorsMs.Length; peer++)
            _agreement.Observe(peer, EpochMs + atMs + errorsMs[peer], null, now.MonotonicMicros, now);
        return _agreement.Agree(0, [.. Enumerable.Range(0, nodes).Select(static node => (ushort)node)], SkewMs, now);
    }
}
