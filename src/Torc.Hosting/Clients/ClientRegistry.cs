using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Hosting.Turns;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;

namespace Torc.Hosting.Clients;

/// <summary>
/// The client connections of a node. Routes replies to their connections, aggregates traffic statistics, and enforces
/// timeouts.
/// </summary>
internal sealed class ClientRegistry : IReplySink
{
    private readonly ConcurrentDictionary<long, ClientConnection> _clients = new();
    private long _received;
    private long _rejected;
    private ClientTraffic _past = ClientTraffic.None; // The totals of closed connections.
    private ClientTraffic _atReset = ClientTraffic.None;
    private readonly Lock _trafficLock = new();

    /// <summary>Raised with a client's ID after its connection has closed.</summary>
    internal event Action<long>? Disconnected;

    /// <summary>
    /// Returns whether a SQL statement is running for a client, which exempts the client from the idle timeout.
    /// </summary>
    internal Func<long, bool> IsBusy { get; set; } = static _ => false;

    internal int Count => _clients.Count;

    internal long Received => Interlocked.Read(ref _received);

    internal long Rejected => Interlocked.Read(ref _rejected);

    internal long InputBytes => Traffic.InputBytes;

    internal long OutputBytes => Traffic.OutputBytes;

    /// <summary>
    /// The traffic of all clients since startup. The lock ensures that a client that disconnects concurrently is
    /// counted exactly once.
    /// </summary>
    internal ClientTraffic Traffic
    {
        get
        {
            lock (_trafficLock)
            {
                ClientTraffic sum = _past with { Received = Received, Rejected = Rejected };
                foreach ((_, ClientConnection client) in _clients)
                    sum += ClientTraffic.Of(client);
                return sum;
            }
        }
    }

    /// <summary>The traffic since the last <see cref="ResetStatistics"/>, or since startup.</summary>
    internal ClientTraffic TrafficSinceReset => Traffic - Volatile.Read(ref _atReset);

    internal IReadOnlyList<ClientConnection> All => [.. _clients.Values.OrderBy(static client => client.Id)];

    /// <summary>Returns the ID for a new connection. IDs are never reused.</summary>
    internal long NextId() => Interlocked.Increment(ref _received);

    internal void CountRejected() => Interlocked.Increment(ref _rejected);

    internal void Add(ClientConnection client) => _clients[client.Id] = client;

    internal void Remove(ClientConnection client)
    {
        lock (_trafficLock)
        {
            if (_clients.TryRemove(client.Id, out _))
                _past += ClientTraffic.Of(client);
        }
        Disconnected?.Invoke(client.Id);
    }

    /// <summary>Resets the traffic statistics in INFO. The counters in /metrics are not affected.</summary>
    internal void ResetStatistics() => Volatile.Write(ref _atReset, Traffic);

    internal bool End(long id, string reason)
    {
        if (!_clients.TryGetValue(id, out ClientConnection? client))
            return false;
        client.End(reason);
        return true;
    }

    /// <summary>Returns a client's session, or null if the connection is closed or closing.</summary>
    internal Session? FindSession(long id) =>
        _clients.TryGetValue(id, out ClientConnection? client) && client is { IsClosed: false, Session.CloseAfterOutput: false } ? client.Session : null;

    internal bool Unblock(long id, bool withError) => _clients.TryGetValue(id, out ClientConnection? client) && client.Unblock(withError);

    /// <summary>Resumes the commands that were waiting for CLIENT PAUSE to end.</summary>
    internal void EndPause()
    {
        foreach ((_, ClientConnection client) in _clients)
            client.EndPause();
    }

    /// <summary>
    /// Delivers a shard's replies, batching consecutive replies for the same connection. Replies for closed connections
    /// are dropped.
    /// </summary>
    public void Deliver(Outbox outbox, List<SessionReply> replies)
    {
        Instant now = HostClock.Now;
        ReadOnlySpan<SessionReply> rest = CollectionsMarshal.AsSpan(replies);
        while (!rest.IsEmpty)
        {
            Session session = rest[0].Request.Session!;
            int count = SessionReply.CountSameSession(rest);
            if (_clients.TryGetValue(session.Id, out ClientConnection? client))
                client.Deliver(outbox, rest[..count], now);
            rest = rest[count..];
        }
    }

    /// <summary>
    /// Disconnects clients that have been idle too long, have stopped reading their replies, or take too long to finish
    /// an oversized command. An idle limit of 0 disables the idle check.
    /// </summary>
    internal void EndOverdue(long nowMicros, long idleSecondsMax, long stallSecondsMax)
    {
        foreach ((_, ClientConnection client) in _clients)
            // SQL uses in-process connections, which have no event loop.
            client.EndIfOverdue(nowMicros, idleSecondsMax > 0 && client.Loop is null && IsBusy(client.Id) ? 0 : idleSecondsMax, stallSecondsMax);
    }

    /// <summary>
    /// Divides the shared output memory among the clients that write a whole pipeline before reading. Call it after
    /// <see cref="EndOverdue"/>, which detects those clients.
    /// </summary>
    internal void DivideOutput(long sharedBytes)
    {
        List<ClientConnection> writers = [];
        foreach ((_, ClientConnection client) in _clients)
        {
            if (client is { WritesBeforeReading: true, IsClosed: false })
                writers.Add(client);
        }
        long[] shares = OutputShares.Divide([.. writers.Select(static one => one.SampleOutput())], sharedBytes);
        foreach ((ClientConnection client, long bytes) in writers.Zip(shares))
            client.AllowOutput(bytes);
    }

    /// <summary>
    /// Applies new output limits to the existing connections. New connections receive the limits when they are opened.
    /// </summary>
    internal void LimitOutput(OutputLimits limits)
    {
        foreach ((_, ClientConnection client) in _clients)
            client.LimitOutput(limits);
    }

    /// <summary>
    /// Stops reading from all clients, waits up to the timeout for their outstanding replies, and then aborts the
    /// remaining connections.
    /// </summary>
    internal async Task FinishAll(TimeSpan timeout)
    {
        const int pollMs = 10;
        foreach ((_, ClientConnection client) in _clients)
            client.Finish();
        using var deadline = new CancellationTokenSource(timeout);
        while (!_clients.IsEmpty && !deadline.IsCancellationRequested)
            await Task.Delay(pollMs);
        EndAll("the node is shutting down");
    }

    private void EndAll(string reason)
    {
        foreach ((_, ClientConnection client) in _clients)
            client.End(reason);
    }
}
