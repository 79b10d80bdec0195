using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.Checkers;

/// <summary>
/// Builds a history for the linearizability checker, <see cref="OrderChecker"/>. Each operation uses its own connection
/// unless <c>client</c> is given. <c>from</c> and <c>to</c> are its start and end times, in any unit.
/// </summary>
internal sealed class OrderHistory
{
    private readonly List<Operation> _operations = [];

    public IReadOnlyList<Operation> Operations => _operations;

    public string Key { get; set; } = "key";

    public string[] Violations(OrderOptions? options = null) =>
        [.. OrderChecker.Check(_operations, options).Select(violation => violation.ToString())];

    public Operation Get(long from, long to, string? value, int? client = null) =>
        Add(OperationKind.Read, from, to, value, null, client);

    public Operation Increment(long from, long to, int number, int? client = null) =>
        Add(OperationKind.Increment, from, to, null, $"{number}", client);

    public Operation Append(long from, long to, string value, int length) =>
        Add(OperationKind.Append, from, to, value, $"{length}", null);

    public Operation SetIfAbsent(long from, long to, string value, bool isSet = true) =>
        Add(OperationKind.WriteIfAbsent, from, to, value, null, null,
            isSet ? OperationOutcome.Done : OperationOutcome.NotApplied);

    public Operation GetDelete(long from, long to, string? value) =>
        Add(OperationKind.ReadAndDelete, from, to, null, value, null);

    public Operation Set(long from, long to, string value) => Add(OperationKind.Write, from, to, value, null, null);

    public Operation Delete(long from, long to, bool existed) =>
        Add(OperationKind.Delete, from, to, null, null, null, existed ? OperationOutcome.Done : OperationOutcome.NotApplied);

    public Operation Unknown(OperationKind kind, long from, string? value = null, int? client = null) =>
        Add(kind, from, from, value, null, client, OperationOutcome.Unknown);

    public Operation Refused(OperationKind kind, long from, long to, string? value = null) =>
        Add(kind, from, to, value, null, null, OperationOutcome.Refused);

    public Operation Add(
        OperationKind kind, long from, long to, string? value, string? answer, int? client,
        OperationOutcome outcome = OperationOutcome.Done)
    {
        int id = _operations.Count + 1;
        var operation = new Operation
        {
            Id = id,
            Observer = client ?? -id,
            Key = Key,
            Kind = kind,
            InvokedMicros = from,
            Value = value,
            Answer = answer
        };
        if (outcome != OperationOutcome.Pending)
            History.Complete(operation, outcome, to);
        _operations.Add(operation);
        return operation;
    }
}
