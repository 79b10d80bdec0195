using Torc.Simulator.Checkers;
using Torc.Simulator.Waits;

namespace Torc.Tests.Simulator.Waits;

public sealed class ElementCheckerTests
{
    private readonly List<ListCall> _calls = [];

    [Fact]
    public void Each_element_is_taken_or_there()
    {
        Push("a", "q");
        Push("b", "q");
        Take("a", "q", "r");

        Check(("q", ["b"]), ("r", [])).ShouldBeEmpty();
    }

    [Fact]
    public void None_is_taken_twice()
    {
        Push("a", "q");
        Take("a", "q");
        Take("a", "q");

        Check(("q", [])).ShouldHaveSingleItem().What.ShouldContain("was taken before");
    }

    [Fact]
    public void None_is_there_that_was_taken()
    {
        Push("a", "q");
        Take("a", "q");

        Check(("q", ["a"])).ShouldHaveSingleItem();
    }

    [Fact]
    public void Each_that_is_gone_has_a_client_that_may_have_taken_it()
    {
        Push("a", "q");
        Push("b", "r");
        _calls.Add(new ListCall(1, ["q", "r"], 0) { Outcome = OperationOutcome.Unknown });
        Check(("q", []), ("r", [])).ShouldHaveSingleItem().What.ShouldContain("more elements are gone");

        _calls.Add(new ListCall(2, ["r"], 0) { Outcome = OperationOutcome.Unknown });
        Check(("q", []), ("r", [])).ShouldBeEmpty();
    }

    private Violation[] Check(params (string List, string[] Elements)[] left) =>
        [.. ElementChecker.Check(_calls, left.ToDictionary(static list => list.List, static list => list.Elements))];

    private void Push(string element, string list) => _calls.Add(new ListCall(0, [list], 0) { Pushed = element, Outcome = OperationOutcome.Done });

    private void Take(string element, params string[] lists) =>
        _calls.Add(new ListCall(0, lists, 0) { Taken = (lists[0], element), Outcome = OperationOutcome.Done });
}
