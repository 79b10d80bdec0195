using System.Runtime.InteropServices;
using Torc.Simulator.Network;

namespace Torc.Simulator.Loads;

/// <summary>
/// Models the CPU time of a simulated process's single event loop. Each round runs all queued work, and sends the
/// output, with one write per socket, once the cost of that work has elapsed. Work that arrives during a round waits
/// for the next round, so a busy node handles larger batches, as a real node does.
/// </summary>
/// <param name="costs">The CPU cost of each kind of work.</param>
/// <param name="after">
/// Schedules an action after a delay in microseconds. The action is dropped if the process exits.
/// </param>
internal sealed class SimulatedProcessor(ProcessorCosts costs, Action<long, Action> after)
{
    private readonly Queue<Action> _waiting = new();
    private readonly HashSet<ConnectionEnd> _readable = [];
    private readonly OrderedDictionary<ConnectionEnd, List<byte>> _written = [];
    private double _owedMicros;
    private bool _isBusy;

    /// <summary>The CPU time used since the process started.</summary>
    public long BusyMicros { get; private set; }

    /// <summary>Socket reads and writes since the process started.</summary>
    public long SocketCalls { get; private set; }

    /// <summary>Messages that shards have received since the process started.</summary>
    public long Messages { get; private set; }

    /// <summary>Runs the work immediately if the CPU is idle, and otherwise in the next round.</summary>
    public void Run(Action work)
    {
        _waiting.Enqueue(work);
        if (!_isBusy)
            RunRounds();
    }

    /// <summary>Records that the next round must be charged for reading this socket.</summary>
    public void OnReadable(ConnectionEnd end) => _readable.Add(end);

    public void ChargeCommands(int count) => _owedMicros += count * costs.CommandMicros;

    public void ChargeMessage()
    {
        Messages++;
        _owedMicros += costs.MessageMicros;
    }

    public void Write(ConnectionEnd end, ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
            return;
        if (!_written.TryGetValue(end, out List<byte>? written))
        {
            _written.Add(end, written = []);
            ChargeSockets(1);
        }
        written.AddRange(bytes);
        if (_isBusy)
            return;
        _isBusy = true; // The node was called directly, outside a round, so start a round to send its output.
        after(0, RunRounds);
    }

    private void ChargeSockets(int calls)
    {
        SocketCalls += calls;
        _owedMicros += calls * costs.SocketMicros;
    }

    private void RunRounds()
    {
        _isBusy = true;
        do
        {
            ChargeSockets(_readable.Count);
            _readable.Clear();
            for (int left = _waiting.Count; left > 0; left--)
                _waiting.Dequeue()();
            long micros = (long)_owedMicros;
            if (micros > 0)
            {
                _owedMicros -= micros;
                BusyMicros += micros;
                after(micros, EndRound);
                return;
            }
            Flush();
        }
        while (_waiting.Count > 0);
        _isBusy = false;
    }

    private void EndRound()
    {
        Flush();
        RunRounds();
    }

    private void Flush()
    {
        foreach ((ConnectionEnd end, List<byte> bytes) in _written)
        {
            if (end.IsOpen)
                end.Send(CollectionsMarshal.AsSpan(bytes));
        }
        _written.Clear();
    }
}
