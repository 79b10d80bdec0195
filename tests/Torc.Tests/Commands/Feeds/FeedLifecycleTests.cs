using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Tests.Node;
using Torc.Tests.Node.Feeds;

namespace Torc.Tests.Commands.Feeds;

/// <summary>
/// Tests the start, initial snapshot and drop of a change feed under faults. The driver is the node that runs these
/// steps, which is node 0 while it is up. An outbox holds a key's changes until they are relayed to the feed's streams.
/// </summary>
public sealed class FeedLifecycleTests
{
    private const string Create = "TORC.FEED CREATE f PREFIX p:";

    private readonly LoopCluster _cluster =
        new(3, partitions: 32, options: new NodeOptions { RepairIntervalMs = 3_600_000 });

    private readonly FeedAdministration _admin;

    public FeedLifecycleTests() => _admin = new FeedAdministration(_cluster) { Node = 1 };

    [Fact]
    public void A_write_that_only_one_replica_has_is_on_all_of_them_when_the_feed_starts()
    {
        _cluster[2].Send("TORC.CONSISTENCY", "WRITE", "ONE").ShouldBe("+OK");
        _cluster[2].Send("SET", "p:lone", "v").ShouldBe("+OK");
        _cluster.DropFrames(2, 0);
        _cluster.DropFrames(2, 1);
        _cluster.Elapse(5_000);
        _cluster[1].LiveRecords().ShouldBe(0);

        _admin.Run(Create).ShouldBe("+OK");

        (_cluster[0].LiveRecords(), _cluster[1].LiveRecords()).ShouldBe((2, 2), "the key and the stream");
    }

    [Fact]
    public void A_feed_is_refused_while_a_node_is_down()
    {
        _cluster.Kill(2);

        _admin.Run(Create).ShouldStartWith("-UNAVAILABLE node 2 is down");

        _admin.Feed.ShouldBeNull();
    }

    [Fact]
    public void A_start_waits_for_a_node_with_the_old_map_and_records_nothing_until_then()
    {
        _cluster[1].SendPipelined($"{Create} SNAPSHOT");
        _admin.Until(() => _cluster.NodeHost.LastChangeRequested > 0);
        _cluster.Kill(2);
        _admin.AwaitReply().ShouldStartWith("-TIMEOUT feed f is still starting");
        _admin.Run("SET p:early v").ShouldBe("+OK");
        _cluster[2].CallPipelined("TORC.CONSISTENCY WRITE ONE", "SET p:stale v").ShouldBe("+OK +OK");
        _cluster.Elapse(500);
        _cluster.Events.ShouldContain(static nodeEvent => nodeEvent.Kind == NodeEventKind.FeedDelayed);

        _cluster.RestartLinks(2);
        _admin.Run($"{Create} SNAPSHOT").ShouldBe("+OK");

        _admin.Entries().ShouldBe(["p:early snapshot", "p:stale snapshot"], ignoreOrder: true);
    }

    [Fact]
    public void A_flush_from_a_node_with_the_old_map_is_refused_by_its_coordinator()
    {
        _admin.Run(Create).ShouldBe("+OK");
        CommandSpec spec = _cluster.Commands.Find(InternalCommands.Flush)!;
        var owner = new ReplyRecorder();
        var flush = new Request { Spec = spec, Kind = spec.Kind, Keyspace = KeyspaceSettings.SystemId, Owner = owner };
        flush.Arguments.Add(spec.NameBytes);
        flush.Arguments.Add([0]);
        flush.RouteToPartition(0, keyIndex: 1);

        _cluster[0].ShardTurn(0, shard => shard.RunHere(flush));

        owner.Reply.ShouldContain("database 0 has the change feed f");
    }

    [Fact]
    public void A_snapshot_has_each_covered_key_once()
    {
        _admin.Run("SET p*[\\1 v", "HSET p*[\\2 a b", "SET px[\\3 v", "SET p*[\\4 v", "DEL p*[\\4");

        _admin.Run("TORC.FEED CREATE f PREFIX p*[\\ SNAPSHOT").ShouldBe("+OK");

        _admin.Entries().ShouldBe(["p*[\\1 snapshot", "p*[\\2 snapshot"], ignoreOrder: true);
    }

    [Fact]
    public void A_snapshot_reads_all_pages_of_a_partition_and_skips_the_streams()
    {
        var admin = new FeedAdministration(new LoopCluster(1, partitions: 1, shards: 1));
        admin.Run(SetKeys(2_500), "TORC.FEED CREATE f PREFIX  SNAPSHOT").ShouldBe("+OK +OK");

        admin.Entries().Order().ShouldBe(SnapshotOf(Enumerable.Range(0, 2_500)));
    }

    [Fact]
    public void Another_node_finishes_the_snapshot_of_a_driver_that_died()
    {
        _admin.Run(SetKeys(200)).ShouldBe("+OK");
        _cluster[1].SendPipelined($"{Create} SNAPSHOT");
        _admin.Until(() => _admin.Feed is { HasStreams: true });
        // Delay the messages between the driver's shards, so that the snapshot lasts long enough to save its progress.
        _cluster[0].HoldsOwnFrames = true;
        _cluster.Elapse(11_000);
        _admin.Until(() =>
        {
            _cluster[0].DeliverOneOwnFrame();
            return _admin.Feed!.SnapshotPartitionsDone > 0;
        });
        _admin.Feed!.State.ShouldBe(FeedState.Snapshot);

        _cluster.Kill(0);

        _admin.AwaitReply().ShouldBe("+OK");
        _admin.Entries().Distinct().Order().ShouldBe(SnapshotOf(Enumerable.Range(0, 200)));
    }

    [Fact]
    public void A_snapshot_resumes_at_its_checkpoint()
    {
        _admin.Run(SetKeys(50)).ShouldBe("+OK");

        _cluster.AddFeed("f", "p:", adjust: feed => feed with { State = FeedState.Snapshot, SnapshotPartitionsDone = 20 });

        _admin.Entries().Order()
            .ShouldBe(SnapshotOf(Enumerable.Range(0, 50).Where(key => _cluster[0].PartitionOf($"p:{key}") >= 20)));
    }

    [Fact]
    public void A_drop_deletes_unrelayed_outboxes_although_its_driver_and_client_die()
    {
        _admin.Run("SET __feed__:f:0 text").ShouldBe("+OK"); // relaying fails because the stream's key holds a string
        _cluster.ChangeFeeds(static map => FeedSteps.Add(map, new(0, "f", 0, 0, []) { State = FeedState.Active }));
        _admin.Run(SetKeys(50)).ShouldBe("+OK");
        _cluster[1].SendPipelined("TORC.FEED DROP f");
        _admin.Until(() => _admin.Feed!.State == FeedState.Dropping);
        _admin.OutboxesOn(1).ShouldBe(50);

        _cluster.Kill(0);
        _cluster[1].Reconnect();

        _admin.Until(() => _admin.Feed is null);
        (_admin.OutboxesOn(1), _admin.Run("DBSIZE")).ShouldBe((0, ":50"));
    }

    [Fact]
    public void A_late_command_of_an_old_driver_does_not_touch_the_next_feed_of_that_name()
    {
        _admin.Run(Create).ShouldBe("+OK");
        byte[][] arguments = [FeedKeys.StreamKey("f", 0), [(byte)('0' + _admin.Feed!.Id)]];
        _admin.Run("TORC.FEED DROP f", Create, "SET p:1 v").ShouldBe("+OK +OK +OK");
        byte first = 0;

        _cluster[0].ShardTurn(0, shard => shard.Background.Run(0, "torc.feed.close", arguments, reply => first = reply[0]));

        _admin.Entries().ShouldBe(["p:1 set"]);
        first.ShouldBe((byte)'-');
    }

    private static string SetKeys(int count) =>
        $"MSET {string.Join(' ', Enumerable.Range(0, count).Select(static key => $"p:{key} v"))}";

    private static IEnumerable<string> SnapshotOf(IEnumerable<int> keys) =>
        keys.Select(static key => $"p:{key} snapshot").Order();

    private sealed class ReplyRecorder : IRequestOwner
    {
        public string Reply { get; private set; } = "";

        public void OnEnded(Request request, ReadOnlySpan<byte> reply) => Reply = reply.Text();
    }
}
