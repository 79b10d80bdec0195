using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Tests.Commands.Restore;
using Torc.Tests.Node.Replication.Eviction;
using static Torc.Tests.Node.Replication.Transactions.Homes.HomeCluster;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// Tests request records. A request record is an internal row with the results of an envelope, a batch of transactions
/// that a node has sent to the shard that serves their keys (the home). Users must never see the row. Its version is
/// the envelope's ID, and must never be lost, because it prevents a delayed envelope from committing.
/// </summary>
public sealed class RequestRecordTests
{
    private const string Key = Tag + "n";

    [Fact]
    public void A_record_expires_silently_to_a_tombstone_that_is_never_collected()
    {
        const KeyEventKinds events = KeyEventKinds.KeyeventChannel | KeyEventKinds.Expired | KeyEventKinds.Generic
            | KeyEventKinds.New | KeyEventKinds.Missed;
        var cluster = new HomeCluster(options: new NodeOptions { KeyEvents = events, TombstoneAgeMs = 20_000 });
        cluster.Run(cluster.Home, $"SET {Key} 0");
        cluster.Run(cluster.Replica, "PSUBSCRIBE *");
        cluster.Run(cluster.LastReplica, "HELLO 3", "CLIENT TRACKING ON BCAST PREFIX request");
        cluster.Loop.Elapse(100);
        cluster.Run(cluster.Outsider, Increment(Key)).ShouldBe(":1");
        RequestRecord record = cluster.LastRecord;
        RowOf(cluster.Home, record).ShouldBe((record.Id, true));

        cluster.Loop.Elapse(RequestRecord.LifetimeMs + 60_000);

        foreach (LoopNode node in (LoopNode[])[cluster.Home, cluster.Replica, cluster.LastReplica])
        {
            RowOf(node, record).HasValue.ShouldBeFalse();
            RowOf(node, record).Version.ShouldBeGreaterThanOrEqualTo(record.Id);
            node.TakeOutput().ShouldBeEmpty();
            node.Reconnect();
            cluster.Run(node, "INFO stats").ShouldContain(" expired_keys:0 ");
        }
        cluster.Run(cluster.Outsider, Increment(Key)).ShouldBe(":2");
        cluster.LastRecord.Name.ShouldBe(record.Name);
        cluster.Outcomes.ShouldBe([EnvelopeOutcome.Committed, EnvelopeOutcome.Committed]);
    }

    [Fact]
    public void Commands_about_all_keys_neither_show_nor_flush_a_record()
    {
        var cluster = new HomeCluster();
        cluster.Run(cluster.Outsider, Increment(Key)).ShouldBe(":1");

        cluster.Run(cluster.Home, "DBSIZE", "KEYS *", "RANDOMKEY", "SCAN 0 COUNT 1000")
            .ShouldBe($":1 *1 $4 {Key} $4 {Key} *2 $1 0 *1 $4 {Key}");
        cluster.Run(cluster.Home, "FLUSHALL", "DBSIZE").ShouldBe("+OK :0");
        cluster.Loop.Elapse(1_000);

        RowOf(cluster.Home, cluster.LastRecord).ShouldBe((cluster.LastRecord.Id, true));
    }

    [Theory]
    [InlineData("allkeys-lru")]
    [InlineData("volatile-ttl")]
    public void A_cache_does_not_evict_a_record(string policy)
    {
        var cluster = new HomeCluster(Caches.Open(policy, nodes: 3));
        cluster.Loop.RouteTo(Tag, isBusy: true, Key);
        cluster.Run(cluster.Replica, Increment(Key)).ShouldBe(":1");

        cluster.Loop.Write("filler", 3 * Caches.KeyCapacity, "EX", "1000");

        foreach (LoopNode node in cluster.Nodes)
            RowOf(node, cluster.LastRecord).ShouldBe((cluster.LastRecord.Id, true));
    }

    [Fact]
    public void A_backup_at_any_point_of_an_envelope_has_all_of_its_keys_or_none_and_no_record()
    {
        var cluster = new HomeCluster(shards: 1, storage: Durable);
        List<string> restored = [];
        cluster.Outsider.SendPipelined("MSET {q}a 1 {q}b 1");
        do
        {
            using Torc.Commands.Restore.Reading.SavedCluster saved =
                cluster.Loop.Open([.. cluster.Nodes.Select(node => cluster.Loop.BackUpLog(node.Index))]);
            restored.Add(string.Concat(
                Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax).Select(id => saved.Strings((byte)id))));
        }
        while (cluster.Loop.RunOnce());

        restored.Distinct().ShouldBe(["", "{q}a=1 {q}b=1"]);
        cluster.Outcomes.ShouldBe([EnvelopeOutcome.Committed]);
    }
}
