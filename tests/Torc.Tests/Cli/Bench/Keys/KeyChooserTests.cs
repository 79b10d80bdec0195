using Torc.Base;
using Torc.Cli.Bench.Keys;

namespace Torc.Tests.Cli.Bench.Keys;

public sealed class KeyChooserTests
{
    private const int Keys = 1_000;
    private const int Draws = 200_000;

    [Fact]
    public void Uniform_draws_all_keys_about_equally_often()
    {
        int[] counts = Count(new UniformKeys(Space(Keys)), Keys);

        // Each count is binomial with mean 200; six standard deviations are 85.
        counts.Min().ShouldBeGreaterThan(Draws / Keys - 85);
        counts.Max().ShouldBeLessThan(Draws / Keys + 85);
    }

    [Fact]
    public void Zipfian_draws_popular_keys_with_the_expected_frequency_and_scatters_them()
    {
        int[] counts = Count(new ScrambledZipfianKeys(Space(Keys)), Keys);

        // With ten billion ranks, rank 1 gets one in 26.47 draws, and rank 2 is 2^0.99 times rarer. The match is
        // approximate because other ranks hash to the same keys.
        double sum = ZipfianRanks.Sum(10_000_000_000, 0.99);
        long first = ScrambledZipfianKeys.Scramble(0, Keys), second = ScrambledZipfianKeys.Scramble(1, Keys);
        ((double)counts[first] / Draws).ShouldBe(1 / sum, 0.005);
        ((double)counts[second] / Draws).ShouldBe(Math.Pow(2, -0.99) / sum, 0.005);
        counts.Max().ShouldBe(counts[first]);
        Math.Abs(first - second).ShouldBeGreaterThan(1);
        counts.Count(static count => count > 0).ShouldBeGreaterThan(Keys * 9 / 10);
    }

    [Fact]
    public void Latest_prefers_the_most_recently_inserted_keys()
    {
        var keys = new KeySpace(Keys, inFlightMax: 0);
        var chooser = new LatestKeys(keys);
        int[] before = Count(chooser, Keys);
        before.Max().ShouldBe(before[Keys - 1]);
        before[^100..].Sum().ShouldBeGreaterThan(Draws / 2);

        for (int i = 0; i < 500; i++)
            keys.Reserve();
        int[] after = Count(chooser, Keys + 500);
        after.Max().ShouldBe(after[Keys + 499]);
    }

    [Fact]
    public void Keys_whose_insert_may_still_be_in_flight_are_not_chosen()
    {
        var keys = new KeySpace(100, inFlightMax: 10);
        for (int i = 0; i < 15; i++)
            keys.Reserve().ShouldBe(100 + i);
        keys.ReadableCount.ShouldBe(105);
        new KeySpace(0, inFlightMax: 10).ReadableCount.ShouldBe(1);
    }

    [Theory]
    [InlineData(9_999)]
    [InlineData(10_001)]
    [InlineData(1_000_000)]
    public void The_approximate_Zipfian_sum_is_close_to_the_exact_sum(long count)
    {
        double exact = 0;
        for (long rank = count; rank >= 1; rank--)
            exact += Math.Pow(rank, -0.99);
        ZipfianRanks.Sum(count, 0.99).ShouldBe(exact, 1e-8);
    }

    [Fact]
    public void Rank_frequencies_follow_the_Zipfian_formula()
    {
        var ranks = new ZipfianRanks(Keys);
        var random = new SeededRandom(11);
        int[] counts = new int[Keys];
        for (int i = 0; i < Draws; i++)
            counts[ranks.Next(random)]++;

        double sum = ZipfianRanks.Sum(Keys, 0.99);
        ((double)counts[0] / Draws).ShouldBe(1 / sum, 0.005);
        ((double)counts[1] / Draws).ShouldBe(Math.Pow(2, -0.99) / sum, 0.005);
        double topTen = ZipfianRanks.Sum(10, 0.99) / sum, topHundred = ZipfianRanks.Sum(100, 0.99) / sum;
        ((double)counts[..10].Sum() / Draws).ShouldBe(topTen, 0.03);
        ((double)counts[..100].Sum() / Draws).ShouldBe(topHundred, 0.03);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Ranks_stay_in_range_for_very_small_counts(long count)
    {
        var ranks = new ZipfianRanks(count);
        var random = new SeededRandom(12);
        for (int i = 0; i < 1_000; i++)
            ranks.Next(random).ShouldBeInRange(0, count - 1);
    }

    [Fact]
    public void A_grown_generator_draws_the_same_ranks_as_a_new_one_of_that_size()
    {
        var grown = new ZipfianRanks(10);
        grown.GrowTo(777);
        var made = new ZipfianRanks(777);
        SeededRandom one = new(13), other = new(13);
        for (int i = 0; i < 10_000; i++)
            grown.Next(one).ShouldBe(made.Next(other));
    }

    private static KeySpace Space(long keys) => new(keys, inFlightMax: 0);

    private static int[] Count(IKeyChooser chooser, int keys)
    {
        var random = new SeededRandom(10);
        int[] counts = new int[keys];
        for (int i = 0; i < Draws; i++)
            counts[chooser.Next(random)]++;
        return counts;
    }
}
