using System.Text;
using Torc.Services.Migration;
using Torc.Tests.Cli.Migration;
using Torc.Tests.Commands.Feeds;

namespace Torc.Tests.Node.Feeds;

/// <summary>Tests ordinary keys whose names resemble those of the streams of a change feed.</summary>
public sealed class StreamNameTests
{
    private const string Create = "TORC.FEED CREATE f PREFIX _";

    private readonly FeedAdministration _admin = new(new LoopCluster(1, replicas: 1));

    [Theory]
    [InlineData("__feed__:mine")]
    [InlineData("__feed__:f:0:dead-letters")]
    [InlineData("__feed__:f:0:1")]
    [InlineData("__feed__:f:256")]
    public void A_feed_records_a_key_whose_name_only_resembles_a_stream(string key)
    {
        _admin.Run($"SET {key} v", $"{Create} SNAPSHOT").ShouldBe("+OK +OK");
        _admin.Entries().ShouldBe([$"{key} snapshot"]);

        _admin.Run($"DEL {key}").ShouldBe(":1");

        _admin.Entries().ShouldBe([$"{key} snapshot", $"{key} del"]);
    }

    [Fact]
    public void A_reserved_name_cannot_be_written_while_a_feed_has_its_prefix()
    {
        _admin.Run("TORC.FEED CREATE g PREFIX user:", "SET __feed__:mine:0 a", Create).ShouldBe("+OK +OK +OK");

        _admin.Run("SET __feed__:mine:0 b").ShouldContain("feed f cannot record");

        _admin.Run("GET __feed__:mine:0").ShouldBe("$1 a");
    }

    [Fact]
    public void A_feed_does_not_take_over_a_key_in_another_database()
    {
        _admin.Run("SELECT 15", "SET __feed__:f:199 mine", "SELECT 0").ShouldBe("+OK +OK +OK");

        _admin.Run($"{Create} STREAMS 256")
            .ShouldStartWith("-ERR the feed needs the key __feed__:f:199, which exists in database 15;");

        _admin.Run("SELECT 15", "DEL __feed__:f:199", "SELECT 0", $"{Create} STREAMS 256").ShouldBe("+OK :1 +OK +OK");
    }

    [Fact]
    public void An_export_leaves_out_only_the_streams()
    {
        using var cluster = new LoopChannel(nodes: 1);
        cluster.Execute("MSET __feed__:f:2 v __feed__:g:0 v").Text.ShouldBe("OK");
        cluster.Execute($"{Create} STREAMS 2").Text.ShouldBe("OK");

        new ClusterReader(cluster).Scan(0).SelectMany(static keys => keys).Select(Encoding.ASCII.GetString)
            .ShouldBe(["__feed__:f:2", "__feed__:g:0"], ignoreOrder: true);
    }
}
