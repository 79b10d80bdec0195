namespace Torc.Simulator.Checkers;

/// <summary>
/// Checks that each key's history is linearizable (invariant 5): the replies must match a sequential order in which
/// each operation takes effect between its invocation and its reply. The check is sound and complete, because it
/// searches for such an order (<see cref="OrderSearch"/>).
/// </summary>
/// <remarks>
/// <para>The history may also come from a real cluster. Each operation needs its key, kind,
/// <see cref="Operation.Observer"/>, <see cref="Operation.Answer"/> and times from a common clock, and is completed
/// with <see cref="History.Complete"/>. Every key is initially absent. Node clocks are not trusted, so an expiry is
/// modeled as a delete that may happen at any time. An expired value must not reappear.</para>
/// <para>A refused operation has no effect. An operation with no reply or with TIMEOUT may take effect at any later
/// time, but at most once. An operation is ordered after the answered operations that its connection sent earlier;
/// operation IDs give the send order.</para>
/// </remarks>
public static class OrderChecker
{
    private const int Invariant = 5;

    public static IEnumerable<Violation> Check(IEnumerable<Operation> operations, OrderOptions? options = null)
    {
        options ??= new OrderOptions();
        foreach (IGrouping<string, Operation> key in operations
            .GroupBy(static operation => operation.Key, StringComparer.Ordinal)
            .OrderBy(static key => key.Key, StringComparer.Ordinal))
        {
            Operation[] all = [.. key.Concat(key.Where(static write => write.ExpiryMs != 0
                && write.Key[0] != KeyModel.WithTtls
                && write.Outcome is not (OperationOutcome.Refused or OperationOutcome.NotApplied)).Select(ExpiryOf))
                .Concat(key.Where(write => options.MayRepeatWrites && write.Kind == OperationKind.Write)
                    .Select(RepeatOf))
                .OrderBy(static operation => operation.InvokedMicros).ThenBy(static operation => operation.Id)];
            bool isChecked = options.WithPlainWrites || !all.Any(static operation => operation.Kind is OperationKind.Write or OperationKind.Delete);
            if (isChecked && CheckKey(all, options) is { } violation)
                yield return violation;
        }
    }

    private static Operation ExpiryOf(Operation write) =>
        new()
        {
            Id = -write.Id,
            Observer = -1,
            Key = write.Key,
            Kind = OperationKind.Delete,
            InvokedMicros = write.InvokedMicros,
            Outcome = OperationOutcome.Unknown
        };

    /// <summary>Returns a second attempt of a SET, which follows the first within the same period.</summary>
    private static Operation RepeatOf(Operation write) =>
        new()
        {
            Id = write.Id,
            Observer = write.Observer,
            Key = write.Key,
            Kind = write.Kind,
            Value = write.Value,
            ExpiryMs = write.ExpiryMs,
            InvokedMicros = write.InvokedMicros,
            CompletedMicros = write.CompletedMicros,
            Outcome = write.Outcome,
        };

    private static Violation? CheckKey(Operation[] operations, OrderOptions options)
    {
        string key = operations[0].Key;
        StreamModel.InferMissingIds(operations);
        long untilMicros = options.CheckUntilMicros(operations);
        OrderVerdict verdict = OrderSearch.Run(operations, untilMicros, options.StepsMax);
        if (verdict == OrderVerdict.TooHard)
            verdict = OrderSearch.Run(operations, untilMicros, options.StepsMax, answeredFirst: true);
        return verdict switch
        {
            OrderVerdict.Ordered => null,
            OrderVerdict.TooHard => new Violation(
                Invariant,
                $"the order search for {operations.Length} operations on {key} exceeded {options.StepsMax} steps",
                key),
            _ => new Violation(Invariant, Counterexample.Find(operations, untilMicros, options.StepsMax).ToString(), key),
        };
    }
}
