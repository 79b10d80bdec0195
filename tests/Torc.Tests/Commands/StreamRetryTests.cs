using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Redelivery and idempotent XADD, with clients on different nodes.</summary>
public sealed class StreamRetryTests
{
    private readonly LoopCluster _cluster = new(3);

    [Fact]
    public void A_blocked_consumer_claims_an_entry_once_it_is_idle()
    {
        BlockBehindPendingEntry();
        _cluster.Elapse(700);
        _cluster[1].TakeOutput().ShouldContain("1-0");
        Call(2, "XPENDING s g").ShouldContain("second");
    }

    [Fact]
    public void Releasing_an_entry_wakes_a_blocked_consumer()
    {
        BlockBehindPendingEntry();
        Call(2, "XNACK s g FAIL IDS 1 1").ShouldBe(":1");
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldContain("1-0");
    }

    [Fact]
    public void A_claiming_consumer_still_times_out()
    {
        BlockBehindPendingEntry();
        Call(2, "XACK s g 1").ShouldBe(":1");
        _cluster.Elapse(2_000);
        _cluster[1].TakeOutput().ShouldBe("*-1");
    }

    [Fact]
    public void A_retry_is_recognized_through_every_node_until_its_id_expires()
    {
        const string add = "XADD s IDMP p i * f v";
        Call(0, "XGROUP CREATE s g 0 MKSTREAM").ShouldBe("+OK");
        Call(0, "XCFGSET s IDMP-DURATION 1").ShouldBe("+OK");
        string id = Call(0, add);
        _cluster.Elapse(900);
        Call(1, add).ShouldBe(id);
        Call(2, add).ShouldBe(id);
        _cluster.Elapse(200);
        Call(1, "XINFO STREAM s").ShouldContain("iids-tracked :0");
        Call(1, add).ShouldNotBe(id);
        Call(2, "XLEN s").ShouldBe(":2");
    }

    [Fact]
    public void XADD_REPLAY_keeps_the_deduplication_decisions_of_the_source_server()
    {
        string first = $"{_cluster.WallMs}-1", second = $"{_cluster.WallMs}-2";
        Call(0, $"XADD s REPLAY IDMP p i {first} f v").ShouldEndWith(first);
        Call(0, $"XADD s REPLAY IDMP p i MAXLEN = 1 LIMIT 1 {second} f v").ShouldEndWith(second);
        Call(1, "XADD s IDMP p i * f v").ShouldEndWith(second);
        Call(1, "XADD s REPLAY IDMP p i * f v").ShouldEndWith(second);
        Call(1, "XADD s REPLAY IDMP p expired * f v").ShouldBe("$-1");
        Call(2, "XLEN s").ShouldBe(":1");
    }

    private void BlockBehindPendingEntry()
    {
        Call(0, "XGROUP CREATE empty g 0 MKSTREAM").ShouldBe("+OK");
        Call(0, "XGROUP CREATE s g 0 MKSTREAM").ShouldBe("+OK");
        Call(0, "XADD s 1 f v").ShouldContain("1-0");
        Call(0, "XREADGROUP GROUP g first STREAMS s >").ShouldContain("1-0");
        Call(1, "XREADGROUP GROUP g second BLOCK 2000 CLAIM 1000 STREAMS empty s > >").ShouldBeEmpty();
        _cluster.Elapse(550);
        _cluster[1].TakeOutput().ShouldBeEmpty();
    }

    private string Call(int node, string command) => _cluster[node].Call(command.Split(' '));
}
