namespace Torc.Simulator.Checkers;

/// <summary>The size of one of a node's queues or buffers at some time, and its limit.</summary>
public readonly record struct QueueSample(long AtMicros, int Node, string Name, long Size, long SizeMax);

/// <summary>Checks invariant 11: every queue stays within its limit.</summary>
public sealed class QueueChecker
{
    private readonly SortedDictionary<(int Node, string Name), Violation> _violations = [];

    /// <summary>The first violation of each queue.</summary>
    public IReadOnlyCollection<Violation> Violations => _violations.Values;

    public void Sampled(QueueSample sample)
    {
        if (sample.Size > sample.SizeMax)
            _violations.TryAdd((sample.Node, sample.Name), new Violation(11, $"over its limit: {sample}"));
    }
}
