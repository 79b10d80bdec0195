namespace Torc.Simulator.Checkers;

/// <summary>
/// Invariant 5: what clients are told of one key is what they would be told if the operations on it had come one after the other, each at some moment between its
/// invocation and its answer. Sound and complete: it looks for such an order (<see cref="OrderSearch"/>).
/// </summary>
/// <remarks>
/// <para>It takes any history, also of a real cluster's clients: each operation with its key, kind, <see cref="Operation.Observer"/> and times of one clock, completed by
/// <see cref="History.Complete"/>, and with its <see cref="Operation.Answer"/>. Every key is absent at first. A deadline is a delete that may come at any time: no clock is trusted, and what expired must stay away.</para>
/// <para>An operation that was refused never took effect. One without an answer, or with TIMEOUT, may take effect at any later moment, or never, but not twice. What a
/// connection sent behind something else that was answered comes after it; ids say in which order it sent.</para>
/// </remarks>
public static class OrderChecker
{
    private const int Invariant = 5;

    public static IEnumerable<Violation> Check(IEnumerable<Operation> operations, OrderOptions? options = null)
    {
        options ??= new OrderOptions();
        foreach (IGrouping<string, Operation> key in operations.GroupBy(static operation => operation.Key, StringComparer.Ordinal).OrderBy(static key => key.Key, StringComparer.Ordinal))
        {
            Operation[] all = [.. key.Concat(key.Where(static write => write.DeadlineMs != 0 && write.Outcome is not (OperationOutcome.Refused or OperationOutcome.NotApplied)).Select(ExpiryOf))
                .OrderBy(static operation => operation.InvokedMicros).ThenBy(static operation => operation.Id)];
            bool isJudged = options.WithPlainWrites || !all.Any(static operation => operation.Kind is OperationKind.Write or OperationKind.Delete);
            if (isJudged && CheckKey(all, options) is { } violation)
                yield return violation;
        }
    }

    private static Operation ExpiryOf(Operation write) =>
        new() { Id = -write.Id, Observer = -1, Key = write.Key, Kind = OperationKind.Delete, InvokedMicros = write.InvokedMicros, Outcome = OperationOutcome.Unknown };

    private static Violation? CheckKey(Operation[] operations, OrderOptions options)
    {
        string key = operations[0].Key;
        StreamModel.NameUnanswered(operations);
        long untilMicros = options.HoldsUntilMicros(operations);
        return OrderSearch.Run(operations, untilMicros, options.StepsMax) switch
        {
            OrderVerdict.Ordered => null,
            OrderVerdict.TooHard => new Violation(Invariant, $"{operations.Length} operations on {key} are too many to find their order in {options.StepsMax} steps", key),
            _ => new Violation(Invariant, Counterexample.Find(operations, untilMicros, options.StepsMax).ToString(), key),
        };
    }
}
