using System.Globalization;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// Tests read-modify-write commands that race with plain writes, and with other coordinators of the same key.
/// </summary>
public sealed class ReadModifyWriteTests
{
    private const string Unsupported =
        "-ERR TORC.REQUEST requires a command that writes keys without blocking, or a script that declares a key";

    private readonly LoopCluster _cluster = new(3, options: LoopCluster.TwoRounds);
    private readonly string _key;

    /// <summary>Chooses a key whose updates node 0 coordinates while it is up.</summary>
    public ReadModifyWriteTests() =>
        _key = Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name).SequenceEqual(new ushort[] { 0, 1, 2 }));

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_write_that_races_with_an_update_on_another_node_is_not_lost(int lastWriter)
    {
        _cluster[lastWriter].Call("SET", _key, "5").ShouldBe("+OK");
        _cluster[0].Send("INCR", _key).ShouldBe("");
        for (int moves = 0; moves < 12; moves++)
        {
            // Each iteration sends the SET one step later in the progress of the INCR.
            string written = ((moves + 1) * 100).ToString(CultureInfo.InvariantCulture);
            _cluster[2].Send("SET", _key, written);
            while (_cluster[2].TakeOutput() is "" && _cluster.RunOnce())
            {
            }
            _cluster.Run();
            string reply = _cluster[0].TakeOutput();
            string value = _cluster[1].Call("GET", _key).Split(' ')[^1];
            value.ShouldBeOneOf(written, Next(written));
            (reply == $":{value}").ShouldBe(value == Next(written), reply);

            _cluster[0].Send("INCR", _key);
            for (int step = 0; step < moves; step++)
                _cluster.RunOnce();
        }
    }

    /// <summary>
    /// One replica stores the SET before the INCR reads from it. Another replica gets the SET after promising the INCR
    /// to reject older writes, and its refusal arrives first.
    /// </summary>
    [Fact]
    public void A_write_that_an_update_has_built_on_is_not_applied_again()
    {
        _cluster[1].Call("SET", _key, "5").ShouldBe("+OK");
        _cluster[0].ClockErrorMs = 5;
        _cluster.Cut(0, 1);
        _cluster.Cut(0, 2);
        _cluster.Cut(2, 1);
        _cluster[0].Send("INCR", _key).ShouldBe("");
        _cluster[1].Send("SET", _key, "100").ShouldBe("");
        _cluster.Run();
        _cluster.Heal(0, 2);
        _cluster.Elapse(100);
        _cluster[0].TakeOutput().ShouldBe(":101");
        _cluster.Heal(0, 1);
        _cluster.Run();
        _cluster.Heal(2, 1);
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldBe("+OK");
        _cluster[2].Call("GET", _key).ShouldEndWith("101");
    }

    [Fact]
    public void Partitioned_coordinators_never_return_the_same_counter_value()
    {
        _cluster[0].Call("SET", _key, "0").ShouldBe("+OK");
        var numbers = new List<string>();
        for (int round = 0; round < 10; round++)
        {
            Cut(0, 1);
            _cluster[0].Send("INCR", _key);
            _cluster[1].Send("INCR", _key);
            _cluster.Elapse(round * 500);
            Heal(0, 1);
            _cluster.Elapse(5_000);
            numbers.Add(_cluster[0].TakeOutput());
            numbers.Add(_cluster[1].TakeOutput());
        }
        string[] successes = [.. numbers.Where(static reply => reply.StartsWith(':'))];
        successes.Distinct().Count().ShouldBe(successes.Length, string.Join(' ', numbers));
        successes.Length.ShouldBe(numbers.Count, "no client may get TIMEOUT: " + string.Join(' ', numbers));
        _cluster[2].Call("GET", _key).ShouldEndWith(numbers.Count.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Kills the coordinator after the given number of message deliveries.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void An_update_whose_coordinator_dies_is_applied_once_and_answered(int steps)
    {
        _cluster[2].Call("SET", _key, "7").ShouldBe("+OK");
        _cluster[1].Send("INCR", _key);
        _cluster[1].Send("APPEND", _key, "0");
        for (int step = 0; step < steps; step++)
            _cluster.RunOnce();
        _cluster.Kill(0);
        _cluster.Elapse(1_000);
        _cluster[1].TakeOutput().ShouldBe(":8 :2");
        _cluster[2].Call("GET", _key).ShouldEndWith("80");
        _cluster[2].Call("INCR", _key).ShouldBe(":81");
    }

    [Fact]
    public void SET_NX_has_one_winner_although_its_coordinator_dies_before_replying()
    {
        _cluster[1].Send("SET", _key, "one", "NX");
        while (_cluster[2].LiveRecords() == 0)
            _cluster.RunOnce().ShouldBeTrue();
        _cluster.Kill(0);
        _cluster[2].Call("SET", _key, "two", "NX").ShouldBe("$-1");
        _cluster.Elapse(1_000);
        _cluster[1].TakeOutput().ShouldBe("+OK");
        _cluster[2].Call("GET", _key).ShouldEndWith("one");
    }

    /// <summary>The update's coordinator dies after one replica has promised it to reject older writes.</summary>
    [Fact]
    public void Reads_and_writes_continue_after_an_abandoned_update()
    {
        _cluster.Cut(0, 2);
        _cluster[1].Call("SET", _key, "1").ShouldBe("+OK");
        _cluster[0].Send("INCR", _key);
        _cluster.RunOnce();
        _cluster.Kill(0);
        _cluster[2].CallAndWait("GET", _key).ShouldEndWith("1");
        _cluster[2].CallAndWait("SET", _key, "2").ShouldBe("+OK");
        _cluster[1].CallAndWait("GET", _key).ShouldEndWith("2");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void An_update_with_a_client_request_ID_is_applied_once(int nodes)
    {
        var cluster = new LoopCluster(nodes);
        LoopNode first = cluster[0], last = cluster[nodes - 1];
        first.Call("TORC.REQUEST", "a", "INCRBY", "k", "5").ShouldBe(":5");
        last.Call("torc.request", "a", "INCRBY", "k", "5").ShouldBe(":5");
        first.Call("TORC.REQUEST", "b", "INCRBY", "k", "5").ShouldBe(":10");
        last.Call("TORC.REQUEST", "a", "INCRBY", "k", "5").ShouldBe(":5", "later requests do not erase the ID");
        last.Call("TORC.REQUEST", "c", "SET", "k", "1").ShouldBe("+OK");
        last.Call("INCR", "k").ShouldBe(":2");
        first.Call("TORC.REQUEST", "c", "SET", "k", "1").ShouldBe("+OK");
        first.Call("GET", "k").ShouldBe("$1 2");
        first.Call("TORC.REQUEST", "d", "GETDEL", "k").ShouldBe("$1 2");
        last.Call("TORC.REQUEST", "d", "GETDEL", "k").ShouldBe("$1 2");
        first.Call("TORC.REQUEST", "d", "INCR", "other").ShouldBe(":1", "an id belongs to a key");
        first.Call("TORC.REQUEST", "e", "SET", "other", "b", "IFEQ", "1").ShouldBe("+OK");
        last.Call("TORC.REQUEST", "e", "SET", "other", "b", "IFEQ", "1").ShouldBe("+OK");
        first.Call("TORC.REQUEST", "f", "SETBIT", "other", "7", "1").ShouldBe(":0");
        last.Call("TORC.REQUEST", "f", "SETBIT", "other", "7", "1").ShouldBe(":0");
    }

    [Theory]
    [InlineData("-ERR wrong number of arguments for 'torc.request' command", "TORC.REQUEST", "a")]
    [InlineData("-ERR wrong number of arguments for 'incr' command", "TORC.REQUEST", "a", "INCR")]
    [InlineData(Unsupported, "TORC.REQUEST", "a", "GET", "k")]
    [InlineData(Unsupported, "TORC.REQUEST", "a", "PING")]
    [InlineData(Unsupported, "TORC.REQUEST", "a", "BLPOP", "k", "0")]
    [InlineData(Unsupported, "TORC.REQUEST", "a", "MGET", "k", "l")]
    [InlineData(Unsupported, "TORC.REQUEST", "a", "EVAL", "return 1", "0")]
    [InlineData(Unsupported, "TORC.REQUEST", "a", "FLUSHDB")]
    [InlineData(Unsupported, "TORC.REQUEST", "a", "TORC.REQUEST", "b", "INCR", "k")]
    [InlineData("-ERR unknown command 'nothing', with args beginning with:", "TORC.REQUEST", "a", "nothing")]
    public void TORC_REQUEST_refuses_invalid_and_unsupported_commands(string error, params string[] command)
    {
        _cluster[0].Call(command).ShouldBe(error);
        _cluster[0].Call("PING").ShouldBe("+PONG");
    }

    private static string Next(string number) => (long.Parse(number, CultureInfo.InvariantCulture) + 1).ToString(CultureInfo.InvariantCulture);

    private void Cut(int one, int other)
    {
        _cluster.Cut(one, other);
        _cluster.Cut(other, one);
    }

    private void Heal(int one, int other)
    {
        _cluster.Heal(one, other);
        _cluster.Heal(other, one);
        _cluster.Run();
    }
}
