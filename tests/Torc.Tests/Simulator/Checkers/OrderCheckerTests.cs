using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.Checkers;

/// <summary>
/// Tests the simulator's linearizability checker. The first two numbers of each operation are its start and end times.
/// </summary>
public class OrderCheckerTests
{
    private readonly OrderHistory _history = new();

    [Fact]
    public void A_sequential_history_with_correct_replies_is_accepted()
    {
        _history.Get(0, 1, null);
        _history.SetIfAbsent(2, 3, "7");
        _history.SetIfAbsent(4, 5, "9", isSet: false);
        _history.Increment(6, 7, 8);
        _history.Append(8, 9, "é", 3);
        _history.Add(OperationKind.Increment, 10, 11, null, null, null, OperationOutcome.NotApplied);
        _history.GetDelete(12, 13, "8é");
        _history.GetDelete(14, 15, null);
        _history.Increment(16, 17, 1);
        _history.Violations().ShouldBeEmpty();
    }

    [Fact]
    public void Overlapping_operations_may_come_in_any_order()
    {
        _history.Increment(0, 10, 3);
        _history.Increment(1, 9, 1);
        _history.Increment(2, 8, 2);
        _history.Get(3, 7, "2");
        _history.Get(3, 7, null);
        _history.Violations().ShouldBeEmpty();
    }

    [Fact]
    public void A_SET_may_take_effect_twice_only_if_allowed_and_only_before_its_reply()
    {
        var repeating = new OrderOptions { WithPlainWrites = true, MayRepeatWrites = true };
        _history.Set(0, 10, "a");
        _history.Get(1, 2, "a");
        _history.Set(3, 4, "b");
        _history.Get(5, 6, "b");
        _history.Get(7, 8, "a");
        _history.Violations(repeating).ShouldBeEmpty();
        _history.Violations(repeating with { MayRepeatWrites = false }).ShouldNotBeEmpty();

        _history.Get(11, 12, "b");
        _history.Violations(repeating).ShouldNotBeEmpty();
    }

    [Fact]
    public void Two_increments_must_not_return_the_same_number()
    {
        _history.Increment(0, 10, 1);
        _history.Increment(1, 9, 1);
        _history.Violations().Length.ShouldBe(1);
    }

    [Fact]
    public void An_increment_is_not_lost()
    {
        _history.Increment(0, 1, 1);
        _history.Increment(2, 3, 2);
        _history.Get(4, 5, "1");
        _history.Violations().Length.ShouldBe(1);
    }

    [Fact]
    public void Only_one_concurrent_SET_NX_may_succeed()
    {
        _history.SetIfAbsent(0, 10, "a");
        _history.SetIfAbsent(1, 9, "b", isSet: false);
        _history.Violations().ShouldBeEmpty();
        _history.SetIfAbsent(2, 8, "c");
        _history.Violations().Length.ShouldBe(1);
    }

    [Fact]
    public void Reads_must_not_go_backward_while_a_write_is_in_flight()
    {
        _history.Increment(0, 10, 1);
        _history.Get(1, 2, null);
        _history.Get(3, 4, "1");
        _history.Violations().ShouldBeEmpty();
        _history.Get(5, 6, null);
        _history.Violations().Length.ShouldBe(1);
    }

    [Fact]
    public void Only_one_concurrent_GETDEL_may_return_the_value()
    {
        _history.Append(0, 1, "a", 1);
        _history.GetDelete(2, 10, "a");
        _history.GetDelete(3, 9, null);
        _history.Violations().ShouldBeEmpty();
        _history.GetDelete(4, 8, "a");
        _history.Violations().Length.ShouldBe(1);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("a", true)]
    [InlineData("aa", false)]
    public void An_operation_with_unknown_outcome_takes_effect_at_most_once(string seen, bool isPossible)
    {
        _history.Unknown(OperationKind.Append, 0, "a");
        _history.Get(1, 2, null);
        _history.Append(3, 4, "b", seen.Length + 1);
        _history.Get(5, 6, seen + "b");
        _history.Violations().Length.ShouldBe(isPossible ? 0 : 1);
    }

    [Fact]
    public void An_operation_with_unknown_outcome_may_take_effect_any_time_after_it_was_sent()
    {
        _history.Unknown(OperationKind.Increment, 5);
        _history.Get(8, 9, null);
        _history.Get(10, 11, "1");
        _history.Violations().ShouldBeEmpty();
        _history.Get(3, 4, "1");
        _history.Violations().Length.ShouldBe(1);
    }

    [Fact]
    public void A_value_that_was_read_must_not_disappear()
    {
        _history.Unknown(OperationKind.WriteIfAbsent, 0, "a");
        _history.Get(1, 2, "a");
        _history.Violations().ShouldBeEmpty();
        _history.Get(3, 4, null);
        _history.Violations().Length.ShouldBe(1);
    }

    [Fact]
    public void A_refused_operation_must_never_take_effect()
    {
        _history.Refused(OperationKind.Increment, 0, 1);
        _history.Get(2, 3, null);
        _history.Violations().ShouldBeEmpty();
        _history.Get(4, 5, "1");
        _history.Violations().Length.ShouldBe(1);
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(4, 1)]
    public void The_commands_of_a_pipeline_keep_their_order(int reader, int broken)
    {
        _history.Increment(0, 10, 1, client: 4);
        _history.Get(0, 10, null, reader);
        _history.Violations().Length.ShouldBe(broken);
    }

    [Fact]
    public void Each_key_is_checked_separately()
    {
        _history.Increment(0, 1, 1);
        _history.Key = "other";
        _history.Increment(2, 3, 1);
        _history.Violations().ShouldBeEmpty();
        _history.Increment(4, 5, 1);
        OrderChecker.Check(_history.Operations).Select(violation => violation.Key).ShouldBe(["other"]);
    }

    [Fact]
    public void SET_and_DEL_are_checked_only_if_plain_writes_are_enabled()
    {
        _history.Set(0, 1, "a");
        _history.Delete(2, 3, existed: true);
        _history.Delete(4, 5, existed: false);
        _history.Violations(new OrderOptions { WithPlainWrites = true }).ShouldBeEmpty();
        _history.Get(6, 7, "a");
        _history.Violations(new OrderOptions { WithPlainWrites = true }).Length.ShouldBe(1);
        _history.Violations().ShouldBeEmpty();
    }

    [Fact]
    public void Replies_after_a_data_loss_are_not_checked()
    {
        _history.Increment(0, 1, 1);
        _history.Increment(2, 6, 1);
        _history.Get(7, 8, null);
        _history.Violations(new OrderOptions { CheckUntilMicros = _ => 5 }).ShouldBeEmpty();
        _history.Violations(new OrderOptions { CheckUntilMicros = _ => 6 }).Length.ShouldBe(1);
    }

    [Fact]
    public void Many_writes_with_unknown_outcome_stay_within_the_search_limit()
    {
        for (int index = 0; index < 40; index++)
            _history.Unknown(OperationKind.Increment, index, client: index % 3);
        _history.Get(50, 51, "30");
        for (int index = 0; index < 40; index++)
            _history.Unknown(OperationKind.WriteIfAbsent, 52, $"{index}");
        _history.Violations().ShouldBeEmpty();
        _history.Get(53, 54, "29");
        _history.Violations().ShouldHaveSingleItem().ShouldContain("no order");
    }

    [Fact]
    public void Many_concurrent_reads_stay_within_the_search_limit()
    {
        for (int index = 0; index < 14; index++)
            _history.Get(0, 10, null);
        _history.Violations().ShouldBeEmpty();
        _history.Get(11, 12, "a");
        _history.Violations().ShouldHaveSingleItem().ShouldContain("no order");
    }

    [Fact]
    public void Unanswered_writes_that_never_took_effect_do_not_make_a_history_too_hard()
    {
        for (int index = 0; index < 12; index++)
            _history.Unknown(OperationKind.Append, 0, $"{(char)('a' + index)}");
        _history.Append(1, 2, "z", 1);
        _history.Get(3, 4, "z");
        _history.Violations(new OrderOptions { StepsMax = 100 }).ShouldBeEmpty();
    }

    [Fact]
    public void A_key_that_exceeds_the_search_limit_is_reported()
    {
        for (int index = 0; index < 12; index++)
            _history.Unknown(OperationKind.Append, 0, $"{(char)('a' + index)}");
        _history.Get(1, 2, "zz");
        _history.Violations(new OrderOptions { StepsMax = 100 }).ShouldHaveSingleItem().ShouldContain("exceeded 100 steps");
    }

    [Fact]
    public void A_violation_shows_the_shortest_failing_prefix_without_irrelevant_reads()
    {
        _history.Get(0, 1_000, null);
        _history.Increment(2_000, 3_000, 1, client: 4);
        _history.Get(4_000, 5_000, "1");
        _history.Unknown(OperationKind.Append, 5_500, "5", client: 5);
        _history.Increment(6_000, 8_000, 1, client: 6);
        _history.Increment(7_000, 9_000, 7, client: 7);
        _history.Violations().ShouldHaveSingleItem().Split('\n').ShouldBe([
            "invariant 5: no order of these operations on key explains their replies:",
            "    [0.002000, 0.003000] client 4: INCR -> 1",
            "    [0.005500, ...     ) client 5: APPEND 5 -> unknown",
            "    [0.006000, 0.008000] client 6: INCR -> 1",
            "    [0.007000, ...     ) client 7: INCR -> still pending",
        ]);
    }

    [Theory]
    [InlineData(4_000, false)]
    [InlineData(5_000, true)]
    public void A_violation_report_starts_where_the_key_was_last_known_to_be_absent(long end, bool isInFlight)
    {
        _history.Increment(0, 1_000, 1);
        _history.Unknown(OperationKind.Read, 1_500);
        _history.GetDelete(2_000, 3_000, "1");
        _history.GetDelete(3_500, end, null);
        _history.Increment(4_500, 6_000, 1, client: 6);
        _history.Increment(5_500, 7_000, 1, client: 7);
        _history.Violations().ShouldHaveSingleItem().Split('\n')[1..].Length.ShouldBe(isInFlight ? 3 : 2);
    }

    [Fact]
    public void A_violation_report_includes_every_write_that_may_still_take_effect()
    {
        _history.Unknown(OperationKind.Increment, 0);
        _history.GetDelete(1, 2, null);
        _history.Increment(3, 4, 1);
        _history.Increment(5, 6, 4);
        _history.Violations().ShouldHaveSingleItem().Split('\n')[1..].Length.ShouldBe(4);
    }
}
