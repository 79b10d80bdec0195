using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;

namespace Torc.Platform.Tls;

/// <summary>
/// Counts the open plaintext and TLS connections of one kind of port, so that an operator can see when it is safe to
/// require TLS. Thread-safe.
/// </summary>
internal sealed class OpenConnections
{
    private readonly ConcurrentDictionary<ConnectionContext, bool> _plain = new();
    private int _tls;

    internal int PlaintextCount => _plain.Count;

    internal int TlsCount => Volatile.Read(ref _tls);

    /// <summary>Serves a connection, and counts it from before its first reply until it ends.</summary>
    internal async Task ServeAndCount(ConnectionContext connection, bool isTls, Func<Task> serve)
    {
        if (isTls)
            Interlocked.Increment(ref _tls);
        else
            _plain[connection] = true;
        try
        {
            await serve();
        }
        finally
        {
            if (isTls)
                Interlocked.Decrement(ref _tls);
            else
                _plain.TryRemove(connection, out _);
        }
    }

    internal void AbortPlaintext(string reason)
    {
        foreach ((ConnectionContext connection, _) in _plain)
            connection.Abort(new ConnectionAbortedException(reason));
    }
}
