using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Platform.Sockets;
using Torc.Protocols.Memcached;
using Torc.Protocols.Resp;

namespace Torc.Hosting.Clients;

/// <summary>
/// Serves a client that connects while the node is still loading its data. Commands get a LOADING error, and the
/// connection stays open, so that it can be served normally once the node is ready.
/// </summary>
/// <param name="connection">The client's connection.</param>
/// <param name="isReady">Returns whether the node is ready to serve clients.</param>
/// <param name="isClusterClient">
/// True for a Redis Cluster client. It gets CLUSTERDOWN instead, which makes it try another node and come back later.
/// Its CLUSTER commands still get LOADING.
/// </param>
/// <param name="isMemcached">True for a memcached client.</param>
internal sealed class LoadingClient(IDuplexPipe connection, Func<bool> isReady, bool isClusterClient = false, bool isMemcached = false)
{
    private readonly LoadingReplies _replies = new(isClusterClient);
    private readonly RespCommandReader _reader = new();
    private bool _isBroken;

    /// <summary>
    /// Answers commands until the node is ready, and then returns true at a command boundary. Returns false if the
    /// client has disconnected or must reconnect. Cancel the pending read to make it check for readiness.
    /// </summary>
    internal async Task<bool> Run()
    {
        using var command = new CommandBuffer();
        using var replies = new ByteWriter();
        using MemcachedReader? memcached = isMemcached ? new MemcachedReader() : null;
        try
        {
            while (!_isBroken)
            {
                if (isReady() && (memcached?.IsBetweenRequests ?? _reader.IsBetweenCommands) && !_replies.IsInTransaction)
                {
                    if (_replies.MustReconnect)
                        break;
                    return true;
                }
                ReadResult read = await connection.Input.ReadAsync();
                Answer(read.Buffer, command, memcached, replies);
                connection.Input.AdvanceTo(read.Buffer.End);
                if (replies.Length > 0)
                    await connection.Output.WriteAsync(replies.WrittenMemory);
                replies.Clear();
                if (read.IsCompleted)
                    return false;
            }
            await LingeringClose.Close(connection);
        }
        catch (Exception error) when (error is IOException or OperationCanceledException or InvalidOperationException or ConnectionAbortedException)
        {
            // The client disconnected.
        }
        return false;
    }

    private void Answer(in ReadOnlySequence<byte> input, CommandBuffer command, MemcachedReader? memcached, ByteWriter replies)
    {
        foreach (ReadOnlyMemory<byte> piece in input)
        {
            ReadOnlySpan<byte> rest = piece.Span;
            if (memcached is not null)
                _isBroken |= !MemcachedPort.TryRefuseAll(memcached, rest, LoadingReplies.Loading, replies);
            while (memcached is null && !rest.IsEmpty && !_isBroken)
            {
                switch (_reader.Read(ref rest, command, RespLimits.BeforeAuthentication, out RespError? error))
                {
                    case ParseOutcome.Command or ParseOutcome.Refused:
                        replies.Write(_replies.Answer(command));
                        break;
                    case ParseOutcome.Error:
                        replies.Error(error!.Message);
                        _isBroken = true;
                        break;
                }
            }
        }
    }
}
