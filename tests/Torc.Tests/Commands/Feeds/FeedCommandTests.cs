using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Storage;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Eviction;

namespace Torc.Tests.Commands.Feeds;

/// <summary>
/// Tests TORC.FEED CREATE, DROP and LIST, and the commands that are refused while a change feed exists.
/// </summary>
public sealed class FeedCommandTests
{
    private const string Create = "TORC.FEED CREATE f PREFIX p:";

    private readonly FeedAdministration _admin = new(new LoopCluster(1, replicas: 1));

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 2)]
    [InlineData(5, 3)]
    public void A_feed_has_its_streams_until_it_is_dropped(int nodes, int shards)
    {
        var admin = new FeedAdministration(new LoopCluster(nodes, shards: shards)) { Node = nodes - 1 };
        admin.Run("SWAPDB 2 5", "SELECT 2", "SET p:1 v").ShouldBe("+OK +OK +OK");

        admin.Run($"{Create} streams 3 VALUES Both MAXAGE 60 MAXBYTES 1mb").ShouldBe("+OK");

        FeedDefinition feed = admin.Feed!;
        (feed.State, feed.Values, feed.MaxAgeSeconds, feed.MaxBytes)
            .ShouldBe((FeedState.Active, FeedValues.Both, 60, 1 << 20));
        admin.Run("TORC.FEED LIST", "DBSIZE", "TYPE __feed__:f:2").ShouldBe("*1 $1 f :4 +stream");
        admin.Run(Create).ShouldStartWith("-ERR feed f already exists");
        admin.Run("TORC.FEED DROP f", "TORC.FEED LIST", "KEYS *").ShouldBe("+OK *0 *1 $3 p:1");
        admin.Run("TORC.FEED DROP f").ShouldStartWith("-ERR no such feed 'f'");
        admin.Run("FLUSHDB", Create).ShouldBe("+OK +OK");
    }

    [Theory]
    [InlineData("a:b PREFIX p", "invalid feed name")]
    [InlineData("f STREAMS 2", "PREFIX is required")]
    [InlineData("f PREFIX __feed__:x", "PREFIX must be")]
    [InlineData("f PREFIX p PREFIX q", "PREFIX is given twice")]
    [InlineData("f PREFIX p STREAMS", "STREAMS needs a value")]
    [InlineData("f PREFIX p STREAMS 4294967297", "STREAMS must be an integer from 1 to 256")]
    [InlineData("f PREFIX p VALUES 1", "VALUES must be")]
    [InlineData("f PREFIX p MAXAGE 0", "MAXAGE must be")]
    [InlineData("f PREFIX p MAXBYTES -1", "MAXBYTES must be")]
    [InlineData("f PREFIX p FAST", "unknown option 'FAST'")]
    public void Invalid_options_are_refused(string arguments, string error) =>
        _admin.Run($"TORC.FEED CREATE {arguments}").ShouldStartWith($"-ERR {error}");

    [Theory]
    [InlineData("EVAL redis.call('get','p:1');return(redis.pcall('flushdb')) 0")]
    [InlineData("SWAPDB 1 0")]
    [InlineData("TORC.CLUSTER POLICY 0 siblings")]
    public void Changes_that_a_feed_cannot_record_are_refused(string commands)
    {
        _admin.Run("SET p:1 v", Create).ShouldBe("+OK +OK");

        _admin.Run(commands.Split('|')).ShouldContain("-ERR database 0 has the change feed f, so it cannot");

        _admin.Run("SELECT 1", "FLUSHDB", "SWAPDB 1 2", "SELECT 0", "GET p:1").ShouldBe("+OK +OK +OK +OK $1 v");
    }

    [Fact]
    public void The_control_plane_refuses_a_swap_or_policy_change_that_raced_with_the_creation_of_a_feed()
    {
        _admin.Run(Create).ShouldBe("+OK");
        LoopNode node = _admin.Cluster[0];
        OperatorRequest[] changes = [new OperatorRequest.SwapKeyspaces(0, 1), new OperatorRequest.FenceKeyspace(0)];

        foreach (OperatorRequest change in changes)
        {
            node.ControlTurn((control, outbox) => control.Submit(new(9, change), _admin.Cluster.Now, outbox));
            _admin.Cluster.Elapse(100);
            node.Node.Control.Requests[^1].Text.ShouldStartWith("database 0 has the change feed f");
        }
    }

    [Theory]
    [InlineData("siblings", "-ERR database 0 has the policy siblings")]
    [InlineData("active-active", "-ERR database 0 has the policy active-active")]
    [InlineData("linearizable", "+OK")]
    public void A_feed_needs_a_policy_that_orders_writes(string policy, string reply) =>
        _admin.Run($"TORC.CLUSTER POLICY 0 {policy}", Create).ShouldStartWith($"+OK {reply}");

    [Fact]
    public void An_existing_key_is_not_overwritten_by_a_stream()
    {
        _admin.Run("SET __feed__:f:1 mine", $"{Create} STREAMS 2")
            .ShouldStartWith("+OK -ERR the feed needs the key __feed__:f:1, which exists");
        _admin.Run("GET __feed__:f:1", "TORC.FEED LIST").ShouldBe("$4 mine *0");
    }

    [Fact]
    public void Managing_a_feed_needs_the_right_to_read_its_prefix()
    {
        _admin.Run(Create, "ACL SETUSER u on nopass +@all ~q:*", "AUTH u x").ShouldBe("+OK +OK +OK");

        _admin.Run("TORC.FEED DROP f").ShouldStartWith("-NOPERM");
        _admin.Run("TORC.FEED CREATE g PREFIX q").ShouldStartWith("-NOPERM");
        _admin.Run("TORC.FEED CREATE g PREFIX q:", "TORC.FEED DROP g").ShouldBe("+OK +OK");
    }

    [Fact]
    public void Feeds_need_their_cluster_level()
    {
        var admin = new FeedAdministration(new LoopCluster(1, levelMax: ClusterLevel.Feeds - 1));

        admin.Run(Create).ShouldMatch("^-ERR .*level 9");
        admin.Run("TORC.FEED LIST").ShouldBe("*0");
    }

    [Theory]
    [InlineData(StorageMode.Memory)]
    [InlineData(StorageMode.Log)]
    public void Covered_keys_and_streams_are_not_evicted(StorageMode mode)
    {
        LoopCluster cluster = Caches.Open("allkeys-lru", mode: mode);
        cluster.Write("p:", 20);
        cluster.Write("other", 20);
        new FeedAdministration(cluster).Run(Create).ShouldBe("+OK");

        cluster.Write("passing", 4 * Caches.KeyCapacity);

        (cluster[0].Count("p:", 20), cluster[0].Count("__feed__:f:", 1)).ShouldBe((20, 1));
        cluster[0].Count("other", 20).ShouldBeLessThan(10);
    }
}
