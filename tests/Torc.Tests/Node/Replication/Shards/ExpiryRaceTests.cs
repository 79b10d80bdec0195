using System.Globalization;
using Torc.Core.Maps;
using Torc.Node;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// One node removes or extends a key's TTL while the others find the key expired and delete it. The cluster runs at an
/// old feature level at which updates do not use Paxos, as is still the case at LOCAL_QUORUM. Both writes can then
/// succeed, and the rules for merging replicas' rows decide whether the key survives.
/// </summary>
public sealed class ExpiryRaceTests
{
    private const int AwayMs = 5_000;
    private readonly LoopCluster _cluster = new(3, options: new NodeOptions { OperationTimeoutMs = 2 * AwayMs }, levelMax: ClusterLevel.AtomicUpdates - 1);
    private readonly string _key;

    public ExpiryRaceTests() =>
        _key = Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name).SequenceEqual(new ushort[] { 0, 1, 2 }));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_late_expiry_delete_does_not_undo_an_acknowledged_TTL_change(bool persists)
    {
        long expiry = _cluster.WallMs + AwayMs;
        _cluster[0].Call("SET", _key, "v", "PXAT", Number(expiry)).ShouldBe("+OK");
        CutBoth(0, 1);
        _cluster.Elapse(AwayMs - 100);
        ChangeTtlAtNode0(persists);
        ExpireAtNode1(expiry);

        _cluster.Heal(0, 2);
        _cluster.Run();
        _cluster[0].TakeOutput().ShouldBe(":1", "nodes 0 and 2 have the TTL change, and have not seen the delete");
        ShouldReadEverywhere("$1 v", persists);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_TTL_change_that_arrives_after_the_expiry_delete_restores_the_value(bool persists)
    {
        _cluster[0].Call("SET", _key, "v", "PXAT", Number(_cluster.WallMs + AwayMs)).ShouldBe("+OK");
        CutBoth(0, 1);
        _cluster.Elapse(AwayMs - 100);
        ChangeTtlAtNode0(persists);
        _cluster.Elapse(AwayMs);
        _cluster[1].LiveRecords().ShouldBe(0, "the others consider node 0 dead, and the key expired");
        _cluster[2].LiveRecords().ShouldBe(0);

        Heal();
        _cluster[0].TakeOutput().ShouldBe(":1");
        ShouldReadEverywhere("$1 v", persists);
    }

    [Fact]
    public void An_explicit_delete_wins_over_a_concurrent_TTL_change_with_a_later_timestamp()
    {
        _cluster[0].Call("SET", _key, "v", "PXAT", Number(_cluster.WallMs + (10 * AwayMs))).ShouldBe("+OK");
        CutBoth(0, 1);
        _cluster.Elapse(AwayMs);
        ChangeTtlAtNode0(persists: true);
        _cluster[1].Call("DEL", _key).ShouldBe(":1");
        Heal();
        _cluster[0].TakeOutput().ShouldStartWith("-TIMEOUT");
        _cluster.Elapse(1_000);
        foreach (int node in new[] { 0, 1, 2 })
            _cluster[node].CallAndWait("GET", _key).ShouldBe("$-1");
    }

    private static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);

    /// <summary>Lets node 0 read the row and change the TTL locally, but holds back its write to node 2.</summary>
    private void ChangeTtlAtNode0(bool persists)
    {
        string expiry = Number(_cluster.WallMs + (100 * AwayMs));
        _cluster.Cut(2, 0);
        string reply = persists ? _cluster[0].Send("PERSIST", _key) : _cluster[0].Send("PEXPIREAT", _key, expiry);
        reply.ShouldBe("", "node 0 reads from another replica first");
        _cluster.Run();
        _cluster.Cut(0, 2);
        _cluster.Heal(2, 0);
        _cluster.Run();
    }

    /// <summary>
    /// Lets node 1, which considers node 0 dead, find the key expired. It reads from node 2 and deletes the key
    /// locally, but its delete to node 2 is held back.
    /// </summary>
    private void ExpireAtNode1(long expiry)
    {
        _cluster.Cut(2, 1);
        int asked = _cluster[2].ReadsReceived;
        while (_cluster[2].ReadsReceived == asked)
        {
            _cluster.WallMs.ShouldBeLessThan(expiry + 1_000, "the expiry sweep has not started");
            _cluster.Elapse(20);
        }
        _cluster.Cut(1, 2);
        _cluster.Heal(2, 1);
        _cluster.Run();
        _cluster[1].LiveRecords().ShouldBe(0);
        _cluster[2].LiveRecords().ShouldBe(1);
    }

    private void CutBoth(int one, int other)
    {
        _cluster.Cut(one, other);
        _cluster.Cut(other, one);
    }

    private void Heal()
    {
        foreach ((int from, int to) in new[] { (0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1) })
            _cluster.Heal(from, to);
        _cluster.Run();
    }

    private void ShouldReadEverywhere(string value, bool persists)
    {
        Heal();
        _cluster.Elapse(1_000);
        foreach (int node in new[] { 0, 1, 2 })
        {
            _cluster[node].CallAndWait("GET", _key).ShouldBe(value);
            _cluster[node].LiveRecords().ShouldBe(1);
            string left = _cluster[node].CallAndWait("PTTL", _key);
            (left == ":-1").ShouldBe(persists, left);
        }
    }
}
