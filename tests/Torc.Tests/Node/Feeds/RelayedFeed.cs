using System.Text.RegularExpressions;
using Torc.Core.Feeds;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Tests.Node.Feeds;

/// <summary>
/// Helpers for tests of the change feed <c>f</c>, which records the new values of the keys that begin with <c>k</c>.
/// Entries wait in per-key outboxes until they are relayed to the feed's stream.
/// </summary>
internal static class RelayedFeed
{
    public const string StreamKey = "__feed__:f:0";

    public static StorageOptions OnDisk { get; } =
        new() { SegmentBytes = 1 << 20, Durability = Durability.Always, LargeRows = new LargeCollections() };

    public static StorageOptions InMemory { get; } = OnDisk with { Mode = StorageMode.Memory };

    public static LoopCluster WithFeed(this LoopCluster cluster, string options = "")
    {
        cluster.Await($"TORC.FEED CREATE f PREFIX k VALUES new {options}".Trim()).ShouldBe("+OK");
        cluster.Elapse(100);
        return cluster;
    }

    /// <summary>Sends a command, given as words, and lets time pass until it is answered.</summary>
    public static string Await(this LoopCluster cluster, string command, int node = 0)
    {
        List<OperatorRequest> changes = ((TestHost)cluster.NodeHost).RequestedChanges;
        int asked = changes.Count;
        string reply = cluster[node].Call(command.Split(' '));
        for (int ticks = 0; !cluster[node].IsIdle; ticks++)
        {
            ticks.ShouldBeLessThan(1_000, command);
            while (asked < changes.Count)
            {
                var change = new ClusterRequest(asked + 1, changes[asked++]);
                cluster[node].ControlTurn((control, outbox) => control.Submit(change, cluster.Now, outbox));
            }
            cluster.Elapse(20);
            reply += cluster[node].TakeOutput();
        }
        return reply;
    }

    /// <summary>The entries in a stream, as <c>key=value</c>.</summary>
    public static string[] Relayed(this LoopCluster cluster, int node = 0, string stream = StreamKey) =>
    [
        .. Regex.Matches(cluster.Await($"XRANGE {stream} - +", node), @"\$3 key \$\d+ (\S+) .*?\$3 new \$\d+ (\S+)")
            .Select(static entry => $"{entry.Groups[1]}={entry.Groups[2]}"),
    ];

    public static string InfoField(this LoopCluster cluster, string name) =>
        Regex.Match(cluster.Await("TORC.FEED INFO f"), $@" {name} (?::|\$\d+ )(\S+)").Groups[1].Value;

    public static long StoredOutboxes(this LoopNode node) => Enumerable.Range(0, node.Node.PartitionCount).Sum(
        partition => node.Node.Shards.Sum(
            shard => shard.Store.Counts(FeedKeys.OutboxKeyspace, (ushort)partition).Live));
}
