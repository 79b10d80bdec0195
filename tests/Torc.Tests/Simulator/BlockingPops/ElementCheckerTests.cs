using Torc.Simulator.BlockingPops;
using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.BlockingPops;

public sealed class ElementCheckerTests
{
    private readonly List<ListCall> _calls = [];

    [Fact]
    public void A_history_in_which_each_element_is_popped_or_still_listed_is_accepted()
    {
        Push("a", "q");
        Push("b", "q");
        Pop("a", "q", "r");

        Check(("q", ["b"]), ("r", [])).ShouldBeEmpty();
    }

    [Fact]
    public void An_element_that_is_popped_twice_is_a_violation()
    {
        Push("a", "q");
        Pop("a", "q");
        Pop("a", "q");

        Check(("q", [])).ShouldHaveSingleItem().What.ShouldContain("was already popped");
    }

    [Fact]
    public void A_popped_element_that_is_still_listed_is_a_violation()
    {
        Push("a", "q");
        Pop("a", "q");

        Check(("q", ["a"])).ShouldHaveSingleItem();
    }

    [Fact]
    public void Each_missing_element_needs_its_own_pop_with_unknown_outcome()
    {
        Push("a", "q");
        Push("b", "r");
        _calls.Add(new ListCall(1, ["q", "r"], 0) { Outcome = OperationOutcome.Unknown });
        Check(("q", []), ("r", [])).ShouldHaveSingleItem().What.ShouldContain("more elements are missing");

        _calls.Add(new ListCall(2, ["r"], 0) { Outcome = OperationOutcome.Unknown });
        Check(("q", []), ("r", [])).ShouldBeEmpty();
    }

    private Violation[] Check(params (string List, string[] Elements)[] remaining) =>
        [.. ElementChecker.Check(_calls, remaining.ToDictionary(static list => list.List, static list => list.Elements))];

    private void Push(string element, string list) => _calls.Add(new ListCall(0, [list], 0) { Pushed = element, Outcome = OperationOutcome.Done });

    private void Pop(string element, params string[] lists) =>
        _calls.Add(new ListCall(0, lists, 0) { Taken = (lists[0], element), Outcome = OperationOutcome.Done });
}
