using Torc.Core.Replication;
using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.Checkers;

/// <summary>
/// Tests the checker for invariant 1 (no acknowledged write is lost, and no unwritten value is read) and invariant 4
/// (quorum reads never go backward).
/// </summary>
public class StaleReadCheckerTests
{
    private readonly Scenario _scenario = new();

    private int[] ViolatedInvariants => _scenario.ViolatedInvariants(StaleReadChecker.Check);

    [Fact]
    public void The_last_write_or_any_concurrent_one_may_be_read()
    {
        Operation first = _scenario.Write(0, 10);
        Operation second = _scenario.Write(5, 15);
        _scenario.Read(20, 21, first);
        _scenario.Read(22, 23, second);
        _scenario.Read(24, 25, first);
        ViolatedInvariants.ShouldBeEmpty("either concurrent write may win, and a write retried with a new timestamp may reappear");
    }

    [Fact]
    public void An_acknowledged_write_that_a_later_read_does_not_see_is_lost()
    {
        Operation first = _scenario.Write(0, 10);
        _scenario.Write(20, 30);
        _scenario.Read(40, 41, first);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void A_read_that_overlaps_the_later_write_may_see_the_earlier()
    {
        Operation first = _scenario.Write(0, 10);
        _scenario.Write(20, 30);
        _scenario.Read(29, 41, first);
        ViolatedInvariants.ShouldBeEmpty();
    }

    [Fact]
    public void A_write_with_unknown_outcome_may_take_effect_or_be_superseded_at_any_time()
    {
        Operation known = _scenario.Write(0, 10);
        Operation unknown = _scenario.Write(1, 11, OperationOutcome.Unknown);
        Operation unanswered = _scenario.Unanswered(OperationKind.Write, 12);
        Operation later = _scenario.Write(20, 30);
        _scenario.Read(40, 41, later);
        _scenario.Read(42, 43, unanswered);
        _scenario.Read(44, 45, unknown);
        ViolatedInvariants.ShouldBeEmpty();
        _scenario.Read(46, 47, known);
        ViolatedInvariants.Length.ShouldBe(1, "the acknowledged write and both earlier reads forbid it");
    }

    [Fact]
    public void A_pipeline_takes_effect_in_its_order()
    {
        _scenario.Connection = 1;
        Operation first = _scenario.Write(0, 10);
        _scenario.Read(0, 11, first);
        Operation second = _scenario.Write(0, 12);
        _scenario.Read(0, 13, second);
        ViolatedInvariants.ShouldBeEmpty();

        _scenario.Read(0, 14, first);
        ViolatedInvariants.ShouldBe([1], "the read missed an earlier write of its pipeline");
    }

    [Fact]
    public void The_later_write_of_a_pipeline_must_win()
    {
        _scenario.Connection = 1;
        Operation first = _scenario.Write(0, 10);
        _scenario.Write(0, 10);
        _scenario.Connection = 2;
        _scenario.Read(20, 30, first);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void A_read_must_not_see_a_later_write_of_its_pipeline()
    {
        _scenario.Connection = 1;
        Operation read = _scenario.Unanswered(OperationKind.Read, 0);
        Operation write = _scenario.Write(0, 10);
        History.CompleteRead(read, write.Value, 10_000);
        ViolatedInvariants.ShouldBe([1]);
    }

    /// <summary>Either read may be answered by replicas that the other client's write has not reached yet.</summary>
    [Fact]
    public void Reads_of_one_pipeline_may_see_another_clients_write_in_either_order()
    {
        Operation before = _scenario.Write(0, 1);
        Operation other = _scenario.Write(5, 25);
        _scenario.Connection = 1;
        _scenario.Read(10, 20, other);
        _scenario.Read(10, 20, before);
        ViolatedInvariants.ShouldBeEmpty();
    }

    [Fact]
    public void A_pipelined_write_with_unknown_outcome_may_take_effect_at_any_time()
    {
        _scenario.Connection = 1;
        Operation unknown = _scenario.Write(0, 10, OperationOutcome.Unknown);
        _scenario.Write(0, 10);
        _scenario.Connection = 2;
        _scenario.Read(20, 30, unknown);
        ViolatedInvariants.ShouldBeEmpty();
    }

    [Fact]
    public void Nil_after_an_acknowledged_write_needs_a_delete()
    {
        _scenario.Read(0, 1);
        _scenario.Write(2, 3);
        _scenario.Read(2, 4);
        ViolatedInvariants.ShouldBeEmpty();
        _scenario.Read(5, 6);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Theory]
    [InlineData(OperationOutcome.Done, false)]
    [InlineData(OperationOutcome.Unknown, false)]
    [InlineData(OperationOutcome.Refused, true)]
    public void A_delete_explains_nil_unless_it_was_refused(OperationOutcome outcome, bool broken)
    {
        _scenario.Write(0, 1);
        _scenario.Do(OperationKind.Delete, 2, 3, outcome);
        _scenario.Read(4, 5);
        ViolatedInvariants.Length.ShouldBe(broken ? 1 : 0);
    }

    [Fact]
    public void A_delete_before_the_write_does_not_explain_nil()
    {
        _scenario.Do(OperationKind.Delete, 0, 1);
        _scenario.Write(2, 3);
        _scenario.Read(4, 5);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void Reading_a_value_after_its_acknowledged_delete_is_a_violation()
    {
        Operation write = _scenario.Write(0, 1);
        _scenario.Do(OperationKind.Delete, 2, 3);
        _scenario.Read(4, 5, write);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void Reading_a_value_that_was_never_successfully_written_is_a_violation()
    {
        Operation refused = _scenario.Write(0, 1, OperationOutcome.Refused);
        Operation notApplied = _scenario.Do(OperationKind.WriteIfAbsent, 0, 1, OperationOutcome.NotApplied);
        _scenario.Read(2, 3, refused);
        _scenario.Read(2, 3, notApplied);
        _scenario.ReadValue(ConsistencyLevel.One, 2, 3, "99:xxx;");
        _scenario.ReadValue(ConsistencyLevel.One, 2, 3, "garbage");
        ViolatedInvariants.ShouldBe([1, 1, 1, 1]);
    }

    /// <summary>
    /// Two nodes each coordinate a SET NX. The loser's value stays on its coordinator's replica until the command is
    /// retried.
    /// </summary>
    [Theory]
    [InlineData(ConsistencyLevel.One, false)]
    [InlineData(ConsistencyLevel.LocalOne, false)]
    [InlineData(ConsistencyLevel.Two, true)]
    [InlineData(ConsistencyLevel.Quorum, true)]
    [InlineData(ConsistencyLevel.All, true)]
    public void Only_a_read_below_QUORUM_may_see_the_value_of_a_losing_SET_NX(ConsistencyLevel level, bool broken)
    {
        Operation loser = _scenario.Do(OperationKind.WriteIfAbsent, 0, 10, OperationOutcome.NotApplied);
        _scenario.Do(OperationKind.WriteIfAbsent, 3, 6);
        _scenario.ReadAt(level, 7, 8, loser);
        ViolatedInvariants.Length.ShouldBe(broken ? 1 : 0);
    }

    [Theory]
    [InlineData(OperationOutcome.Refused, 7)]
    [InlineData(OperationOutcome.NotApplied, 11)]
    public void A_read_at_ONE_must_not_see_a_losing_SET_NX_that_was_refused_or_has_finished(OperationOutcome outcome, long readAt)
    {
        Operation loser = _scenario.Do(OperationKind.WriteIfAbsent, 0, 10, outcome);
        _scenario.Do(OperationKind.WriteIfAbsent, 3, 6);
        _scenario.ReadAt(ConsistencyLevel.One, readAt, readAt + 1, loser);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void Damaged_bytes_in_a_value_are_caught()
    {
        Operation write = _scenario.Write(0, 1);
        _scenario.ReadValue(ConsistencyLevel.Quorum, 2, 3, write.Value!.Replace("xxx", "xyx", StringComparison.Ordinal));
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void A_value_cannot_be_read_before_it_is_written()
    {
        Operation read = _scenario.ReadValue(ConsistencyLevel.Quorum, 0, 1, Tokens.Make(2, 3));
        Operation write = _scenario.Write(5, 6);
        read.Value.ShouldBe(write.Value);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void A_token_that_was_appended_twice_is_caught()
    {
        Operation write = _scenario.Write(0, 1);
        Operation append = _scenario.Do(OperationKind.Append, 2, 3);
        _scenario.Read(4, 5, write, append);
        ViolatedInvariants.ShouldBeEmpty();
        _scenario.Read(6, 7, write, append, append);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void Quorum_reads_must_not_go_backward_after_seeing_a_write_with_unknown_outcome()
    {
        Operation first = _scenario.Write(0, 10);
        Operation unknown = _scenario.Write(20, 30, OperationOutcome.Unknown);
        _scenario.Read(40, 41, unknown);
        _scenario.Read(50, 51, first);
        ViolatedInvariants.ShouldBe([4]);
    }

    [Fact]
    public void Reads_at_ONE_may_be_stale_and_do_not_constrain_later_reads()
    {
        Operation first = _scenario.Write(0, 10);
        Operation unknown = _scenario.Write(20, 30, OperationOutcome.Unknown);
        _scenario.ReadAt(ConsistencyLevel.One, 40, 41, unknown);
        _scenario.Read(50, 51, first);
        _scenario.Do(OperationKind.Write, 60, 61);
        _scenario.ReadAt(ConsistencyLevel.One, 70, 71, first);
        ViolatedInvariants.ShouldBeEmpty();
    }

    [Fact]
    public void A_read_at_ONE_must_see_a_write_at_ALL()
    {
        Operation first = _scenario.Do(OperationKind.Write, 0, 10);
        _scenario.Do(OperationKind.Write, 20, 30, level: ConsistencyLevel.All);
        _scenario.ReadAt(ConsistencyLevel.One, 40, 41, first);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void A_write_may_be_lost_only_if_a_write_quorum_of_nodes_loses_data_at_once()
    {
        Operation first = _scenario.Write(0, 10);
        _scenario.Write(20, 30);
        _scenario.Lost(0, 31);
        _scenario.Recovered(0, 35);
        _scenario.Lost(1, 36);
        _scenario.Recovered(1, 38);
        _scenario.Read(40, 41, first);
        ViolatedInvariants.ShouldBe([1], "only one node at a time had lost data");
        _scenario.Lost(1, 50);
        _scenario.Lost(2, 55);
        _scenario.Read(60, 61, first);
        ViolatedInvariants.ShouldBe([1], "the second read is excused, the first is not");
    }

    [Fact]
    public void A_successful_SET_NX_counts_as_a_read_of_nil()
    {
        _scenario.Write(0, 1);
        _scenario.Do(OperationKind.WriteIfAbsent, 2, 3, OperationOutcome.NotApplied);
        ViolatedInvariants.ShouldBeEmpty();
        _scenario.Do(OperationKind.WriteIfAbsent, 4, 5);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void A_delete_that_found_no_key_counts_as_a_read_of_nil_before_the_delete()
    {
        _scenario.Do(OperationKind.Delete, 0, 1, OperationOutcome.NotApplied);
        _scenario.Write(2, 3);
        _scenario.Do(OperationKind.Delete, 4, 5, OperationOutcome.NotApplied);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void Nil_is_allowed_if_the_key_may_have_expired_on_some_clock()
    {
        _scenario.History.ClockErrorMsMax = 10;
        _scenario.Write(0, 1, expiry: Scenario.Epoch + 100);
        _scenario.Read(88, 89);
        ViolatedInvariants.ShouldBe([1]);
        _scenario.Read(90, 91);
        ViolatedInvariants.ShouldBe([1], "only the first read is too early");
    }

    [Fact]
    public void A_removed_TTL_does_not_explain_nil()
    {
        _scenario.Write(0, 1, expiry: Scenario.Epoch + 100);
        _scenario.Do(OperationKind.Expire, 2, 3);
        _scenario.Read(200, 201);
        ViolatedInvariants.ShouldBe([1]);
    }

    [Fact]
    public void An_append_keeps_the_TTL()
    {
        _scenario.Write(0, 1, expiry: Scenario.Epoch + 100);
        _scenario.Do(OperationKind.Append, 2, 3);
        _scenario.Read(200, 201);
        ViolatedInvariants.ShouldBeEmpty();
    }
}
