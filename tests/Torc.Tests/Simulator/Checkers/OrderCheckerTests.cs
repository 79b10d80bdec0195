using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.Checkers;

/// <summary>
/// Tests the simulator's linearizability checker. The first two numbers of each operation are its start and end times.
/// </summary>
public class OrderCheckerTests
{
    private readonly OrderHistory _history = new();

    [Fact]
    public void Operations_one_after_the_other_are_told_what_the_ones_before_made()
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
        _history.Broken().ShouldBeEmpty();
    }

    [Fact]
    public void Overlapping_operations_may_come_in_any_order()
    {
        _history.Increment(0, 10, 3);
        _history.Increment(1, 9, 1);
        _history.Increment(2, 8, 2);
        _history.Get(3, 7, "2");
        _history.Get(3, 7, null);
        _history.Broken().ShouldBeEmpty();
    }

    [Fact]
    public void Two_increments_never_answer_the_same_number()
    {
        _history.Increment(0, 10, 1);
        _history.Increment(1, 9, 1);
        _history.Broken().Length.ShouldBe(1);
    }

    [Fact]
    public void An_increment_is_not_lost()
    {
        _history.Increment(0, 1, 1);
        _history.Increment(2, 3, 2);
        _history.Get(4, 5, "1");
        _history.Broken().Length.ShouldBe(1);
    }

    [Fact]
    public void One_client_wins_a_key()
    {
        _history.SetIfAbsent(0, 10, "a");
        _history.SetIfAbsent(1, 9, "b", isSet: false);
        _history.Broken().ShouldBeEmpty();
        _history.SetIfAbsent(2, 8, "c");
        _history.Broken().Length.ShouldBe(1);
    }

    [Fact]
    public void Reads_do_not_go_back_while_a_change_is_under_way()
    {
        _history.Increment(0, 10, 1);
        _history.Get(1, 2, null);
        _history.Get(3, 4, "1");
        _history.Broken().ShouldBeEmpty();
        _history.Get(5, 6, null);
        _history.Broken().Length.ShouldBe(1);
    }

    [Fact]
    public void One_client_takes_a_value_away()
    {
        _history.Append(0, 1, "a", 1);
        _history.GetDelete(2, 10, "a");
        _history.GetDelete(3, 9, null);
        _history.Broken().ShouldBeEmpty();
        _history.GetDelete(4, 8, "a");
        _history.Broken().Length.ShouldBe(1);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("a", true)]
    [InlineData("aa", false)]
    public void What_has_no_answer_takes_effect_once_or_never(string seen, bool isPossible)
    {
        _history.Unknown(OperationKind.Append, 0, "a");
        _history.Get(1, 2, null);
        _history.Append(3, 4, "b", seen.Length + 1);
        _history.Get(5, 6, seen + "b");
        _history.Broken().Length.ShouldBe(isPossible ? 0 : 1);
    }

    [Fact]
    public void What_has_no_answer_takes_effect_at_any_later_time_and_not_before_it_was_sent()
    {
        _history.Unknown(OperationKind.Increment, 5);
        _history.Get(8, 9, null);
        _history.Get(10, 11, "1");
        _history.Broken().ShouldBeEmpty();
        _history.Get(3, 4, "1");
        _history.Broken().Length.ShouldBe(1);
    }

    [Fact]
    public void A_value_that_was_seen_stays()
    {
        _history.Unknown(OperationKind.WriteIfAbsent, 0, "a");
        _history.Get(1, 2, "a");
        _history.Broken().ShouldBeEmpty();
        _history.Get(3, 4, null);
        _history.Broken().Length.ShouldBe(1);
    }

    [Fact]
    public void What_was_refused_never_takes_effect()
    {
        _history.Refused(OperationKind.Increment, 0, 1);
        _history.Get(2, 3, null);
        _history.Broken().ShouldBeEmpty();
        _history.Get(4, 5, "1");
        _history.Broken().Length.ShouldBe(1);
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(4, 1)]
    public void The_commands_of_a_pipeline_keep_their_order(int reader, int broken)
    {
        _history.Increment(0, 10, 1, client: 4);
        _history.Get(0, 10, null, reader);
        _history.Broken().Length.ShouldBe(broken);
    }

    [Fact]
    public void Keys_have_orders_of_their_own()
    {
        _history.Increment(0, 1, 1);
        _history.Key = "other";
        _history.Increment(2, 3, 1);
        _history.Broken().ShouldBeEmpty();
        _history.Increment(4, 5, 1);
        OrderChecker.Check(_history.Operations).Select(violation => violation.Key).ShouldBe(["other"]);
    }

    [Fact]
    public void Plain_writes_are_part_of_it_when_asked_for()
    {
        _history.Set(0, 1, "a");
        _history.Delete(2, 3, isThere: true);
        _history.Delete(4, 5, isThere: false);
        _history.Broken(new OrderOptions { WithPlainWrites = true }).ShouldBeEmpty();
        _history.Get(6, 7, "a");
        _history.Broken(new OrderOptions { WithPlainWrites = true }).Length.ShouldBe(1);
        _history.Broken().ShouldBeEmpty();
    }

    [Fact]
    public void What_was_answered_after_a_loss_says_nothing()
    {
        _history.Increment(0, 1, 1);
        _history.Increment(2, 6, 1);
        _history.Get(7, 8, null);
        _history.Broken(new OrderOptions { HoldsUntilMicros = _ => 5 }).ShouldBeEmpty();
        _history.Broken(new OrderOptions { HoldsUntilMicros = _ => 6 }).Length.ShouldBe(1);
    }

    [Fact]
    public void Many_changes_without_an_answer_are_no_hard_case()
    {
        for (int index = 0; index < 40; index++)
            _history.Unknown(OperationKind.Increment, index, client: index % 3);
        _history.Get(50, 51, "30");
        for (int index = 0; index < 40; index++)
            _history.Unknown(OperationKind.WriteIfAbsent, 52, $"{index}");
        _history.Broken().ShouldBeEmpty();
        _history.Get(53, 54, "29");
        _history.Broken().ShouldHaveSingleItem().ShouldContain("no order");
    }

    [Fact]
    public void Many_operations_at_once_are_no_hard_case_when_their_order_makes_no_difference()
    {
        for (int index = 0; index < 14; index++)
            _history.Get(0, 10, null);
        _history.Broken().ShouldBeEmpty();
        _history.Get(11, 12, "a");
        _history.Broken().ShouldHaveSingleItem().ShouldContain("no order");
    }

    [Fact]
    public void A_key_that_is_too_hard_is_reported()
    {
        for (int index = 0; index < 12; index++)
            _history.Unknown(OperationKind.Append, 0, $"{(char)('a' + index)}");
        _history.Get(1, 2, "zz");
        _history.Broken(new OrderOptions { StepsMax = 100 }).ShouldHaveSingleItem().ShouldContain("too many to find their order in 100 steps");
    }

    [Fact]
    public void A_violation_shows_the_shortest_beginning_without_reads_that_do_not_matter()
    {
        _history.Get(0, 1_000, null);
        _history.Increment(2_000, 3_000, 1, client: 4);
        _history.Get(4_000, 5_000, "1");
        _history.Unknown(OperationKind.Append, 5_500, "5", client: 5);
        _history.Increment(6_000, 8_000, 1, client: 6);
        _history.Increment(7_000, 9_000, 7, client: 7);
        _history.Broken().ShouldHaveSingleItem().Split('\n').ShouldBe([
            "invariant 5: no order of these operations on key explains what clients were told:",
            "    [0.002000, 0.003000] client 4: INCR -> 1",
            "    [0.005500, ...     ) client 5: APPEND 5 -> unknown",
            "    [0.006000, 0.008000] client 6: INCR -> 1",
            "    [0.007000, ...     ) client 7: INCR -> not answered by then",
        ]);
    }

    [Theory]
    [InlineData(4_000, false)]
    [InlineData(5_000, true)]
    public void A_violation_begins_when_the_key_was_last_absent_for_certain(long end, bool isUnderWay)
    {
        _history.Increment(0, 1_000, 1);
        _history.Unknown(OperationKind.Read, 1_500);
        _history.GetDelete(2_000, 3_000, "1");
        _history.GetDelete(3_500, end, null);
        _history.Increment(4_500, 6_000, 1, client: 6);
        _history.Increment(5_500, 7_000, 1, client: 7);
        _history.Broken().ShouldHaveSingleItem().Split('\n')[1..].Length.ShouldBe(isUnderWay ? 3 : 2);
    }

    [Fact]
    public void A_violation_leaves_out_no_change_that_may_still_take_effect()
    {
        _history.Unknown(OperationKind.Increment, 0);
        _history.GetDelete(1, 2, null);
        _history.Increment(3, 4, 1);
        _history.Increment(5, 6, 4);
        _history.Broken().ShouldHaveSingleItem().Split('\n')[1..].Length.ShouldBe(4);
    }
}
