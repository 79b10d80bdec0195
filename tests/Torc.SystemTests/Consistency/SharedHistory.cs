using System.Diagnostics;
using System.Globalization;
using Torc.Simulator.Checkers;

namespace Torc.SystemTests.Consistency;

/// <summary>
/// A thread-safe record of all clients' operations and replies. The clients contend on a few keys, and move to new keys
/// before a key's history becomes too long for the linearizability check.
/// </summary>
internal sealed class SharedHistory(OperationKind[] kinds, int keysAtOnce = 3, int operationsPerKey = 200)
{
    /// <summary>
    /// A mix of all operations. All values consist of digits, so INCR works until APPEND has made a value too long.
    /// </summary>
    internal static readonly OperationKind[] AllKinds =
    [
        OperationKind.Read, OperationKind.Read, OperationKind.Read,
        OperationKind.Increment, OperationKind.Increment, OperationKind.Increment,
        OperationKind.Append, OperationKind.WriteIfAbsent, OperationKind.WriteIfAbsent, OperationKind.ReadAndDelete,
        OperationKind.Write, OperationKind.Write, OperationKind.Delete,
    ];

    private readonly Lock _gate = new();
    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly List<Operation> _operations = [];
    private int _observers;

    /// <summary>The recorded operations. Read them only after all clients have stopped.</summary>
    internal IReadOnlyList<Operation> Operations => _operations;

    internal int Count
    {
        get
        {
            lock (_gate)
                return _operations.Count;
        }
    }

    internal long NowMicros => (long)Stopwatch.GetElapsedTime(_start).TotalMicroseconds;

    /// <summary>Returns the ID that identifies a new connection (an observer) in the history.</summary>
    internal int NextObserver() => Interlocked.Increment(ref _observers);

    /// <summary>Chooses a connection's next operation, and records its start.</summary>
    internal Operation Begin(int observer, Random random)
    {
        OperationKind kind = kinds[random.Next(kinds.Length)];
        lock (_gate)
        {
            int id = _operations.Count;
            var operation = new Operation
            {
                Id = id,
                Observer = observer,
                // The linearizability checker infers a key's type from its first letter (h, l, s or z for a
                // collection), so these string keys must begin with another letter.
                Key = string.Create(CultureInfo.InvariantCulture,
                    $"order:{id / (keysAtOnce * operationsPerKey)}:{random.Next(keysAtOnce)}"),
                Kind = kind,
                InvokedMicros = NowMicros,
                Value = kind is OperationKind.Append or OperationKind.WriteIfAbsent or OperationKind.Write
                    ? random.Next(10, 100).ToString(CultureInfo.InvariantCulture)
                    : null,
            };
            _operations.Add(operation);
            return operation;
        }
    }
}
