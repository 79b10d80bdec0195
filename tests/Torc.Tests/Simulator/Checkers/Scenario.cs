using Torc.Core.Replication;
using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.Checkers;

/// <summary>
/// Builds a history of operations on one key with three replicas, for testing the simulator's checkers. Times are
/// milliseconds since <see cref="Epoch"/>, the wall-clock time at the start.
/// </summary>
internal sealed class Scenario
{
    public const long Epoch = 1_000_000;
    private const long Micros = 1000;

    public History History { get; } = new(replicationFactor: 3, Epoch);

    /// <summary>
    /// The connection that sends the following operations. If null, each operation uses its own connection.
    /// </summary>
    public int? Connection { get; set; }

    /// <summary>
    /// Adds a mutation that starts at <paramref name="from"/> and completes at <paramref name="to"/>.
    /// </summary>
    public Operation Do(
        OperationKind kind,
        long from,
        long to,
        OperationOutcome outcome = OperationOutcome.Done,
        ConsistencyLevel level = ConsistencyLevel.Quorum,
        long expiry = 0)
    {
        Operation operation = Start(kind, from, level, expiry);
        History.Complete(operation, outcome, to * Micros);
        return operation;
    }

    public Operation Write(long from, long to, OperationOutcome outcome = OperationOutcome.Done, long expiry = 0) =>
        Do(OperationKind.Write, from, to, outcome, expiry: expiry);

    public Operation Unanswered(OperationKind kind, long from) => Start(kind, from, ConsistencyLevel.Quorum, 0);

    /// <summary>
    /// Adds a quorum read that returns the concatenated values of the given writes, or nil if there are none.
    /// </summary>
    public Operation Read(long from, long to, params Operation[] writers) => ReadAt(ConsistencyLevel.Quorum, from, to, writers);

    public Operation ReadAt(ConsistencyLevel level, long from, long to, params Operation[] writers) =>
        ReadValue(level, from, to, writers.Length == 0 ? null : string.Concat(writers.Select(writer => writer.Value)));

    public Operation ReadValue(ConsistencyLevel level, long from, long to, string? value)
    {
        Operation read = Start(OperationKind.Read, from, level, 0);
        History.CompleteRead(read, value, to * Micros);
        return read;
    }

    /// <summary>Records that a node lost data at the given time.</summary>
    public void Lost(int node, long at) => History.Losses.Lost(node, at * Micros);

    public void Recovered(int node, long at) => History.Losses.Recovered(node, at * Micros);

    /// <summary>Runs a checker, and returns the invariant number of each violation in the order found.</summary>
    public int[] ViolatedInvariants(Func<History, IEnumerable<Violation>> checker) =>
        [.. checker(History).Select(violation => violation.Invariant)];

    private Operation Start(OperationKind kind, long from, ConsistencyLevel level, long expiry)
    {
        var operation = new Operation
        {
            Id = History.NextId,
            Observer = Connection ?? -(int)History.NextId,
            Key = "key",
            Kind = kind,
            Level = level,
            InvokedMicros = from * Micros,
            ExpiryMs = expiry,
        };
        if (operation.WritesValue)
            operation.Value = Tokens.Make(operation.Id, 3); // a unique value that identifies this write
        return History.Invoke(operation);
    }
}
