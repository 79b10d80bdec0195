using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Server.Platform.Sockets;

namespace Torc.Tests.Server.Platform.Sockets;

/// <summary>Runs the transport tests on io_uring, or on epoll if the system does not allow io_uring.</summary>
public sealed class RingTransportTests() : LoopTransportTests(RingQueue.InputBuffers);

/// <summary>
/// Runs the transport tests with very few io_uring buffers, so that the buffers run out as they would in a burst of
/// input.
/// </summary>
public sealed class SmallRingTransportTests() : LoopTransportTests(ringBuffers: 4);

/// <summary>Runs the transport tests on epoll, the fallback for systems that do not allow io_uring.</summary>
public sealed class EpollTransportTests() : LoopTransportTests(ringBuffers: 0);

/// <summary>
/// Tests the socket transport of the event loops. Every byte must arrive once and in order, whichever thread reads it,
/// and every disconnect must be detected.
/// </summary>
public abstract class LoopTransportTests : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private readonly TaskCompletionSource<Exception> _failed = new();
    private readonly LoopTransport _transport;

    protected LoopTransportTests(int ringBuffers) => _transport =
        new LoopTransport(2, static () => new Instant(1, 1), ringBuffers, error => _failed.TrySetResult(error));

    /// <summary>
    /// Yields before disposing. The continuation of a read, which may include the end of the test, runs on the event
    /// loop, and a loop cannot join its own thread.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await Task.Yield();
        _transport.Dispose();
        _failed.Task.IsCompleted.ShouldBeFalse();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_is_sent_comes_back_whole_and_in_order(bool readsElsewhere)
    {
        const int bytes = 6 << 20;
        (Socket client, ConnectionContext server) = await Connect();
        Task echo = StartEcho(server, readsElsewhere);
        byte[] sent = new byte[bytes];
        new SeededRandom(7).Fill(sent);
        Task sending = Task.Run(() => client.Send(sent));
        byte[] received = new byte[bytes];
        for (int at = 0; at < bytes;)
        {
            int count = await client.ReceiveAsync(received.AsMemory(at)).AsTask().WaitAsync(Patience);
            count.ShouldBeGreaterThan(0);
            at += count;
        }
        received.AsSpan().SequenceEqual(sent).ShouldBeTrue();
        await sending;
        client.Shutdown(SocketShutdown.Send);
        await echo.WaitAsync(Patience);
        (await client.ReceiveAsync(received).WaitAsync(Patience)).ShouldBe(0);
    }

    [Fact]
    public async Task Unread_bytes_stay_until_more_is_there()
    {
        (Socket client, ConnectionContext server) = await Connect();
        PipeReader input = server.Transport.Input;
        client.Send("ab"u8);
        ReadResult first = await input.ReadAsync().AsTask().WaitAsync(Patience);
        Text(first).ShouldBe("ab");
        input.AdvanceTo(first.Buffer.GetPosition(1), first.Buffer.End);
        ValueTask<ReadResult> next = input.ReadAsync();
        next.IsCompleted.ShouldBeFalse("all buffered bytes were examined");
        client.Send("cd"u8);
        ReadResult second = await next.AsTask().WaitAsync(Patience);
        Text(second).ShouldBe("bcd");
        input.AdvanceTo(second.Buffer.Start, second.Buffer.GetPosition(1));
        ReadResult third = await input.ReadAsync().AsTask().WaitAsync(Patience);
        Text(third).ShouldBe("bcd");
        input.AdvanceTo(third.Buffer.End);
        await server.DisposeAsync();
    }

    [Fact]
    public async Task Many_connections_do_not_disturb_each_other()
    {
        const int connections = 40;
        Task[] all = [.. Enumerable.Range(0, connections).Select(async i =>
        {
            (Socket client, ConnectionContext server) = await Connect();
            Task echo = StartEcho(server, readsElsewhere: i % 3 == 0);
            byte[] word = System.Text.Encoding.ASCII.GetBytes($"<connection {i}>");
            byte[] back = new byte[word.Length];
            for (int round = 0; round < 200; round++)
            {
                await client.SendAsync(word);
                for (int at = 0; at < back.Length;)
                    at += await client.ReceiveAsync(back.AsMemory(at));
                back.ShouldBe(word);
            }
            client.Dispose();
            await echo;
        })];
        await Task.WhenAll(all).WaitAsync(Patience);
    }

    [Fact]
    public async Task What_waits_on_many_sockets_when_they_are_first_read_is_all_read()
    {
        const int connections = 300;
        var servers = new List<ConnectionContext>();
        for (int i = 0; i < connections; i++)
        {
            (Socket client, ConnectionContext server) = await Connect();
            client.Send(BitConverter.GetBytes(i));
            servers.Add(server);
        }
        using var allAsked = new ManualResetEventSlim();
        _transport.LoopFor(0).Post(() => allAsked.Wait(Patience));
        _transport.LoopFor(1).Post(() => allAsked.Wait(Patience));
        Task<ReadResult>[] readings = [.. servers.Select(static server => server.Transport.Input.ReadAsync().AsTask())];
        allAsked.Set();
        for (int i = 0; i < connections; i++)
            (await readings[i].WaitAsync(Patience)).Buffer.ToArray().ShouldBe(BitConverter.GetBytes(i));
    }

    [Fact]
    public async Task Who_reads_late_gets_all_that_was_flushed_though_the_connection_was_closed_then()
    {
        const int pieceBytes = 5_000, pieces = 4_000;
        (Socket client, ConnectionContext server) = await Connect();
        Task serving = Task.Run(async () =>
        {
            // Read first, so that the writes below run on the event loop.
            server.Transport.Input.AdvanceTo((await server.Transport.Input.ReadAsync()).Buffer.End);
            for (int i = 0; i < pieces; i++)
            {
                server.Transport.Output.GetSpan(pieceBytes)[..pieceBytes].Fill((byte)i);
                server.Transport.Output.Advance(pieceBytes);
                await server.Transport.Output.FlushAsync();
            }
            await server.DisposeAsync();
        });
        client.Send("x"u8);
        (await Task.WhenAny(serving, Task.Delay(300))).ShouldNotBe(serving, "writes must block until the client reads");
        byte[] piece = new byte[pieceBytes];
        for (int i = 0; i < pieces; i++)
        {
            for (int at = 0; at < pieceBytes;)
            {
                int received = await client.ReceiveAsync(piece.AsMemory(at)).AsTask().WaitAsync(Patience);
                received.ShouldBeGreaterThan(0, $"in piece {i}");
                at += received;
            }
            piece.AsSpan().IndexOfAnyExcept((byte)i).ShouldBe(-1, $"in piece {i}");
        }
        await serving.WaitAsync(Patience);
        (await client.ReceiveAsync(piece).WaitAsync(Patience)).ShouldBe(0);
    }

    [Fact]
    public async Task A_read_can_be_cancelled_and_the_connection_goes_on()
    {
        (Socket client, ConnectionContext server) = await Connect();
        ValueTask<ReadResult> waiting = server.Transport.Input.ReadAsync();
        server.Transport.Input.CancelPendingRead();
        ReadResult cancelled = await waiting.AsTask().WaitAsync(Patience);
        cancelled.IsCanceled.ShouldBeTrue();
        server.Transport.Input.AdvanceTo(cancelled.Buffer.End);
        client.Send("x"u8);
        Text(await server.Transport.Input.ReadAsync().AsTask().WaitAsync(Patience)).ShouldBe("x");
        await server.DisposeAsync();
    }

    [Fact]
    public async Task An_abort_ends_a_waiting_read_and_a_waiting_write()
    {
        (Socket client, ConnectionContext server) = await Connect();
        Task<ReadResult> reading = server.Transport.Input.ReadAsync().AsTask();
        server.Transport.Output.Write(new byte[32 << 20]);
        Task<FlushResult> writing = server.Transport.Output.FlushAsync().AsTask();
        writing.IsCompleted.ShouldBeFalse("nobody reads it");
        server.Abort(new ConnectionAbortedException("enough"));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading.WaitAsync(Patience));
        (await writing.WaitAsync(Patience)).IsCompleted.ShouldBeTrue();
        await server.DisposeAsync();
        client.Dispose();
    }

    [Fact]
    public async Task An_abort_leaves_memory_alone_that_is_being_written()
    {
        (Socket client, ConnectionContext server) = await Connect();
        AbortWhileWriting();
        await server.DisposeAsync();
        client.Dispose();

        void AbortWhileWriting()
        {
            Span<byte> beingWritten = server.Transport.Output.GetSpan(4_096);
            server.Abort(new ConnectionAbortedException("enough"));
            byte[] ofSomebodyElse = ArrayPool<byte>.Shared.Rent(4_096);
            ofSomebodyElse[0] = 1;
            beingWritten[0] = 2;
            ofSomebodyElse[0].ShouldBe((byte)1);
        }
    }

    [Fact]
    public async Task A_client_that_vanishes_while_nobody_reads_is_noticed_by_the_next_read()
    {
        (Socket client, ConnectionContext server) = await Connect();
        client.Send("last words"u8);
        client.LingerState = new LingerOption(true, 0);
        ReadResult read = await server.Transport.Input.ReadAsync().AsTask().WaitAsync(Patience);
        server.Transport.Input.AdvanceTo(read.Buffer.End);
        client.Dispose();
        await Should.ThrowAsync<IOException>(async () => await server.Transport.Input.ReadAsync().AsTask().WaitAsync(Patience));
        await server.DisposeAsync();
    }

    [Fact]
    public async Task Only_its_own_addresses_are_served_and_a_used_one_is_refused()
    {
        _transport.CanBind(new IPEndPoint(IPAddress.Loopback, 0)).ShouldBeFalse();
        var any = new LoopEndPoint(IPAddress.Loopback, 0);
        _transport.CanBind(any).ShouldBeTrue();
        await using IConnectionListener listener = await _transport.BindAsync(any);
        var same = new LoopEndPoint(IPAddress.Loopback, ((IPEndPoint)listener.EndPoint).Port);
        await Should.ThrowAsync<AddressInUseException>(async () => await _transport.BindAsync(same));
    }

    private async Task<(Socket Client, ConnectionContext Server)> Connect()
    {
        await using IConnectionListener listener = await _transport.BindAsync(new LoopEndPoint(IPAddress.Loopback, 0));
        ValueTask<ConnectionContext?> accepting = listener.AcceptAsync();
        var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await client.ConnectAsync(listener.EndPoint);
        return (client, (await accepting)!);
    }

    /// <summary>
    /// Runs the echo outside the test's synchronization context, so that read continuations run on the event loop, as
    /// they do in the server.
    /// </summary>
    private static Task StartEcho(ConnectionContext connection, bool readsElsewhere) => Task.Run(() => Echo(connection, readsElsewhere));

    private static async Task Echo(ConnectionContext connection, bool readsElsewhere)
    {
        PipeReader input = connection.Transport.Input;
        try
        {
            while (true)
            {
                ReadResult read = await input.ReadAsync();
                if (readsElsewhere)
                    await Task.Yield();
                foreach (ReadOnlyMemory<byte> piece in read.Buffer)
                    connection.Transport.Output.Write(piece.Span);
                input.AdvanceTo(read.Buffer.End);
                await connection.Transport.Output.FlushAsync();
                if (read.IsCompleted)
                    break;
            }
        }
        catch (IOException)
        {
            // The client is gone.
        }
        await connection.DisposeAsync();
    }

    private static string Text(ReadResult read) => System.Text.Encoding.ASCII.GetString(read.Buffer.ToArray());
}
