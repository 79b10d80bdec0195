using Torc.Base;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>Tests concurrent transactions of several clients.</summary>
public sealed class TransactionTests
{
    private const int Accounts = 5, Balance = 100;

    /// <summary>
    /// Clients on all nodes transfer money between accounts in arbitrary partitions. Every read must see the same
    /// total.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void No_client_sees_a_partial_transaction(int seed)
    {
        var cluster = new LoopCluster(3);
        var random = new SeededRandom((ulong)seed);
        string[] accounts = [.. Enumerable.Range(0, Accounts).Select(static account => $"account{account}")];
        foreach (string account in accounts)
            cluster[0].Call("SET", account, $"{Balance}").ShouldBe("+OK");
        int sums = 0, moves = 0;
        for (int round = 0; round < 100; round++)
        {
            for (int node = 0; node < 3; node++)
            {
                LoopNode client = cluster[node];
                client.Send("MULTI").ShouldBe("+OK");
                bool isMove = random.Below(3) > 0;
                if (isMove)
                {
                    client.Send("DECRBY", accounts[random.Below(Accounts)], "7").ShouldBe("+QUEUED");
                    client.Send("INCRBY", accounts[random.Below(Accounts)], "7").ShouldBe("+QUEUED");
                }
                else
                {
                    client.Send(["MGET", .. accounts]).ShouldBe("+QUEUED");
                }
                _ = isMove ? moves++ : sums++;
                client.Send("EXEC").ShouldBeEmpty();
                for (int step = random.Below(4); step > 0; step--)
                    cluster.RunOnce();
            }
            cluster.Elapse(3_000);
            for (int node = 0; node < 3; node++)
            {
                string reply = cluster[node].TakeOutput();
                reply.ShouldStartWith("*");
                if (reply.StartsWith($"*1 *{Accounts}", StringComparison.Ordinal))
                    Sum(reply).ShouldBe(Accounts * Balance);
            }
        }
        sums.ShouldBeGreaterThan(50);
        moves.ShouldBeGreaterThan(100);
        Sum(cluster[1].Call(["MGET", .. accounts])).ShouldBe(Accounts * Balance);
    }

    [Fact]
    public void A_client_that_disconnects_during_a_transaction_leaves_no_keys_locked()
    {
        var cluster = new LoopCluster(3);
        for (int steps = 0; steps < 12; steps++)
        {
            cluster[0].Send("MULTI").ShouldBe("+OK");
            cluster[0].Send("INCR", "a").ShouldBe("+QUEUED");
            cluster[0].Send("INCR", "b").ShouldBe("+QUEUED");
            cluster[0].Send("EXEC").ShouldBeEmpty();
            for (int step = 0; step < steps; step++)
                cluster.RunOnce();
            cluster[0].Reconnect();
            cluster.Run();
            string a = cluster[1].Call("GET", "a"), b = cluster[2].Call("GET", "b");
            a.ShouldNotBeEmpty($"after {steps} steps");
            a.ShouldBe(b, $"after {steps} steps");
        }
    }

    /// <summary>
    /// The lock at the first key's coordinator can expire while the write of the second key is still in flight.
    /// </summary>
    [Fact]
    public void A_transaction_that_outlasts_its_locks_still_commits_atomically()
    {
        var cluster = new LoopCluster(3);
        string[] keys = [.. Enumerable.Range(0, 2).Select(node =>
            Enumerable.Range(0, 100).Select(static key => $"key{key}")
            .First(key => cluster[2].ReplicasOf(key)[0] == node))];
        cluster[2].Send("MULTI").ShouldBe("+OK");
        cluster[2].Send("INCR", keys[0]).ShouldBe("+QUEUED");
        cluster[2].Send("INCR", keys[1]).ShouldBe("+QUEUED");
        cluster.Cut(2, 1);
        cluster[2].Send("EXEC").ShouldBeEmpty();
        cluster.Elapse(1_900);
        cluster.Heal(2, 1);
        cluster.Cut(2, 0);
        cluster.Elapse(200);
        cluster.Heal(2, 0);
        cluster.Elapse(3_000);
        cluster[2].TakeOutput().ShouldBe("*2 :1 :1");
        cluster[1].Call("MGET", keys[0], keys[1]).ShouldBe("*2 $1 1 $1 1");
    }

    [Fact]
    public void A_node_that_has_not_joined_a_cluster_refuses_transactions()
    {
        var cluster = new LoopCluster(3);
        LoopNode joiner = cluster[cluster.AddJoiner(birth: 7)];
        string refusal = joiner.Send("GET", "k");
        refusal.ShouldStartWith("-");
        joiner.Send("WATCH", "k").ShouldBe(refusal);
        joiner.Send("MULTI").ShouldBe("+OK");
        joiner.Send("EXEC").ShouldStartWith("-EXECABORT");
        joiner.Send("EXEC").ShouldBe(refusal);
    }

    [Fact]
    public void Exec_aborts_if_another_client_changed_a_watched_key()
    {
        var cluster = new LoopCluster(3);
        cluster[1].Call("SET", "k", "1").ShouldBe("+OK");
        cluster[0].Call("WATCH", "k").ShouldBe("+OK");
        cluster[1].Call("SET", "k", "2").ShouldBe("+OK");
        cluster[0].Call("MULTI").ShouldBe("+OK");
        cluster[0].Call("SET", "k", "3").ShouldBe("+QUEUED");
        cluster[0].Call("EXEC").ShouldBe("*-1");
        cluster[0].Call("GET", "k").ShouldBe("$1 2");
    }

    /// <summary>
    /// Nodes 0 and 1 cannot reach each other, so each coordinates the keys itself. Node 1 writes both keys between the
    /// two reads of node 0's script.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(6)]
    [InlineData(8)]
    public void A_read_only_transaction_sees_a_consistent_snapshot(int steps)
    {
        var cluster = new LoopCluster(3, shards: 1);
        string tag = Enumerable.Range(0, 100).Select(static tag => $"{{{tag}}}")
            .First(tag => cluster[0].ReplicasOf(tag).SequenceEqual(new ushort[] { 0, 1, 2 }));
        cluster[0].Call("MSET", tag + "a", "1", tag + "b", "1").ShouldBe("+OK");
        cluster.Cut(0, 1);
        cluster.Cut(1, 0);
        cluster.Elapse(5_000);
        cluster[0].Send("EVAL", "return {redis.call('get', KEYS[1]), redis.call('get', ARGV[1])}", "1", tag + "a", tag + "b").ShouldBeEmpty();
        for (int step = 0; step < steps; step++)
            cluster.RunOnce();
        string early = cluster[0].TakeOutput();
        cluster.Cut(0, 2);
        cluster.Cut(2, 0);

        string writeReply = cluster[1].CallPipelined("MULTI", $"SET {tag}a 2", $"SET {tag}b 2", "EXEC");
        cluster.Heal(0, 2);
        cluster.Heal(2, 0);
        cluster.Elapse(3_000);

        writeReply.ShouldEndWith("*2 +OK +OK");
        (early + cluster[0].TakeOutput()).ShouldBeOneOf("*2 $1 1 $1 1", "*2 $1 2 $1 2");
    }

    /// <summary>The keys could not be read, so EXEC cannot tell whether they have changed.</summary>
    [Fact]
    public void A_WATCH_that_timed_out_aborts_only_the_next_EXEC()
    {
        var cluster = new LoopCluster(3);
        string[] keys = [.. Enumerable.Range(0, 2).Select(node =>
            Enumerable.Range(0, 100).Select(static key => $"key{key}")
            .First(key => cluster[2].ReplicasOf(key)[0] == node))];
        cluster[0].Call("WATCH", keys[0]).ShouldBe("+OK");
        cluster[0].Call("UNWATCH").ShouldBe("+OK");
        cluster.Cut(0, 1);
        cluster.Cut(0, 2);
        cluster[0].Send("WATCH", keys[0], keys[1]);
        cluster.Elapse(20_000);
        cluster[0].TakeOutput().ShouldStartWith("-");
        cluster.Heal(0, 1);
        cluster.Heal(0, 2);
        cluster.Elapse(3_000);
        cluster[1].Call("MSET", keys[0], "1", keys[1], "1").ShouldBe("+OK");
        cluster[0].CallPipelined("MULTI", "PING", "EXEC").ShouldStartWith("+OK +QUEUED -EXECABORT");
        cluster[0].CallPipelined("MULTI", "PING", "EXEC").ShouldBe("+OK +QUEUED *1 +PONG");
    }

    /// <summary>
    /// The scripts access undeclared keys in random order. No time passes in this test, so a timeout cannot break a
    /// deadlock.
    /// </summary>
    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 1)]
    [InlineData(3, 2)]
    public void Scripts_that_use_undeclared_keys_do_not_deadlock(int shards, int seed)
    {
        const int Keys = 6, Rounds = 150;
        const string Script = "for i = 1, #KEYS do redis.call('incr', KEYS[i]) end for i = 1, #ARGV do redis.call('incr', ARGV[i]) end return 'done'";
        var cluster = new LoopCluster(3, shards: shards);
        var random = new SeededRandom((ulong)seed);
        int changes = 0;
        for (int round = 0; round < Rounds; round++)
        {
            for (int node = 0; node < 3; node++)
            {
                int declared = 1 + random.Below(2), undeclared = random.Below(4);
                string[] keys = [.. Enumerable.Range(0, declared + undeclared).Select(_ => $"key{random.Below(Keys)}")];
                cluster[node].Send(["EVAL", Script, $"{declared}", .. keys]).ShouldBeEmpty();
                changes += keys.Length;
                for (int step = random.Below(6); step > 0; step--)
                    cluster.RunOnce();
            }
            cluster.Run();
            for (int node = 0; node < 3; node++)
                cluster[node].TakeOutput().ShouldBe("$4 done", $"round {round}, node {node}");
        }
        Sum(cluster[0].Call(["MGET", .. Enumerable.Range(0, Keys).Select(static key => $"key{key}")])).ShouldBe(changes);
    }

    private static int Sum(string reply) =>
        reply.Split(' ').Where(static line => line.Length > 0 && line[0] is not ('*' or '$'))
            .Sum(static line => int.Parse(line, System.Globalization.CultureInfo.InvariantCulture));
}
