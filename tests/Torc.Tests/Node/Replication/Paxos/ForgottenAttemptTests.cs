using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// One attempt of an INCR is committed, and a SET overwrites the row that recorded it. Only the memory of the replicas
/// then shows that the INCR was applied. Another attempt must not apply it again after those replicas have changed or
/// restarted.
/// </summary>
public sealed class ForgottenAttemptTests
{
    private const int Nodes = 6;

    private readonly int _first, _second, _third, _client;
    private readonly int[] _spares;
    private LoopCluster _cluster = NewCluster(tombstoneAgeMs: 100);

    public ForgottenAttemptTests()
    {
        IEnumerable<int> replicas = _cluster[0].ReplicasOf("k").Select(static node => (int)node);
        int[] nodes = [.. replicas.Union(Enumerable.Range(0, Nodes))];
        (_first, _second, _third, _client, _spares) = (nodes[0], nodes[1], nodes[2], nodes[3], nodes[4..]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_delayed_first_attempt_does_not_run_after_a_move(bool keepsFirstReplica)
    {
        CommitRetryAndOverwrite();
        MoveTo(keepsFirstReplica ? _first : _third, _spares[0], _spares[1]);

        _cluster.Heal(_client, _first);
        _cluster.Elapse(500);

        _cluster[_spares[0]].CallAndWait("GET", "k").ShouldBe("$2 10");
    }

    [Fact]
    public void A_delayed_first_attempt_does_not_run_during_a_move()
    {
        CommitRetryAndOverwrite();
        BeginMoveTo(_first, _spares[0], _spares[1]);

        _cluster.Heal(_client, _first);
        _cluster.Elapse(60);

        _cluster[_first].Node.View.Map!.IsMoving(Partition).ShouldBeTrue();
        _cluster[_second].CallAndWait("GET", "k").ShouldBe("$2 10");
    }

    [Fact]
    public void A_delayed_first_attempt_does_not_run_after_the_other_replicas_restart()
    {
        CommitRetryAndOverwrite();
        Restart(_second);
        Restart(_third);

        _cluster.Heal(_client, _first);
        _cluster.Elapse(500);

        _cluster[_second].CallAndWait("GET", "k").ShouldBe("$2 10");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_retry_does_not_run_after_a_move(bool isSetOlder)
    {
        CommitFirstAttemptAndOverwrite(isSetOlder);
        MoveTo(_third, _spares[0], _spares[1]);

        Retry().ShouldStartWith("-TIMEOUT");
        _cluster[_third].CallAndWait("GET", "k").ShouldBe("$2 10");
    }

    [Fact]
    public void A_retry_does_not_run_after_another_update_has_built_on_a_much_older_write()
    {
        _cluster = NewCluster(tombstoneAgeMs: 3_600_000);
        _cluster[_client].Call("INCR", "k").ShouldBe(":1");
        _cluster.Elapse(20);
        int[] others = [_first, _second, _client, .. _spares];
        foreach (int node in others)
            _cluster.Cut(_third, node);
        _cluster[_third].Call("SET", "k", "10").ShouldBeEmpty();
        _cluster.Elapse(20_000); // longer than the lifetime of a request ID
        _cluster[_third].TakeOutput().ShouldStartWith("-TIMEOUT");
        SendWithoutHedging(cutFrom: _first, cutTo: _client);
        _cluster[_second].Call("GET", "k").ShouldBe("$1 2");
        foreach (int node in others)
            _cluster.Heal(_third, node);
        _cluster.Elapse(100);
        _cluster[_second].CallAndWait("INCR", "k").ShouldBe(":11");
        MoveTo(_third, _spares[0], _spares[1]);

        Retry().ShouldStartWith("-TIMEOUT");
        _cluster[_third].CallAndWait("GET", "k").ShouldBe("$2 11");
    }

    [Fact]
    public void A_coordinator_gets_the_newer_map_of_the_sender_before_it_runs_the_command()
    {
        int[] others = [_first, _second, _third, .. _spares];
        foreach (int node in others)
            _cluster.Cut(_client, node);
        ClusterMap moving = BeginMoveTo([_third, _spares[0], _spares[1]], informed: [_client]);
        _cluster.DropFrames(_client, _first); // the announcement of the map
        _cluster.Heal(_client, _first);
        _cluster.Cut(_first, _client);
        _cluster[_client].Call("INCR", "k").ShouldBeEmpty();

        // Under the older map, only the replicas that are about to leave would have the attempt.
        _cluster[_first].Node.View.Map!.Epoch.ShouldBeLessThan(moving.Epoch);
        _cluster[_second].Call("EXISTS", "k").ShouldBe(":0");

        _cluster.Heal(_first, _client);
        _cluster.Elapse(500);
        _cluster[_client].TakeOutput().ShouldBe(":1");
    }

    [Fact]
    public void A_retry_does_not_run_on_a_coordinator_that_has_restarted()
    {
        CommitFirstAttemptAndOverwrite(isSetOlder: true);
        Restart(_second);
        _cluster.Kill(_first);

        Retry().ShouldStartWith("-TIMEOUT");
        _cluster[_third].CallAndWait("GET", "k").ShouldBe("$2 10");
    }

    [Fact]
    public void A_retry_does_not_trust_a_replica_that_has_restarted()
    {
        // The retry's coordinator misses the first attempt, so only the restarted replica could have reported it.
        CommitFirstAttemptBeforeDelayedSet(writer: _second, witness: _third);
        Restart(_third);
        _cluster.Kill(_first);

        Retry().ShouldStartWith("-TIMEOUT");
        _cluster[_third].CallAndWait("GET", "k").ShouldBe("$2 10");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_retry_succeeds_on_an_older_value_after_at_most_one_step_of_a_move(bool beginsFirst)
    {
        _cluster[_second].Call("SET", "k", "10").ShouldBe("+OK");
        ClusterMap moving = BeginMoveTo(_first, _spares[0], _spares[1]);
        if (!beginsFirst)
            CompleteMove(moving);
        SendWithoutHedging(cutFrom: _client, cutTo: _first);
        _cluster.DropFrames(_client, _first);
        if (beginsFirst)
            CompleteMove(moving);

        Retry().ShouldBe(":11");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_retry_does_not_run_after_the_other_replicas_restart(bool isSetOlder)
    {
        CommitFirstAttemptAndOverwrite(isSetOlder);
        Restart(_second);
        Restart(_third);

        Retry().ShouldStartWith("-TIMEOUT");
        _cluster[_third].CallAndWait("GET", "k").ShouldBe("$2 10");
    }

    [Fact]
    public void A_command_that_has_only_one_attempt_succeeds_despite_a_move_and_a_newer_write()
    {
        SendWithoutHedging(cutFrom: _client, cutTo: _first);
        _cluster.Elapse(40);
        _cluster[_second].Call("SET", "k", "10").ShouldBe("+OK");
        MoveTo(_first, _spares[0], _spares[1]);

        _cluster.Heal(_client, _first);
        _cluster.Run();
        _cluster.Paused = -1;
        _cluster.Run();
        _cluster.Elapse(500);

        _cluster[_spares[0]].CallAndWait("GET", "k").ShouldBe("$2 11");
        _cluster[_client].TakeOutput().ShouldBe(":11");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_pipeline_that_is_one_step_behind_a_move_succeeds(bool keepsFirstReplica)
    {
        ClusterMap moving = BeginMoveTo(keepsFirstReplica ? _first : _second, _spares[0], _spares[1]);
        _cluster.Cut(_client, _first);
        _cluster[_client].Call("INCR", "k").ShouldBeEmpty();
        _cluster.Elapse(20);
        _cluster[_second].Call("SET", "k", "10").ShouldBe("+OK");
        _cluster.Elapse(20);
        _cluster[_client].Call("INCR", "k").ShouldBeEmpty();
        _cluster.Paused = _client;
        CompleteMove(moving);

        _cluster.Paused = -1;
        _cluster.Heal(_client, _first);
        _cluster.Run();
        _cluster.Elapse(500);

        _cluster[_client].TakeOutput().ShouldBe(":11 :12");
    }

    [Fact]
    public void A_retry_does_not_run_after_the_tombstone_was_collected_and_the_key_has_moved()
    {
        _cluster.Cut(_first, _client);
        _cluster[_client].Call("INCR", "k").ShouldBeEmpty();
        _cluster.DropFrames(_first, _client);
        _cluster.Heal(_first, _client);
        _cluster[_second].Call("GETDEL", "k").ShouldBe("$1 1");
        for (int ticks = 0; _cluster[_third].Node.Shards[0].Store.Counts(0, Partition).Records > 0; ticks++)
        {
            ticks.ShouldBeLessThan(100);
            _cluster.Elapse(20);
        }
        _cluster.Paused = _client;
        MoveTo(_third, _spares[0], _spares[1]);

        Retry().ShouldStartWith("-TIMEOUT");
        _cluster[_third].CallAndWait("EXISTS", "k").ShouldBe(":0");
    }

    private static LoopCluster NewCluster(int tombstoneAgeMs) => new(
        Nodes, shards: 1, options: LoopCluster.TwoRounds with { TombstoneAgeMs = tombstoneAgeMs },
        order: PipelineOrder.Key,
        storage: new StorageOptions { SegmentBytes = 1 << 18, Durability = Durability.Always });

    private ushort Partition => (ushort)_cluster[0].PartitionOf("k");

    /// <summary>The first attempt stays in its link, and the client's node sends another.</summary>
    private void CommitRetryAndOverwrite()
    {
        _cluster.Cut(_client, _first);
        _cluster[_client].Call("INCR", "k").ShouldBeEmpty();
        _cluster.Elapse(400);
        _cluster[_client].TakeOutput().ShouldBe(":1");
        _cluster[_second].Call("SET", "k", "10").ShouldBe("+OK");
    }

    /// <summary>The reply to the first attempt stays in its link.</summary>
    private void CommitFirstAttemptAndOverwrite(bool isSetOlder)
    {
        if (isSetOlder)
        {
            CommitFirstAttemptBeforeDelayedSet(writer: _third, witness: _second);
            return;
        }
        SendWithoutHedging(cutFrom: _first, cutTo: _client);
        _cluster.Elapse(40);
        _cluster[_second].Call("GET", "k").ShouldBe("$1 1");
        _cluster[_second].Call("SET", "k", "10").ShouldBe("+OK");
    }

    /// <summary>
    /// The SET gets its timestamp before the INCR gets its request ID, but arrives later. It still wins, because the
    /// INCR skips the read and so reuses the timestamp of the previous write.
    /// </summary>
    private void CommitFirstAttemptBeforeDelayedSet(int writer, int witness)
    {
        _cluster[_client].Call("INCR", "k").ShouldBe(":1");
        _cluster.Elapse(20);
        _cluster.Cut(writer, _first);
        _cluster.Cut(writer, witness);
        _cluster[writer].Call("SET", "k", "10").ShouldBeEmpty();
        _cluster.Elapse(20);
        SendWithoutHedging(cutFrom: _first, cutTo: _client);
        _cluster[witness].Call("GET", "k").ShouldBe("$1 2");
        _cluster.Heal(writer, _first);
        _cluster.Heal(writer, witness);
        _cluster.Elapse(20);
        _cluster[writer].TakeOutput().ShouldBe("+OK");
        _cluster[witness].Call("GET", "k").ShouldBe("$2 10");
    }

    /// <summary>Sends the INCR, and pauses the client's node so that it makes no other attempt yet.</summary>
    private void SendWithoutHedging(int cutFrom, int cutTo)
    {
        _cluster.Cut(cutFrom, cutTo);
        _cluster[_client].Call("INCR", "k").ShouldBeEmpty();
        _cluster.Paused = _client;
    }

    private string Retry()
    {
        _cluster.Paused = -1;
        _cluster.Run();
        _cluster.EndLink(_client, (ushort)_first);
        _cluster.Elapse(500);
        return _cluster[_client].TakeOutput();
    }

    private void MoveTo(params int[] replicas) => CompleteMove(BeginMoveTo(replicas));

    private ClusterMap BeginMoveTo(params int[] replicas) => BeginMoveTo(replicas, Enumerable.Range(0, Nodes));

    private ClusterMap BeginMoveTo(int[] replicas, IEnumerable<int> informed)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(_cluster[0].Node.View.Map!);
        draft.Moves[Partition] = new ReplicaMove(MoveStage.Planned, [.. replicas.Select(static node => (ushort)node)]);
        ClusterMap planned = draft.ToMap(), moving = ChangeSteps.Begin(planned, [Partition]);
        Decide(planned);
        Decide(moving, informed);
        return moving;
    }

    private void CompleteMove(ClusterMap moving)
    {
        for (int ticks = 0; !_spares.All(node => _cluster[node].Node.IsInSyncHere(Partition)); ticks++)
        {
            ticks.ShouldBeLessThan(100);
            _cluster.Elapse(20);
        }
        Decide(ChangeSteps.Complete(moving, [Partition]));
        _cluster.Elapse(100);
    }

    private void Decide(ClusterMap map) => Decide(map, Enumerable.Range(0, Nodes));

    private void Decide(ClusterMap map, IEnumerable<int> informed)
    {
        foreach (int node in informed.Where(node => _cluster[node].Node.View.Map!.Epoch < map.Epoch))
            _cluster[node].ControlTurn((control, outbox) => control.OnMapPersisted(map, _cluster.Now, outbox));
    }

    private void Restart(int node)
    {
        _cluster.Elapse(40);
        _cluster.Kill(node);
        var powerLoss = new CrashOptions { Mode = CrashMode.DropUnsynced };
        _cluster.StartOn(node, _cluster[node].Disks[0].CrashClone(new SeededRandom(1), powerLoss));
        _cluster.RestartLinks(node);
        _cluster.Elapse(100);
    }
}
