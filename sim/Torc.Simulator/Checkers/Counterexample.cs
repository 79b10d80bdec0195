using System.Globalization;
using System.Text;

namespace Torc.Simulator.Checkers;

/// <summary>
/// A reduced part of a key's history that is not linearizable. It runs from the last time that the key was certainly
/// absent to the first reply that fits no order, and omits irrelevant reads. This reduction is sound, because a
/// linearizable history stays linearizable if it is cut short or reads are removed. Writes cannot be omitted.
/// </summary>
/// <param name="Operations">The operations, in the order of their invocation.</param>
/// <param name="UntilMicros">The time of the first reply that fits no order.</param>
internal sealed record Counterexample(IReadOnlyList<Operation> Operations, long UntilMicros)
{
    public static Counterexample Find(IReadOnlyList<Operation> operations, long untilMicros, int stepsMax)
    {
        long[] answers = [.. operations
            .Where(operation => OrderSearch.IsAnswered(operation, untilMicros))
            .Select(static operation => operation.CompletedMicros).Distinct().Order()];
        int low = 0, high = answers.Length - 1;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (IsImpossible(operations, answers[middle]))
                high = middle;
            else
                low = middle + 1;
        }
        long until = answers[high];
        List<Operation> left = SinceAbsent([.. operations.Where(
            operation => operation.InvokedMicros <= until && operation.Outcome != OperationOutcome.Refused)], until);
        foreach (Operation read in left.Where(operation => IsRead(operation, until)).ToArray())
        {
            if (IsImpossible([.. left.Where(operation => operation != read)], until))
                left.Remove(read);
        }
        return new Counterexample(left, until);

        bool IsImpossible(IReadOnlyList<Operation> some, long micros) => OrderSearch.Run(some, micros, stepsMax) == OrderVerdict.Impossible;
    }

    public override string ToString()
    {
        var text = new StringBuilder($"no order of these operations on {Operations[0].Key} explains their replies:");
        foreach (Operation operation in Operations)
            text.Append("\n    ").Append(Describe(operation));
        return text.ToString();
    }

    /// <summary>
    /// Returns the operations after the last one that left the key absent while no other operation was in progress or
    /// could still take effect.
    /// </summary>
    private static List<Operation> SinceAbsent(List<Operation> operations, long until)
    {
        int start = 0;
        long lastEndMicros = long.MinValue;
        for (int index = 0; index < operations.Count - 1; index++)
        {
            Operation operation = operations[index];
            bool isAnswered = OrderSearch.IsAnswered(operation, until);
            bool leavesNothing = operation.Kind is OperationKind.ReadAndDelete or OperationKind.Delete
                || (operation.Kind == OperationKind.Read && operation.Value is null);
            bool isAlone = lastEndMicros < operation.InvokedMicros && operation.CompletedMicros < operations[index + 1].InvokedMicros;
            if (isAnswered && leavesNothing && isAlone)
                start = index + 1;
            if (isAnswered || operation.IsMutation)
                lastEndMicros = Math.Max(lastEndMicros, isAnswered ? operation.CompletedMicros : long.MaxValue);
        }
        return operations[start..];
    }

    private static bool IsRead(Operation operation, long until) =>
        operation.Kind == OperationKind.Read || (operation.Outcome == OperationOutcome.NotApplied && OrderSearch.IsAnswered(operation, until));

    private string Describe(Operation operation)
    {
        bool isAnswered = OrderSearch.IsAnswered(operation, UntilMicros);
        string end = isAnswered ? Seconds(operation.CompletedMicros) + "]" : "...     )";
        string answer = isAnswered ? AnswerOf(operation) : operation.Outcome == OperationOutcome.Unknown ? "unknown" : "still pending";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"[{Seconds(operation.InvokedMicros)}, {end} client {operation.Observer}: {CommandOf(operation)} -> {answer}");
    }

    private static string Seconds(long micros) => (micros / 1e6).ToString("F6", CultureInfo.InvariantCulture);

    private static string CommandOf(Operation operation) => operation.Kind switch
    {
        OperationKind.Read => "GET",
        OperationKind.Write => $"SET {Tokens.Shorten(operation.Value)}",
        OperationKind.WriteIfAbsent => $"SET {Tokens.Shorten(operation.Value)} NX",
        OperationKind.Append => $"APPEND {Tokens.Shorten(operation.Value)}",
        OperationKind.Delete => "DEL",
        OperationKind.Increment => "INCR",
        OperationKind.ChangeElement or OperationKind.Transaction => operation.Value!,
        OperationKind.ReadAndDelete => "GETDEL",
        _ => operation.Kind.ToString(),
    };

    private static string AnswerOf(Operation operation) => operation.Kind switch
    {
        OperationKind.Read => Tokens.Shorten(operation.Value),
        OperationKind.Transaction => operation.Answer ?? "",
        OperationKind.ReadAndDelete or OperationKind.ChangeElement => Tokens.Shorten(operation.Answer),
        OperationKind.Delete => operation.Outcome == OperationOutcome.Done ? "1" : "0",
        OperationKind.WriteIfAbsent when operation.Outcome == OperationOutcome.NotApplied => "(nil)",
        _ => operation.Outcome == OperationOutcome.NotApplied ? "not applied" : operation.Answer ?? "OK",
    };
}
