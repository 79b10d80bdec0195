using Torc.Node;
using Torc.Node.Replication.Notifications;
using Torc.Tests.Node.Replication.HotKeys;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Clients.PubSub;

/// <summary>A command that replaces an expired key publishes <c>expired</c> once, before its own events.</summary>
public sealed class ExpiredEventTests
{
    private static readonly (string Commands, string Events)[] Cases =
    [
        ("SET k w", "expired set"),
        ("RPUSH k w", "expired rpush"),
        ("MULTI|SET k w|EXEC", "expired set"),
        ("MULTI|SET k w|APPEND k x|SET {k}other w|SET far w|EXEC", "expired set append"),
        ("MULTI|SET k w|DEL k|EXEC", "expired set del"),
        ("MULTI|GET k|DEL k|SET far w|EXEC", "expired"),
        ("EVAL redis.call('incr','k') 0", "expired incrby"),
        ("SET far w|RENAME far k", "expired rename_to"),
        ("SET far w|COPY far k", "expired copy_to"),
        ("SADD set m|SUNIONSTORE k set", "expired sunionstore"),
        ("RPUSH list m|BLMOVE list k LEFT LEFT 1", "expired lpush"),
        ("MSETNX k w", "expired set"),
    ];

    [Theory]
    [InlineData(1, 1, 0)]
    [InlineData(1, 2, 3)]
    [InlineData(3, 2, 0)]
    [InlineData(3, 2, 3)]
    public void Replacing_an_expired_key_publishes_expired(int nodes, int shards, int database)
    {
        KeyEventLetters.TryParse("KA", out KeyEventKinds kinds).ShouldBeTrue();
        var cluster = new LoopCluster(nodes, shards: shards, options: new NodeOptions { KeyEvents = kinds });
        cluster.Pipeline(0, $"HELLO 3|SELECT {database}|SUBSCRIBE __keyspace@{database}__:k");
        foreach ((string commands, string events) in Cases)
        {
            SweepExpired(cluster, nodes, isOn: false);
            cluster.Pipeline(0, "SET k v PX 20");
            cluster.Elapse(40);
            cluster[0].TakeOutput();

            cluster[0].SendAll(commands.Split('|'));
            cluster.Run();
            SweepExpired(cluster, nodes, isOn: true);
            cluster.Elapse(200);

            string[] words = cluster[0].TakeOutput().Split(' ');
            IEnumerable<string> received = words.Index()
                .Where(static word => word.Item.StartsWith("__keyspace@", StringComparison.Ordinal))
                .Select(channel => words[channel.Index + 2]);
            string.Join(' ', received).ShouldBe(events, commands);
        }
    }

    private static void SweepExpired(LoopCluster cluster, int nodes, bool isOn)
    {
        for (int node = 0; node < nodes; node++)
            cluster[node].Node.DeletesExpired = isOn;
    }
}
