using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Hosting.Clients;
using Torc.Node.Clients.Access;
using Torc.Platform.Runtime;
using Torc.Storage.Disk;
using Torc.Tests.Node.Clients.Access;

namespace Torc.Tests.Hosting.Clients;

public sealed class ClientConnectionTests : IDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(15);
    private readonly HostedShard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public async Task Quit_after_a_transaction_closes_the_connection()
    {
        (IDuplexPipe client, Task running, _) = _shard.Connect();
        await client.Output.WriteAsync("MSET a 1 a 2\r\nQUIT\r\n"u8.ToArray());
        (await ReadText(client, 10)).ShouldBe("+OK\r\n+OK\r\n");
        await running.WaitAsync(MaxWait);
    }

    [Fact]
    public async Task A_pipeline_longer_than_the_in_flight_limit_gets_all_replies_in_order()
    {
        const int count = 5_000;
        (IDuplexPipe client, _, _) = _shard.Connect();
        var commands = new StringBuilder();
        var replies = new StringBuilder();
        for (int i = 0; i < count; i++)
        {
            commands.Append($"SET key:{i % 700} {i}\r\nGET key:{i % 700}\r\n");
            replies.Append($"+OK\r\n${$"{i}".Length}\r\n{i}\r\n");
        }
        Task sending = client.Output.WriteAsync(Encoding.ASCII.GetBytes(commands.ToString())).AsTask();
        (await ReadText(client, replies.Length)).ShouldBe(replies.ToString());
        await sending;
    }

    [Fact]
    public async Task A_throttled_connection_resumes_by_itself_and_ends_when_its_client_has_left()
    {
        const int count = Throttle.ExcessPerSecond + 50;
        (IDuplexPipe client, Task served, ClientConnection connection) = _shard.Connect();
        connection.Session.Node.Access.UseFile(new MemoryUserFile("user default on nopass +@all commands-per-second=1"))
            .ShouldBeNull();
        string replies = string.Concat(Enumerable.Repeat("+PONG\r\n", count));

        await client.Output.WriteAsync(Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("PING\r\n", count))));

        (await ReadText(client, replies.Length)).ShouldBe(replies);
        await client.Input.CompleteAsync();
        await client.Output.WriteAsync(Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("PING\r\n", 3_000))));
        await served.WaitAsync(MaxWait);
        connection.EndReason.ShouldContain("throttled");
    }

    /// <summary>
    /// While the node loads its data, a temporary handler serves each client, and the node cancels that handler's read
    /// once it is ready. A late cancellation can hit the first read of the regular handler instead.
    /// </summary>
    [Fact]
    public async Task A_stale_read_cancellation_does_not_close_the_connection()
    {
        (IDuplexPipe client, Task served, ClientConnection connection) = _shard.Connect(cancelsFirstRead: true);
        for (int command = 0; command < 2; command++) // The first command may arrive with the canceled read.
        {
            await client.Output.WriteAsync("PING\r\n"u8.ToArray());
            (await ReadText(client, 7)).ShouldBe("+PONG\r\n");
        }
        connection.Finish();
        await served.WaitAsync(MaxWait);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    [InlineData(1_000_000)]
    public async Task Commands_queued_behind_a_command_that_must_run_alone_are_served_afterward(int pieceBytes)
    {
        const int count = 150;
        (IDuplexPipe client, Task served, _) = _shard.Connect();
        var commands = new StringBuilder();
        var replies = new StringBuilder();
        for (int i = 0; i < count; i++)
        {
            commands.Append($"SET from {i}\r\nRENAME from to\r\nGET to\r\nDBSIZE\r\nINFO server-and-no-more\r\nDEL to\r\nFLUSHALL\r\nDBSIZE\r\n");
            replies.Append($"+OK\r\n+OK\r\n${$"{i}".Length}\r\n{i}\r\n:1\r\n$0\r\n\r\n:1\r\n+OK\r\n:0\r\n");
        }
        byte[] bytes = Encoding.ASCII.GetBytes(commands.ToString());
        Task sending = Task.Run(async () =>
        {
            for (int sent = 0; sent < bytes.Length; sent += pieceBytes)
                await client.Output.WriteAsync(bytes.AsMemory(sent, Math.Min(pieceBytes, bytes.Length - sent)));
            // Commands that are still queued when the client half-closes the connection must also run.
            await client.Output.CompleteAsync();
        });
        (await ReadText(client, replies.Length)).ShouldBe(replies.ToString());
        await sending;
        await served.WaitAsync(MaxWait);
    }

    [Fact]
    public async Task Ending_a_connection_drops_the_commands_that_have_not_started()
    {
        (IDuplexPipe client, Task served, ClientConnection connection) = _shard.Connect();
        await client.Output.WriteAsync("SET before 1\r\n"u8.ToArray());
        (await ReadText(client, 5))
            .ShouldBe("+OK\r\n", "the log must be flushed, so that the next disk write belongs to the next command");
        Task held = _shard.Disk.HoldWrites();
        await client.Output.WriteAsync("SET a 1\r\nRENAME a b\r\nSET c 1\r\n"u8.ToArray());
        await held.WaitAsync(MaxWait);
        SpinWait.SpinUntil(() => connection.CommandsReceived == 4, MaxWait).ShouldBeTrue();
        connection.End("a test");
        await served.WaitAsync(MaxWait);
        _shard.Disk.ReleaseWrites();

        (IDuplexPipe other, _, _) = _shard.Connect();
        await other.Output.WriteAsync("EXISTS b c\r\nDBSIZE\r\n"u8.ToArray());
        (await ReadText(other, 8)).ShouldBe(":0\r\n:2\r\n");
    }

    /// <summary>A client that closes its socket without reading its replies causes a reset.</summary>
    [Fact]
    public async Task Commands_that_have_arrived_still_run_after_a_connection_reset()
    {
        (IDuplexPipe client, Task served, ClientConnection connection) = _shard.Connect();
        (IDuplexPipe other, _, _) = _shard.Connect();
        await client.Output.WriteAsync("SET before 1\r\n"u8.ToArray());
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        Task held = _shard.Disk.HoldWrites();
        await client.Output.WriteAsync("SET a 1\r\nRENAME a b\r\nSET c 1\r\n"u8.ToArray());
        await held.WaitAsync(MaxWait);
        SpinWait.SpinUntil(() => connection.CommandsReceived == 4, MaxWait).ShouldBeTrue();

        await client.Output.CompleteAsync(new ConnectionResetException("a test"));
        // This round trip lets the server see the reset before the disk write completes.
        await other.Output.WriteAsync("PING\r\n"u8.ToArray());
        (await ReadText(other, 7)).ShouldBe("+PONG\r\n");
        _shard.Disk.ReleaseWrites();
        await served.WaitAsync(MaxWait);

        await other.Output.WriteAsync("EXISTS b c\r\n"u8.ToArray());
        (await ReadText(other, 4)).ShouldBe(":2\r\n");
    }

    [Fact]
    public async Task A_client_that_closed_its_side_still_gets_its_replies()
    {
        (IDuplexPipe client, Task served, _) = _shard.Connect();
        await client.Output.WriteAsync("SET a b\r\nGET a\r\n"u8.ToArray());
        await client.Output.CompleteAsync();
        (await ReadText(client, 12)).ShouldBe("+OK\r\n$1\r\nb\r\n");
        await served.WaitAsync(MaxWait);
    }

    [Fact]
    public async Task A_client_that_does_not_read_is_disconnected_without_affecting_others()
    {
        (IDuplexPipe stalled, Task served, ClientConnection connection) = _shard.Connect(outputBytesMax: 2 << 20);
        string value = new('x', 100_000);
        await stalled.Output.WriteAsync(Encoding.ASCII.GetBytes($"*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$100000\r\n{value}\r\n"));
        (await ReadText(stalled, 5))
            .ShouldBe("+OK\r\n", "the SET must finish, because replies queued behind it count toward another limit");
        await stalled.Output.WriteAsync(Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("GET big\r\n", 900))));
        SpinWait.SpinUntil(() => connection.WaitingBytes > 2 << 20, MaxWait).ShouldBeTrue();
        connection.WaitingBytes.ShouldBeLessThan(10 << 20, "input must pause while the client has much unread output");
        _shard.Clients.EndOverdue(HostClock.MonotonicMicros + 11_000_000, idleSecondsMax: 0, stallSecondsMax: 60);
        await served.WaitAsync(MaxWait);
        connection.EndReason.ShouldContain("stopped reading");

        (IDuplexPipe other, _, _) = _shard.Connect();
        await other.Output.WriteAsync("STRLEN big\r\n"u8.ToArray());
        (await ReadText(other, 9)).ShouldBe(":100000\r\n");
    }

    [Fact]
    public async Task A_half_closed_client_that_does_not_read_can_be_disconnected()
    {
        (IDuplexPipe stalled, Task served, ClientConnection connection) = _shard.Connect();
        const int valueBytes = 200_000;
        await stalled.Output.WriteAsync(Encoding.ASCII.GetBytes($"*2\r\n$4\r\nECHO\r\n${valueBytes}\r\n{new string('x', valueBytes)}\r\n"));
        await stalled.Output.CompleteAsync();
        SpinWait.SpinUntil(() => connection.OutputBytes > valueBytes, MaxWait).ShouldBeTrue();
        connection.End("a test");
        await served.WaitAsync(MaxWait);
    }

    [Fact]
    public async Task A_client_that_keeps_reading_can_receive_more_than_the_output_limit()
    {
        const int count = 400;
        (IDuplexPipe client, _, ClientConnection connection) = _shard.Connect(outputBytesMax: 1 << 20);
        string value = new('x', 100_000);
        await client.Output.WriteAsync(Encoding.ASCII.GetBytes(
            $"*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$100000\r\n{value}\r\n"
            + $"{string.Concat(Enumerable.Repeat("GET big\r\n", count))}PING\r\n"));
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        for (int read = 0; read < count; read++)
            (await ReadText(client, 100_011)).ShouldBe($"$100000\r\n{value}\r\n");
        (await ReadText(client, 7)).ShouldBe("+PONG\r\n");
        connection.EndReason.ShouldBe("");
    }

    /// <summary>The node keeps accepting commands while replies are unread, up to the output limit.</summary>
    [Fact]
    public async Task A_client_that_writes_its_entire_pipeline_before_reading_is_served()
    {
        const int count = 100_000;
        (IDuplexPipe client, _, ClientConnection connection) = _shard.Connect(outputBytesMax: 64 << 20);
        byte[] commands = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat($"ECHO {new string('e', 94)}\r\n", count)));
        Task sending = client.Output.WriteAsync(commands).AsTask();
        SpinWait.SpinUntil(
            () =>
            {
                _shard.Clients.EndOverdue(HostClock.MonotonicMicros + 1_000_000, idleSecondsMax: 0, stallSecondsMax: 60);
                _shard.Clients.DivideOutput(long.MaxValue);
                return sending.IsCompleted;
            },
            MaxWait).ShouldBeTrue();
        for (int read = 0; read < count; read++)
            (await ReadText(client, 101)).ShouldStartWith("$94\r\neeee");
        connection.EndReason.ShouldBe("");
    }

    [Fact]
    public async Task Clients_that_write_before_reading_are_served_one_by_one_when_output_memory_is_used_up()
    {
        const int count = 80, valueBytes = 100_000;
        string value = new('x', valueBytes), echo = $"*2\r\n$4\r\nECHO\r\n${valueBytes}\r\n{value}\r\n";
        byte[] commands = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat(echo, count)));
        List<(IDuplexPipe End, ClientConnection Connection, Task Sending)> clients = [];
        for (int added = 0; added < 3; added++)
        {
            (IDuplexPipe end, _, ClientConnection connection) = _shard.Connect(outputBytesMax: 64 << 20);
            clients.Add((end, connection, end.Output.WriteAsync(commands).AsTask()));
        }

        while (clients.Count > 0)
        {
            SpinWait.SpinUntil(() => FindServed() >= 0, MaxWait).ShouldBeTrue();
            int served = FindServed();
            clients.Count(static one => one.Connection.WaitingBytes > 5 << 20).ShouldBe(1);
            for (int read = 0; read < count; read++)
                (await ReadText(clients[served].End, 100_011)).ShouldBe($"$100000\r\n{value}\r\n");
            clients.RemoveAt(served);
        }

        int FindServed()
        {
            _shard.Clients.EndOverdue(HostClock.MonotonicMicros + 1_000_000, idleSecondsMax: 0, stallSecondsMax: 60);
            _shard.Clients.DivideOutput(sharedBytes: 0);
            return clients.FindIndex(static one => one.Sending.IsCompleted && one.Connection.WaitingBytes > 7 << 20);
        }
    }

    [Fact]
    public void A_program_can_write_to_two_connections_before_it_reads_either()
    {
        string echo = $"*2\r\n$4\r\nECHO\r\n$100000\r\n{new string('x', 100_000)}\r\n";
        foreach (int count in (int[])[100, 80])
        {
            (IDuplexPipe end, _, _) = _shard.Connect(outputBytesMax: 64 << 20);
            byte[] commands = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat(echo, count)));
            Task sending = end.Output.WriteAsync(commands).AsTask();

            SpinWait.SpinUntil(() => IsSent(sending), MaxWait).ShouldBeTrue();
        }

        bool IsSent(Task sending)
        {
            _shard.Clients.EndOverdue(HostClock.MonotonicMicros + 1_000_000, idleSecondsMax: 0, stallSecondsMax: 60);
            _shard.Clients.DivideOutput(sharedBytes: 3 << 20);
            return sending.IsCompleted;
        }
    }

    [Fact]
    public async Task An_unfinished_oversized_command_is_refused_after_a_timeout_and_the_connection_closes()
    {
        (IDuplexPipe client, Task served, ClientConnection connection) = _shard.Connect();
        await client.Output.WriteAsync("PING\r\n*2000000\r\n$1\r\na\r\n"u8.ToArray());
        (await ReadText(client, 7)).ShouldBe("+PONG\r\n");
        SpinWait.SpinUntil(() => connection.InputBytes > 20, MaxWait).ShouldBeTrue();
        _shard.Clients.EndOverdue(HostClock.MonotonicMicros + 1_000_000, idleSecondsMax: 0, stallSecondsMax: 60);
        served.IsCompleted.ShouldBeFalse();
        _shard.Clients.EndOverdue(HostClock.MonotonicMicros + 6_000_000, idleSecondsMax: 0, stallSecondsMax: 60);
        (await ReadText(client, 23)).ShouldBe("-ERR too many arguments");
        await client.Output.CompleteAsync();
        await served.WaitAsync(MaxWait);
    }

    /// <summary>The first reply waits for the disk. The later replies are ready, and queue up behind it.</summary>
    [Fact]
    public async Task Replies_queued_behind_a_pending_reply_do_not_count_toward_the_output_limit()
    {
        const int count = 20;
        (IDuplexPipe client, _, ClientConnection connection) = _shard.Connect(outputBytesMax: 1 << 20);
        string value = new('x', 100_000);
        await client.Output.WriteAsync(Encoding.ASCII.GetBytes($"*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$100000\r\n{value}\r\n"));
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        Task held = _shard.Disk.HoldWrites();
        await client.Output.WriteAsync("SET a 1\r\n"u8.ToArray());
        await held.WaitAsync(MaxWait);
        await client.Output.WriteAsync(Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("GET big\r\n", count))));
        SpinWait.SpinUntil(() => connection.CommandsReceived == count + 2, MaxWait).ShouldBeTrue();
        _shard.Disk.ReleaseWrites();
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        for (int read = 0; read < count; read++)
            (await ReadText(client, 100_011)).ShouldBe($"$100000\r\n{value}\r\n");
        connection.EndReason.ShouldBe("");
    }

    [Fact]
    public async Task After_a_failed_sync_nothing_is_acknowledged_and_a_fatal_error_is_raised()
    {
        (IDuplexPipe client, _, _) = _shard.Connect();
        await client.Output.WriteAsync("SET a 1\r\n"u8.ToArray());
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        _shard.Disk.FailSyncs();
        await client.Output.WriteAsync("SET a 2\r\n"u8.ToArray());
        (await _shard.Failed.WaitAsync(MaxWait)).ShouldBeOfType<DiskFailedException>();
        client.Input.TryRead(out _).ShouldBeFalse();
    }

    [Fact]
    public async Task An_idle_client_is_disconnected_only_if_an_idle_timeout_is_set()
    {
        (_, Task served, ClientConnection idle) = _shard.Connect();
        const long hourMicros = 3_600_000_000;
        _shard.Clients.EndOverdue(idle.IdleSinceMicros + hourMicros, idleSecondsMax: 0, stallSecondsMax: 60);
        served.IsCompleted.ShouldBeFalse();
        _shard.Clients.EndOverdue(idle.IdleSinceMicros + hourMicros, idleSecondsMax: 60, stallSecondsMax: 60);
        await served.WaitAsync(MaxWait);
        idle.EndReason.ShouldContain("timeout");
    }

    [Fact]
    public async Task Shutdown_closes_a_connection_whose_commands_are_answered()
    {
        (IDuplexPipe client, Task served, _) = _shard.Connect();
        await client.Output.WriteAsync("SET a b\r\n"u8.ToArray());
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        await client.Output.WriteAsync("GET a\r\n"u8.ToArray());
        (await ReadText(client, 7)).ShouldBe("$1\r\nb\r\n");
        Task finished = _shard.Clients.FinishAll(TimeSpan.Zero);
        await served.WaitAsync(MaxWait);
        await finished.WaitAsync(MaxWait);
    }

    [Fact]
    public async Task Breaking_the_protocol_ends_the_connection_with_an_error()
    {
        (IDuplexPipe client, Task served, _) = _shard.Connect();
        await client.Output.WriteAsync("PING\r\n*2147483647\r\n"u8.ToArray());
        (await ReadText(client, 27)).ShouldBe("+PONG\r\n-ERR Protocol error:");
        await client.Output.WriteAsync("more that nobody reads"u8.ToArray());
        await client.Output.CompleteAsync();
        await served.WaitAsync(MaxWait);
    }

    [Fact]
    public async Task A_pending_command_is_answered_despite_the_idle_timeout_and_a_shutdown()
    {
        (IDuplexPipe client, Task served, ClientConnection connection) = _shard.Connect();
        await client.Output.WriteAsync("SET a 1\r\n"u8.ToArray());
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        Task held = _shard.Disk.HoldWrites();
        await client.Output.WriteAsync("SET a 2\r\n"u8.ToArray());
        await held.WaitAsync(MaxWait);
        SpinWait.SpinUntil(() => connection.Session.Outstanding > 0, MaxWait).ShouldBeTrue();

        _shard.Clients.EndOverdue(HostClock.MonotonicMicros + 120_000_000, idleSecondsMax: 60, stallSecondsMax: 600);
        connection.Finish();
        _shard.Disk.ReleaseWrites();

        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        await served.WaitAsync(MaxWait);
    }

    private static async Task<string> ReadText(IDuplexPipe client, int count)
    {
        ReadResult read = await client.Input.ReadAtLeastAsync(count).AsTask().WaitAsync(MaxWait);
        string text = Encoding.ASCII.GetString(read.Buffer.Slice(0, Math.Min(count, read.Buffer.Length)).ToArray());
        client.Input.AdvanceTo(read.Buffer.GetPosition(Math.Min(count, read.Buffer.Length)));
        return text;
    }
}
