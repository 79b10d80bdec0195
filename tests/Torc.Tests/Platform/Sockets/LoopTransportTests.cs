using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Platform.Sockets;

namespace Torc.Tests.Platform.Sockets;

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
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(20);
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
    public async Task Echoed_data_arrives_intact_and_in_order(bool readsOffLoop)
    {
        const int bytes = 6 << 20;
        (Socket client, ConnectionContext server) = await Connect();
        Task echo = StartEcho(server, readsOffLoop);
        byte[] sent = new byte[bytes];
        new SeededRandom(7).Fill(sent);
        Task sending = Task.Run(() => client.Send(sent));
        byte[] received = new byte[bytes];
        for (int at = 0; at < bytes;)
        {
            int count = await client.ReceiveAsync(received.AsMemory(at)).AsTask().WaitAsync(MaxWait);
            count.ShouldBeGreaterThan(0);
            at += count;
        }
        received.AsSpan().SequenceEqual(sent).ShouldBeTrue();
        await sending;
        client.Shutdown(SocketShutdown.Send);
        await echo.WaitAsync(MaxWait);
        (await client.ReceiveAsync(received).WaitAsync(MaxWait)).ShouldBe(0);
    }

    [Fact]
    public async Task Unconsumed_bytes_are_returned_again_with_the_next_data()
    {
        (Socket client, ConnectionContext server) = await Connect();
        PipeReader input = server.Transport.Input;
        client.Send("ab"u8);
        ReadResult first = await input.ReadAsync().AsTask().WaitAsync(MaxWait);
        Text(first).ShouldBe("ab");
        input.AdvanceTo(first.Buffer.GetPosition(1), first.Buffer.End);
        ValueTask<ReadResult> next = input.ReadAsync();
        next.IsCompleted.ShouldBeFalse("all buffered bytes were examined");
        client.Send("cd"u8);
        ReadResult second = await next.AsTask().WaitAsync(MaxWait);
        Text(second).ShouldBe("bcd");
        input.AdvanceTo(second.Buffer.Start, second.Buffer.GetPosition(1));
        ReadResult third = await input.ReadAsync().AsTask().WaitAsync(MaxWait);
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
            Task echo = StartEcho(server, readsOffLoop: i % 3 == 0);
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
        await Task.WhenAll(all).WaitAsync(MaxWait);
    }

    [Fact]
    public async Task Data_that_arrived_on_many_sockets_before_their_first_read_is_delivered()
    {
        const int connections = 300;
        var servers = new List<ConnectionContext>();
        for (int i = 0; i < connections; i++)
        {
            (Socket client, ConnectionContext server) = await Connect();
            client.Send(BitConverter.GetBytes(i));
            servers.Add(server);
        }
        using var readsStarted = new ManualResetEventSlim();
        _transport.LoopFor(0).Post(() => readsStarted.Wait(MaxWait));
        _transport.LoopFor(1).Post(() => readsStarted.Wait(MaxWait));
        Task<ReadResult>[] readings = [.. servers.Select(static server => server.Transport.Input.ReadAsync().AsTask())];
        readsStarted.Set();
        for (int i = 0; i < connections; i++)
            (await readings[i].WaitAsync(MaxWait)).Buffer.ToArray().ShouldBe(BitConverter.GetBytes(i));
    }

    [Fact]
    public async Task A_slow_reader_gets_all_data_that_was_flushed_before_the_close()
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
                int received = await client.ReceiveAsync(piece.AsMemory(at)).AsTask().WaitAsync(MaxWait);
                received.ShouldBeGreaterThan(0, $"in piece {i}");
                at += received;
            }
            piece.AsSpan().IndexOfAnyExcept((byte)i).ShouldBe(-1, $"in piece {i}");
        }
        await serving.WaitAsync(MaxWait);
        (await client.ReceiveAsync(piece).WaitAsync(MaxWait)).ShouldBe(0);
    }

    [Fact]
    public async Task A_connection_stays_usable_after_a_canceled_read()
    {
        (Socket client, ConnectionContext server) = await Connect();
        ValueTask<ReadResult> waiting = server.Transport.Input.ReadAsync();
        server.Transport.Input.CancelPendingRead();
        ReadResult cancelled = await waiting.AsTask().WaitAsync(MaxWait);
        cancelled.IsCanceled.ShouldBeTrue();
        server.Transport.Input.AdvanceTo(cancelled.Buffer.End);
        client.Send("x"u8);
        Text(await server.Transport.Input.ReadAsync().AsTask().WaitAsync(MaxWait)).ShouldBe("x");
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
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading.WaitAsync(MaxWait));
        (await writing.WaitAsync(MaxWait)).IsCompleted.ShouldBeTrue();
        await server.DisposeAsync();
        client.Dispose();
    }

    [Fact]
    public async Task An_abort_does_not_return_a_buffer_to_the_pool_while_it_is_being_written()
    {
        (Socket client, ConnectionContext server) = await Connect();
        AbortWhileWriting();
        await server.DisposeAsync();
        client.Dispose();

        void AbortWhileWriting()
        {
            Span<byte> beingWritten = server.Transport.Output.GetSpan(4_096);
            server.Abort(new ConnectionAbortedException("enough"));
            byte[] rented = ArrayPool<byte>.Shared.Rent(4_096);
            rented[0] = 1;
            beingWritten[0] = 2;
            rented[0].ShouldBe((byte)1);
        }
    }

    [Fact]
    public async Task A_connection_reset_between_reads_fails_the_next_read()
    {
        (Socket client, ConnectionContext server) = await Connect();
        client.Send("last words"u8);
        client.LingerState = new LingerOption(true, 0);
        ReadResult read = await server.Transport.Input.ReadAsync().AsTask().WaitAsync(MaxWait);
        server.Transport.Input.AdvanceTo(read.Buffer.End);
        client.Dispose();
        await Should.ThrowAsync<IOException>(async () => await server.Transport.Input.ReadAsync().AsTask().WaitAsync(MaxWait));
        await server.DisposeAsync();
    }

    [Fact]
    public async Task Only_loop_endpoints_can_be_bound_and_an_address_in_use_is_refused()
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
    private static Task StartEcho(ConnectionContext connection, bool readsOffLoop) => Task.Run(() => Echo(connection, readsOffLoop));

    private static async Task Echo(ConnectionContext connection, bool readsOffLoop)
    {
        PipeReader input = connection.Transport.Input;
        try
        {
            while (true)
            {
                ReadResult read = await input.ReadAsync();
                if (readsOffLoop)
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
