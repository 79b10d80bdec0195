using System.Globalization;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests a counter that two data centers (nodes 0, 2 and 4, and nodes 1, 3 and 5) increment independently at
/// LOCAL_QUORUM.
/// </summary>
public sealed class LocalCountTests
{
    private static readonly int[] Nodes = [0, 1, 2, 3, 4, 5];
    private readonly LoopCluster _cluster = new(nodes: 6, dataCenters: 2);

    public LocalCountTests()
    {
        foreach (int node in Nodes)
            _cluster[node].Call("TORC.CONSISTENCY", "READ", "LOCAL_QUORUM", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Concurrent_increments_in_both_data_centers_are_not_lost(bool keyExists)
    {
        if (keyExists)
            _cluster[0].Call("SET", "k", "100", "EX", "1000").ShouldBe("+OK");
        PartitionSites();
        for (int i = 0; i < 5; i++)
        {
            _cluster[0].Call("INCRBY", "k", "10").ShouldStartWith(":");
            _cluster[1].Call("DECR", "k").ShouldStartWith(":");
        }
        _cluster[2].Call("GET", "k").ShouldEndWith(keyExists ? " 150" : " 50");
        HealAll();
        foreach (int node in Nodes)
        {
            _cluster[node].Call("GET", "k").ShouldEndWith(keyExists ? " 145" : " 45");
            _cluster[node].Call("STRLEN", "k").ShouldBe(keyExists ? ":3" : ":2");
            _cluster[node].Call("TTL", "k").ShouldBe(keyExists ? ":989" : ":-1");
        }
        _cluster[3].Call("APPEND", "k", "0").ShouldBe(keyExists ? ":4" : ":3");
        _cluster[5].Call("INCR", "k").ShouldBe(keyExists ? ":1451" : ":451");
    }

    [Fact]
    public void Float_increments_are_merged_too()
    {
        PartitionSites();
        _cluster[0].Call("INCRBYFLOAT", "k", "0.1").ShouldBe("$3 0.1");
        _cluster[1].Call("INCRBYFLOAT", "k", "0.2").ShouldBe("$3 0.2");
        _cluster[1].Call("INCR", "k").ShouldStartWith("-ERR value is not an integer");
        HealAll();
        _cluster[4].Call("GET", "k").ShouldBe("$3 0.3");
    }

    [Fact]
    public void Set_and_delete_replace_all_earlier_increments()
    {
        _cluster[0].Call("INCRBY", "k", "10").ShouldBe(":10");
        _cluster[1].Call("INCRBY", "k", "10").ShouldBe(":20");
        _cluster[0].Call("SET", "k", "5").ShouldBe("+OK");
        _cluster[1].Call("INCR", "k").ShouldBe(":6");
        _cluster[0].Call("DEL", "k").ShouldBe(":1");
        _cluster[1].Call("INCR", "k").ShouldBe(":1");
        PartitionSites();
        _cluster[0].Call("SET", "k", "7").ShouldBe("+OK");
        _cluster[1].Call("INCRBY", "k", "100").ShouldBe(":101");
        HealAll();
        // The INCRBY is discarded, because it ran before its data center had received the new value.
        string after = _cluster[0].Call("GET", "k");
        after.ShouldBe("$1 7");
        _cluster[1].Call("GET", "k").ShouldBe(after);
        _cluster[1].Call("INCR", "k").ShouldBe(":8");
        _cluster[0].Call("GET", "k").ShouldBe("$1 8");
    }

    [Fact]
    public void Extending_the_TTL_in_one_data_center_keeps_the_increments_of_the_other()
    {
        _cluster[0].Call("INCR", "k").ShouldBe(":1");
        _cluster[0].Call("EXPIRE", "k", "20").ShouldBe(":1");
        PartitionSites();
        _cluster[0].Call("EXPIRE", "k", "1000").ShouldBe(":1");
        _cluster[1].Call("INCR", "k").ShouldBe(":2");
        _cluster.Elapse(25_000);
        _cluster[1].Call("EXISTS", "k").ShouldBe(":0");
        HealAll();
        foreach (int node in Nodes)
            _cluster[node].Call("GET", "k").ShouldBe("$1 2");
        _cluster[1].Call("EXPIRE", "k", "2").ShouldBe(":1");
        _cluster.Elapse(10_000);
        _cluster[0].Call("INCR", "k").ShouldBe(":1");
        _cluster[0].Call("TTL", "k").ShouldBe(":-1");
    }

    /// <summary>
    /// Replicas differ while both data centers increment. A transaction that reads the counter must not resolve the
    /// difference by rewriting it, because that would discard increments.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    [InlineData(9)]
    [InlineData(10)]
    [InlineData(11)]
    [InlineData(12)]
    public void Read_only_transactions_lose_no_increments(int seed)
    {
        var random = new Random(seed);
        long sent = 0;
        for (int step = 0; step < 600; step++)
        {
            int node = random.Next(6);
            if (random.Next(4) == 0)
            {
                foreach (string command in (string[])["MULTI", "GET k", "EXEC"])
                    _cluster[node].Send(command.Split(' '));
            }
            else
            {
                _cluster[node].Send("INCR", "k");
                sent++;
            }
            for (int hops = random.Next(6); hops > 0; hops--)
                _cluster.RunOnce();
            if (random.Next(20) == 0)
                _cluster.Elapse(20);
        }
        _cluster.Elapse(5_000);
        string answers = string.Join(' ', Nodes.Select(node => _cluster[node].TakeOutput()));
        long number = long.Parse(_cluster[0].CallAndWait("GET", "k").Split(' ')[^1], CultureInfo.InvariantCulture);
        answers.ShouldNotContain("TIMEOUT");
        number.ShouldBe(sent);
    }

    [Fact]
    public void An_expired_counter_does_not_come_back_from_another_data_center()
    {
        _cluster[0].Call("SET", "k", "5", "EX", "10").ShouldBe("+OK");
        PartitionSites();
        _cluster[1].Call("INCR", "k").ShouldBe(":6");
        _cluster.Elapse(12_000);
        _cluster[0].Call("INCR", "k").ShouldBe(":1");
        HealAll();
        _cluster[1].Call("GET", "k").ShouldBe("$1 1");
    }

    [Fact]
    public void A_merged_counter_saturates_instead_of_overflowing()
    {
        _cluster[0].Call("SET", "k", $"{long.MaxValue - 1}").ShouldBe("+OK");
        PartitionSites();
        _cluster[0].Call("INCR", "k").ShouldBe($":{long.MaxValue}");
        _cluster[1].Call("INCR", "k").ShouldBe($":{long.MaxValue}");
        HealAll();
        _cluster[0].Call("GET", "k").ShouldEndWith($" {long.MaxValue}");
        _cluster[1].Call("DECRBY", "k", "10").ShouldStartWith(":");
    }

    /// <summary>
    /// Two of three data centers form a majority that has missed the third one's extension of the TTL.
    /// </summary>
    [Fact]
    public void A_majority_does_not_expire_a_counter_whose_TTL_another_data_center_extended()
    {
        var cluster = new LoopCluster(nodes: 3, dataCenters: 3);
        foreach (int node in new[] { 0, 1, 2 })
            cluster[node].Call("TORC.CONSISTENCY", "READ", "LOCAL_QUORUM", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        cluster[1].Call("SET", "k", "5", "EX", "10").ShouldBe("+OK");
        cluster.Elapse(1_000);
        foreach (int other in new[] { 1, 2 })
        {
            cluster.Cut(0, other);
            cluster.Cut(other, 0);
        }
        cluster[0].Call("INCR", "k").ShouldBe(":6");
        cluster[0].Call("EXPIRE", "k", "1000").ShouldBe(":1");
        cluster.Elapse(30_000);
        foreach (int other in new[] { 1, 2 })
        {
            cluster.Heal(0, other);
            cluster.Heal(other, 0);
        }
        cluster.Elapse(10_000);
        cluster[1].Call("GET", "k").ShouldBe("$1 6");
    }

    /// <summary>
    /// Random links are cut and healed, so that several nodes of one data center act as the coordinator.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    public void Each_increment_that_was_acknowledged_counts_once(int seed)
    {
        var random = new Random(seed);
        long counted = 0, unknown = 0;
        for (int step = 0; step < 250; step++)
        {
            int node = random.Next(6), other = random.Next(6);
            switch (random.Next(12))
            {
                case 0 when node != other:
                    _cluster.Cut(node, other);
                    break;
                case 1 or 2:
                    _cluster.Heal(node, other);
                    break;
                case 3:
                    _cluster.Elapse(random.Next(3_000));
                    break;
                case 4:
                    Ask(node, "EXPIRE", "k", "100000");
                    break;
                case 5:
                    Ask(node, "PERSIST", "k");
                    break;
                default:
                    int by = random.Next(1, 100);
                    string reply = Ask(node, "INCRBY", "k", by.ToString(CultureInfo.InvariantCulture));
                    if (reply.StartsWith(':'))
                        counted += by;
                    else if (!reply.Contains("-UNAVAILABLE", StringComparison.Ordinal))
                        unknown += by;
                    break;
            }
        }
        HealAll();
        long number = long.Parse(_cluster[0].CallAndWait("GET", "k").Split(' ')[^1], CultureInfo.InvariantCulture);
        counted.ShouldBeGreaterThan(1_000);
        number.ShouldBeInRange(counted, counted + unknown);
        foreach (int node in Nodes)
            _cluster[node].Call("GET", "k").ShouldEndWith($" {number}");
    }

    private string Ask(int node, params string[] command)
    {
        string reply = _cluster[node].Call(command);
        for (int waited = 0; reply.Length == 0 && waited < 20; waited++)
        {
            _cluster.Elapse(1_000);
            reply = _cluster[node].TakeOutput();
        }
        return reply;
    }

    private void PartitionSites()
    {
        foreach ((int near, int far) in CrossSitePairs())
        {
            _cluster.Cut(near, far);
            _cluster.Cut(far, near);
        }
        _cluster.Elapse(1_000);
    }

    private void HealAll()
    {
        foreach (int from in Nodes)
        {
            foreach (int to in Nodes)
                _cluster.Heal(from, to);
        }
        _cluster.Elapse(10_000);
    }

    private static IEnumerable<(int Near, int Far)> CrossSitePairs() =>
        Nodes.Where(static node => node % 2 == 0)
        .SelectMany(static near => Nodes.Where(static node => node % 2 == 1), static (near, far) => (near, far));
}
