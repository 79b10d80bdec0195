using Torc.Simulator;
using Torc.Simulator.Batches;
using Torc.Tests.Architecture;

namespace Torc.Tests.Simulator.Batches;

public sealed class SeedBatchTests
{
    private const string OneNode = "--seeds 1..2 --nodes 1 --no-paging --minutes 0.05";

    [Fact]
    public void A_batch_that_must_take_every_route_fails_and_names_the_missing_ones()
    {
        (bool hasPassed, string output) = Run($"{OneNode} --every-route");

        hasPassed.ShouldBeFalse();
        output.ShouldMatch(@"\n  only_replica +[1-9]");
        output.ShouldContain("2 seeds, 0 failed");
        output.ShouldContain("no run took these write routes: plain, ");
        Run(OneNode).HasPassed.ShouldBeTrue();
    }

    [Fact]
    public void A_failing_seed_fails_the_batch()
    {
        (bool hasPassed, string output) = Run("--seeds 1..2 --defect ReplyBeforeSync --minutes 0.2 --shrink-seconds 0");

        hasPassed.ShouldBeFalse();
        output.ShouldContain("invariant 1");
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_mix_without_time_runs_each_kind_once_and_prints_the_options_that_replay_a_run()
    {
        RunKind[] kinds = RunKinds.Of("topology");

        string output = Run("--mix topology --seeds 1..1000 --for-seconds 0").Output;

        output.ShouldContain($"\n{kinds.Length} seeds, 0 failed");
        kinds.ShouldAllBe(kind => output.Contains($" {kind.Options}] ", StringComparison.Ordinal));
        string[] line = output.Split('\n').Single(static line => line.Contains("--rebalance")).Split("] ");
        Run(line[0].TrimStart('[')).Output.ShouldStartWith(line[1].Split(':')[0]); // the seed and the event hash
    }

    [Fact]
    public void Every_kind_has_valid_options_and_a_group_that_the_nightly_run_covers()
    {
        foreach (RunKind kind in RunKinds.Of(RunKinds.AllGroups))
        {
            CommandLine.TryParse(kind.Options.Split(' '), out string problem).ShouldNotBeNull(problem);
            Repository.Read(".ci/nightly").ShouldContain($"mixed_seeds {kind.Group} ");
        }
    }

    private static (bool HasPassed, string Output) Run(string options)
    {
        using var output = new StringWriter();
        CommandLine line = CommandLine.TryParse(options.Split(' '), out string problem).ShouldNotBeNull(problem);
        return (new SeedBatch(line with { Jobs = 1 }, output).Run(), output.ToString());
    }
}
