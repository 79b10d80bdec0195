using System.Diagnostics;
using Torc.Protocols.Resp;
using Torc.SystemTests.Consistency;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Freezes;

/// <summary>
/// Repeats one probe (a short sequence of requests) at one node, and records the highest latency in each phase of a
/// test that freezes a node with SIGSTOP.
/// </summary>
internal sealed class ProbeClient(TorcNode node, Probe probe, bool isAtFrozenNode) : NodeClient(node)
{
    private const int Keys = 1_000;
    private const int PauseMs = 20;
    private readonly Random _random = new(node.Id);
    private readonly double[] _longestWaitMs = new double[Enum.GetValues<FreezePhase>().Length];
    private volatile FreezePhase _phase;
    private volatile int _completed;

    internal Probe Probe => probe;

    /// <summary>How often all requests of the probe have succeeded.</summary>
    internal int Completed => _completed;

    /// <summary>The error replies after warm-up. Read them only after the client has stopped.</summary>
    internal List<string> Errors { get; } = [];

    internal void Enter(FreezePhase phase) => _phase = phase;

    internal double LongestWaitMs(FreezePhase phase) => _longestWaitMs[(int)phase];

    protected override void Send(RespClient connection)
    {
        // Transactions at the node that is about to freeze run back to back, so that it freezes while it holds locks.
        if (!(isAtFrozenNode && probe.IsTransaction && _phase == FreezePhase.Healthy))
            Thread.Sleep(PauseMs);
        string key = probe.IsHot ? "hot" : $"{_random.Next(Keys)}";
        foreach (Func<RespClient, string, RespValue> request in probe.Requests)
        {
            long start = Stopwatch.GetTimestamp();
            RespValue reply = request(connection, key);
            FreezePhase phase = _phase;
            double waitMs = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
            _longestWaitMs[(int)phase] = Math.Max(LongestWaitMs(phase), waitMs);
            if (reply.FirstError() is { } error)
            {
                if (phase != FreezePhase.WarmUp)
                    Errors.Add($"{probe.Name} at node {Node.Id}, {phase}: {error.Text}");
                return;
            }
        }
        _completed++;
    }
}
