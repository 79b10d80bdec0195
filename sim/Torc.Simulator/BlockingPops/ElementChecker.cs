using Torc.Simulator.Checkers;

namespace Torc.Simulator.BlockingPops;

/// <summary>
/// Invariant 13: every pushed element is either popped exactly once or still in its list. An element may be missing
/// only if a pop that received no reply could have removed it.
/// </summary>
internal static class ElementChecker
{
    private const int Invariant = 13;

    /// <param name="calls">All pushes and pops of the run.</param>
    /// <param name="remaining">The final contents of each list.</param>
    public static IEnumerable<Violation> Check(IReadOnlyList<ListCall> calls, IReadOnlyDictionary<string, string[]> remaining)
    {
        Dictionary<string, ListCall> pushes = calls.Where(static call => call.Pushed is not null).ToDictionary(static call => call.Pushed!);
        var seen = new HashSet<string>();
        IEnumerable<(string List, string Element, string By)> found = calls.Where(static call => call.Taken is not null)
            .Select(static call => (call.Taken!.Value.List, call.Taken.Value.Element, call.ToString()))
            .Concat(remaining.SelectMany(static list => list.Value.Select(element => (list.Key, element, $"the final read of {list.Key}"))));
        foreach ((string list, string element, string by) in found)
        {
            if (!remaining.ContainsKey(list))
                continue; // a fault may have destroyed this list's data
            if (!pushes.TryGetValue(element, out ListCall? push) || push.Lists[0] != list || push.Outcome == OperationOutcome.Refused)
                yield return new Violation(Invariant, $"{element}, returned by {by}, was never pushed to {list}", list);
            else if (!seen.Add(element))
                yield return new Violation(Invariant, $"{element} was already popped, but was returned by {by}", list);
        }
        ListCall[] lost = [.. pushes.Values
            .Where(push => push.Outcome == OperationOutcome.Done
            && remaining.ContainsKey(push.Lists[0]) && !seen.Contains(push.Pushed!))];
        if (FindUnexplained(lost, [.. calls.Where(static call => call.Pushed is null && call.IsOpen)], [.. remaining.Keys]) is { } lists)
            yield return new Violation(
                Invariant,
                $"more elements are missing from {string.Join(' ', lists)} than unanswered pops can explain: "
                    + $"{string.Join("; ", lost.Where(push => lists.Contains(push.Lists[0])))}",
                lists[0]);
    }

    /// <summary>
    /// Returns a set of lists that lost more elements than unanswered pops can explain, or null. Each lost element must
    /// be matched with a different pop. By Hall's theorem, such a matching exists if every subset of the lists has at
    /// least as many pops as lost elements.
    /// </summary>
    private static string[]? FindUnexplained(ListCall[] lost, ListCall[] pops, string[] lists)
    {
        for (int choice = 1; choice < 1 << lists.Length; choice++)
        {
            string[] chosen = [.. lists.Where((_, index) => (choice & (1 << index)) != 0)];
            if (lost.Count(push => chosen.Contains(push.Lists[0])) > pops.Count(pop => pop.Lists.Intersect(chosen).Any()))
                return chosen;
        }
        return null;
    }
}
