using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// An update is left unfinished on replica A. A later one, which did not see it, is left unfinished on C, with a
/// promise from B. Once that promise has expired, the first update must not spread to B and be read, only to be
/// replaced by the second when C returns.
/// </summary>
public sealed class ExpiredPromiseRaceTests
{
    private const int PromiseLifetimeMs = 60_000;

    private LoopCluster _cluster = null!;
    private int _a, _b, _c;

    public enum Spread
    {
        ReadAtA,
        ReadAtB,
        AntiEntropy,
        AntiEntropyAfterRestart,
        DelayedWrite,
    }

    public static TheoryData<string, string, string, bool, Spread> Histories
    {
        get
        {
            (string First, string Second, string Read)[] updates =
            [
                ("INCR k", "APPEND k x", "$1 1"),
                ("DEL k", "APPEND k x", "$-1"),
                ("INCR k", "DEL k", "$1 1"),
                ("SET k 1 XX PX 20000", "APPEND k x", "$-1"),
                ("SET k 1 XX PX 900000", "APPEND k x", "$1 1"),
            ];
            TheoryData<string, string, string, bool, Spread> histories = [];
            foreach ((string first, string second, string read) in updates)
            {
                foreach (Spread spread in Enum.GetValues<Spread>())
                {
                    histories.Add(first, second, read, false, spread);
                    if (spread != Spread.DelayedWrite)
                        histories.Add(first, second, read, true, spread);
                }
            }
            return histories;
        }
    }

    [Theory]
    [MemberData(nameof(Histories))]
    [Trait("Category", "Long")]
    public void An_update_that_was_read_is_not_replaced_by_one_that_never_saw_it(
        string first, string second, string read, bool isOneRound, Spread spread)
    {
        Start(isOneRound ? new NodeOptions() : LoopCluster.TwoRounds);
        var late = new DelayedMessages(PeerMessageKind.Write) { Others = MessageFilter.Only(PeerMessageKind.Promise) };
        LeaveUnfinished(first, _a, isOneRound, spread == Spread.DelayedWrite ? late : null);
        _cluster.Kill(_a);
        _cluster.Elapse(isOneRound ? PromiseLifetimeMs : 100); // a proposal never overrides a promise
        LeaveUnfinished(second, _c, isOneRound);
        _cluster.Kill(_c);
        if (spread == Spread.AntiEntropyAfterRestart)
            Restart(_b);
        _cluster.Elapse(PromiseLifetimeMs);

        Filter(spread is Spread.AntiEntropy or Spread.AntiEntropyAfterRestart
            ? null
            : MessageFilter.Without(PeerMessageKind.TreeRoots));
        if (spread == Spread.DelayedWrite)
            late.Release(_cluster[_b]);
        _cluster.Link(_a, _b);
        _cluster.Link(_b, _a);
        _cluster.Elapse(spread is Spread.ReadAtA or Spread.ReadAtB ? 20 : 2_000);
        Ask(spread == Spread.ReadAtA ? _a : _b, "GET k").ShouldBe(read);

        Filter(null);
        _cluster.RestartLinks(_c);
        _cluster.Elapse(2_000);
        foreach (int node in (int[])[_c, _a, _b])
            Ask(node, "GET k").ShouldBe(read);
    }

    /// <summary>One replica has an update, and its neighbors in the data center have expired promises.</summary>
    [Theory]
    [InlineData("GET k", "$1 1", false)]
    [InlineData("GET k", "$1 1", true)]
    [InlineData("APPEND k x", ":2", false)]
    [InlineData("APPEND k x", ":2", true)]
    public void Local_levels_stay_available_below_expired_promises(string command, string reply, bool isCutOff)
    {
        _cluster = new LoopCluster(6, partitions: 1, shards: 1, dataCenters: 2, options: LoopCluster.TwoRounds);
        int first = _cluster[0].ReplicasOf("k")[0];
        Filter(MessageFilter.Only(PeerMessageKind.Promise, PeerMessageKind.ReadReply));
        Ask(first, "INCR k").ShouldStartWith("-TIMEOUT");
        Filter(MessageFilter.Only(PeerMessageKind.Promise));
        Ask(first, "SET k 2 NX").ShouldStartWith("-TIMEOUT");
        _cluster.Elapse(PromiseLifetimeMs);
        Filter(MessageFilter.Without(PeerMessageKind.TreeRoots));
        for (int node = 1 - (first % 2); isCutOff && node < 6; node += 2)
            _cluster.Kill(node);

        Ask(first, "TORC.CONSISTENCY READ LOCAL_QUORUM WRITE LOCAL_QUORUM").ShouldBe("+OK");
        Ask(first, command).ShouldBe(reply);
    }

    /// <summary>
    /// B has missed an update, and has an expired promise. Rewriting that update with a new version would replace the
    /// SET that the other side of the split has acknowledged, by a sloppy quorum or at a local level.
    /// </summary>
    [Theory]
    [InlineData(4, 1, "QUORUM")]
    [InlineData(5, 2, "LOCAL_QUORUM")]
    public void Repair_does_not_replace_a_write_that_unreachable_nodes_acknowledged(int nodes, int sites, string level)
    {
        _cluster = new LoopCluster(
            nodes, partitions: 1, shards: 1, dataCenters: sites, options: LoopCluster.TwoRounds,
            factor: sites == 1 ? 3 : 5);
        ushort[] replicas = _cluster[0].ReplicasOf("k");
        int[] near = sites == 1 ? [replicas[0], replicas[1]] : [0, 2, 4];
        (_b, _c) = (near.Last(node => node != replicas[0]), sites == 1 ? replicas[2] : 1);
        _a = near.First(node => node != _b);
        Filter(MessageFilter.Without(PeerMessageKind.TreeRoots));
        _cluster[_b].Interceptor = MessageFilter.Only();
        Ask(replicas[0], "INCR k").ShouldBe(":1");
        Filter(MessageFilter.Without(PeerMessageKind.TreeRoots));
        GiveExpiredPromises(_a, _b);

        foreach (int far in Enumerable.Range(0, nodes).Except(near))
            Array.ForEach(near, node => _cluster.EndLink(node, (ushort)far));
        _cluster.Elapse(100);
        Ask(_c, $"TORC.CONSISTENCY WRITE {level}").ShouldBe("+OK");
        Ask(_c, "SET k new").ShouldBe("+OK");
        Filter(null);
        _cluster.Elapse(5_000);
        Ask(_b, "GET k").ShouldBe("$1 1");

        for (int node = 0; node < nodes; node++)
            _cluster.RestartLinks(node);
        _cluster.Elapse(10_000);
        Ask(_a, "GET k").ShouldBe("$3 new");
    }

    /// <summary>
    /// With a node down, the read that repairs a refused row asks only the nearest quorum, which lacks it.
    /// </summary>
    [Fact]
    public void A_refused_row_does_not_hold_up_the_other_missed_writes()
    {
        int[] far = [2, 5, 8], near = [0, 1, 3, 4, 6, 7];
        _cluster = new LoopCluster(9, partitions: 1, shards: 1, dataCenters: 3, options: LoopCluster.TwoRounds)
        {
            Distances = new(3, FirstToSecond: 20_000, FirstToThird: 80_000, SecondToThird: 80_000),
        };
        Ask(0, "SET k 0").ShouldBe("+OK");
        _cluster.Elapse(500);
        foreach (int node in far)
            Array.ForEach(near, other => _cluster.EndLink(other, (ushort)node));
        _cluster.Elapse(100);
        Ask(2, "TORC.CONSISTENCY READ LOCAL_QUORUM WRITE LOCAL_QUORUM").ShouldBe("+OK");
        Ask(2, "DEL k").ShouldBe(":1");
        for (int key = 0; key < 2_000; key++)
            Ask(2, $"SET other{key} v").ShouldBe("+OK");
        GiveExpiredPromises(0, near[1..]);
        GiveExpiredPromises(3, 0);

        _cluster.Kill(6);
        Filter(MessageFilter.Only());
        foreach (int node in far)
        {
            foreach (int other in near.Where(static other => other != 6))
            {
                _cluster.Link(node, other);
                _cluster.Link(other, node);
            }
        }
        _cluster.Elapse(2_000); // the nodes measure their distances
        Filter(MessageFilter.Without(PeerMessageKind.Hint));
        _cluster.Elapse(20_000);
        _cluster[0].LiveRecords().ShouldBeGreaterThanOrEqualTo(2_000);

        _cluster.RestartLinks(6);
        _cluster.Elapse(10_000);
        LocalValue(0).ShouldBe("$-1");
    }

    /// <summary>B has missed a committed update, and its promise to a command that wrote nothing has expired.</summary>
    [Theory]
    [InlineData(Spread.ReadAtA)]
    [InlineData(Spread.ReadAtB)]
    [InlineData(Spread.AntiEntropy)]
    public void A_committed_update_is_repaired_without_a_new_version(Spread spread)
    {
        Start(LoopCluster.TwoRounds);
        _cluster[_b].Interceptor = MessageFilter.Only();
        Ask(_a, "INCR k").ShouldBe(":1");
        _cluster[_b].Interceptor = MessageFilter.Only(PeerMessageKind.Promise);
        _cluster[_c].Interceptor = MessageFilter.Only();
        _cluster[_a].Interceptor = MessageFilter.Only();
        Ask(_a, "SET k 2 NX").ShouldStartWith("-TIMEOUT");
        _cluster.Elapse(PromiseLifetimeMs);
        long appended = _cluster[_a].Node.Shards[0].Store.AppendedOffset;
        Filter(null);

        if (spread == Spread.AntiEntropy)
        {
            _cluster.Kill(_b);
            _cluster.RestartLinks(_b);
        }
        for (int reads = 0; reads < 10 && spread != Spread.AntiEntropy; reads++)
            _cluster[spread == Spread.ReadAtA ? _a : _b].Call("GET", "k").ShouldBe("$1 1", "without waiting");
        _cluster.Elapse(10_000);

        LocalValue(_b).ShouldBe("$1 1");
        _cluster[_a].Node.Shards[0].Store.AppendedOffset.ShouldBe(appended);
    }

    [Fact]
    public void A_hint_below_an_expired_promise_is_dropped_and_the_replica_fetches_the_row()
    {
        Start(LoopCluster.TwoRounds, nodes: 4);
        _cluster.Kill(_b);
        _cluster.Elapse(100);
        Ask(_a, "INCR k").ShouldBe(":1");
        _cluster.Elapse(100);
        long HintBytes() => Enumerable.Range(0, 4).Sum(node => _cluster[node].HintBytesFor(_b));
        Filter(MessageFilter.Only(PeerMessageKind.Promise));
        _cluster.RestartLinks(_b);
        _cluster.Elapse(100);
        Ask(_a, "SET k 2 NX").ShouldStartWith("-TIMEOUT");
        _cluster.Elapse(PromiseLifetimeMs);
        HintBytes().ShouldBeGreaterThan(0);

        Filter(MessageFilter.Without(PeerMessageKind.TreeRoots));
        _cluster.Elapse(20_000);
        HintBytes().ShouldBe(0);
        LocalValue(_b).ShouldBe("$1 0");

        Filter(null);
        _cluster.Elapse(20_000);
        LocalValue(_b).ShouldBe("$1 1");
    }

    /// <summary>B has missed updates of many or of large keys, and has an expired promise for each.</summary>
    [Theory]
    [InlineData(300, 1, 1)]
    [InlineData(2, 100, 1)] // edited in place
    [InlineData(2, 100, 5_000)] // stored in chunks
    public void Anti_entropy_repairs_all_rows_below_expired_promises(int keys, int fields, int valueBytes)
    {
        Start(LoopCluster.TwoRounds);
        _cluster[_b].Interceptor = MessageFilter.Only();
        for (int n = 0; n < keys * fields; n++)
            Ask(_a, $"HSET h{n % keys} f{n} {new string('v', valueBytes)}").ShouldBe(":1");
        _cluster[_b].Interceptor = MessageFilter.Only(PeerMessageKind.Promise);
        _cluster[_c].Interceptor = MessageFilter.Only();
        _cluster[_a].Interceptor = MessageFilter.Only();
        for (int key = 0; key < keys; key++)
            _cluster[_a].ReceiveFrom(_cluster[_a].Connect(), Encoding.ASCII.GetBytes($"HDEL h{key} missing\r\n"));
        _cluster.Elapse(PromiseLifetimeMs);
        _cluster[_a].TakeOutput();
        Filter(null);

        _cluster.Kill(_b);
        _cluster.RestartLinks(_b);
        _cluster.Elapse(3_000);

        Ask(_b, "TORC.CONSISTENCY READ ONE").ShouldBe("+OK");
        for (int key = 0; key < keys; key++)
            Ask(_b, $"HLEN h{key}").ShouldBe($":{fields}");
    }

    [Fact]
    public void A_read_of_replicas_that_agree_asks_one_peer_even_after_a_restart()
    {
        Start(LoopCluster.TwoRounds);
        Ask(_a, "INCR k").ShouldBe(":1");
        Ask(_a, "SET k 2 NX").ShouldBe("$-1");
        _cluster.Elapse(PromiseLifetimeMs);
        Restart(_b);
        _cluster.RestartLinks(_b);
        _cluster.Elapse(2_000);
        int before = _cluster[_a].ReadsReceived + _cluster[_c].ReadsReceived;

        _cluster[_b].Call("GET", "k").ShouldBe("$1 1");

        (_cluster[_a].ReadsReceived + _cluster[_c].ReadsReceived).ShouldBe(before + 1);
    }

    private void Start(NodeOptions options, int nodes = 3)
    {
        _cluster = new LoopCluster(
            nodes, partitions: 1, shards: 1, options: options,
            storage: new StorageOptions
            {
                SegmentBytes = 1 << 18,
                Durability = Durability.Always,
                LargeRows = new LargeCollections(500),
            });
        ushort[] replicas = _cluster[0].ReplicasOf("k");
        (_a, _c, _b) = (replicas[0], replicas[1], replicas[2]); // C coordinates updates while A is down
        Ask(_b, "SET k 0").ShouldBe("+OK");
        _cluster.Elapse(100);
    }

    /// <summary>Runs an update that only the holder stores. In one round, B proposes it.</summary>
    private void LeaveUnfinished(string command, int holder, bool isOneRound, DelayedMessages? atB = null)
    {
        Filter(MessageFilter.Only(isOneRound ? [] : [PeerMessageKind.Promise, PeerMessageKind.ReadReply]));
        if (isOneRound)
            _cluster[holder].Interceptor = MessageFilter.Only(PeerMessageKind.Proposal);
        if (atB is not null)
            _cluster[_b].Interceptor = atB;
        Ask(isOneRound ? _b : holder, command).ShouldStartWith("-TIMEOUT");
        LocalValue(holder).ShouldNotBe("$1 0");
        LocalValue(_b).ShouldBe("$1 0");
        Filter(MessageFilter.Only());
    }

    /// <summary>Obtains promises for an update of k that never writes, and waits until they have expired.</summary>
    private void GiveExpiredPromises(int from, params int[] replicas)
    {
        _cluster.Elapse(100);
        foreach (int replica in replicas)
        {
            _cluster[from].ShardTurn(0, shard => PromiseMessage.Write(
                shard.Outbox.Immediate((ushort)replica), partition: 0, HintMessage.NoReplyWanted, keyspace: 0,
                wantsData: false, "k"u8, shard.Clock.Stamp(shard.Now, default), RequestId.None, checksFlush: false));
        }
        _cluster.Elapse(PromiseLifetimeMs);
    }

    private void Filter(MessageFilter? filter)
    {
        for (int node = 0; node < _cluster[0].Node.View.Map!.Nodes.Count; node++)
            _cluster[node].Interceptor = filter;
    }

    private void Restart(int node)
    {
        _cluster.Kill(node);
        var powerLoss = new CrashOptions { Mode = CrashMode.DropUnsynced };
        _cluster.StartOn(node, _cluster[node].Disks[0].CrashClone(new SeededRandom(1), powerLoss));
    }

    private string LocalValue(int node)
    {
        Ask(node, "TORC.CONSISTENCY READ ONE").ShouldBe("+OK");
        string value = Ask(node, "GET k");
        Ask(node, "TORC.CONSISTENCY READ QUORUM").ShouldBe("+OK");
        return value;
    }

    private string Ask(int node, string command) => Eviction.Caches.Ask(_cluster, node, command.Split(' '));
}
