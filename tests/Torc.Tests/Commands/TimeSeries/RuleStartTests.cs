using Torc.Core.Maps;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.TimeSeries;

/// <summary>
/// Tests that a compaction rule (TS.CREATERULE) on a non-empty series aggregates only the samples that arrive later.
/// </summary>
public sealed class RuleStartTests
{
    private LoopNode _node = new LoopCluster(3)[0];

    [Fact]
    public void The_open_bucket_leaves_out_the_samples_from_before_the_rule()
    {
        CreateRuleAfterSamples("sum");
        _node.Samples("TS.RANGE rolled - + LATEST").ShouldBeEmpty();

        Run("TS.ADD s 15 2");
        _node.Samples("TS.RANGE rolled - + LATEST").ShouldBe([(10, 2)]);

        Run("TS.MADD s 21 1 s 22 3 s 31 1");
        _node.Samples("TS.RANGE rolled - +").ShouldBe([(10, 2), (20, 4)]);
    }

    [Theory]
    [InlineData("sum")]
    [InlineData("twa")]
    public void A_bucket_without_later_samples_keeps_its_backfilled_value(string aggregator)
    {
        CreateRuleAfterSamples(aggregator);
        Run("TS.ADD rolled 10 99", "TS.ADD s 25 1");

        _node.Samples("TS.RANGE rolled - + LATEST").ShouldBe([(10, 99), (20, 1)]);
    }

    [Theory]
    [InlineData("TS.ADD s 12 1", 13)]
    [InlineData("TS.INCRBY s 1 TIMESTAMP 13", 13)]
    [InlineData("TS.DEL s 13 13", 5)]
    public void A_late_write_or_a_deletion_recomputes_the_whole_bucket(string change, double sum)
    {
        CreateRuleAfterSamples("sum");
        Run(change, "TS.ADD s 25 1");

        _node.Samples("TS.RANGE rolled - +").ShouldBe([(10, sum)]);
    }

    [Fact]
    public void A_late_write_to_an_older_bucket_recomputes_only_that_bucket()
    {
        CreateRuleAfterSamples("sum");
        Run("TS.ADD s 2 1");

        _node.Samples("TS.RANGE rolled - + LATEST").ShouldBe([(0, 4)]);
    }

    [Fact]
    public void A_cluster_with_older_nodes_keeps_the_rule_in_their_format()
    {
        _node = new LoopCluster(1, replicas: 1, levelMax: ClusterLevel.RollUpStartTimes - 1)[0];
        CreateRuleAfterSamples("sum");

        _node.Samples("TS.RANGE rolled - + LATEST").ShouldBe([(10, 12)]);
    }

    private void CreateRuleAfterSamples(string aggregator) => Run(
        "TS.CREATE s", "TS.CREATE rolled", "TS.MADD s 1 3 s 11 5 s 13 7",
        $"TS.CREATERULE s rolled AGGREGATION {aggregator} 10");

    private void Run(params string[] commands) =>
        Array.ForEach(commands, command => _node.CallAndWait(command.Split(' ')).ShouldNotStartWith("-"));
}
