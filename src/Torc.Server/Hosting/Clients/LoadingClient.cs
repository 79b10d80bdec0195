using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Protocols.Memcached;
using Torc.Protocols.Resp;
using Torc.Server.Platform.Sockets;

namespace Torc.Server.Hosting.Clients;

/// <summary>A client that came before the node had read its data. Each command is answered with LOADING, and the connection stays: it is served when the node is ready.</summary>
/// <param name="connection">Its.</param>
/// <param name="isReady">Whether the node serves clients by now.</param>
/// <param name="isOfCluster">A cluster client. Told CLUSTERDOWN, it asks another node, and this one again later. Its questions about the cluster itself are answered with LOADING.</param>
/// <param name="isOfMemcached">A memcached client.</param>
internal sealed class LoadingClient(IDuplexPipe connection, Func<bool> isReady, bool isOfCluster = false, bool isOfMemcached = false)
{
    private readonly LoadingReplies _replies = new(isOfCluster);
    private readonly RespCommandReader _reader = new();
    private bool _isBroken;

    /// <summary>Ends between two commands when the node is ready: true; false when the client is gone, or has to reconnect. Who waits for input is woken by cancelling the read.</summary>
    internal async Task<bool> Run()
    {
        using var command = new CommandBuffer();
        using var replies = new ByteWriter();
        using MemcachedReader? memcached = isOfMemcached ? new MemcachedReader() : null;
        try
        {
            while (!_isBroken)
            {
                if (isReady() && (memcached?.AtStart ?? _reader.AtStart) && !_replies.IsInTransaction)
                {
                    if (_replies.LacksState)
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
            await LingeringClose.Say(connection);
        }
        catch (Exception gone) when (gone is IOException or OperationCanceledException or InvalidOperationException or ConnectionAbortedException)
        {
            // It left.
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
