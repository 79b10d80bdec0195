using Torc.Commands;
using Torc.Commands.Scripts;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>
/// Functions and loaded scripts are stored as replicated data. Tests which replicas a node needs in order to look them
/// up, with nodes 0, 2 and 4 in one data center, and nodes 1, 3 and 5 in another.
/// </summary>
public sealed class LocalScriptTests
{
    private static readonly int[] Near = [0, 2, 4], Far = [1, 3, 5];
    private readonly LoopCluster _cluster = new(nodes: 6, dataCenters: 2);
    private readonly string _hash;

    public LocalScriptTests()
    {
        _cluster[1].Call("FUNCTION", "LOAD", Library(1)).ShouldBe("$3 lib");
        _hash = _cluster[1].Call("SCRIPT", "LOAD", "return 7")[^40..];
        foreach (int node in Near.Concat(Far))
            ReadAt(node, "LOCAL_QUORUM");
    }

    [Theory]
    [InlineData("QUORUM")]
    [InlineData("ONE")]
    public void A_lookup_at_a_non_local_consistency_level_needs_a_majority(string level)
    {
        Array.ForEach(Far, _cluster.Kill);
        _cluster.Elapse(500);
        ReadAt(0, level);

        foreach (string command in new[] { "FCALL get 0", "FUNCTION LIST", $"EVALSHA {_hash} 0" })
            _cluster[0].CallPipelined(command).ShouldStartWith("-UNAVAILABLE");
    }

    [Theory]
    [InlineData(false, ":2")]
    [InlineData(true, "-ERR Function not found")]
    public void A_client_at_quorum_sees_a_change_that_its_data_center_has_missed(bool isDeleted, string reply)
    {
        var cluster = new LoopCluster(nodes: 3, dataCenters: 3, factor: 3);
        int writer = cluster[0].ReplicasOf("functions")[0], stale = (writer + 1) % 3, other = (writer + 2) % 3;
        cluster[writer].Call("FUNCTION", "LOAD", Library(1)).ShouldBe("$3 lib");
        cluster[stale].Call("FCALL", "get", "0").ShouldBe(":1");
        cluster.Cut(writer, stale);
        cluster.Cut(other, stale);
        cluster[writer].Call(isDeleted ? ["FUNCTION", "DELETE", "lib"] : ["FUNCTION", "LOAD", "REPLACE", Library(2)]);
        cluster.Elapse(2 * cluster.Options.OperationTimeoutMs);
        cluster[writer].TakeOutput().ShouldBe(isDeleted ? "+OK" : "$3 lib");

        cluster[stale].Call("FCALL", "get", "0").ShouldStartWith("-UNAVAILABLE");

        cluster.Heal(writer, stale);
        cluster.Heal(other, stale);
        cluster.Run();
        cluster[stale].Call("FCALL", "get", "0").ShouldBe(reply);
    }

    [Fact]
    public void A_stale_local_lookup_does_not_make_a_QUORUM_transaction_run_old_code()
    {
        ScriptStore.CacheFunctions(_cluster[1].Node.Scripts, "$-1\r\n"u8).Libraries.ShouldBeEmpty();
        ReadAt(1, "QUORUM");

        _cluster[1].CallPipelined("MULTI", "FCALL get 0", "EXEC").ShouldBe("+OK +QUEUED *1 :1");
    }

    [Fact]
    public void A_lookup_sends_nothing_to_the_other_data_center()
    {
        _cluster.Elapse(500);
        long before = _cluster.CrossSiteBytes;
        ShouldFindAll(0);
        _cluster.CrossSiteBytes.ShouldBe(before);
    }

    [Theory]
    [InlineData(1, 3, 5)]
    [InlineData(2, 4)]
    public void A_lookup_needs_either_a_local_quorum_or_a_majority(params int[] killed)
    {
        Array.ForEach(killed, _cluster.Kill);
        _cluster.Elapse(500);
        ShouldFindAll(0);
    }

    [Fact]
    public void Loading_a_function_waits_for_a_quorum_in_each_data_center_whose_nodes_are_up()
    {
        int coordinator = _cluster[0].ReplicasOf("functions")[0];
        int[] slow = [.. (Near.Contains(coordinator) ? Near : Far).Where(node => node != coordinator)];
        (int From, int To)[] links = [.. Near.Concat(Far).SelectMany(from => slow.Select(to => (from, to)))];
        Array.ForEach(links, link => _cluster.Cut(link.From, link.To));
        _cluster[coordinator].Call("FUNCTION", "LOAD", "REPLACE", Library(2)).ShouldBe("");
        _cluster.Elapse(800);
        _cluster[(coordinator + 1) % 2].Call("FCALL", "get", "0").ShouldBe(":2");
        _cluster[coordinator].TakeOutput().ShouldBe("");

        Array.ForEach(links, link => _cluster.Heal(link.From, link.To));
        _cluster.Run();
        _cluster[coordinator].TakeOutput().ShouldBe("$3 lib");
        _cluster[slow[0]].Call("FCALL", "get", "0").ShouldBe(":2");
    }

    [Fact]
    public void Changing_functions_or_scripts_needs_only_a_majority_when_nodes_are_down()
    {
        _cluster.Kill(3);
        _cluster.Kill(5);
        _cluster.Elapse(500);
        _cluster[0].Call("FUNCTION", "LOAD", "REPLACE", Library(2)).ShouldBe("$3 lib");
        _cluster[0].Call("SCRIPT", "FLUSH").ShouldBe("+OK");
        _cluster[1].Call("FCALL", "get", "0").ShouldBe(":2");
    }

    private static string Library(int result) => "#!lua name=lib\nredis.register_function{function_name='get', "
        + $"callback=function() return {result} end, flags={{'no-writes'}}}}";

    private void ReadAt(int node, string level) =>
        _cluster[node].Call("TORC.CONSISTENCY", "READ", level).ShouldBe("+OK");

    private void ShouldFindAll(int node)
    {
        string unknown = new('0', 40);
        _cluster[node].Call("SCRIPT", "EXISTS", _hash, unknown).ShouldBe("*2 :1 :0");
        _cluster[node].Call("SCRIPT", "SHOW", _hash).ShouldBe("$8 return 7");
        _cluster[node].Call("EVALSHA_RO", _hash, "0").ShouldBe(":7");
        _cluster[node].Call("EVALSHA", unknown, "0").ShouldStartWith("-NOSCRIPT");
        _cluster[node].Call("FCALL", "get", "0").ShouldBe(":1");
        _cluster[node].Call("FCALL_RO", "get", "0").ShouldBe(":1");
        _cluster[node].Call("FUNCTION", "LIST").ShouldContain("library_name $3 lib");
    }
}
