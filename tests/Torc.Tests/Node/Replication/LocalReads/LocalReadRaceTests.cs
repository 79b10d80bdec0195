using Torc.Base;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.LocalReads;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Replication.LocalReads;

/// <summary>Node 0 holds a grant for the key <c>k</c>, and the other two nodes change that key without it.</summary>
public sealed class LocalReadRaceTests
{
    private const int Holder = 0, TickMs = 20;
    private const string Old = "$3 old";

    private IndexedCluster _cluster = null!;

    private LoopCluster Loop => _cluster.Loop;

    private long LocalReads => _cluster[Holder].Node.Shards.Sum(static shard => shard.KeyStats.Current.LocalReads);

    private int Grantor => ShardsOf(1).Any(static shard => shard.IssuedGrants.Count > 0) ? 1 : 2;

    public static MatrixTheoryData<string, bool> Changes => new(
        ["SET k new", "APPEND k er", "DEL k", "PEXPIRE k 5", "MSET k new other new", "RENAME k other", "FLUSHDB"],
        [false, true]);

    [Fact]
    public void A_replica_answers_by_itself_until_its_lease_ends()
    {
        Start();
        IsolateHolder();

        _cluster[Holder].Call("GET", "k").ShouldBe(Old);
        LocalReads.ShouldBe(1);

        Loop.Elapse(LocalReadOptions.LeaseMs);
        _cluster[Holder].Call("GET", "k").ShouldBeEmpty();
    }

    [Theory]
    [MemberData(nameof(Changes))]
    public void A_change_waits_for_the_lease_of_a_holder_that_is_cut_off(string command, bool isAtGrantor)
    {
        Start();
        int writer = isAtGrantor ? Grantor : 3 - Grantor;
        IsolateHolder();

        _cluster[writer].Call(command.Split(' ')).ShouldBeEmpty();

        AwaitReply(writer).ShouldBeInRange(LocalReadOptions.LeaseMs - (2 * TickMs), 2 * LocalReadOptions.LeaseWaitMs);
        _cluster[Holder].Call("GET", "k").ShouldBeEmpty();
    }

    [Theory]
    [MemberData(nameof(Changes))]
    public void A_holder_that_hears_only_from_the_grantor_drops_its_grant_at_once(string command, bool isAtGrantor)
    {
        Start();
        int grantor = Grantor, writer = isAtGrantor ? grantor : 3 - grantor;
        Loop.Cut(3 - grantor, Holder);

        _cluster.Ask(writer, command).ShouldNotStartWith("-");
        Loop.Elapse(TickMs);

        _cluster.Ask(Holder, "GET k").ShouldBe(_cluster.Ask(grantor, "GET k"));
        _cluster.Ask(Holder, "GET k").ShouldNotBe(Old);
    }

    [Fact]
    public void No_other_reader_sees_a_change_while_the_holder_may_return_the_old_value()
    {
        Start();
        int grantor = Grantor;
        IsolateHolder();
        _cluster[grantor].Call("SET", "k", "new").ShouldBeEmpty();

        _cluster[3 - grantor].Call("GET", "k").ShouldBeEmpty();

        _cluster[Holder].Call("GET", "k").ShouldBe(Old);
    }

    [Fact]
    public void A_lost_revocation_is_noticed_at_the_next_renewal()
    {
        Start();
        int grantor = Grantor;
        IsolateHolder();
        _cluster[grantor].Call("SET", "k", "new").ShouldBeEmpty();
        Loop.DropFrames(grantor, Holder);
        Loop.Heal(grantor, Holder);
        Loop.Heal(Holder, grantor);

        AwaitReply(grantor);

        _cluster.Ask(Holder, "GET k").ShouldBe("$3 new");
    }

    [Fact]
    public void A_restarted_grantor_reveals_nothing_until_the_leases_of_its_last_run_have_ended()
    {
        Start();
        int grantor = Grantor;
        Loop.Kill(grantor);

        Loop.StartOn(
            grantor, [.. _cluster[grantor].Disks.Select(static disk => disk.CrashClone(new SeededRandom(1), new()))]);
        Loop.RestartLinks(grantor);
        Loop.Elapse(LocalReadOptions.LeaseMs);

        ShardsOf(grantor).ShouldAllBe(static shard => shard.RevealableOffset < 0);
        Loop.Elapse(2_000);
        _cluster.Ask(grantor, "SET k new").ShouldBe("+OK");
    }

    [Fact]
    public void A_new_map_revokes_all_grants()
    {
        Start();

        Change("off");

        _cluster.Ask(Holder, "GET k").ShouldBe(Old);
        _cluster.Ask(Holder, "GET k").ShouldBe(Old);
        LocalReads.ShouldBe(0);
        Grants().ShouldBe((0, 0));
        _cluster[1].Node.View.Map!.Keyspaces[0].LocalReads.ShouldBe(LocalReadsState.WasOn);
    }

    [Fact]
    public void A_holder_that_was_slow_to_confirm_delays_no_further_write()
    {
        Start();
        int grantor = Grantor;
        IsolateHolder();
        _cluster.Ask(grantor, "SET k new").ShouldBe("+OK");
        Loop.Heal(grantor, Holder);
        Loop.Heal(Holder, grantor);
        Loop.Elapse(1_000);

        for (int read = 0; read < 5; read++)
            _cluster.Ask(Holder, "GET k").ShouldBe("$3 new");

        ShardsOf(grantor).ShouldAllBe(static shard => shard.IssuedGrants.Count == 0);
    }

    [Fact]
    public void A_key_expires_under_a_grant()
    {
        Start("SET k old PX 1100");
        _cluster.Ask(Holder, "GET k").ShouldBe(Old);
        LocalReads.ShouldBe(1);

        Loop.Elapse(120);

        _cluster.Ask(Holder, "GET k").ShouldBe("$-1");
    }

    [Fact]
    public void The_tables_are_bounded_and_are_emptied_when_the_reads_stop()
    {
        Start(options: new NodeOptions { LocalReads = new() { GrantsMax = 10 } });

        for (int key = 0; key < 500; key++)
        {
            _cluster.Ask(Holder, $"GET absent{key}").ShouldBe("$-1");
            ShardsOf(Holder).ShouldAllBe(static shard => shard.HeldGrants.Count <= 10);
            ShardsOf(1).ShouldAllBe(static shard => shard.IssuedGrants.Count <= 10);
        }
        Grants().Held.ShouldBePositive();
        Loop.Elapse(75_000);

        Grants().ShouldBe((0, 0));
    }

    [Fact]
    public void A_grantor_that_may_have_lost_writes_revokes_its_grants()
    {
        Start();
        LoopNode grantor = _cluster[Grantor];

        grantor.ShardTurn(grantor.ShardOf("k"), shard => shard.SetInSync((ushort)grantor.PartitionOf("k"), false));
        Loop.Run();

        _cluster.Ask(Holder, "GET k").ShouldBe(Old);
        LocalReads.ShouldBe(0);
    }

    [Fact]
    public void A_flush_of_another_database_keeps_the_grants()
    {
        Start();

        _cluster.Await(1, _cluster[1].CallPipelined("SELECT 1", "SET k v", "FLUSHDB")).ShouldNotContain("-");

        _cluster.Ask(Holder, "GET k").ShouldBe(Old);
        LocalReads.ShouldBe(1);
    }

    [Theory]
    [InlineData(false, "noeviction")]
    [InlineData(true, "allkeys-lfu")]
    public void There_are_no_grants_without_a_reliable_clock_or_in_a_cache(bool isReliable, string policy)
    {
        EvictionPolicy eviction = EvictionPolicy.All.Single(each => each.Name == policy);

        Start(options: new NodeOptions { LocalReads = new() { IsClockReliable = isReliable }, Eviction = eviction });

        Grants().ShouldBe((0, 0));
    }

    [Theory]
    [InlineData(ClusterLevel.Newest, 1, "maybe", "-ERR LOCAL-READS must be on or off, not 'maybe'")]
    [InlineData(9, 1, "on", "-ERR LOCAL-READS requires cluster level 10")]
    [InlineData(ClusterLevel.Newest, 3, "on", "-ERR LOCAL-READS requires a cluster in one data center")]
    public void An_invalid_change_is_refused(byte level, int dataCenters, string value, string error) =>
        new IndexedCluster(3, dataCenters: dataCenters, levelMax: level)
            .Ask(0, $"TORC.CLUSTER DATABASE 0 LOCAL-READS {value}").ShouldStartWith(error);

    private void Start(string write = "SET k old", NodeOptions? options = null)
    {
        _cluster = new IndexedCluster(
            3, storage: new StorageOptions { SegmentBytes = 1 << 18, Durability = Durability.Always },
            options: options);
        Change("on");
        Loop.Elapse(int.CreateChecked(Loop.Options.UpdateLifetimeMs));
        _cluster.Ask(1, write).ShouldBe("+OK");
        Loop.Elapse(1_000);
        _cluster.Ask(Holder, "GET k").ShouldBe(Old);
    }

    private void Change(string value)
    {
        _cluster.Ask(0, $"TORC.CLUSTER DATABASE 0 LOCAL-READS {value}").ShouldNotStartWith("-");
        _cluster.SubmitClusterRequests(0);
        Loop.Elapse(1_000);
    }

    private void IsolateHolder()
    {
        foreach (int peer in (int[])[1, 2])
        {
            Loop.Cut(Holder, peer);
            Loop.Cut(peer, Holder);
        }
    }

    /// <summary>Returns the milliseconds until a node's client has its reply, which must not be an error.</summary>
    private int AwaitReply(int node)
    {
        long beganMs = Loop.WallMs;
        _cluster.Await(node).ShouldNotStartWith("-");
        return (int)(Loop.WallMs - beganMs);
    }

    private IReadOnlyList<Shard> ShardsOf(int node) => _cluster[node].Node.Shards;

    private (int Held, int Issued) Grants() => (
        ShardsOf(Holder).Sum(static shard => shard.HeldGrants.Count),
        ShardsOf(1).Concat(ShardsOf(2)).Sum(static shard => shard.IssuedGrants.Count));
}
