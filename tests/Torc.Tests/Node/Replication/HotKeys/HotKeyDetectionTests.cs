using System.Text;
using Torc.Base;
using Torc.Node.Replication.HotKeys;
using Torc.Protocols.Resp;
using Torc.Tests.Node.Clients.Access;

namespace Torc.Tests.Node.Replication.HotKeys;

/// <summary>
/// Tests that hot keys are detected among many other keys, and shown only to users who may read them.
/// </summary>
public sealed class HotKeyDetectionTests
{
    [Fact]
    public void Keys_are_ranked_by_requests_and_by_bytes_and_their_counts_decay()
    {
        var cluster = new LoopCluster(1, shards: 1);
        LoopNode node = cluster[0];
        var random = new SeededRandom(1);
        node.Call("SET", "large", new string('x', 10_000));
        for (int tick = 0; tick < 300; tick++, cluster.Elapse(20))
        {
            // Send 25,000 requests per second, in a periodic pattern that would bias sampling at fixed intervals.
            node.SendAll(Enumerable.Range(0, 500).Select(index =>
                index % 4 == 0 ? "GET read"
                : index % 10 == 1 ? "INCR written"
                : index % 50 == 3 ? "GET large"
                : $"GET cold{random.Below(1_000_000)}"));
            node.TakeOutputBytes();
        }

        IReadOnlyList<HotKey> top = node.Node.HotKeys.Top(3, HotKeyOrder.Requests);
        top.Select(NameOf).ShouldBe(["read", "written", "large"]);
        top[0].Reads.Requests.ShouldBe(6_250, tolerance: 1_000);
        top[1].Writes.Requests.ShouldBe(2_500, tolerance: 500);
        (top[0].Writes.Requests + top[1].Reads.Requests).ShouldBe(0);
        NameOf(node.Node.HotKeys.Top(1, HotKeyOrder.Bytes)[0]).ShouldBe("large");
        cluster.Elapse(30_000);
        node.Node.HotKeys.Top(3, HotKeyOrder.Requests).ShouldBeEmpty();
    }

    [Fact]
    public void CPU_time_is_counted_on_every_replica_but_requests_only_on_the_receiving_node()
    {
        var cluster = new LoopCluster(3, nodeHost: new TestHost { NanosPerReading = 1_000 });
        cluster[0].CallPipelined("SET k v".Times(10));

        cluster[1].Node.HotKeys.Top(1, HotKeyOrder.Requests).ShouldBeEmpty();
        HotKey atReplica = cluster[1].Node.HotKeys.Top(1, HotKeyOrder.Processor).ShouldHaveSingleItem();
        (atReplica.Writes.ProcessorMicros / cluster[0].Node.HotKeys.Top(1, HotKeyOrder.Requests)[0].Writes.Requests).ShouldBe(1, tolerance: 0.001);
    }

    [Fact]
    public void Cluster_wide_counts_are_summed_and_unreachable_nodes_are_listed()
    {
        var cluster = new LoopCluster(3);
        cluster[0].CallPipelined(["SELECT 2", .. "GET here".Times(40), .. "GET all".Times(25)]);
        cluster[1].CallPipelined(["SELECT 2", .. "SET all v".Times(25)]);
        cluster.Kill(2);

        RespValue answer = cluster.Ask(0, "TORC.HOTKEYS");

        answer["keys"]!.Items.Select(static key =>
            (key["key"]!.Text, key["db"]!.Integer, key["reads"]!.Integer > 0, key["writes"]!.Integer > 0))
            .ShouldBe([("all", 2, true, true), ("here", 2, true, false)]);
        answer["missing-nodes"]!.Items.Select(static node => node.Integer).ShouldBe([2]);
        cluster.Ask(0, "TORC.HOTKEYS LOCAL COUNT 1 BY bytes")["keys"]!.Items.ShouldHaveSingleItem()["key"]!.Text.ShouldBe("here");
    }

    [Fact]
    public void Key_names_are_shown_only_to_users_who_may_read_the_key()
    {
        var cluster = new LoopCluster(1);
        string longKey = "ada:" + new string('x', 200);
        cluster[0].Node.Access.UseFile(new MemoryUserFile(
            "user default on nopass ~* +@all\nuser ada on nopass ~ada:* %W~bob:* +hotkeys +torc.hotkeys\n"
            + "user eve on nopass ~*x +hotkeys")).ShouldBeNull();
        cluster[0].CallPipelined([.. "GET bob:1".Times(30), .. "GET ada:1".Times(20), $"GET {longKey}"]);

        cluster[0].Call("AUTH", "ada", "any");
        Names(cluster.Ask(0, "HOTKEYS GET")).ShouldBe(["ada:1", longKey[..128]]);
        cluster.Ask(0, "TORC.HOTKEYS")["keys"]!.Items.Select(static key => key["key"]!.IsNull).ShouldBe([true, false, false]);
        cluster[0].Call("AUTH", "eve", "any");
        Names(cluster.Ask(0, "HOTKEYS GET")).ShouldBeEmpty("a truncated name cannot be matched against a suffix");
    }

    [Fact]
    public void Every_request_between_START_and_STOP_is_counted()
    {
        var cluster = new LoopCluster(1, nodeHost: new TestHost { NanosPerReading = 2_000 });
        LoopNode node = cluster[0];
        node.Call("GET", "before");
        node.CallPipelined("HOTKEYS STOP", "HOTKEYS START METRICS 2 CPU NET COUNT 2").ShouldBe("$-1 +OK");
        node.CallPipelined([.. "GET a".Times(1_000), .. "SET b v".Times(10), "GET c"]);
        cluster.Elapse(100);
        node.CallPipelined("HOTKEYS START METRICS 1 CPU", "HOTKEYS RESET", "HOTKEYS STOP", "GET after")
            .ShouldBe("-ERR hotkey tracking session already in progress -ERR hotkey tracking session in progress, stop tracking first +OK $-1");

        node.Call("HOTKEYS", "GET").ShouldBe(
            "*1 *24 $15 tracking-active :0 $12 sample-ratio :1 $14 selected-slots *1 *2 :0 :16383 "
            + "$25 all-commands-all-slots-us :2022 $32 net-bytes-all-commands-all-slots :25345 "
            + $"$29 collection-start-time-unix-ms :{cluster.WallMs - 100} $22 collection-duration-ms :100 "
            + "$22 total-cpu-time-user-ms :0 $21 total-cpu-time-sys-ms :0 $15 total-net-bytes :25345 "
            + "$14 by-cpu-time-us *4 $1 a :2000 $1 b :20 $12 by-net-bytes *4 $1 a :25000 $1 b :320");
        node.Call("HOTKEYS", "RESET").ShouldBe("+OK");
        Names(cluster.Ask(0, "HOTKEYS GET")).ShouldContain("before");
    }

    [Fact]
    public void START_honors_SLOTS_and_DURATION()
    {
        var cluster = new LoopCluster(1);
        cluster[0].CallPipelined("HOTKEYS START METRICS 1 NET DURATION 1 SLOTS 3 15495 8 7", "GET a", "GET b");
        cluster.Elapse(1_100);
        cluster[0].Call("GET", "a");

        RespValue report = cluster.Ask(0, "HOTKEYS GET").Items[0];

        report["selected-slots"]!.Items.Select(static range => string.Join('-', range.Items.Select(static slot => slot.Integer))).ShouldBe(["7-8", "15495"]);
        (report["tracking-active"]!.Integer, report["net-bytes-all-commands-selected-slots"]!.Integer,
            report["net-bytes-all-commands-all-slots"]!.Integer).ShouldBe((0, 25, 50));
        report["by-cpu-time-us"].ShouldBeNull();
    }

    [Theory]
    [InlineData("HOTKEYS START", "METRICS parameter is required")]
    [InlineData("HOTKEYS START METRICS 3 CPU NET CPU", "METRICS count must be")]
    [InlineData("HOTKEYS START METRICS 2 CPU", "METRICS count does not match")]
    [InlineData("HOTKEYS START METRICS 2 CPU CPU", "METRICS CPU defined more than once")]
    [InlineData("HOTKEYS START METRICS 1 DISK", "METRICS no valid metrics")]
    [InlineData("HOTKEYS START METRICS 1 CPU COUNT 65", "COUNT must be between")]
    [InlineData("HOTKEYS START METRICS 1 CPU SAMPLE 0", "SAMPLE ratio must be positive")]
    [InlineData("HOTKEYS START METRICS 1 CPU DURATION", "syntax error")]
    [InlineData("HOTKEYS START METRICS 1 CPU SLOTS 2 1", "not enough slot numbers")]
    [InlineData("HOTKEYS START METRICS 1 CPU SLOTS 2 1 1", "duplicate slot")]
    [InlineData("HOTKEYS START METRICS 1 CPU SLOTS 1 16384", "Invalid or out of range slot")]
    [InlineData("TORC.HOTKEYS BY colour", "syntax error")]
    [InlineData("TORC.HOTKEYS COUNT", "syntax error")]
    public void Wrong_arguments_are_refused(string command, string error) => new LoopCluster(1)[0].CallPipelined(command).ShouldStartWith("-ERR " + error);

    private static string NameOf(HotKey key) => Encoding.UTF8.GetString(key.Name);

    private static IEnumerable<string> Names(RespValue report) =>
        report.Items[0]["by-net-bytes"]!.Items.Where(static (_, index) => index % 2 == 0)
        .Select(static name => name.Text);
}
