using System.Globalization;
using System.Text;

namespace Torc.Simulator.Checkers;

/// <summary>
/// A sequential model of one key, for the linearizability checker. The state is the key's value, or null if the key
/// does not exist. Whether a key has a TTL is part of the state only for the keys of <see cref="WithTtls"/>.
/// </summary>
internal static class KeyModel
{
    /// <summary>
    /// The first letter of the keys whose TTLs are too long to end during a run. The replies to PERSIST then show
    /// whether SET and EXPIRE have taken effect in order.
    /// </summary>
    public const char WithTtls = 'v';

    /// <summary>Follows the value in the state of such a key, if it has a TTL.</summary>
    private const char TtlMark = '*';

    /// <summary>Returns the value after an operation, ignoring the operation's recorded reply.</summary>
    public static string? Apply(Operation operation, string? value) => Run(operation, value).Next;

    /// <summary>Applies an operation. Returns false if the model's reply differs from the recorded reply.</summary>
    public static bool TryApply(Operation operation, string? value, out string? next)
    {
        (OperationOutcome outcome, string? answer, next) = Run(operation, value);
        return outcome == operation.Outcome && answer == AnswerOf(operation);
    }

    private static string? AnswerOf(Operation operation) => operation.Kind == OperationKind.Read ? operation.Value : operation.Answer;

    private static (OperationOutcome Outcome, string? Answer, string? Next) Run(Operation operation, string? state)
    {
        if (operation.Key[0] != WithTtls)
            return RunOnValue(operation, state);
        string? value = state?.TrimEnd(TtlMark);
        bool hadTtl = value != state, givesTtl = operation.ExpiryMs != 0;
        bool changesTtl = value is not null && (givesTtl || hadTtl);
        (OperationOutcome outcome, string? answer, string? next) = operation.Kind == OperationKind.Expire
            ? (changesTtl ? OperationOutcome.Done : OperationOutcome.NotApplied, null, value)
            : RunOnValue(operation, value);
        bool replacesTtl = outcome == OperationOutcome.Done
            && operation.Kind is OperationKind.Write or OperationKind.WriteIfAbsent or OperationKind.Expire;
        return (outcome, answer, next is not null && (replacesTtl ? givesTtl : hadTtl) ? next + TtlMark : next);
    }

    private static (OperationOutcome Outcome, string? Answer, string? Next) RunOnValue(
        Operation operation, string? value)
    {
        switch (operation.Kind)
        {
            case OperationKind.Read:
                return (OperationOutcome.Done, value, value);
            case OperationKind.Write:
                return (OperationOutcome.Done, null, operation.Value);
            case OperationKind.WriteIfAbsent:
                return value is null ? (OperationOutcome.Done, null, operation.Value) : (OperationOutcome.NotApplied, null, value);
            case OperationKind.Delete:
                return (value is null ? OperationOutcome.NotApplied : OperationOutcome.Done, null, null);
            case OperationKind.ReadAndDelete:
                return (OperationOutcome.Done, value, null);
            case OperationKind.Append:
                string longer = value + operation.Value;
                return (OperationOutcome.Done, Encoding.UTF8.GetByteCount(longer).ToString(CultureInfo.InvariantCulture), longer);
            case OperationKind.Increment:
                bool isNumber = long.TryParse(value ?? "0", NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number);
                if (!isNumber || number == long.MaxValue)
                    return (OperationOutcome.NotApplied, null, value);
                string greater = (number + 1).ToString(CultureInfo.InvariantCulture);
                return (OperationOutcome.Done, greater, greater);
            case OperationKind.ChangeElement:
                (string? answer, string? next) = StreamModel.Supports(operation.Value!)
                    ? StreamModel.Run(operation.Value!, value, operation.Answer)
                    : CollectionModel.Run(operation.Value!, value);
                return (OperationOutcome.Done, answer, next);
            case OperationKind.Transaction:
                (string replies, string? nextState) = Torc.Simulator.Transactions.TransactionModel.Run(operation, value);
                return (OperationOutcome.Done, replies, nextState);
            default:
                throw new ArgumentException($"no model for {operation}", nameof(operation));
        }
    }
}
