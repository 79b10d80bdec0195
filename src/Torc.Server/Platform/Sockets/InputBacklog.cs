// Under overload, connections with long pipelines take turns, and each round of the event loop serves only one or two
// of them. The loop therefore reads from its peers, which finishes commands, faster than it starts new commands.
//
// Serving every connection as soon as its window has room would keep thousands of commands in flight, in small batches.
// They would fall out of the CPU caches and the object pools, and other clients would wait behind all of them.
//
// A turn never depends on a reply. A loop with nothing else to do runs rounds until the backlog is empty, so commands
// that wait for a lock, a disk or a distant replica do not delay other connections.

namespace Torc.Server.Platform.Sockets;

/// <summary>The connections that wait for a turn on one event loop. Use it only on that loop's thread.</summary>
internal sealed class InputBacklog
{
    /// <summary>Half of what a round can read from one peer, so that replication keeps up.</summary>
    internal const int BytesPerRound = 32 << 10;

    private readonly Queue<Action> _waiting = new();
    private long _creditBytes;

    internal bool IsEmpty => _waiting.Count == 0;

    internal void Add(Action resume) => _waiting.Enqueue(resume);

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
    internal void RunRound()
    {
        _creditBytes += BytesPerRound;
        for (int left = _waiting.Count; left > 0 && _creditBytes > 0; left--)
            _waiting.Dequeue()();
        _creditBytes = Math.Min(_creditBytes, 0);
    }
}
