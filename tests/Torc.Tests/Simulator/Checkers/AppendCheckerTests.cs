using Torc.Core.Replication;
using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.Checkers;

/// <summary>
/// Tests the checker for invariant 1 (no acknowledged write is lost) on histories of appends. An operation's outcome is
/// unknown if its client got no definite reply.
/// </summary>
public class AppendCheckerTests
{
    private readonly Scenario _scenario = new();

    private int[] ViolatedInvariants => _scenario.ViolatedInvariants(AppendChecker.Check);

    [Fact]
    public void Sequential_appends_must_all_be_visible()
    {
        Operation first = _scenario.Do(OperationKind.Append, 0, 1);
        Operation second = _scenario.Do(OperationKind.Append, 2, 3);
        Operation third = _scenario.Do(OperationKind.Append, 4, 5);
        _scenario.Read(6, 7, first, second, third);
        ViolatedInvariants.ShouldBeEmpty();
        _scenario.Read(6, 7, first, third);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void An_append_may_be_overwritten_by_a_concurrent_append()
    {
        Operation first = _scenario.Do(OperationKind.Append, 0, 1);
        _scenario.Do(OperationKind.Append, 2, 5);
        Operation third = _scenario.Do(OperationKind.Append, 3, 4);
        Operation fourth = _scenario.Do(OperationKind.Append, 6, 7);
        _scenario.Read(8, 9, first, third, fourth);
        ViolatedInvariants.ShouldBeEmpty();
    }

    [Fact]
    public void An_append_with_unknown_outcome_excuses_a_lost_append_only_if_it_started_earlier()
    {
        _scenario.Do(OperationKind.Append, 0, 1, OperationOutcome.Unknown);
        _scenario.Do(OperationKind.Append, 2, 3);
        Operation third = _scenario.Do(OperationKind.Append, 4, 5);
        _scenario.Read(6, 7, third);
        ViolatedInvariants.ShouldBeEmpty();

        var other = new Scenario();
        other.Do(OperationKind.Append, 2, 3);
        Operation unknown = other.Do(OperationKind.Append, 4, 5, OperationOutcome.Unknown);
        other.Read(6, 7, unknown);
        other.ViolatedInvariants(AppendChecker.Check).ShouldBe([1]);
    }

    [Theory]
    [InlineData(ConsistencyLevel.LocalQuorum, false)]
    [InlineData(ConsistencyLevel.Quorum, true)]
    public void An_append_at_LOCAL_QUORUM_may_hide_the_previous_append(ConsistencyLevel between, bool isLost)
    {
        _scenario.Do(OperationKind.Append, 0, 1);
        Operation second = _scenario.Do(OperationKind.Append, 2, 3, level: between);
        Operation third = _scenario.Do(OperationKind.Append, 4, 5);
        _scenario.Read(6, 7, second, third);
        ViolatedInvariants.ShouldBe(isLost ? [1] : []);
    }

    [Theory]
    [InlineData(ConsistencyLevel.One, OperationOutcome.Unknown, false)]
    [InlineData(ConsistencyLevel.One, OperationOutcome.Done, true)]
    [InlineData(ConsistencyLevel.Quorum, OperationOutcome.Unknown, true)]
    public void A_read_at_ONE_may_see_an_unconfirmed_append_to_a_stale_value(ConsistencyLevel level, OperationOutcome outcome, bool isLost)
    {
        _scenario.Do(OperationKind.Append, 0, 1);
        Operation second = _scenario.Do(OperationKind.Append, 2, 3, outcome);
        _scenario.ReadAt(level, 6, 7, second);
        ViolatedInvariants.ShouldBe(isLost ? [1] : []);
    }

    [Fact]
    public void A_delete_discards_earlier_appends()
    {
        _scenario.Do(OperationKind.Append, 0, 1);
        _scenario.Do(OperationKind.Delete, 2, 3);
        Operation last = _scenario.Do(OperationKind.Append, 4, 5);
        _scenario.Read(6, 7, last);
        ViolatedInvariants.ShouldBeEmpty();
    }

    [Fact]
    public void An_earlier_delete_does_not_excuse_a_lost_append()
    {
        _scenario.Do(OperationKind.Delete, 0, 1);
        _scenario.Do(OperationKind.Append, 2, 3);
        Operation last = _scenario.Do(OperationKind.Append, 4, 5);
        _scenario.Read(6, 7, last);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Theory]
    [InlineData(ConsistencyLevel.One, true)]
    [InlineData(ConsistencyLevel.Quorum, false)]
    public void An_earlier_write_at_ONE_may_supersede_an_append(ConsistencyLevel level, bool isAllowed)
    {
        Operation write = _scenario.Do(OperationKind.Write, 0, 1, level: level);
        _scenario.Do(OperationKind.Append, 2, 3);
        Operation last = _scenario.Do(OperationKind.Append, 4, 5);
        _scenario.Read(6, 7, write, last);
        ViolatedInvariants.ShouldBe(isAllowed ? [] : [1]);
    }

    [Fact]
    public void An_earlier_write_at_ONE_excuses_only_values_that_start_with_it()
    {
        _scenario.Do(OperationKind.Write, 0, 1, level: ConsistencyLevel.One);
        _scenario.Do(OperationKind.Append, 2, 3);
        Operation last = _scenario.Do(OperationKind.Append, 4, 5);
        _scenario.Read(6, 7, last);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void An_earlier_delete_at_ONE_may_supersede_an_append()
    {
        _scenario.Do(OperationKind.Delete, 0, 1, level: ConsistencyLevel.One);
        _scenario.Do(OperationKind.Append, 2, 3);
        Operation last = _scenario.Do(OperationKind.Append, 4, 5);
        _scenario.Read(6, 7, last);
        ViolatedInvariants.ShouldBeEmpty();
    }
}
