using System.Text;
using System.Text.RegularExpressions;
using Torc.Base;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using static Torc.Tests.Node.Feeds.RelayedFeed;

namespace Torc.Tests.Node.Feeds;

/// <summary>
/// Tests the relay of a change feed. A write appends its entry to a replicated per-key outbox, and the relay, which
/// runs on a replica of the feed's stream, moves the entries from the outboxes to that stream.
/// </summary>
public sealed class RelayTests
{
    private const string GroupRead = "XREADGROUP GROUP g c BLOCK 0";

    [Theory]
    [InlineData(1, 1, 1, "lww")]
    [InlineData(1, 4, 1, "lww")]
    [InlineData(3, 1, 3, "lww")]
    [InlineData(6, 2, 3, "lww")]
    [InlineData(4, 2, 3, "linearizable")]
    public void Small_and_large_entries_arrive_once_and_in_order(int nodes, int shards, int copies, string policy)
    {
        var cluster = new LoopCluster(nodes, shards: shards, replicas: copies, storage: InMemory);
        cluster.Await($"TORC.CLUSTER POLICY 0 {policy}").ShouldBe("+OK");
        cluster.WithFeed("STREAMS 2");
        List<string> written = [];
        for (int write = 0; write < 100; write++)
        {
            (string key, int padding) = write % 10 == 0 ? ($"klarge{write % 20}", 20_000) : ($"k{write % 17}", 0);
            string value = write + new string('x', padding);
            cluster.Await($"SET {key} {value}", write % nodes).ShouldBe("+OK");
            written.Add($"{key}={value}");
        }
        cluster.Elapse(400);

        ByKey([.. cluster.Relayed(), .. cluster.Relayed(stream: "__feed__:f:1")]).ShouldBe(ByKey(written));
        Enumerable.Range(0, nodes).Sum(node => cluster[node].StoredOutboxes()).ShouldBe(0);
    }

    [Theory]
    [InlineData(3, 1, 100_000, "XREAD BLOCK 0")]
    [InlineData(6, 2, 100_000, GroupRead)]
    [InlineData(3, 2, 50, GroupRead)]
    [InlineData(6, 1, 3, "XREAD")]
    public void Busy_keys_neither_starve_nor_stall_a_consumer(int nodes, int shards, int keys, string read)
    {
        LoopCluster cluster = new LoopCluster(nodes, shards: shards, storage: InMemory).WithFeed();
        cluster.Await($"XGROUP CREATE {StreamKey} g 0").ShouldBe("+OK");
        var writers = new Writers(cluster, nodes, keys);
        List<int> writtenByHop = [];
        List<string> consumed = [];
        int delayMs = 0;
        for (int hop = 0, node = 0; hop < 200; hop++)
        {
            writers.Continue();
            if (cluster[node].IsIdle)
            {
                string reply = cluster[node].TakeOutput();
                reply.ShouldNotStartWith("-");
                string[] ids = [.. Regex.Matches(reply, @"(?<= )\d+-\d+(?= \*)").Select(static id => id.Value)];
                consumed.AddRange(ids);
                node = hop * nodes / 200; // the consumer visits every node
                cluster[node].SendPipelined(
                    read != GroupRead ? $"{read} STREAMS {StreamKey} {consumed.LastOrDefault("0")}"
                    : ids.Length > 0 ? $"XACK {StreamKey} g {string.Join(' ', ids)}"
                    : $"{read} STREAMS {StreamKey} >");
            }
            cluster.ElapseOneHop();
            writtenByHop.Add(writers.Acknowledged);
            delayMs = Math.Max(delayMs, writtenByHop.Count(written => written > consumed.Count));
        }
        consumed.Count.ShouldBeGreaterThan(200);
        delayMs.ShouldBeLessThan(100, "simulated milliseconds");
    }

    [Fact]
    public void An_outbox_without_a_majority_does_not_delay_other_outboxes()
    {
        LoopCluster cluster = new LoopCluster(6, partitions: 32).WithFeed();
        ushort[] relays = cluster[0].ReplicasOf(StreamKey);
        string[] keys = [.. Enumerable.Range(0, 100).Select(static key => $"k{key}")];
        string stuck = keys.First(key => cluster[0].ReplicasOf(key).Except(relays).Count() == 2);
        int[] dead = [.. cluster[0].ReplicasOf(stuck).Except(relays)];
        string free = keys.First(key => cluster[0].ReplicasOf(key).Count(node => dead.Contains(node)) < 2);
        cluster.Await($"SET {free} 0").ShouldBe("+OK");
        cluster.Await($"SET {stuck} v").ShouldBe("+OK");
        Array.ForEach(dead, cluster.Kill);

        for (int write = 1; write < 30; write++)
        {
            cluster.Await($"SET {free} {write}", relays[0]).ShouldBe("+OK");
            cluster.Elapse(40);
            cluster.Relayed(relays[0]).Length.ShouldBe(write + 1);
        }
        Array.ForEach(dead, cluster.RestartLinks);
        cluster.Elapse(2_000);
        cluster.Relayed()[^1].ShouldBe($"{stuck}=v");
    }

    [Fact]
    public void A_stream_that_all_replicas_have_lost_starts_again_with_a_gap()
    {
        LoopCluster cluster = new LoopCluster(1, replicas: 1).WithFeed();
        cluster.Await("SET k lost").ShouldBe("+OK");
        string position = cluster.InfoField("last-id");
        cluster.RestartEmpty(0, losesIdentity: false, startCount: 2);
        cluster.Elapse(2_000);
        cluster.Await("SET k v").ShouldBe("+OK");

        cluster.Relayed().ShouldBe(["k=v"]);
        cluster.Await($"XREAD STREAMS {StreamKey} {position}").ShouldStartWith("-FEEDGAP");
    }

    [Fact]
    public void Writers_wait_for_a_relay_that_is_behind()
    {
        var options = new NodeOptions { FeedBacklogKeysMax = 8 };
        LoopCluster cluster = new LoopCluster(3, shards: 1, options: options).WithFeed();
        cluster.Await("SET k first").ShouldBe("+OK");
        // After moving that entry, the relay sleeps briefly. The clock stands still here, so later entries pile up.
        int accepted = Enumerable.Range(0, 50).TakeWhile(key => cluster[0].Call("SET", $"k{key}", "v") != "").Count();

        accepted.ShouldBe(8);
        cluster.Elapse(60);
        cluster[0].TakeOutput().ShouldBe("+OK");
        cluster.Relayed().Length.ShouldBe(10);
    }

    [Fact]
    public void Outboxes_are_found_after_all_nodes_restart()
    {
        LoopCluster cluster = new LoopCluster(3, storage: OnDisk).WithFeed();
        string[] written = WriteWithinPause(cluster, 0);
        for (int node = 0; node < 3; node++)
        {
            cluster[node].SyncDisks();
            cluster.Kill(node);
            cluster.StartOn(
                node, [.. cluster[node].Disks.Select(disk => disk.CrashClone(new SeededRandom(1), new()))]);
            cluster[node].StoredOutboxes().ShouldBeGreaterThan(0);
        }
        for (int node = 0; node < 3; node++)
            cluster.RestartLinks(node);
        cluster.Elapse(5_000);

        cluster.Relayed().ShouldBe(written, ignoreOrder: true);
    }

    [Fact]
    public void Another_replica_takes_over_from_a_dead_relay()
    {
        LoopCluster cluster = new LoopCluster(3).WithFeed();
        ushort[] replicas = cluster[0].ReplicasOf(StreamKey);
        string[] written = WriteWithinPause(cluster, replicas[1]);
        cluster.Kill(replicas[0]);
        cluster.Elapse(1_000);
        cluster.Relayed(replicas[1]).ShouldBe(written, ignoreOrder: true);

        cluster.RestartLinks(replicas[0]);
        cluster.Elapse(3_000);
        cluster.Relayed(replicas[0]).ShouldBe(written, ignoreOrder: true, "its stale outboxes are not relayed again");
        cluster[replicas[0]].StoredOutboxes().ShouldBe(0);
    }

    [Fact]
    public void An_outbox_that_the_relays_own_replica_has_missed_is_relayed()
    {
        LoopCluster cluster = new LoopCluster(3, options: new NodeOptions { RepairIntervalMs = 60_000 }).WithFeed();
        ushort[] replicas = cluster[0].ReplicasOf(StreamKey);
        cluster.Cut(replicas[1], replicas[0]);
        cluster.Await("SET k v", replicas[1]).ShouldBe("+OK");
        cluster.DropFrames(replicas[1], replicas[0]);
        cluster.Heal(replicas[1], replicas[0]);
        cluster[replicas[0]].StoredOutboxes().ShouldBe(0);

        cluster.Elapse(700);
        cluster.Relayed().ShouldBe(["k=v"]);
    }

    [Fact]
    public void Writes_are_refused_when_too_many_wait_for_an_unavailable_stream()
    {
        var options = new NodeOptions { FeedBacklogKeysMax = 1 };
        LoopCluster cluster = new LoopCluster(2, shards: 1, replicas: 1, options: options).WithFeed();
        int relay = cluster[0].ReplicasOf(StreamKey)[0], other = 1 - relay;
        cluster.Kill(relay);
        string[] keys =
            [.. Enumerable.Range(0, 100).Select(key => $"k{key}").Where(key => cluster[0].ReplicasOf(key)[0] == other)];
        foreach (string key in keys[..16])
            cluster.Await($"SET {key} v", other).ShouldBe("+OK");
        cluster.Elapse(20);
        cluster.Await($"SET {keys[16]} v", other).ShouldStartWith("-BUSY");

        cluster.RestartLinks(relay);
        cluster.Elapse(2_000);
        cluster.Relayed().Length.ShouldBe(16);
        cluster.Await($"SET {keys[16]} v", other).ShouldBe("+OK");
    }

    private static string[] ByKey(IEnumerable<string> entries) =>
        [.. entries.OrderBy(static entry => entry.Split('=')[0], StringComparer.Ordinal)];

    /// <summary>
    /// Writes 20 keys, of which 19 stay in their outboxes: the relay sleeps briefly after moving the first entry, and
    /// the simulated clock does not advance.
    /// </summary>
    private static string[] WriteWithinPause(LoopCluster cluster, int node)
    {
        for (int key = 0; key < 20; key++)
            cluster[node].Call("SET", $"k{key}", "v").ShouldBe("+OK");
        cluster[node].StoredOutboxes().ShouldBe(19);
        return [.. Enumerable.Range(0, 20).Select(static key => $"k{key}=v")];
    }

    /// <summary>Clients on all nodes that each write a random key as soon as they have a reply.</summary>
    private sealed class Writers(LoopCluster cluster, int nodes, int keys)
    {
        private readonly Session[] _clients = [.. Enumerable.Range(0, 12).Select(at => cluster[at % nodes].Connect())];
        private readonly SeededRandom _random = new(1);

        public int Acknowledged { get; private set; }

        public void Continue()
        {
            foreach ((int index, Session client) in _clients.Index().Where(static each => each.Item.Outstanding == 0))
            {
                Encoding.ASCII.GetString(client.Output.Written).ShouldBeOneOf("", "+OK\r\n");
                Acknowledged += client.Output.Length > 0 ? 1 : 0;
                client.Output.Clear();
                byte[] command = Encoding.ASCII.GetBytes($"SET k{_random.Between(1, keys)} v\r\n");
                cluster[index % nodes].ReceiveFrom(client, command);
            }
        }
    }
}
