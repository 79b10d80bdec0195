using System.Text;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Services.Health;
using Torc.Services.Http;
using Torc.Tests.Commands;
using Torc.Tests.Node.Replication.HotKeys;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// Tests that every node reports the busy keys that a hash tag would make faster, and no other keys. Busy keys that are
/// used together share a route, which sends their transactions to one shard.
/// </summary>
public sealed class UntaggedKeyTests
{
    private const int SustainedMs = 2 * UntaggedKeyDetector.WindowMs;

    private static readonly string[] Queue = KeysOf("bull:emails:");

    [Theory]
    [InlineData(3, 2)]
    [InlineData(6, 1)]
    public void Keys_on_several_shards_or_replica_sets_are_reported_until_the_load_ends(int nodes, int shards)
    {
        var cluster = new LoopCluster(nodes, shards: shards);
        Load(cluster, SustainedMs, Queue);
        for (int node = 0; node < nodes; node++)
            Prefixes(cluster[node]).Distinct().ShouldBe(["0 bull:emails:"]);

        cluster.Elapse(UntaggedKeyDetector.WindowMs + UntaggedKeyReports.LifetimeMs + 100);
        for (int node = 0; node < nodes; node++)
            Prefixes(cluster[node]).ShouldBeEmpty();
    }

    [Fact]
    public void Partitions_of_one_shard_on_the_same_replicas_are_not_reported()
    {
        var cluster = new LoopCluster(3, shards: 1);
        Queue.Select(cluster[0].PartitionOf).Distinct().Count().ShouldBeGreaterThan(1);
        Load(cluster, SustainedMs, Queue);
        cluster[0].Node.RoutedKeys.ShouldBeGreaterThan(1);
        Prefixes(cluster[0]).ShouldBeEmpty();
    }

    [Fact]
    public void Tagged_queues_are_not_reported_even_if_they_share_a_route()
    {
        var cluster = new LoopCluster(3);
        IEnumerable<string> tags = Enumerable.Range(0, 1_000).Select(static tag => $"{{{tag}}}:");
        string[] keys = [.. tags.DistinctBy(cluster[0].ShardOf).SelectMany(KeysOf)];
        keys.Select(cluster[0].ShardOf).Distinct().Count().ShouldBe(2);
        Load(cluster, SustainedMs, keys);
        cluster[0].Node.RoutedKeys.ShouldBeGreaterThan(1);
        Prefixes(cluster[0]).ShouldBeEmpty();
    }

    [Fact]
    public void A_burst_is_not_reported()
    {
        var cluster = new LoopCluster(3);
        Load(cluster, 200, Queue);
        cluster[0].Node.RoutedKeys.ShouldBeGreaterThan(1);
        cluster.Elapse(SustainedMs);
        Prefixes(cluster[0]).ShouldBeEmpty();
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(20, true)]
    public void Rare_batches_are_reported_only_if_they_are_large(int transactions, bool isReported)
    {
        var cluster = new LoopCluster(3);
        for (int elapsed = 0; elapsed < SustainedMs; elapsed += 300)
        {
            cluster.RouteTo(Queue[0], isBusy: true, Queue);
            cluster[0].SendAll(Write(Queue).Times(transactions));
            cluster.Elapse(300);
        }
        Prefixes(cluster[0]).Any().ShouldBe(isReported);
    }

    [Fact]
    public void Keys_without_a_common_prefix_are_reported_with_examples_and_their_database_number()
    {
        LoopCluster cluster = ClusterAfter("SWAPDB 0 5");
        for (int node = 0; node < 3; node++)
            cluster[node].Call("SELECT", "5");
        string[] keys = KeysOf("job");
        Load(cluster, SustainedMs, keys);

        UntaggedKeys found = cluster[1].Node.UntaggedKeys.Current[0];
        (found.Database, found.Prefix.Length, found.Examples.Count).ShouldBe((5, 0, UntaggedKeys.ExamplesMax));
        found.Examples.Select(Encoding.UTF8.GetString).ShouldBeSubsetOf(keys);
    }

    [Fact]
    public void Below_cluster_level_8_a_report_is_not_sent_to_other_nodes()
    {
        var cluster = new LoopCluster(3, levelMax: ClusterLevel.TransactionHomes - 1);
        for (int elapsed = 0; elapsed < SustainedMs; elapsed += 20)
        {
            cluster.RouteTo(Queue[0], isBusy: true, Queue);
            cluster.Ask(0, Write(Queue)).IsError.ShouldBeFalse();
            cluster.Elapse(20);
        }
        Prefixes(cluster[0]).ShouldBe(["0 bull:emails:"]);
        Prefixes(cluster[1]).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("worker", "secret", "q\\n:", "q\\n:active q\\n:wait")]
    [InlineData("viewer", "secret", "q\\n:", "q\\n:wait")]
    [InlineData("writer", "secret", "", "")]
    [InlineData("worker", "wrong", "", "")]
    [InlineData(null, null, "", "")]
    public void Names_are_shown_only_to_users_who_may_read_the_keys(
        string? user, string? password, string prefix, string examples)
    {
        LoopCluster cluster = ClusterAfter(
            "ACL SETUSER worker on >secret ~q*", "ACL SETUSER viewer on >secret %R~*:wait",
            "ACL SETUSER writer on >secret %W~*", "ACL SETUSER default resetkeys");
        var caller = new HttpCaller("", user, password is null ? null : Encoding.UTF8.GetBytes(password));
        var keys = new UntaggedKeys(0, [.. "q\n:"u8], [[.. "q\n:active"u8], [.. "q\n:wait"u8]]);

        UntaggedKeysStatus shown =
            UntaggedKeysView.Describe(keys, cluster[0].Node.Access.KeyAccessFor(caller, cluster.Now));
        (shown.Prefix, string.Join(' ', shown.Examples)).ShouldBe((prefix, examples));
    }

    private static LoopCluster ClusterAfter(params string[] changes)
    {
        var host = new ScriptedHost(password: null);
        var cluster = new LoopCluster(3, nodeHost: host);
        foreach (string change in changes)
        {
            cluster[0].CallPipelined(change).ShouldBeEmpty();
            var request = new ClusterRequest(host.RequestedChanges.Count, host.RequestedChanges[^1]);
            cluster[0].ControlTurn((control, outbox) => control.Submit(request, cluster.Now, outbox));
            cluster.Elapse(1_000);
            cluster[0].Reconnect();
        }
        return cluster;
    }

    private static string[] KeysOf(string prefix) =>
        [prefix + "wait", prefix + "active", prefix + "id", prefix + "events", prefix + "marker"];

    private static string Write(string[] keys) => "MSET " + string.Join(' ', keys.Select(static key => key + " 1"));

    /// <summary>In every tick, the clients of three nodes compete for the keys.</summary>
    private static void Load(LoopCluster cluster, int milliseconds, string[] keys)
    {
        for (int elapsed = 0; elapsed < milliseconds; elapsed += 20)
        {
            for (int node = 0; node < 3; node++)
                cluster[node].SendAll(Write(keys));
            cluster.Elapse(20);
        }
        cluster.Elapse(200);
        for (int node = 0; node < 3; node++)
            cluster[node].TakeReplies().Count(static reply => !reply.IsError).ShouldBe(milliseconds / 20);
    }

    private static IEnumerable<string> Prefixes(LoopNode node) =>
        node.Node.UntaggedKeys.Current.Select(static keys => $"{keys.Database} {Encoding.UTF8.GetString(keys.Prefix)}");
}
