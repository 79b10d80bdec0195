using System.Runtime.InteropServices;
using Torc.Simulator.Network;

namespace Torc.Simulator.Loads;

/// <summary>
/// The one event loop of a simulated process, whose work takes time. A round runs all that waits, and what it writes leaves when its costs
/// have passed, once for each socket. What arrives meanwhile waits for the next round. So a busy node takes more at once, as a real one does.
/// </summary>
/// <param name="costs">Of the work.</param>
/// <param name="after">Runs something after so many microseconds, unless the process is gone by then.</param>
internal sealed class SimulatedProcessor(ProcessorCosts costs, Action<long, Action> after)
{
    private readonly Queue<Action> _waiting = new();
    private readonly HashSet<ConnectionEnd> _readable = [];
    private readonly OrderedDictionary<ConnectionEnd, List<byte>> _written = [];
    private double _owedMicros;
    private bool _isBusy;

    /// <summary>Since the process started.</summary>
    public long BusyMicros { get; private set; }

    /// <summary>Socket reads and writes since the process started.</summary>
    public long SocketCalls { get; private set; }

    /// <summary>Messages that shards have received since the process started.</summary>
    public long Messages { get; private set; }

    /// <summary>Now when the processor is idle, else in its next round.</summary>
    public void Run(Action work)
    {
        _waiting.Enqueue(work);
        if (!_isBusy)
            RunRounds();
    }

    /// <summary>The next round has to read this socket.</summary>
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
        _isBusy = true; // somebody gave the node a turn from outside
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
