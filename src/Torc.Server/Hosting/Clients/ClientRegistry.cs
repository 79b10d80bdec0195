using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Server.Hosting.Turns;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Hosting.Clients;

/// <summary>The client connections of a node: finds the one that a reply is for, counts, and ends those that overstay.</summary>
internal sealed class ClientRegistry : IReplySink
{
    private readonly ConcurrentDictionary<long, ClientConnection> _clients = new();
    private long _received;
    private long _rejected;
    private ClientTraffic _past = ClientTraffic.None; // of clients that left
    private ClientTraffic _atReset = ClientTraffic.None;
    private readonly Lock _leaving = new();

    /// <summary>With the id of a client that has been closed.</summary>
    internal event Action<long>? Left;

    /// <summary>Whether a client that sends nothing is not idle all the same: SQL computes for it.</summary>
    internal Func<long, bool> IsAtWork { get; set; } = static _ => false;

    internal int Count => _clients.Count;

    internal long Received => Interlocked.Read(ref _received);

    internal long Rejected => Interlocked.Read(ref _rejected);

    internal long InputBytes => Traffic.InputBytes;

    internal long OutputBytes => Traffic.OutputBytes;

    /// <summary>Of all clients since the start. One that leaves meanwhile is counted once.</summary>
    internal ClientTraffic Traffic
    {
        get
        {
            lock (_leaving)
            {
                ClientTraffic sum = _past with { Received = Received, Rejected = Rejected };
                foreach ((_, ClientConnection client) in _clients)
                    sum += ClientTraffic.Of(client);
                return sum;
            }
        }
    }

    /// <summary>Since <see cref="ResetStatistics"/>, or since the start.</summary>
    internal ClientTraffic TrafficSinceReset => Traffic - Volatile.Read(ref _atReset);

    internal IReadOnlyList<ClientConnection> All => [.. _clients.Values.OrderBy(static client => client.Id)];

    /// <summary>A number for a new connection; they are never given twice.</summary>
    internal long NextId() => Interlocked.Increment(ref _received);

    internal void CountRejected() => Interlocked.Increment(ref _rejected);

    internal void Add(ClientConnection client) => _clients[client.Id] = client;

    internal void Remove(ClientConnection client)
    {
        lock (_leaving)
        {
            if (_clients.TryRemove(client.Id, out _))
                _past += ClientTraffic.Of(client);
        }
        Left?.Invoke(client.Id);
    }

    /// <summary>What INFO says of traffic begins anew; what /metrics says goes on rising.</summary>
    internal void ResetStatistics() => Volatile.Write(ref _atReset, Traffic);

    internal bool End(long id, string reason)
    {
        if (!_clients.TryGetValue(id, out ClientConnection? client))
            return false;
        client.End(reason);
        return true;
    }

    /// <summary>Null when the client is gone or going.</summary>
    internal Session? FindSession(long id) =>
        _clients.TryGetValue(id, out ClientConnection? client) && client is { IsClosed: false, Session.CloseAfterOutput: false } ? client.Session : null;

    internal bool Unblock(long id, bool withError) => _clients.TryGetValue(id, out ClientConnection? client) && client.Unblock(withError);

    /// <summary>What CLIENT PAUSE held goes on.</summary>
    internal void EndPause()
    {
        foreach ((_, ClientConnection client) in _clients)
            client.EndPause();
    }

    /// <summary>Hands an outbox's replies to their connections, runs of one connection together. Those of closed ones are dropped.</summary>
    public void Deliver(Outbox outbox, List<SessionReply> replies)
    {
        Instant now = HostClock.Now;
        ReadOnlySpan<SessionReply> rest = CollectionsMarshal.AsSpan(replies);
        while (!rest.IsEmpty)
        {
            Session session = rest[0].Request.Session!;
            int count = SessionReply.OfOneSession(rest);
            if (_clients.TryGetValue(session.Id, out ClientConnection? client))
                client.Deliver(outbox, rest[..count], now);
            rest = rest[count..];
        }
    }

    /// <summary>Ends clients that were idle too long (0: never), that take none of their replies, or whose command over a limit does not end.</summary>
    internal void EndOverdue(long nowMicros, long idleSecondsMax, long stallSecondsMax)
    {
        foreach ((_, ClientConnection client) in _clients)
            client.EndIfOverdue(nowMicros, idleSecondsMax > 0 && client.Loop is null && IsAtWork(client.Id) ? 0 : idleSecondsMax, stallSecondsMax);
    }

    /// <summary>Call it after <see cref="EndOverdue"/>, which finds the clients that write before they read.</summary>
    internal void DivideOutput(long sharedBytes)
    {
        List<ClientConnection> writers = [];
        foreach ((_, ClientConnection client) in _clients)
        {
            if (client is { WritesFirst: true, IsClosed: false })
                writers.Add(client);
        }
        long[] shares = OutputShares.Divide([.. writers.Select(static one => one.SampleOutput())], sharedBytes);
        foreach ((ClientConnection client, long bytes) in writers.Zip(shares))
            client.AllowOutput(bytes);
    }

    /// <summary>For all that are connected; later ones are opened with it.</summary>
    internal void LimitOutput(OutputLimits limits)
    {
        foreach ((_, ClientConnection client) in _clients)
            client.LimitOutput(limits);
    }

    /// <summary>Lets every client have the replies to what it already asked, for a bounded time, and ends those that remain.</summary>
    internal async Task FinishAll(TimeSpan patience)
    {
        const int pollMs = 10;
        foreach ((_, ClientConnection client) in _clients)
            client.Finish();
        using var deadline = new CancellationTokenSource(patience);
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
