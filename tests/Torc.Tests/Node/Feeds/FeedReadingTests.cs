using System.Globalization;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Tests.Architecture;
using Torc.Tests.Node.Replication.Paging;
using static Torc.Tests.Node.Feeds.RelayedFeed;

namespace Torc.Tests.Node.Feeds;

/// <summary>
/// Tests the retention of a change feed's streams, the FEEDGAP error for readers that have missed entries, and which
/// commands clients may run on the streams.
/// </summary>
public sealed class FeedReadingTests
{
    private const string Gap = "-FEEDGAP ", Read = $"XREAD STREAMS {StreamKey}";
    private const string GroupRead = $"XREADGROUP GROUP g c STREAMS {StreamKey}";

    [Fact]
    public void Only_readers_that_have_missed_a_trimmed_entry_get_an_error()
    {
        LoopCluster cluster = new LoopCluster(3).WithFeed("MAXAGE 2");
        string origin = cluster.InfoField("start-id"), first = Write(cluster, "k1"), second = Write(cluster, "k2");
        cluster.Await($"{Read} 0").ShouldContain("k1");
        cluster.Await($"XRANGE {StreamKey} {origin} +").ShouldContain("k1");
        cluster.Await($"{Read} 5-0").ShouldStartWith(Gap);
        cluster.Elapse(1_800);
        Write(cluster, "k3");
        cluster.Elapse(1_200);

        cluster.Relayed().ShouldBe(["k3=v"]);
        cluster.InfoField("start-id").ShouldBe(second);
        cluster.Await($"{Read} {second}").ShouldContain("k3");
        cluster.Await($"XRANGE {StreamKey} ({second} +").ShouldContain("k3");
        string[] behind =
        [
            $"{Read} 0", $"{Read} {origin}", $"{Read} {first}", $"XREAD BLOCK 0 STREAMS other {StreamKey} 0 {first}",
            $"XRANGE {StreamKey} {second} +", $"XREVRANGE {StreamKey} + ({first}",
        ];
        foreach (string command in behind)
            cluster.Await(command, 1).ShouldStartWith(Gap, customMessage: command);
        cluster.Elapse(2_000);
        cluster.InfoField("length").ShouldBe("0");
        cluster.Await($"{Read} $").ShouldBe("*-1");
    }

    [Fact]
    public void A_group_gets_errors_until_it_has_dealt_with_trimmed_entries()
    {
        LoopCluster cluster = new LoopCluster(3).WithFeed("MAXAGE 1");
        cluster[0].CallPipelined($"XGROUP CREATE {StreamKey} g 0", "XADD other 1 a b", "XGROUP CREATE other g 0");
        string pending = Write(cluster, "k1");
        cluster.Await($"{GroupRead} >").ShouldContain("k1");
        Write(cluster, "k2");
        (cluster.InfoField("lag"), cluster.InfoField("lag-ms"), cluster.InfoField("pending"))
            .ShouldBe(("1", "40", "1"));
        cluster.Elapse(2_500);
        Write(cluster, "k3");

        cluster.Await($"{GroupRead} >").ShouldStartWith(Gap);
        cluster.Await($"XREADGROUP GROUP g c STREAMS other {StreamKey} > >").ShouldStartWith(Gap);
        cluster.Await($"XGROUP SETID {StreamKey} g {cluster.InfoField("start-id")}").ShouldBe("+OK");
        cluster.Await($"{GroupRead} >").ShouldContain("k3");
        string[] onPending =
        [
            $"{GroupRead} 0", $"XAUTOCLAIM {StreamKey} g d 0 0", $"XCLAIM {StreamKey} g d 0 {pending}",
            $"XREADGROUP GROUP g d CLAIM 0 STREAMS {StreamKey} >",
        ];
        foreach (string command in onPending)
            cluster.Await(command).ShouldStartWith(Gap, customMessage: command);
        cluster.Await($"XACK {StreamKey} g {pending}").ShouldBe(":1");
        foreach (string command in onPending)
            cluster.Await(command).ShouldStartWith("*", customMessage: command);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_group_is_reported_with_a_gap_for_as_long_as_it_gets_errors(bool wasDelivered)
    {
        LoopCluster cluster = new LoopCluster(3).WithFeed("MAXAGE 1");
        cluster.Await($"XGROUP CREATE {StreamKey} g 0");
        string id = Write(cluster, "k1");
        if (wasDelivered)
            cluster.Await($"{GroupRead} >").ShouldContain("k1");
        cluster.InfoField("gap").ShouldBe("0");

        cluster.Elapse(2_500);

        cluster.Await($"{GroupRead} {(wasDelivered ? "0" : ">")}").ShouldStartWith(Gap);
        cluster.InfoField("gap").ShouldBe("1");
        cluster.Await(wasDelivered ? $"XACK {StreamKey} g {id}" : $"XGROUP SETID {StreamKey} g {id}");
        cluster.InfoField("gap").ShouldBe("0");
    }

    [Theory]
    [InlineData("XGROUP CREATE @ g 0 MKSTREAM")]
    [InlineData("XGROUP CREATE @ g 0-0")]
    [InlineData("XGROUP CREATE @ g $", "XGROUP SETID @ g 0")]
    public void A_group_at_0_starts_at_the_oldest_retained_entry_and_still_notices_later_gaps(params string[] commands)
    {
        LoopCluster cluster = new LoopCluster(3).WithFeed("MAXAGE 1");
        cluster.Await($"XGROUP CREATE {StreamKey} early 0").ShouldBe("+OK");
        Write(cluster, "k1");
        cluster.Elapse(2_500);
        Write(cluster, "k2");
        foreach (string command in commands)
            cluster.Await(command.Replace("@", StreamKey, StringComparison.Ordinal)).ShouldBe("+OK");
        cluster.Await($"XGROUP CREATE {StreamKey} idle 0").ShouldBe("+OK");

        cluster.Await($"{GroupRead} >").ShouldContain("k2");
        cluster.Await($"XGROUP CREATE {StreamKey} early 0").ShouldStartWith("-BUSYGROUP");
        cluster.Await($"XREADGROUP GROUP early c STREAMS {StreamKey} >").ShouldStartWith(Gap);
        cluster.Elapse(2_500);
        cluster.Await($"XREADGROUP GROUP idle c STREAMS {StreamKey} >").ShouldStartWith(Gap);
    }

    [Theory]
    [InlineData(5_000, int.MaxValue)]
    [InlineData(100_000, int.MaxValue)]
    [InlineData(100_000, 64 << 10)]
    public void A_stream_keeps_the_newest_entries_within_its_size(int bytesMax, int unpagedBytesMax)
    {
        var options = new NodeOptions { Paging = new PagingOptions { UnpagedBytesMax = unpagedBytesMax } };
        var cluster = new LoopCluster(3, shards: 1, options: options, storage: OnDisk with { SegmentBytes = 1 << 18 });
        cluster.WithFeed($"MAXBYTES {bytesMax}");
        string[] values = [.. Enumerable.Range(0, 200).Select(static at => at + new string('x', at * 397 % 2_000))];
        foreach (string value in values)
        {
            cluster.Await($"SET k {value}").ShouldBe("+OK");
            cluster.Elapse(20);
        }

        int.Parse(cluster.InfoField("bytes"), CultureInfo.InvariantCulture).ShouldBeInRange(bytesMax - 3_500, bytesMax);
        (cluster.RowOf(0, StreamKey)?.IsPaged ?? false).ShouldBe(bytesMax > unpagedBytesMax);
        string[] kept = cluster.Relayed();
        kept.ShouldBe(values[^kept.Length..].Select(static value => $"k={value}"));
        cluster.InfoField("length").ShouldBe($"{kept.Length}");
        cluster.Await($"{Read} 0").ShouldStartWith(Gap);
    }

    [Fact]
    public void Readers_of_a_dropped_feed_get_an_error()
    {
        LoopCluster cluster = new LoopCluster(3).WithFeed();
        string last = Write(cluster, "k");
        cluster.Await($"XGROUP CREATE {StreamKey} g $").ShouldBe("+OK");
        cluster[1].CallPipelined($"XREAD BLOCK 0 STREAMS {StreamKey} $").ShouldBe("");
        cluster[2].CallPipelined($"XREADGROUP GROUP g c BLOCK 0 STREAMS {StreamKey} >").ShouldBe("");
        cluster.Await("TORC.FEED DROP f").ShouldBe("+OK");
        cluster.Elapse(2_000);

        cluster[1].TakeOutput().ShouldStartWith(Gap);
        cluster[2].TakeOutput().ShouldStartWith(Gap);
        cluster.Await($"{Read} {last}").ShouldStartWith(Gap);
        cluster.Await($"XGROUP CREATE {StreamKey} g $ MKSTREAM").ShouldStartWith(Gap);
        cluster.WithFeed().Await($"{Read} {last}").ShouldStartWith(Gap);
    }

    [Fact]
    public void Clients_cannot_change_a_stream()
    {
        LoopCluster cluster = new(3);
        cluster[1].CallPipelined("MULTI", $"DEL {StreamKey}").ShouldBe("+OK +QUEUED");
        string id = Write(cluster.WithFeed(), "k");
        string[] changes =
        [
            "XADD @ * a b", "XTRIM @ MAXLEN 0", $"XDEL @ {id}", $"XACKDEL @ g IDS 1 {id}", "XSETID @ 9999999999999",
            "DEL other @", "UNLINK @", "EXPIRE @ 1", "RENAME @ other", "RENAME k @", "COPY k @ REPLACE", "MOVE @ 1",
            "SET @ v", "MSET other v @ v", "SORT other STORE @", "SUNIONSTORE @ other", "EVAL redis.call('del','@') 0",
        ];
        foreach (string change in changes.Select(static text => text.Replace("@", StreamKey, StringComparison.Ordinal)))
            cluster.Await(change).ShouldContain("belongs to a feed", customMessage: change);
        cluster.Await("EXEC", 1).ShouldContain("belongs to a feed");
        cluster[2].CallPipelined("SELECT 1", "SET a b", $"COPY a {StreamKey} DB 0 REPLACE").ShouldContain("to a feed");
        cluster.Await($"{Read} 0", 2).ShouldContain("select database 0");

        cluster.Await($"COPY {StreamKey} other").ShouldBe(":1");
        cluster.Relayed().ShouldBe(["k=v"]);
    }

    [Theory]
    [InlineData("~k1*", false)]
    [InlineData("%W~k*", false)]
    [InlineData("(~k* +strlen)", false)]
    [InlineData("%R~k*", true)]
    public void Reading_a_stream_needs_the_right_to_read_the_prefix(string rule, bool mayRead)
    {
        LoopCluster cluster = new LoopCluster(1, replicas: 1).WithFeed();
        cluster.Await($"ACL SETUSER u on nopass +@all ~__feed__:* {rule}").ShouldBe("+OK");
        cluster.Await("AUTH u any").ShouldBe("+OK");
        string[] reads =
        [
            $"{Read} 0", $"XINFO STREAM {StreamKey}", $"DUMP {StreamKey}", $"COPY {StreamKey} __feed__:copy",
            $"EVAL redis.call('xrange','{StreamKey}','-','+') 0", $"ACL DRYRUN u {Read} 0", "TORC.WATCH __feed__:",
        ];
        foreach (string read in reads)
            cluster.Await(read).Contains("permissions", StringComparison.Ordinal).ShouldBe(!mayRead, read);
    }

    /// <summary>Frameworks send PING and XGROUP CREATE at every start, and claim abandoned entries.</summary>
    [Fact]
    public void The_ACL_rule_of_the_guide_allows_what_group_consumers_send_and_no_other_write()
    {
        const string stream = "__feed__:users:0";
        string rule = Repository.Read("docs/guides/change-feed.md").Split('\n')
            .Single(static line => line.StartsWith("ACL SETUSER mailer ", StringComparison.Ordinal));
        var cluster = new LoopCluster(1, replicas: 1);
        foreach (string command in (string[])["TORC.FEED CREATE users PREFIX user:", "SET user:1 v", rule])
        {
            cluster.Await(command).ShouldBe("+OK");
            cluster.Elapse(100);
        }
        cluster.Await("AUTH mailer PASSWORD").ShouldBe("+OK");
        string[] allowed =
        [
            "PING", "SELECT 0", $"XGROUP CREATE {stream} g 0 MKSTREAM", $"XREADGROUP GROUP g c STREAMS {stream} >",
            $"XPENDING {stream} g", $"XINFO CONSUMERS {stream} g", $"XCLAIM {stream} g d 0 1-1",
            $"XAUTOCLAIM {stream} g d 0 0", $"XACK {stream} g 1-1", $"XGROUP DELCONSUMER {stream} g c",
        ];
        foreach (string command in allowed)
            cluster.Await(command).ShouldNotStartWith("-", customMessage: command);
        foreach (string command in (string[])["SET user:1 w", $"XGROUP DESTROY {stream} g", "GET other"])
            cluster.Await(command).ShouldStartWith("-NOPERM", customMessage: command);
    }

    /// <summary>Returns the ID of the write's entry.</summary>
    private static string Write(LoopCluster cluster, string key)
    {
        cluster.Await($"SET {key} v").ShouldBe("+OK");
        cluster.Elapse(40);
        return cluster.InfoField("last-id");
    }
}
