using Torc.Tests.Node.Replication.HotKeys;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// Tests the counters of envelope outcomes. An envelope carries transactions from the client's node (the origin) to the
/// shard that runs all transactions on their keys (the home), which stores the replies in a request record. If the home
/// does not answer, the origin settles the envelope by reading or canceling that record.
/// </summary>
public sealed class EnvelopeMetricsTests
{
    private const string Increment = "EVAL return(redis.call('incr',KEYS[1])) 1 k";

    private readonly LoopCluster _cluster = new(3, shards: 1);
    private readonly int _home, _origin;

    public EnvelopeMetricsTests()
    {
        _home = _cluster[0].ReplicasOf("k")[0];
        _origin = _cluster[0].ReplicasOf("k")[1];
        _cluster.RouteTo("k", isBusy: true, "k");
    }

    [Fact]
    public void An_answered_envelope_is_only_counted_as_sent()
    {
        _cluster.Ask(_origin, Increment).Integer.ShouldBe(1);
        Counts().ShouldBe("sent:1");
        _cluster[_origin].Call("INFO", "writestats").ShouldContain("torc_routed_keys:1");
    }

    [Fact]
    public void An_envelope_whose_reply_is_too_large_for_its_record_is_returned()
    {
        _cluster.Ask(_origin, "EVAL return(string.rep('x',300000)) 1 k").Bytes.Length.ShouldBe(300_000);
        Counts().ShouldBe("sent:1 returned:1");
    }

    [Fact]
    public void An_envelope_that_never_arrives_is_settled_as_cancelled()
    {
        _cluster[_origin].SendAll(Increment);
        _cluster.Kill(_home);
        _cluster.Elapse(1_000);
        _cluster[_origin].TakeReplies().ShouldHaveSingleItem().Integer.ShouldBe(1);
        Counts().ShouldContain("settled_cancelled:1");
    }

    [Fact]
    public void An_envelope_whose_reply_is_lost_is_settled_as_committed()
    {
        _cluster.Cut(_home, _origin);
        _cluster[_origin].SendAll(Increment);
        _cluster.Elapse(100);
        _cluster.Kill(_home);
        _cluster.Elapse(2_000);
        _cluster[_origin].TakeReplies().ShouldHaveSingleItem().Integer.ShouldBe(1);
        Counts().ShouldBe("sent:1 settled_committed:1");
    }

    [Fact]
    public void An_envelope_is_settled_as_unknown_without_a_quorum()
    {
        _cluster[_origin].SendAll(Increment);
        _cluster.Kill(_origin);
        _cluster.Elapse(3 * _cluster.Options.OperationTimeoutMs);
        _cluster[_origin].TakeOutput().ShouldStartWith("-TIMEOUT");
        Counts().ShouldBe("sent:1 settled_unknown:1");
    }

    private string Counts() => string.Join(' ', _cluster[_origin].Call("INFO", "writestats")
        .Split("torc_envelopes_").Skip(1)
        .Select(static rest => string.Concat(rest.TakeWhile(static c => char.IsLetterOrDigit(c) || c is '_' or ':')))
        .Where(static field => !field.EndsWith(":0", StringComparison.Ordinal)));
}
