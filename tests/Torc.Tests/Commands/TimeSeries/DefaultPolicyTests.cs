using Torc.Commands;
using Torc.Commands.TimeSeries.Samples;
using Torc.Node;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Commands.TimeSeries;

/// <summary>Tests the setting ts-duplicate-policy.</summary>
public sealed class DefaultPolicyTests
{
    private readonly IndexedCluster _cluster = new(
        3,
        options: new NodeOptions { Families = new CommandOptions { SeriesDuplicatePolicy = DuplicatePolicy.Block } });

    [Theory]
    [InlineData("TS.CREATE s|TS.ADD s 1 5")]
    [InlineData("TS.ADD s 1 5")]
    [InlineData("TS.INCRBY s 5 TIMESTAMP 1")]
    [InlineData("MULTI|TS.ADD s 1 5|EXEC")]
    public void A_new_series_gets_the_default_policy(string commands)
    {
        foreach (string command in commands.Split('|'))
            _cluster.Ask(0, command).ShouldNotStartWith("-");

        _cluster.Ask(1, "TS.ADD s 1 6").ShouldContain("BLOCK");
        _cluster.Ask(1, "TS.MADD s 1 6").ShouldContain("BLOCK");
        _cluster[2].Samples("TS.RANGE s - +").ShouldBe([(1, 5)]);
    }

    [Fact]
    public void An_explicit_policy_overrides_it()
    {
        _cluster.Ask(0, "TS.ADD s 1 5 DUPLICATE_POLICY SUM").ShouldBe(":1");

        _cluster.Ask(1, "TS.ADD s 1 6").ShouldBe(":1");

        _cluster[2].Samples("TS.RANGE s - +").ShouldBe([(1, 11)]);
    }
}
