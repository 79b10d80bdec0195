using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Server.Platform.Sockets;

namespace Torc.Tests.Server.Platform.Sockets;

public sealed class AcceptLoopTests : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);
    private readonly List<(Socket Socket, Action Closed)> _taken = [];
    private readonly Socket _listening = new(SocketType.Stream, ProtocolType.Tcp);
    private readonly ConnectionLimit _door = new(2, "no room\r\n"u8.ToArray());
    private readonly AcceptLoop _loop;
    private Exception? _next;

    public AcceptLoopTests()
    {
        _listening.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listening.Listen(16);
        _loop = new AcceptLoop(_listening, _door, Adopt);
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    [Fact]
    public async Task One_more_than_there_are_places_is_told_so_and_a_place_that_is_left_is_given_again()
    {
        using Socket first = Visit(), second = Visit();
        await Accept();
        await Accept();
        Task<ConnectionContext?> accepting = _loop.AcceptAsync().AsTask();
        using Socket third = Visit();
        third.Send("PING\r\n"u8);
        (await Hear(third)).ShouldBe("no room\r\n");
        accepting.IsCompleted.ShouldBeFalse();

        _taken[0].Closed();
        using Socket fourth = Visit();
        (await accepting.WaitAsync(Patience)).ShouldNotBeNull();
        _door.Open.ShouldBe(2);
    }

    [Fact]
    public async Task What_fails_for_one_visitor_does_not_end_it_and_takes_no_place()
    {
        foreach (Exception failure in (Exception[])[
            new SocketException((int)SocketError.NotConnected),
            new InvalidOperationException("no memory for it"),
            new SocketException((int)SocketError.TooManyOpenSockets)])
        {
            _next = failure;
            Task<ConnectionContext?> accepting = _loop.AcceptAsync().AsTask();
            using Socket unlucky = Visit(), lucky = Visit();
            (await accepting.WaitAsync(Patience)).ShouldNotBeNull(failure.Message);
            _door.Open.ShouldBe(1);
            _taken[^1].Closed();
        }
        _door.Problem.ShouldBe("");
    }

    [Fact]
    public async Task It_ends_when_it_is_closed()
    {
        Task<ConnectionContext?> accepting = _loop.AcceptAsync().AsTask();
        await _loop.UnbindAsync();
        (await accepting.WaitAsync(Patience)).ShouldBeNull();
        (await _loop.AcceptAsync().AsTask().WaitAsync(Patience)).ShouldBeNull();
    }

    private DefaultConnectionContext Adopt(Socket socket, Action closed)
    {
        if (Interlocked.Exchange(ref _next, null) is { } failure)
            throw failure;
        _taken.Add((socket, closed));
        return new DefaultConnectionContext();
    }

    private async Task Accept() => (await _loop.AcceptAsync().AsTask().WaitAsync(Patience)).ShouldNotBeNull();

    private Socket Visit()
    {
        var visitor = new Socket(SocketType.Stream, ProtocolType.Tcp);
        visitor.Connect(_listening.LocalEndPoint!);
        return visitor;
    }

    private static async Task<string> Hear(Socket visitor)
    {
        byte[] bytes = new byte[100];
        int heard = 0;
        while (await visitor.ReceiveAsync(bytes.AsMemory(heard)).AsTask().WaitAsync(Patience) is > 0 and int more)
            heard += more;
        return Encoding.ASCII.GetString(bytes, 0, heard);
    }
}
