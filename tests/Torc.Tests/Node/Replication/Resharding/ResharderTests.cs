using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Resharding;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Simulator.Defects;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Copying;
using Torc.Storage.Disk;
using Torc.Storage.Inspection;
using Torc.Storage.Segments;
using Torc.Tests.Node.Replication.Transactions.Commits;

namespace Torc.Tests.Node.Replication.Resharding;

/// <summary>
/// Tests rewriting a stopped node's logs for a different number of shards. Besides the data, the new logs must keep
/// Paxos promises, GC watermarks, hints and prepared transactions.
/// </summary>
public sealed class ResharderTests
{
    private static readonly CrashOptions PowerLoss = new() { Mode = CrashMode.DropUnsynced };

    private static readonly StorageOptions OnDisk = new()
    {
        SegmentBytes = 1 << 16,
        DirectoryBytesMax = 16 << 20,
        LargeRows = new LargeCollections(2_000),
    };

    [Fact]
    public void All_kinds_of_values_survive_resharding_and_deleted_ones_stay_deleted()
    {
        var cluster = new LoopCluster(1, shards: 2, storage: OnDisk);
        cluster[0].CallPipelined("SET flushed 1", "FLUSHDB", "SET deleted 1", "DEL deleted", "SET expiring 1 EX 9999");
        foreach ((string key, int fields) in ((string, int)[])[("chunked", 600), ("large", 40), ("edited", 8)])
        {
            for (int field = 0; field < fields; field++)
                cluster[0].CallAndWait("HSET", key, $"f{field}", $"{field}".PadRight(150, 'v')).ShouldBe(":1");
        }
        string[][] reads =
        [
            ["MGET", "flushed", "deleted"], ["PEXPIRETIME", "expiring"], ["DBSIZE"],
            ["HGETALL", "chunked"], ["HGETALL", "large"], ["HGETALL", "edited"],
        ];
        string[] expected = [.. reads.Select(cluster[0].CallAndWait)];
        expected[3].ShouldStartWith("*1200 ");

        foreach (int shards in (int[])[5, 1, 3])
        {
            cluster.Elapse(20);
            Restart(cluster, 0, shards);
            cluster.Elapse(200);
            reads.Select(cluster[0].CallAndWait).ShouldBe(expected);
        }
    }

    [Theory]
    [InlineData(Durability.Always, true)]
    [InlineData(Durability.EverySecond, false)]
    public void Replicas_stay_in_sync_only_if_the_old_logs_were_complete(Durability durability, bool isInSync)
    {
        var cluster = new LoopCluster(3, storage: OnDisk with { Durability = durability });

        Restart(cluster, 0, 3);

        Enumerable.Range(0, cluster.Partitions).Select(cluster[0].Node.IsInSyncHere).Distinct().ShouldBe([isInSync]);
    }

    [Fact]
    public void Peers_see_no_rollback_and_log_offsets_keep_growing()
    {
        var cluster = new LoopCluster(3, shards: 4, storage: OnDisk);
        TorcNode before = cluster[0].Node;
        long reported = before.LogOffset;
        reported.ShouldBePositive();

        Restart(cluster, 0, 3, 1);

        cluster[0].Node.ProcessRuns.OffsetRecoveredAfter(before.Identity.Incarnation).ShouldBe(reported);
        cluster[0].Node.Shards[0].SafeOffset.ShouldBeGreaterThan(reported);
    }

    [Fact]
    public void Promises_and_watermarks_follow_their_partitions()
    {
        var cluster = new LoopCluster(3, storage: OnDisk);
        var watermark = new ReplicaWatermark(GcWatermark: 7, MergedUpTo: 8, ClosedUpTo: 9);
        var promised = new Torc.Core.Clocks.Version((ulong)(cluster.WallMs + 5_000) << 16, 1);
        cluster[0].ShardTurn(0, shard =>
        {
            shard.GcWatermarks.TrySave(shard.For.Core, 4, watermark).ShouldBeTrue();
            shard.Promises.TryInherit(4, promised, out _).ShouldBeTrue();
        });
        cluster[0].Tick();

        Restart(cluster, 0, 3);

        Shard moved = cluster[0].Node.Shards[1];
        moved.GcWatermarks.Of(4).ShouldBe(watermark);
        moved.Promises.Highest(4).Stamp.ShouldBeGreaterThan(promised.Stamp);
        moved.Clock.Latest.ShouldBeGreaterThan(promised.Stamp);
    }

    [Fact]
    public void Hints_are_kept()
    {
        var cluster = new LoopCluster(4, storage: OnDisk);
        cluster.Kill(3);
        cluster.Elapse(3_000);
        for (int key = 0; key < 30; key++)
            cluster[1].CallAndWait("SET", $"key{key}", "1").ShouldBe("+OK");
        cluster.Elapse(100);
        long bytes = cluster[0].HintBytesFor(3);
        bytes.ShouldBePositive();

        Restart(cluster, 0, 3);

        cluster[0].HintBytesFor(3).ShouldBe(bytes);
    }

    [Theory]
    [InlineData(new[] { 4 })]
    [InlineData(new[] { 4, 1 })]
    public void A_prepared_transaction_keeps_its_locks_and_is_applied(int[] shards)
    {
        StagedCluster stage = CommitWithoutResolving();

        Restart(stage.Cluster, 1, shards);

        stage[1].Node.Shards.SelectMany(static shard => shard.Commits.Parts.Holders(null))
            .Sum(static part => part.LockedKeys.Count()).ShouldBe(3);
        stage.Reconnect(1);
        stage.Heal();
        stage.Cluster.Elapse(500);
        ShouldHaveAppliedLocally(stage[1]);
    }

    [Fact]
    public void A_commit_record_is_not_reused_while_any_shard_still_has_the_transaction_prepared()
    {
        StagedCluster stage = CommitWithoutResolving();
        Restart(stage.Cluster, 1, 4);
        stage[1].Interceptor = new WithoutRepair();
        stage.Reconnect(1);
        stage.LoseDelayed(); // the third replica never gets the transaction
        stage.Heal();
        stage.Cluster.Elapse(1_500);

        (stage.Exec(0, "SET {a}1 1", "SET {a}2 1") + stage.Await(0, 40)).ShouldBe("*2 +OK +OK");
        stage[1].Interceptor = new WithoutRepair { LosesBallots = false };
        stage.Cluster.Elapse(3_000);

        ShouldHaveAppliedLocally(stage[1]);
    }

    [Fact]
    public void A_transaction_that_a_crash_cut_short_is_completed_across_the_new_shards()
    {
        var cluster = new LoopCluster(1, shards: 1, storage: OnDisk);
        cluster[0].Call("MSET", "a", "1", "b", "1", "c", "1").ShouldBe("+OK");
        cluster[0].Node.Shards[0].Store.Find(TurnLog.Key, null, out RecordView turn, out _).ShouldBe(FindOutcome.Found);
        long end = turn.EndOffset;
        cluster.Elapse(20);

        cluster.StartOn(0, Reshard(cluster, [new PastLog(cluster[0].Disks[0], OnDisk.SegmentBytes, end)], 4));
        cluster[0].LiveRecords().ShouldBe(0);
        cluster.Elapse(200);

        cluster[0].CallAndWait("MGET", "a", "b", "c").ShouldBe("*3 $1 1 $1 1 $1 1");
    }

    [Fact]
    public void A_write_batch_of_the_legacy_protocol_follows_its_partition()
    {
        var cluster = new LoopCluster(3, shards: 1, storage: OnDisk, levelMax: 6);
        cluster[0].SendPipelined("MULTI", "SET {a}1 1", "SET {a}2 1", "EXEC");
        while (cluster[1].Node.Shards[0].LegacyBatches.IsEmpty)
            cluster.RunOnce().ShouldBeTrue();
        cluster[1].Tick();

        Restart(cluster, 1, 4);

        cluster[1].Node.Shards.Single(static shard => !shard.LegacyBatches.IsEmpty).Index.ShouldBe(cluster[1].ShardOf("a"));
    }

    [Fact]
    public void New_segments_use_the_original_format_at_the_oldest_cluster_level()
    {
        var cluster = new LoopCluster(1, storage: OnDisk with { SupportsEditRecords = false }, levelMax: ClusterLevel.Oldest);

        CrashableDisk disk = Reshard(cluster, cluster[0].Disks, 1)[0];

        using IDiskFile file = disk.Open(FirstSegmentOf(disk));
        byte[] bytes = new byte[SegmentHeader.Bytes];
        file.Read(0, bytes);
        SegmentHeader.Read(bytes, out SegmentHeader header);
        header.Format.ShouldBe(SegmentHeader.FormatWithoutEdits);
    }

    [Fact]
    public void A_lack_of_disk_space_is_found_before_anything_is_written()
    {
        var cluster = new LoopCluster(1, storage: OnDisk);
        var target = new CrashableDisk(capacityBytes: OnDisk.SegmentBytes);
        long mutations = cluster[0].Disks[0].Calls.Mutations;

        Should.Throw<CopyRefusedException>(
            () => new Resharder(OnDisk, cluster.Partitions, cluster.Now).Run(cluster[0].Disks, [target]))
            .Message.ShouldStartWith("the new logs need 1 MiB");

        (target.Calls.Mutations, cluster[0].Disks[0].Calls.Mutations).ShouldBe((0, mutations));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_damaged_log_is_refused(bool hasHintFile)
    {
        var cluster = new LoopCluster(1, shards: 1, storage: OnDisk);
        cluster[0].Call("SET", "a", new string('v', 5_000)).ShouldBe("+OK");
        cluster.Elapse(20);
        CrashableDisk disk = hasHintFile ? Reshard(cluster, cluster[0].Disks, 1)[0] : cluster[0].Disks[0];
        disk.FlipBits(FirstSegmentOf(disk), offset: 3_000, byteCount: 1, count: 1, new SeededRandom(1));

        Should.Throw<CopyRefusedException>(() => Reshard(cluster, [disk], 2)).IsCausedByCorruption.ShouldBeTrue();
    }

    [Fact]
    public void The_log_of_another_shard_is_refused_with_the_reason()
    {
        var cluster = new LoopCluster(1, storage: OnDisk);

        Should.Throw<CopyRefusedException>(() => Reshard(cluster, [cluster[0].Disks[1]], 2))
            .Message.ShouldMatch("^the log of shard 0 cannot be opened: .+");
    }

    [Fact]
    public void A_bad_copy_is_not_blamed_on_the_old_log()
    {
        var cluster = new LoopCluster(1, storage: OnDisk);
        var target = new CrashableDisk();
        var resharder = new Resharder(OnDisk, cluster.Partitions, cluster.Now)
        {
            OnStep = step =>
            {
                if (step == "verifying new shard 0")
                    target.FlipBits(FirstSegmentOf(target), offset: 0, byteCount: 32, count: 20, new SeededRandom(1));
            },
        };

        Should.Throw<CopyRefusedException>(() => resharder.Run(cluster[0].Disks, [target]))
            .Message.ShouldStartWith("the new log of shard 0 ");
    }

    [Fact]
    public void An_unknown_internal_record_is_refused()
    {
        var cluster = new LoopCluster(1, storage: OnDisk);
        cluster[0].Node.Shards[1].Store.PutMetadata(new RecordKey(KeyspaceSettings.LocalId, 0, "future"u8), "1"u8);
        cluster.Elapse(20);

        Should.Throw<CopyRefusedException>(() => Restart(cluster, 0, 1)).Message.ShouldContain("internal records");
    }

    /// <summary>Node 0 has committed and applied a transaction, and node 1 has only prepared it.</summary>
    private static StagedCluster CommitWithoutResolving()
    {
        var stage = new StagedCluster([0, 1, 2], hasDisks: true);
        stage.Delay(static (_, to, kind) => to == 2 || kind == PeerMessageKind.Resolve);
        (stage.Exec(0, "INCR a", "INCR b", "INCR c") + stage.Await(0, 40)).ShouldBe("*3 :1 :1 :1");
        stage[1].Tick();
        stage.Kill(1);
        return stage;
    }

    private static void ShouldHaveAppliedLocally(LoopNode node) =>
        node.CallPipelined("TORC.CONSISTENCY READ ONE", "GET a", "GET b", "GET c").ShouldBe("+OK $1 1 $1 1 $1 1");

    private static string FirstSegmentOf(CrashableDisk disk) =>
        disk.List().First(static file => LogFiles.SequenceOf(file.Name) > 0).Name;

    /// <summary>Cuts a node's power, changes its shards to each count in turn, and starts it without links.</summary>
    private static void Restart(LoopCluster cluster, int node, params int[] counts)
    {
        CrashableDisk[] disks = [.. cluster[node].Disks.Select(static disk => disk.CrashClone(new(1), PowerLoss))];
        cluster.Kill(node);
        cluster.StartOn(node, counts.Aggregate(disks, (sources, count) => Reshard(cluster, sources, count)));
    }

    private static CrashableDisk[] Reshard(LoopCluster cluster, IReadOnlyList<IDisk> sources, int count)
    {
        CrashableDisk[] targets = [.. Enumerable.Range(0, count).Select(static _ => new CrashableDisk())];
        new Resharder(cluster.Storage, cluster.Partitions, cluster.Now).Run(sources, targets);
        cluster.ShardCount = count;
        return targets;
    }

    /// <summary>Delivers only the messages of the commit protocol, so that repair cannot hide a lost write.</summary>
    private sealed class WithoutRepair : FrameTampering
    {
        public bool LosesBallots { get; init; } = true;

        public override void Deliver(Shard shard, ushort from, in PeerMessage message)
        {
            if (message.Kind is PeerMessageKind.Resolve or PeerMessageKind.Ping or PeerMessageKind.Pong
                || (!LosesBallots && message.Kind is PeerMessageKind.Ballot or PeerMessageKind.BallotReply))
                shard.OnPeerMessage(from, message);
        }
    }
}
