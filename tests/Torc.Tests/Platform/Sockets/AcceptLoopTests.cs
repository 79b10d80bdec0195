using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Platform.Sockets;

namespace Torc.Tests.Platform.Sockets;

public sealed class AcceptLoopTests : IAsyncDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(15);
    private readonly List<(Socket Socket, Action Closed)> _accepted = [];
    private readonly Socket _listening = new(SocketType.Stream, ProtocolType.Tcp);
    private readonly ConnectionLimit _limit = new(2, "no room\r\n"u8.ToArray());
    private readonly AcceptLoop _loop;
    private Exception? _nextFailure;

    public AcceptLoopTests()
    {
        _listening.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listening.Listen(16);
        _loop = new AcceptLoop(_listening, _limit, Adopt);
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    [Fact]
    public async Task A_connection_over_the_limit_is_refused_and_a_freed_slot_is_reused()
    {
        using Socket first = Connect(), second = Connect();
        await Accept();
        await Accept();
        Task<ConnectionContext?> accepting = _loop.AcceptAsync().AsTask();
        using Socket third = Connect();
        third.Send("PING\r\n"u8);
        (await ReadToEnd(third)).ShouldBe("no room\r\n");
        accepting.IsCompleted.ShouldBeFalse();

        _accepted[0].Closed();
        using Socket fourth = Connect();
        (await accepting.WaitAsync(MaxWait)).ShouldNotBeNull();
        _limit.OpenCount.ShouldBe(2);
    }

    [Fact]
    public async Task A_failed_accept_neither_stops_the_loop_nor_uses_a_slot()
    {
        foreach (Exception failure in (Exception[])[
            new SocketException((int)SocketError.NotConnected),
            new InvalidOperationException("no memory for it"),
            new SocketException((int)SocketError.TooManyOpenSockets)])
        {
            _nextFailure = failure;
            Task<ConnectionContext?> accepting = _loop.AcceptAsync().AsTask();
            using Socket failing = Connect(), accepted = Connect();
            (await accepting.WaitAsync(MaxWait)).ShouldNotBeNull(failure.Message);
            _limit.OpenCount.ShouldBe(1);
            _accepted[^1].Closed();
        }
        _limit.AcceptError.ShouldBe("");
    }

    [Fact]
    public async Task Accept_returns_null_after_the_listener_is_unbound()
    {
        Task<ConnectionContext?> accepting = _loop.AcceptAsync().AsTask();
        await _loop.UnbindAsync();
        (await accepting.WaitAsync(MaxWait)).ShouldBeNull();
        (await _loop.AcceptAsync().AsTask().WaitAsync(MaxWait)).ShouldBeNull();
    }

    private DefaultConnectionContext Adopt(Socket socket, Action closed)
    {
        if (Interlocked.Exchange(ref _nextFailure, null) is { } failure)
            throw failure;
        _accepted.Add((socket, closed));
        return new DefaultConnectionContext();
    }

    private async Task Accept() => (await _loop.AcceptAsync().AsTask().WaitAsync(MaxWait)).ShouldNotBeNull();

    private Socket Connect()
    {
        var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        client.Connect(_listening.LocalEndPoint!);
        return client;
    }

    private static async Task<string> ReadToEnd(Socket client)
    {
        byte[] bytes = new byte[100];
        int received = 0;
        while (await client.ReceiveAsync(bytes.AsMemory(received)).AsTask().WaitAsync(MaxWait) is > 0 and int more)
            received += more;
        return Encoding.ASCII.GetString(bytes, 0, received);
    }
}
