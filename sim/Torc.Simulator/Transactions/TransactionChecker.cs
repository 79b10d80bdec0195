using Torc.Simulator.Checkers;

namespace Torc.Simulator.Transactions;

/// <summary>
/// Invariant 12: one serial order of whole transactions, consistent with real time, explains every reply on a group of
/// keys. A transaction without a reply is applied entirely or not at all, whatever partitions its keys are in.
/// </summary>
/// <param name="holdsUntilMicros">
/// Given a group and the time of its first use, returns the time until which no fault can have destroyed its
/// acknowledged writes. Later replies are not checked.
/// </param>
internal sealed class TransactionChecker(Func<string, long, long> holdsUntilMicros)
{
    private const int Invariant = 12;
    private const int StepsMax = 1_000_000;

    /// <summary>The number of groups for which the search for a serial order reached its step limit.</summary>
    public int TooHard { get; private set; }

    public int Groups { get; private set; }

    public IEnumerable<Violation> Check(History history)
    {
        foreach (IGrouping<string, Operation> group in history.Operations
            .GroupBy(static transaction => transaction.Key, StringComparer.Ordinal)
            .OrderBy(static group => group.Key, StringComparer.Ordinal))
        {
            Groups++;
            Operation[] transactions = [.. group];
            if (CheckGroup(transactions, holdsUntilMicros(group.Key, transactions[0].InvokedMicros)) is { } violation)
                yield return violation;
        }
    }

    private Violation? CheckGroup(Operation[] transactions, long untilMicros)
    {
        OrderVerdict verdict = OrderSearch.Run(transactions, untilMicros, StepsMax);
        TooHard += verdict == OrderVerdict.TooHard ? 1 : 0;
        return verdict == OrderVerdict.Impossible
            ? new Violation(Invariant, Counterexample.Find(transactions, untilMicros, StepsMax).ToString(), transactions[0].Key)
            : null;
    }
}
