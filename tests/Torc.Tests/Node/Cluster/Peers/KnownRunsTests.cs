using Torc.Node.Cluster.Links;

namespace Torc.Tests.Node.Cluster.Peers;

/// <summary>
/// Tests the detection of two processes that run on copies of one data directory. The birth identifies the directory.
/// Each run (one start of a process) has an ID whose low 16 bits count the directory's starts, and whose other bits are
/// random.
/// </summary>
public sealed class KnownRunsTests
{
    private const ulong Birth = 3;

    [Fact]
    public void A_run_that_reappears_after_a_later_run_was_seen_counts_as_replaced()
    {
        KnownRuns known = AfterSeeing(0x9_0001, 0x1_0002);
        known.Current.ShouldBe(0x1_0002ul);
        known.HasReplaced(Birth, 0x9_0001).ShouldBeTrue();
        known.HasReplaced(Birth, 0x1_0002).ShouldBeFalse();
        KnownRuns.Observe(known, Birth, 0x9_0001).ShouldBe(known);
    }

    /// <summary>
    /// A data directory that was restored to an earlier state has a lower start count than the previous run, so a low
    /// count does not prove that the process is a duplicate.
    /// </summary>
    [Fact]
    public void An_unknown_run_is_accepted_whatever_its_start_count()
    {
        KnownRuns known = AfterSeeing(0x1_0007, 0x1_0003);
        known.Current.ShouldBe(0x1_0003ul);
        known.HasReplaced(Birth, 0x2_0002).ShouldBeFalse();
    }

    /// <summary>Peers may see two duplicate processes with equal start counts in different orders.</summary>
    [Fact]
    public void All_peers_choose_the_same_of_two_duplicates_in_either_order()
    {
        const ulong lower = 0x1_0005, higher = 0x2_0005;
        KnownRuns first = AfterSeeing(lower, higher, lower), second = AfterSeeing(higher, lower, higher);
        first.Current.ShouldBe(higher);
        second.Current.ShouldBe(higher);
        first.HasReplaced(Birth, lower).ShouldBeTrue();
        second.HasReplaced(Birth, lower).ShouldBeTrue();
        second.HasReplaced(Birth, higher).ShouldBeFalse();
    }

    [Fact]
    public void A_new_data_directory_resets_the_known_runs()
    {
        KnownRuns known = KnownRuns.Observe(AfterSeeing(1, 2), birth: 4, run: 1);
        known.HasReplaced(Birth, 1).ShouldBeFalse();
        known.Current.ShouldBe(1ul);
        known.Earlier.ShouldBeEmpty();
    }

    [Fact]
    public void The_number_of_remembered_runs_is_limited()
    {
        KnownRuns known = AfterSeeing([.. Enumerable.Range(1, 3 * KnownRuns.CountMax).Select(static run => (ulong)run)]);
        known.Earlier.Length.ShouldBe(KnownRuns.CountMax);
        known.Earlier[^1].ShouldBe(known.Current - 1);
    }

    private static KnownRuns AfterSeeing(params ulong[] runs) => runs.Aggregate((KnownRuns?)null, static (known, run) => KnownRuns.Observe(known, Birth, run))!;
}
