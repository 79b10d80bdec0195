// Under overload, connections with long pipelines take turns, and each round (iteration) of the event loop serves only
// one or two of them. The loop therefore reads the replies of other nodes, which finish commands, faster than it starts
// new commands.
//
// Serving every connection as soon as it is below its own limit of unanswered commands would keep thousands of commands
// in flight, in small batches. They would fall out of the CPU caches and the object pools, and other clients would wait
// behind all of them.
//
// If the other nodes are slower than this one, the loop would still start too much, so turns pause while recent ones
// have many commands in flight. Older turns do not count, because their commands may be waiting for a lock or a dead
// node.

namespace Torc.Platform.Sockets;

/// <summary>The connections that wait for a turn on one event loop. Use it only on that loop's thread.</summary>
internal sealed class InputBacklog
{
    /// <summary>Half of what a round can read from one peer, so that replication keeps up.</summary>
    internal const int BytesPerRound = 32 << 10;

    internal const long RecentMicros = 150_000;

    /// <summary>How often the loop checks a paused backlog if no reply wakes it.</summary>
    internal const int PausePollMs = 20;

    private readonly Queue<Action> _waiting = new();
    private readonly Dictionary<Func<int>, long> _recentTurns = []; // the values are start times
    private int _inFlightMax = int.MaxValue;
    private long _nowMicros;
    private long _creditBytes;

    internal bool IsEmpty => _waiting.Count == 0;

    internal void Add(Action resume) => _waiting.Enqueue(resume);

    /// <summary>Records that a connection has begun its turn.</summary>
    /// <param name="countInFlight">Returns the number of the connection's unanswered commands.</param>
    /// <param name="inFlightMax">Turns pause when the connections of recent turns have this many together.</param>
    internal void OnTurn(Func<int> countInFlight, int inFlightMax)
    {
        _recentTurns[countInFlight] = _nowMicros;
        _inFlightMax = inFlightMax;
    }

    /// <summary>Whether the next turn has to wait for replies, or for time to pass.</summary>
    internal bool IsPaused()
    {
        int total = 0;
        foreach ((Func<int> countInFlight, long startedMicros) in _recentTurns)
        {
            int commands = _nowMicros - startedMicros < RecentMicros ? countInFlight() : 0;
            if (commands == 0)
                _recentTurns.Remove(countInFlight);
            total += commands;
        }
        return total >= _inFlightMax;
    }

    /// <summary>Counts the input that a connection took in its turn. Later rounds make up for any excess.</summary>
    internal void Charge(long bytes) => _creditBytes -= bytes;

    /// <summary>
    /// Counts input that did not have to wait. The backlog gets equal credit, so other clients cannot starve it.
    /// </summary>
    internal void OnBypassed(long bytes)
    {
        if (!IsEmpty)
            _creditBytes += bytes;
    }

    /// <summary>Resumes the connections that have waited longest, each at most once.</summary>
    internal void RunRound(long nowMicros)
    {
        _nowMicros = nowMicros;
        if (_recentTurns.Count > 0 && IsPaused())
        {
            _creditBytes = Math.Min(_creditBytes, 0);
            return;
        }
        _creditBytes += BytesPerRound;
        for (int left = _waiting.Count; left > 0 && _creditBytes > 0; left--)
            _waiting.Dequeue()();
        _creditBytes = Math.Min(_creditBytes, 0);
    }
}
