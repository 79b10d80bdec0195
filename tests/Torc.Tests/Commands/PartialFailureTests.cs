using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>
/// Tests the replies of multi-key commands when replicas are unavailable. An error must never claim that nothing was
/// written if something may have been.
/// </summary>
public class PartialFailureTests
{
    [Fact]
    public void Multi_key_commands_report_UNAVAILABLE_without_a_quorum()
    {
        var cluster = new LoopCluster(3);
        cluster.Kill(1);
        cluster.Kill(2);
        cluster[0].Call("MSET", "a", "1", "b", "2").ShouldStartWith("-UNAVAILABLE");
        cluster[0].Call("DEL", "a", "b").ShouldStartWith("-UNAVAILABLE");
        cluster[0].Call("FLUSHALL").ShouldStartWith("-UNAVAILABLE");
        cluster[0].Call("DBSIZE").ShouldStartWith(":");
        cluster[0].Call("KEYS", "*").ShouldStartWith("-UNAVAILABLE");
        cluster[0].Call("SCAN", "0").ShouldStartWith("-UNAVAILABLE");
        cluster[0].Call("RANDOMKEY").ShouldStartWith("-UNAVAILABLE");
        cluster[0].Call("INFO").ShouldContain("loading:0");
    }

    /// <summary>
    /// One key's replicas are known to be down. The other key's replicas merely do not reply, so they may have applied
    /// the write.
    /// </summary>
    [Fact]
    public void MSET_reports_TIMEOUT_if_one_of_its_keys_may_have_been_written()
    {
        var cluster = new LoopCluster(6, partitions: 64, sloppy: false);
        string[] keys = [.. Enumerable.Range(0, 500).Select(static i => $"{i}")];
        string refused = keys.First(key => cluster[0].ReplicasOf(key).Order().SequenceEqual<ushort>([0, 4, 5]));
        string lost = keys.First(key => cluster[0].ReplicasOf(key).Order() is var replicas && replicas.First() == 0 && replicas.Last() < 4);
        cluster.Kill(4);
        cluster.Kill(5);
        for (int node = 1; node < 4; node++)
            cluster.Cut(0, node);
        // At QUORUM, MSET would be an all-or-nothing transaction. At TWO, it writes each key separately.
        cluster[0].Call("TORC.CONSISTENCY", "WRITE", "TWO").ShouldBe("+OK");
        cluster[0].CallAndWait("MSET", lost, "v", refused, "v").ShouldBe("");
        cluster.Elapse(2_500);
        cluster[0].TakeOutput().ShouldStartWith("-TIMEOUT");
    }

    [Fact]
    public void Multi_key_commands_work_with_two_of_three_replicas()
    {
        var cluster = new LoopCluster(3);
        cluster.Kill(1);
        cluster[0].Call("MSET", "a", "1", "b", "2").ShouldBe("+OK");
        cluster[2].Call("MGET", "a", "b").ShouldBe("*2 $1 1 $1 2");
        cluster[0].Call("RENAME", "a", "c").ShouldBe("+OK");
        cluster[2].Call("KEYS", "c").ShouldBe("*1 $1 c");
    }

    [Fact]
    public void RENAME_does_not_lose_a_concurrent_write_to_its_source()
    {
        var cluster = new LoopCluster(3);
        cluster[0].Call("SET", "source", "old").ShouldBe("+OK");
        // Another client writes the source while RENAME, which has already read it, waits for the destination's
        // replicas.
        cluster[0].Send("RENAME", "source", "target").ShouldBe("");
        cluster[1].Send("SET", "source", "new");
        cluster.Run();
        cluster[0].TakeOutput().ShouldBe("+OK");
        string target = cluster[2].Call("GET", "target"), source = cluster[2].Call("GET", "source");
        bool newIsKept = target == "$3 new" || source == "$3 new";
        newIsKept.ShouldBeTrue($"target {target}, source {source}");
    }
}
