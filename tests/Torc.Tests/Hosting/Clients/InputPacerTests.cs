using System.IO.Pipelines;
using System.Text;
using Torc.Hosting.Clients;
using Torc.Platform.Sockets;
using Torc.Storage;

namespace Torc.Tests.Hosting.Clients;

/// <summary>
/// On an overloaded event loop, connections with long pipelines wait in a queue (the backlog) and take turns to submit
/// commands. Queuing starts when a connection uses up its share of the node's limit on in-flight commands. A round is
/// one iteration of the loop.
/// </summary>
public sealed class InputPacerTests
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);
    private readonly InputBacklog _backlog = new();
    private readonly List<int> _turns = [];

    [Theory]
    [InlineData(40, 5_000, true, false, 60_000, true)] // A used-up share starts a backlog.
    [InlineData(400, 50_000, false, false, 60_000, false)] // A long pipeline alone does not start a backlog.
    [InlineData(400, 50_000, false, true, 60_000, true)] // A long pipeline joins an existing backlog.
    [InlineData(400, 50_000, true, true, 100, false)] // A single command after a long pipeline does not wait.
    [InlineData(40, 5_000, false, true, 5_000, false)] // Short pipelines do not wait.
    [InlineData(1, 60_000, false, true, 60_000, false)] // Large values do not wait.
    public void Only_long_pipelines_on_an_overloaded_loop_wait(
        int commands, int bytes, bool isShareUsedUp, bool hasBacklog, int nextBytes, bool waits)
    {
        if (hasBacklog)
            Flood(0, 1);
        var pacer = new InputPacer();
        pacer.OnTaken(_backlog, bytes, commands, isShareUsedUp);

        pacer.TryDefer(_backlog, nextBytes).ShouldBe(waits);
        pacer.TryDefer(_backlog, nextBytes).ShouldBeFalse();
    }

    [Fact]
    public void Connections_take_turns_at_a_fixed_rate_that_idle_rounds_do_not_raise()
    {
        RunRounds(10);
        _backlog.OnBypassed(10 * InputBacklog.BytesPerRound);
        for (int connection = 0; connection < 3; connection++)
            Flood(connection, 2 * InputBacklog.BytesPerRound);

        RunRounds(10);

        _turns.ShouldBe([0, 1, 2, 0, 1]);
    }

    [Fact]
    public void The_backlog_gets_as_much_input_as_the_clients_that_bypass_it()
    {
        for (int connection = 0; connection < 10; connection++)
            Flood(connection, InputBacklog.BytesPerRound);
        new InputPacer().OnTaken(_backlog, 3 * InputBacklog.BytesPerRound, commands: 0, isShareUsedUp: false);

        RunRounds(1);

        _turns.ShouldBe([0, 1, 2, 3]);
    }

    [Fact]
    public void Turns_pause_while_recent_turns_have_too_many_commands_in_flight()
    {
        int[] inFlight = [100, 100, 100, 100, 100, 100];
        foreach (int connection in Enumerable.Range(0, inFlight.Length))
        {
            _backlog.Add(() =>
            {
                _turns.Add(connection);
                _backlog.OnTurn(() => inFlight[connection], inFlightMax: 200);
                _backlog.Charge(InputBacklog.BytesPerRound);
            });
        }

        RunRounds(10);
        _turns.ShouldBe([0, 1]);
        inFlight[1] = 0;
        RunRounds(10);
        _turns.ShouldBe([0, 1, 2]);
        RunRounds(10, InputBacklog.RecentMicros);
        _turns.ShouldBe([0, 1, 2, 3, 4]);
    }

    [Fact]
    public async Task A_pipeline_behind_a_backlog_runs_in_turns_and_in_order()
    {
        int[] numbers = [.. Enumerable.Range(1, 3 * InputPacer.CommandsPerTurn)];
        string command = $"INCR {new string('k', 60)}\r\n";
        string expected = string.Concat(numbers.Select(static number => $":{number}\r\n"));
        using var shard = new HostedShard(Durability.Always, onLoop: true);
        (IDuplexPipe client, ClientConnection connection) = shard.Accept();
        await client.Output.WriteAsync(Encoding.ASCII.GetBytes(string.Concat(numbers.Select(_ => command))));
        SortedSet<long> accepted = [];
        var finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        void Observe()
        {
            accepted.Add(connection.Session.CommandsAccepted);
            if (accepted.Max < numbers.Length)
                shard.Loop.Backlog.Add(Observe);
            else
                finished.SetResult();
        }

        shard.Loop.Post(() =>
        {
            Observe();
            _ = connection.Run();
        });

        await finished.Task.WaitAsync(MaxWait);
        accepted.ShouldBe([0, InputPacer.CommandsPerTurn, 2 * InputPacer.CommandsPerTurn, numbers.Length]);
        ReadResult replies = await client.Input.ReadAtLeastAsync(expected.Length).AsTask().WaitAsync(MaxWait);
        Encoding.ASCII.GetString(replies.Buffer).ShouldBe(expected);
        connection.Session.Node.Pipelines.Waits.ShouldBe(2);
    }

    private void Flood(int connection, int bytesPerTurn) => _backlog.Add(() =>
    {
        _turns.Add(connection);
        _backlog.Charge(bytesPerTurn);
        Flood(connection, bytesPerTurn);
    });

    private void RunRounds(int count, long nowMicros = 0)
    {
        for (int round = 0; round < count; round++)
            _backlog.RunRound(nowMicros);
    }
}
