using Torc.Tests.Node.Replication.HotKeys;

namespace Torc.Tests.Node.Replication.Expiry;

/// <summary>Clients that set TTLs slow down while expiry is behind, and only then.</summary>
public sealed class ExpiryBackpressureTests
{
    private const int OfferedPerTick = 100;

    private int _written, _removed;

    [Fact]
    public void The_backlog_levels_off_if_deletes_are_slower_than_writes()
    {
        LoopCluster cluster = OpenWithSlowDisk();

        Offer(cluster, "SET key:# # PX 1000", ticks: 400);
        long backlog = cluster[0].LiveRecords();
        int written = _written;
        Offer(cluster, "SET key:# # PX 1000", ticks: 400);

        cluster[0].LiveRecords().ShouldBeLessThan(backlog);
        (_written - written).ShouldBeInRange(400 * 8, 400 * OfferedPerTick / 2);
    }

    [Fact]
    public void Writes_without_a_TTL_are_not_slowed_down()
    {
        LoopCluster cluster = OpenWithSlowDisk();
        cluster[0].Node.TtlPause.ExtendTo(long.MaxValue);
        int written = _written;

        Offer(cluster, "SET kept:# #", ticks: 10);

        (_written - written).ShouldBe(10 * OfferedPerTick);
    }

    [Fact]
    public void Keys_that_wait_for_a_site_slow_nobody_down()
    {
        LoopCluster cluster = ExpiringCluster.Open(6, new() { ExpiriesOutstandingMax = 1 }, dataCenters: 2);
        cluster.Kill(1);
        cluster.Kill(3);
        cluster.Elapse(5_000);

        Offer(cluster, "SET key:# # PX 100", ticks: 200);

        cluster[0].Node.ExpiryLagMs.ShouldBeGreaterThan(3_500);
        _written.ShouldBe(200 * OfferedPerTick);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Keys_that_wait_for_a_slow_replica_count_unless_they_expired_while_this_node_was_away(bool wasAway)
    {
        LoopCluster cluster = OpenWithSlowPeers();
        if (wasAway)
            cluster.Kill(0);
        cluster.Elapse(5_000);
        if (wasAway)
            cluster.RestartLinks(0);
        cluster.Elapse(2_000);

        RemoveLate(cluster, ticks: 40, offered: "SET key:# # EX 1000");

        (_written < 40 * OfferedPerTick).ShouldBe(!wasAway);
    }

    [Fact]
    public void Writes_that_arrive_late_do_not_count_as_new_keys()
    {
        LoopCluster cluster = OpenWithSlowPeers();
        cluster.Elapse(5_000);
        cluster.Cut(1, 0);
        cluster.Repeat("SET missed:# v EX 1000", 2_000, node: 1);
        cluster.Elapse(2_000);
        RemoveLate(cluster, ticks: 5);
        cluster[0].Node.TtlPause.UntilMicros.ShouldBe(0);

        cluster.Heal(1, 0);
        RemoveLate(cluster, ticks: 10);

        cluster[0].LiveRecords().ShouldBeGreaterThan(2_000);
        cluster[0].Node.TtlPause.UntilMicros.ShouldBe(0);
    }

    [Fact]
    public void Local_removals_add_to_the_allowance()
    {
        LoopCluster cluster = OpenWithSlowPeers();
        cluster.Elapse(5_000);
        for (int tick = 0; tick < 30; tick++)
            cluster.Repeat($"SET local:# v PX {2_000 + (20 * tick)}", 400, from: 400 * tick);
        cluster.Elapse(2_200);

        RemoveLate(cluster, ticks: 15, offered: "SET key:# # EX 1000");

        _written.ShouldBe(15 * OfferedPerTick);
    }

    /// <summary>Node 0 will have expired hash fields that wait for the other nodes, which delete nothing.</summary>
    private static LoopCluster OpenWithSlowPeers()
    {
        LoopCluster cluster = ExpiringCluster.Open(3, new() { ExpiriesOutstandingMax = 8 });
        cluster[1].Node.DeletesExpired = false;
        cluster[2].Node.DeletesExpired = false;
        cluster.Repeat("HSETEX old:# PX 500 FIELDS 1 f v", 1_000);
        return cluster;
    }

    /// <summary>Removes a few of the waiting keys in each tick, as a slow replica would.</summary>
    private void RemoveLate(LoopCluster cluster, int ticks, string? offered = null)
    {
        for (int tick = 0; tick < ticks; tick++)
        {
            cluster.Repeat("SET old:# v", 4, from: _removed, node: 2);
            _removed += 4;
            if (offered is null)
                cluster.Elapse(20);
            else
                Offer(cluster, offered, ticks: 1);
        }
    }

    /// <summary>Keys are on disk when they expire, and the disk serves 32 reads in each tick.</summary>
    private static LoopCluster OpenWithSlowDisk()
    {
        LoopCluster cluster = ExpiringCluster.Open(1, mode: Torc.Storage.StorageMode.Log);
        cluster[0].Node.Shards[0].Eviction.BytesMax = 1 << 20;
        cluster[0].HeldReads = [];
        return cluster;
    }

    /// <summary>Sends a batch in each tick in which the connection has taken all earlier input.</summary>
    private void Offer(LoopCluster cluster, string command, int ticks)
    {
        LoopNode node = cluster[0];
        string padding = node.HeldReads is null ? "" : new string('v', 300);
        for (int tick = 0; tick < ticks; tick++)
        {
            node.Receive([]);
            if (node.IsIdle)
            {
                node.SendAll(Enumerable.Range(_written, OfferedPerTick)
                    .Select(number => command.Replace(":#", $":{number}").Replace("#", "1" + padding)));
                _written += OfferedPerTick;
            }
            cluster.Run();
            for (int left = node.HeldReads?.Count ?? 0; left > 0; left--)
                node.Read(0, node.HeldReads!.Dequeue().Read);
            cluster.Elapse(20);
            node.TakeOutput().ShouldNotContain("-");
        }
    }
}
