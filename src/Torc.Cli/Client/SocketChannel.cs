using Torc.Platform.Settings;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Client;

/// <summary>Runs batches of commands on a connection that it owns.</summary>
internal sealed class SocketChannel(RespSocket socket) : ICommandChannel
{
    internal static SocketChannel Connect(HostAndPort address, int timeoutMs) =>
        new(RespSocket.Connect(address.Host, address.Port, tls: null, RespReplyLimits.Default, timeoutMs));

    public RespValue[] Call(CommandBatch batch)
    {
        socket.Send(batch.Bytes);
        var replies = new RespValue[batch.Count];
        for (int index = 0; index < replies.Length; index++)
            replies[index] = socket.Read();
        return replies;
    }

    public void Dispose() => socket.Dispose();
}
