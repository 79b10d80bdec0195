using Torc.Tests.Node;

namespace Torc.Tests.Commands.Feeds;

/// <summary>Tests FLUSHDB and FLUSHALL on a database that has a change feed.</summary>
public sealed class FeedFlushTests
{
    private const string Create = "TORC.FEED CREATE f PREFIX p:", OnlyTheStream = "*1 $12 __feed__:f:0";

    [Theory]
    [InlineData(1, 8)]
    [InlineData(3, 1_024)]
    [InlineData(5, 8)]
    public void A_flush_deletes_all_keys_and_the_feed_records_the_covered_ones(int nodes, int partitions)
    {
        var admin = new FeedAdministration(new LoopCluster(nodes, partitions));
        admin.Run("SWAPDB 0 3", "SET p:1 v EX 1000", "HSET p:2 a b", "RPUSH other a", "SET __feed__:none:0 v");
        admin.Run(Create, "XGROUP CREATE __feed__:f:0 readers 0").ShouldBe("+OK +OK");
        admin.Run("SELECT 1", "SET p:3 v", "SET __feed__:g:0 v").ShouldBe("+OK +OK +OK");

        admin.Run("FLUSHALL", "DBSIZE", "SELECT 0").ShouldBe("+OK :0 +OK");

        admin.Run("KEYS *").ShouldBe(OnlyTheStream);
        admin.Run("FLUSHDB", "SET p:1 again").ShouldBe("+OK +OK");
        string[] entries = admin.Entries();
        entries.ShouldBe(["p:1 del", "p:2 del", "p:1 set"], ignoreOrder: true);
        entries.Last(static entry => entry.StartsWith("p:1", StringComparison.Ordinal)).ShouldBe("p:1 set");
        admin.Run("XREADGROUP GROUP readers one STREAMS __feed__:f:0 >").ShouldContain("p:2");
    }

    [Fact]
    public void A_partition_with_many_pages_is_emptied_and_other_databases_are_left_alone()
    {
        var admin = new FeedAdministration(new LoopCluster(3));
        string[] keys = [.. Enumerable.Range(0, 700).Select(static number => $"p:{{tag}}{number}")];
        admin.Run([.. keys.Select(static key => $"SET {key} v")]).ShouldNotContain("-");
        admin.Run(Create, "SELECT 1", "SET kept v", "SELECT 0").ShouldBe("+OK +OK +OK +OK");

        admin.Run("FLUSHDB", "KEYS *").ShouldBe($"+OK {OnlyTheStream}");

        admin.Entries().ShouldBe(keys.Select(static key => $"{key} del"), ignoreOrder: true);
        admin.Run("SELECT 1", "GET kept").ShouldBe("+OK $1 v");
    }

    [Fact]
    public void A_flush_inside_multi_takes_effect_between_the_other_commands()
    {
        var admin = new FeedAdministration(new LoopCluster(3));
        admin.Run(Create).ShouldBe("+OK");

        admin.Run("WATCH p:1", "MULTI", "SET p:1 v", "FLUSHDB", "SET p:1 w", "EXEC").ShouldEndWith("*3 +OK +OK +OK");

        admin.Entries().ShouldBe(["p:1 set", "p:1 del", "p:1 set"]);
    }

    [Fact]
    public void A_flush_deletes_acknowledged_keys_that_only_one_replica_has()
    {
        var admin = new FeedAdministration(new LoopCluster(3));
        LoopCluster cluster = admin.Cluster;
        admin.Run(Create).ShouldBe("+OK");
        admin.Entries().ShouldBeEmpty();
        cluster.Cut(2, 0);
        cluster.Cut(2, 1);
        cluster[2].Call("TORC.CONSISTENCY", "WRITE", "ONE").ShouldBe("+OK");
        for (int key = 0; key < 20; key++)
            cluster[2].Call("SET", $"other:{key}", "v").ShouldBe("+OK");
        for (int peer = 0; peer < 2; peer++)
        {
            cluster.DropFrames(2, peer);
            cluster.Heal(2, peer);
        }

        admin.Run("FLUSHDB").ShouldBe("+OK");

        cluster.Elapse(5_000);
        admin.Run("TORC.CONSISTENCY READ ALL", "KEYS *").ShouldBe($"+OK {OnlyTheStream}");
    }

    [Fact]
    public void A_flush_deletes_nothing_while_a_node_is_down_because_that_node_may_have_other_keys()
    {
        var admin = new FeedAdministration(new LoopCluster(3));
        admin.Run("SET p:1 v", Create, "SELECT 1", "SET kept v").ShouldBe("+OK +OK +OK +OK");
        admin.Cluster.Kill(2);
        admin.Cluster.Elapse(10_000);

        admin.Run("FLUSHALL").ShouldStartWith("-UNAVAILABLE node 2 is down");

        admin.Run("GET kept", "FLUSHDB", "SELECT 0", "GET p:1").ShouldBe("$1 v +OK +OK $1 v");
    }
}
