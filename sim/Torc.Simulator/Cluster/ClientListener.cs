using System.Buffers;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Simulator.Network;

namespace Torc.Simulator.Cluster;

/// <summary>
/// Accepts a simulated node's client connections, and passes real RESP bytes to and from their sessions.
/// </summary>
internal sealed class ClientListener(NodeHost host)
{
    private long _lastId;

    private readonly Dictionary<Session, ClientConnection> _connections = new(ReferenceEqualityComparer.Instance);

    public IConnectionHandler Accept(ConnectionEnd end)
    {
        Session session = host.Node.OpenSession(++_lastId, $"10.0.1.{end.RemoteHost}:1", $"10.0.0.{host.Id}:6379");
        var connection = new ClientConnection(host, this, end, session);
        _connections.Add(session, connection);
        return connection;
    }

    /// <summary>
    /// Delivers a shard's replies, each of which is a range of <paramref name="bytes"/>. Replies for closed connections
    /// are dropped.
    /// </summary>
    public void Deliver(ReadOnlySpan<byte> bytes, ReadOnlySpan<SessionReply> replies)
    {
        while (!replies.IsEmpty)
        {
            int count = SessionReply.CountSameSession(replies);
            if (_connections.TryGetValue(replies[0].Request.Session!, out ClientConnection? connection))
                connection.Deliver(bytes, replies[..count]);
            replies = replies[count..];
        }
    }

    public void Forget(Session session) => _connections.Remove(session);
}

/// <summary>One client connection.</summary>
internal sealed class ClientConnection(NodeHost host, ClientListener listener, ConnectionEnd end, Session session) : IConnectionHandler
{
    private readonly ReceiveBuffer _received = new();
    private readonly List<Request> _requests = [];
    private bool _closed;
    private bool _isPaused;

    public void Received(ConnectionEnd source, ReadOnlySpan<byte> bytes)
    {
        _received.Append(bytes);
        if (!_isPaused)
            host.WhenRead(end, Advance);
    }

    public void Closed(ConnectionEnd source) => host.WhenAwake(Close);

    /// <summary>Passes replies to the session, and then runs the commands that were waiting for them.</summary>
    internal void Deliver(ReadOnlySpan<byte> bytes, ReadOnlySpan<SessionReply> replies)
    {
        while (!_closed && !replies.IsEmpty)
        {
            replies = replies[session.Deliver(bytes, replies, host.Now)..];
            Advance();
        }
    }

    private void Advance()
    {
        if (_closed)
            return;
        ReceiveFromBuffer();
        Dispatch();
        if (_closed || !end.IsOpen)
            return;
        host.Write(end, session.Output.Written);
        session.Output.Clear();
        if (session.CloseAfterOutput)
        {
            end.Close();
            Close();
        }
    }

    private void ReceiveFromBuffer()
    {
        if (_received.Length == 0 || PauseIfThrottled())
            return;
        var input = new ReadOnlySequence<byte>(_received.Rest);
        long before = input.Length;
        session.Receive(ref input, host.Now);
        _received.Skip((int)(before - input.Length));
        PauseIfThrottled();
    }

    private bool PauseIfThrottled()
    {
        if (!_isPaused && session.UpdateThrottlePause(host.Now) is > 0 and long micros)
        {
            _isPaused = true;
            host.After(micros, () =>
            {
                _isPaused = false;
                host.WhenRead(end, Advance);
            });
        }
        return _isPaused;
    }

    /// <summary>
    /// Runs the session's pending requests on their shards. Replies return through <see cref="Deliver"/>, possibly
    /// before this method returns.
    /// </summary>
    private void Dispatch()
    {
        for (int shard = 0; shard < host.Shards.Count; shard++)
        {
            if (!session.HasDispatched)
                return;
            _requests.Clear();
            session.TakeDispatched(shard, _requests);
            if (_requests.Count == 0)
                continue;
            Request[] batch = [.. _requests];
            host.Processor?.ChargeCommands(batch.Length);
            host.Shards[shard].Turn(target =>
            {
                int prefetched = 0;
                for (int index = 0; index < batch.Length; index++)
                {
                    if (index == prefetched)
                        prefetched += target.Prefetcher.Prefetch(batch.AsSpan(index));
                    host.Execute(target, batch[index]);
                }
            });
        }
    }

    private void Close()
    {
        if (_closed)
            return;
        _closed = true;
        listener.Forget(session);
        session.Close();
        Dispatch();
        session.Dispose();
    }
}
