using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Pages;

/// <summary>
/// A loopback proxy in front of a node's client port. On request, it forwards a command, discards the reply and closes
/// the connection, which is what a client sees if the node dies just after it has applied a write.
/// </summary>
internal sealed class ReplyDroppingProxy(IPEndPoint? address = null) : IDisposable
{
    private readonly TcpListener _listener = new(address ?? new IPEndPoint(IPAddress.Loopback, FreePorts.Take()));
    private readonly CancellationTokenSource _stop = new();
    private string? _trigger;
    private int _droppedReplies;

    internal int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>What the clients have sent, in the pieces in which it arrived.</summary>
    internal ConcurrentQueue<string> Requests { get; } = new();

    internal int DroppedReplies => Volatile.Read(ref _droppedReplies);

    internal void Start(int nodePort)
    {
        _listener.Start();
        _ = Task.Run(() => UntilClosed(async () =>
        {
            while (true)
            {
                Socket client = await _listener.AcceptSocketAsync(_stop.Token);
                _ = UntilClosed(() => Serve(client, nodePort));
            }
        }));
    }

    /// <summary>Drops the reply to the next command that contains this text.</summary>
    internal void DropReplyTo(string text) => Volatile.Write(ref _trigger, text);

    public void Dispose()
    {
        _stop.Cancel();
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task Serve(Socket accepted, int nodePort)
    {
        using Socket client = accepted, node = new(SocketType.Stream, ProtocolType.Tcp);
        await node.ConnectAsync(IPAddress.Loopback, nodePort, _stop.Token);
        bool dropsReply = false;
        await Task.WhenAny(UntilClosed(ForwardCommands), UntilClosed(ForwardReplies));

        async Task ForwardCommands()
        {
            byte[] buffer = new byte[64 << 10];
            while (await client.ReceiveAsync(buffer, _stop.Token) is > 0 and int count)
            {
                string request = Encoding.Latin1.GetString(buffer, 0, count);
                Requests.Enqueue(request);
                if (Volatile.Read(ref _trigger) is { } trigger && request.Contains(trigger, StringComparison.Ordinal))
                {
                    Volatile.Write(ref _trigger, null);
                    Volatile.Write(ref dropsReply, true);
                }
                await node.SendAsync(buffer.AsMemory(0, count), _stop.Token);
            }
        }

        async Task ForwardReplies()
        {
            byte[] buffer = new byte[64 << 10];
            while (await node.ReceiveAsync(buffer, _stop.Token) is > 0 and int count)
            {
                if (Volatile.Read(ref dropsReply))
                {
                    Interlocked.Increment(ref _droppedReplies);
                    return;
                }
                await client.SendAsync(buffer.AsMemory(0, count), _stop.Token);
            }
        }
    }

    private static async Task UntilClosed(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception error) when (error is SocketException or OperationCanceledException or ObjectDisposedException)
        {
            // One side has closed its connection, or the proxy has stopped.
        }
    }
}
