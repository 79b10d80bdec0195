using System.Globalization;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>
/// Tests WATCH/MULTI/EXEC retry loops on contended keys, in virtual time, with one millisecond between nodes. After two
/// aborts, a client's next WATCH claims (reserves) its keys: newer writes wait until the watch ends or a short lease
/// expires.
/// </summary>
public sealed class WatchFairnessTests(ITestOutputHelper output)
{
    private const int Keys = 5, Clients = 30, LoadMs = 4_000;
    private const string Aborted = "*-1";

    private readonly SeededRandom _random = new(1);
    private readonly List<ScriptedClient> _clients = [];
    private readonly List<List<long>> _successes = [];
    private LoopCluster _cluster = null!;
    private long _endMs = long.MaxValue;

    [Theory]
    [InlineData(3, 1)]
    [InlineData(5, 1)]
    [InlineData(5, 4)]
    public void No_client_starves_among_other_WATCH_loops(int nodes, int shards)
    {
        _cluster = new LoopCluster(nodes, partitions: 16, shards);
        for (int client = 0; client < Clients; client++)
            Add(client % nodes, IncrementTwoKeys);
        RunLoad().ShouldBeLessThan(800);
        SumOfKeys().ShouldBe(2 * _successes.Sum(static times => times.Count));
    }

    [Theory]
    [InlineData("INCR k0")]
    [InlineData("SET k0 1")]
    [InlineData("MSET k0 1 k1 1")]
    public void A_WATCH_loop_and_clients_that_keep_writing_its_key_all_make_progress(string write)
    {
        _cluster = new LoopCluster(5, partitions: 16, shards: 1);
        Add(NonReplicaOf("k0"), client => Loop(() => Attempt(client, "k0", "k1")));
        for (int node = 0; node < 5; node++)
            Add(node, _ => Loop(() => [write]));
        RunLoad().ShouldBeLessThan(300);
    }

    [Theory]
    [InlineData("GET k0")]
    [InlineData("MGET k0 k1")]
    public void Reads_do_not_wait_for_a_claim(string read)
    {
        ClaimAndFallAsleep();
        for (int node = 0; node < 5; node++)
            _cluster[node].Call(read.Split(' ')).ShouldContain("$1 2");
    }

    [Fact]
    public void Reads_of_a_claimed_key_pass_a_transaction_that_waits_for_it()
    {
        ushort[] replicas = ClaimAndFallAsleep().ReplicasOf("k0");
        _cluster[replicas[0]].Call("MSET", "k0", "3", "k1", "3").ShouldBeEmpty();
        _cluster.Elapse(20);
        foreach (int node in Enumerable.Range(0, 5).Where(node => node != replicas[0]))
            _cluster[node].Call("MGET", "k0", "k2").ShouldBe("*2 $1 2 $-1");
    }

    [Theory]
    [InlineData("SET k0 3")]
    [InlineData("INCR k0")]
    [InlineData("MSET k0 3 k1 3")]
    public void A_client_that_sleeps_after_WATCH_delays_a_write_briefly_and_not_on_its_next_attempts(string write)
    {
        LoopNode sleeper = ClaimAndFallAsleep(), writer = _cluster[sleeper.ReplicasOf("k0")[0]];
        writer.Call(write.Split(' ')).ShouldBeEmpty();
        _cluster.Elapse(WatchClaim.LeaseMs + 20);
        writer.TakeOutput().ShouldBeOneOf("+OK", ":3");
        for (int attempt = 0; attempt < 5; attempt++)
        {
            sleeper.CallPipelined("MULTI", "SET k0 0", "EXEC").ShouldEndWith(Aborted);
            sleeper.Call("WATCH", "k0");
            writer.Call(write.Split(' ')).ShouldNotBeEmpty();
            _cluster.Elapse(WatchClaim.LeaseMs + 20);
        }
    }

    [Theory]
    [InlineData("UNWATCH")]
    [InlineData("MULTI", "DISCARD")]
    [InlineData("MULTI", "EXEC")]
    [InlineData]
    public void A_claim_ends_with_the_watch_or_the_connection(params string[] commands)
    {
        LoopNode sleeper = ClaimAndFallAsleep();
        if (commands.Length == 0)
            sleeper.Reconnect();
        else
            sleeper.CallPipelined(commands);
        _cluster.Elapse(20);
        for (int node = 0; node < 5; node++)
            _cluster[node].Node.Shards[0].Commits.Claims.IsEmpty.ShouldBeTrue();
    }

    [Fact]
    public void An_EXEC_on_one_key_does_not_wait_for_its_own_claim()
    {
        _cluster = new LoopCluster(3, shards: 1);
        LoopNode client = _cluster[0];
        for (int attempt = 1; attempt <= 2; attempt++)
        {
            client.Call("WATCH", "k0");
            _cluster[1].Call("INCR", "k0").ShouldBe($":{attempt}");
            client.CallPipelined("MULTI", "SET k0 0", "EXEC").ShouldEndWith(Aborted);
        }
        client.Call("WATCH", "k0").ShouldBe("+OK");

        client.CallPipelined("MULTI", "SET k0 0", "EXEC").ShouldBe("+OK +QUEUED *1 +OK");
    }

    [Fact]
    public void No_client_starves_among_transactions_that_lock_their_keys()
    {
        _cluster = new LoopCluster(5, partitions: 16, shards: 1);
        for (int node = 0; node < 10; node++)
            Add(node % 5, client => IncrementTwoKeys(client).Prepend("TORC.CONSISTENCY WRITE ALL"));
        RunLoad().ShouldBeLessThan(800);
        SumOfKeys().ShouldBe(2 * _successes.Sum(static times => times.Count));
    }

    [Fact]
    public void A_frozen_replica_does_not_stall_the_queue_of_claims()
    {
        _cluster = new LoopCluster(3, shards: 1) { Paused = 2 };
        for (int client = 0; client < 10; client++)
            Add(client % 2, IncrementTwoKeys);
        RunLoad().ShouldBeLessThan(500);
    }

    [Fact]
    public void Nothing_is_claimed_while_a_node_may_run_the_previous_release()
    {
        LoopNode sleeper = ClaimAndFallAsleep(ClusterLevel.WatchClaims - 1);
        _cluster[sleeper.ReplicasOf("k0")[0]].Call("SET", "k0", "3").ShouldBe("+OK");
    }

    /// <summary>
    /// Aborts a client's EXEC twice, so that its third WATCH claims k0. Leaves that client idle, and returns its node.
    /// </summary>
    private LoopNode ClaimAndFallAsleep(byte level = ClusterLevel.Newest)
    {
        _cluster = new LoopCluster(5, partitions: 16, shards: 1, levelMax: level);
        LoopNode client = _cluster[NonReplicaOf("k0")];
        for (int attempt = 1; attempt <= 2; attempt++)
        {
            client.Call("WATCH", "k0");
            _cluster[client.ReplicasOf("k0")[0]].Call("INCR", "k0").ShouldBe($":{attempt}");
            client.CallPipelined("MULTI", "SET k0 0", "EXEC").ShouldEndWith(Aborted);
        }
        client.Call("WATCH", "k0").ShouldBe("+OK");
        return client;
    }

    private int NonReplicaOf(string key) =>
        Enumerable.Range(0, 5).First(node => !_cluster[0].ReplicasOf(key).Contains((ushort)node));

    private void Add(int node, Func<ScriptedClient, IEnumerable<string?>> script) =>
        _clients.Add(new ScriptedClient(_cluster[node], script));

    /// <summary>Returns the longest time for which any client had no success.</summary>
    private long RunLoad()
    {
        long startMs = _cluster.WallMs;
        _endMs = startMs + LoadMs;
        ScriptedClient.Run(_cluster, _clients, LoadMs + 1_000);
        long longestMs = _successes
            .SelectMany(times => times.Append(_endMs).Zip(times.Prepend(startMs), static (to, from) => to - from))
            .Max();
        string counts = string.Join(' ', _successes.Select(static times => times.Count));
        output.WriteLine($"longest wait: {longestMs} ms; successes: {counts}");
        return longestMs;
    }

    /// <summary>
    /// Repeats an attempt until the load ends. An attempt signals failure by yielding an empty command last.
    /// </summary>
    private IEnumerable<string?> Loop(Func<IEnumerable<string?>> attempt)
    {
        List<long> successes = [];
        _successes.Add(successes);
        while (_cluster.WallMs < _endMs)
        {
            bool hasFailed = false;
            foreach (string? command in attempt())
            {
                hasFailed = command is "";
                if (!hasFailed)
                    yield return command;
            }
            if (!hasFailed)
                successes.Add(_cluster.WallMs);
        }
    }

    private IEnumerable<string?> IncrementTwoKeys(ScriptedClient client) => Loop(() =>
    {
        int first = _random.Below(Keys), second = (first + 1 + _random.Below(Keys - 1)) % Keys;
        return Attempt(client, $"k{first}", $"k{second}");
    });

    private static IEnumerable<string?> Attempt(ScriptedClient client, string first, string second)
    {
        yield return $"WATCH {first} {second}";
        yield return $"MGET {first} {second}";
        long[] values = ValuesOf(client.Reply);
        yield return "MULTI";
        yield return $"MSET {first} {values[0] + 1} {second} {values[1] + 1}";
        yield return "EXEC";
        if (client.Reply == Aborted)
            yield return "";
    }

    private long SumOfKeys() =>
        ValuesOf(_cluster[0].Call(["MGET", .. Enumerable.Range(0, Keys).Select(static key => $"k{key}")])).Sum();

    private static long[] ValuesOf(string reply) =>
    [
        .. reply.Replace("$-1", "0", StringComparison.Ordinal).Split(' ')
            .Where(static word => char.IsAsciiDigit(word[0]))
            .Select(static word => long.Parse(word, CultureInfo.InvariantCulture)),
    ];
}
