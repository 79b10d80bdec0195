using Torc.Node;
using Torc.Storage;
using Torc.Tests.Node.Replication.Eviction;
using Torc.Tests.Node.Replication.Expiry;
using Torc.Tests.Node.Replication.HotKeys;

namespace Torc.Tests.Node.Replication.TombstoneGc;

/// <summary>Tombstones level off although messages or disk reads are slow, as they are on an overloaded node.</summary>
public sealed class OverloadedCollectionTests
{
    private const int TickMs = 20, TicksPerSecond = 1_000 / TickMs;

    private readonly Queue<ColdRead> _batches = new();
    private int _written;

    [Fact]
    public void Slow_agreements_run_side_by_side()
    {
        const int Partitions = 256, PerRound = 4, KeysPerTick = 20;
        var cluster = new LoopCluster(3, Partitions, shards: 1, options: new() { TombstonesPerRound = PerRound });

        RunWithSlowLinks(cluster, seconds: 20, KeysPerTick);

        // The keys of the seconds by which a watermark lags, and those that arrive during an agreement.
        cluster[0].TombstoneCount().ShouldBeLessThan((Partitions * PerRound) + (5 * KeysPerTick * TicksPerSecond));
    }

    [Fact]
    public void A_cache_whose_agreements_time_out_runs_only_as_many_as_it_has_pulls()
    {
        var options = new NodeOptions
        {
            TombstoneAgeMs = 3_000,
            RepairIntervalMs = 3_600_000,
            Eviction = Caches.Policy("allkeys-lru"),
            DataBytesMax = 64 << 20,
        };
        var cluster = new LoopCluster(3, partitions: 1_024, shards: 1, options: options);
        cluster.Repeat("SET key:# v PX 100", 1_000);
        cluster.Cut(1, 2);
        cluster.Elapse(20_000);

        // Each agreement is one operation, and so is its pull.
        PeakOperations(cluster, node: 0, seconds: 10).ShouldBeInRange(1, 2 * options.ExchangesMax);
    }

    [Fact]
    public void A_node_that_returns_gets_its_hints_at_the_usual_pace_although_it_was_left_out()
    {
        var cluster = new LoopCluster(4, partitions: 1, shards: 1, dataCenters: 2, replicas: 1)
        {
            Distances = new(2, FirstToSecond: 80_000, FirstToThird: 0, SecondToThird: 0),
        };
        cluster.Elapse(5_000);
        ushort[] replicas = cluster[0].ReplicasOf("k");
        LoopNode writer = cluster[replicas[0]];
        writer.Call("TORC.CONSISTENCY", "WRITE", "ONE").ShouldBe("+OK");
        cluster.Kill(replicas[1]);
        writer.SendAll(Enumerable.Range(0, 1_000).Select(static key => $"SET key:{key} v"));
        cluster.Elapse(2_000);
        int holder = Enumerable.Range(0, 4).Single(node => cluster[node].HintBytesFor(replicas[1]) > 0);
        cluster[holder].ShardTurn(0, shard => shard.HintReplay.Redirect(0, [replicas[1]]));

        cluster.RestartLinks(replicas[1]);
        cluster.Cut(replicas[1], holder);

        PeakOperations(cluster, holder, seconds: 2).ShouldBe(cluster.Options.HintReplaysMax);
    }

    [Fact]
    public void Writes_in_flight_do_not_make_an_agreement_list_rows()
    {
        var options = new NodeOptions { TombstonesPerRound = 32, RepairIntervalMs = 3_600_000 };
        var cluster = new LoopCluster(3, partitions: 4, shards: 1, options: options);
        cluster.Repeat("SET lasting:# v", 8_000);
        cluster.Elapse(2_000);
        long compared = cluster[1].Node.Shards[0].Repairs.RowsCompared;

        RunWithSlowLinks(cluster, seconds: 20, keysPerTick: 10);

        cluster[1].Node.Shards[0].Tombstones.Collected.ShouldBeGreaterThan(_written / 2);
        (cluster[1].Node.Shards[0].Repairs.RowsCompared - compared).ShouldBeLessThan(100);
    }

    [Theory]
    [InlineData("SET key:# v PX 100", 64)]
    [InlineData("SET key:# v|DEL key:#", 64)]
    [InlineData("SET key:# v PX 100", 4)] // the lists overflow
    [Trait("Category", "Long")]
    public void Writers_slow_down_to_the_rate_at_which_the_disk_reads_tombstones(string commands, int partitions)
    {
        LoopCluster cluster = OpenWithLittleMemory(AbsentNodePolicy.Auto, partitions);
        cluster[0].HeldReads = [];

        long firstPeak = Offer(cluster, commands, seconds: 20);
        int written = _written;
        long laterPeak = Offer(cluster, commands, seconds: 15);

        laterPeak.ShouldBeLessThan(firstPeak + (firstPeak / 5));
        (_written - written).ShouldBeGreaterThan(15 * 200);
    }

    [Fact]
    public void Tombstones_that_wait_for_a_node_slow_nobody_down()
    {
        LoopCluster cluster = OpenWithLittleMemory(AbsentNodePolicy.Wait, partitions: 4);
        cluster.Kill(2);
        cluster[0].HeldReads = [];

        Offer(cluster, "SET key:# v PX 100", seconds: 15, keysPerTick: 20);

        _written.ShouldBe(15 * TicksPerSecond * 20);
        cluster[0].Node.WritePause.UntilMicros.ShouldBe(0);
    }

    /// <summary>The first node sees nothing wrong, but no agreement can finish.</summary>
    [Fact]
    public void Writers_are_released_if_slowing_them_down_does_not_help()
    {
        LoopCluster cluster = OpenWithLittleMemory(AbsentNodePolicy.Auto, partitions: 4);
        cluster.Cut(1, 2);
        cluster.Cut(2, 1);
        cluster[0].HeldReads = [];
        Offer(cluster, "SET key:# v PX 100", seconds: 30, keysPerTick: 20);
        int written = _written;

        Offer(cluster, "SET key:# v PX 100", seconds: 5, keysPerTick: 20);

        cluster[0].Node.Shards[0].Tombstones.Collected.ShouldBe(0);
        (_written - written).ShouldBe(5 * TicksPerSecond * 20);
    }

    [Theory]
    [InlineData("DEL k", true)]
    [InlineData("GETDEL k", true)]
    [InlineData("LPOP k", true)]
    [InlineData("EVAL return 0", true)]
    [InlineData("MULTI|DEL k|EXEC", true)]
    [InlineData("MULTI|DEL k", false)]
    [InlineData("SET k v", true)]
    [InlineData("GET k", false)]
    public void Only_writes_pause_their_connection(string commands, bool pauses)
    {
        var cluster = new LoopCluster(1, partitions: 1, shards: 1);
        cluster[0].Node.WritePause.ExtendTo(long.MaxValue);

        cluster[0].SendAll(commands.Split('|'));
        cluster.Run();

        cluster[0].Session.TakesCommands.ShouldBe(!pauses);
    }

    private static LoopCluster OpenWithLittleMemory(AbsentNodePolicy policy, int partitions) => new(
        3, partitions, shards: 1,
        options: new() { AbsentNodes = policy, LeaveOutBytesMin = 64 << 10, TombstoneAgeMs = 3_000 },
        storage: new StorageOptions { SegmentBytes = 64 << 10, ResidentBytesMax = 256 << 10 });

    private static int PeakOperations(LoopCluster cluster, int node, int seconds)
    {
        int peak = 0;
        for (int tick = 0; tick < seconds * TicksPerSecond; tick++)
        {
            cluster.Elapse(TickMs);
            peak = Math.Max(peak, cluster[node].Node.Shards[0].Operations.Count);
        }
        return peak;
    }

    /// <summary>Writes keys that expire at once, while each message takes a tick.</summary>
    private void RunWithSlowLinks(LoopCluster cluster, int seconds, int keysPerTick)
    {
        for (int tick = 0; tick < seconds * TicksPerSecond; tick++)
        {
            cluster[0].SendAll(Enumerable.Range(_written, keysPerTick).Select(number => $"SET key:{number} v PX 200"));
            _written += keysPerTick;
            cluster.ElapseOneHop(TickMs);
            cluster[0].TakeOutput().ShouldNotContain("-");
        }
    }

    /// <summary>
    /// Offers keys whenever the connection has taken all earlier ones, while the first node's disk serves one batch of
    /// reads in each tick. Returns the most tombstones that the node had.
    /// </summary>
    private long Offer(LoopCluster cluster, string commands, int seconds, int keysPerTick = 100)
    {
        LoopNode node = cluster[0];
        long peak = 0;
        for (int tick = 0; tick < seconds * TicksPerSecond; tick++)
        {
            node.Receive([]);
            if (node.IsIdle)
            {
                node.SendAll(Enumerable.Range(_written, keysPerTick).SelectMany(
                    number => commands.Replace("#", $"{number}").Split('|')));
                _written += keysPerTick;
            }
            cluster.Run();
            ServeReads(node);
            cluster.Elapse(TickMs);
            node.TakeOutput().ShouldNotContain("-");
            peak = Math.Max(peak, node.TombstoneCount());
        }
        return peak;
    }

    /// <summary>Serves the oldest batch. Reads of a few records cost nothing.</summary>
    private void ServeReads(LoopNode node)
    {
        while (node.HeldReads!.TryDequeue(out (int Shard, ColdRead Read) held))
        {
            if (held.Read.TryRunInline())
                node.Read(0, held.Read);
            else
                _batches.Enqueue(held.Read);
        }
        if (_batches.TryDequeue(out ColdRead? batch))
            node.Read(0, batch);
    }
}
