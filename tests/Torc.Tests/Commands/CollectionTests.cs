using Torc.Core.Maps;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>
/// Tests the behavior of collection commands in a cluster. The golden files in <c>testdata/commands</c> cover their
/// replies.
/// </summary>
public sealed class CollectionTests
{
    [Fact]
    public void Collection_commands_are_refused_below_cluster_level_5()
    {
        var cluster = new LoopCluster(3, levelMax: ClusterLevel.AtomicUpdates);

        cluster[0].Call("HSET", "h", "a", "1").ShouldStartWith("-ERR 'hset' requires cluster level 5, but the cluster is at level 4");
        cluster[0].Call("SMEMBERS", "s").ShouldStartWith("-ERR 'smembers' requires cluster level 5");
        cluster[0].Call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">").ShouldStartWith("-ERR 'xreadgroup' requires cluster level 5");
        cluster[0].Call("XREAD", "STREAMS", "s", "t", "0", "0").ShouldStartWith("-ERR 'xread' requires cluster level 5");
        cluster[0].Call("SET", "h", "1").ShouldBe("+OK");
    }

    [Fact]
    public void Updates_from_two_data_centers_are_not_lost_even_at_LOCAL_ONE()
    {
        var cluster = new LoopCluster(6, dataCenters: 2);
        foreach (int node in new[] { 0, 1 })
            cluster[node].Call("TORC.CONSISTENCY", "READ", "LOCAL_ONE", "WRITE", "LOCAL_ONE").ShouldBe("+OK");

        for (int i = 0; i < 20; i++)
            cluster[i % 2].Call("SADD", "s", $"{i}").ShouldBe(":1");

        cluster[2].Call("SCARD", "s").ShouldBe(":20");
    }

    [Fact]
    public void Consumers_in_two_data_centers_share_a_stream_even_at_LOCAL_ONE()
    {
        var cluster = new LoopCluster(6, dataCenters: 2);
        foreach (int node in new[] { 0, 1 })
            cluster[node].Call("TORC.CONSISTENCY", "READ", "LOCAL_ONE", "WRITE", "LOCAL_ONE").ShouldBe("+OK");
        cluster[0].Call("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM").ShouldBe("+OK");
        for (int i = 0; i < 20; i++)
            cluster[i % 2].Call("XADD", "s", "*", "number", $"{i}").ShouldStartWith("$");

        for (int i = 0; i < 20; i++)
            cluster[i % 2].Call("XREADGROUP", "GROUP", "g", $"c{i % 2}", "COUNT", "1", "STREAMS", "s", ">").ShouldEndWith($" number ${(i < 10 ? 1 : 2)} {i}");

        cluster[2].Call("XLEN", "s").ShouldBe(":20");
    }

    [Fact]
    public void A_hash_is_deleted_when_all_its_fields_have_expired()
    {
        var cluster = new LoopCluster(3);
        cluster[0].Call("HSETEX", "h", "PX", "500", "FIELDS", "1", "a", "1").ShouldBe(":1");
        cluster[0].Call("HSET", "kept", "a", "1").ShouldBe(":1");
        cluster[0].Call("DBSIZE").ShouldBe(":2");

        cluster.Elapse(5_000);

        cluster[0].Call("DBSIZE").ShouldBe(":1");
    }

    [Fact]
    public void Extending_a_TTL_keeps_every_element()
    {
        var cluster = new LoopCluster(3);
        cluster[0].Call("RPUSH", "session", "a", "b").ShouldBe(":2");
        for (int round = 0; round < 20; round++)
        {
            cluster[round % 3].Call("PEXPIRE", "session", "400").ShouldBe(":1", $"round {round}");
            cluster.Elapse(300);
        }
        cluster[1].Call("LLEN", "session").ShouldBe(":2");
    }

    [Fact]
    public void A_write_that_would_exceed_the_size_limit_is_refused_and_changes_nothing()
    {
        var cluster = new LoopCluster(1);
        string element = new('x', 100_000);
        int pushed = 0;
        string reply;
        while ((reply = cluster[0].Call("RPUSH", "l", element)).StartsWith(':'))
            pushed++;

        reply.ShouldStartWith("-ERR the value is too large: the limit for a key and its value or elements is ");
        cluster[0].Call("LLEN", "l").ShouldBe($":{pushed}");
    }
}
