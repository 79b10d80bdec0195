using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>Tests that functions share commits and move to a home as scripts do, and run the current library.</summary>
public sealed class FunctionHomeTests
{
    private const string Key = HomeCluster.Tag + "n", Call = "FCALL add 1 " + Key;

    [Theory]
    [InlineData(Call, ":1", ":11")]
    [InlineData("MULTI|" + Call + "|EXEC", "+OK +QUEUED *1 :1", "+OK +QUEUED *1 :11")]
    public void A_function_on_a_busy_key_runs_at_the_home_with_the_current_library(
        string commands, string first, string second)
    {
        var cluster = new HomeCluster();
        Load(cluster, cluster.Home, step: 1);
        cluster.Loop.RouteTo(HomeCluster.Tag, isBusy: true, Key);
        cluster.Run(cluster.Replica, commands.Split('|')).ShouldBe(first);

        Load(cluster, cluster.Outsider, step: 10);
        cluster.Run(cluster.Replica, commands.Split('|')).ShouldBe(second);
        cluster.Run(cluster.Outsider, Call).ShouldBe(":21");

        cluster.Outcomes.ShouldBe(
        [
            EnvelopeOutcome.UnknownScript, EnvelopeOutcome.Committed, EnvelopeOutcome.UnknownScript,
            EnvelopeOutcome.Committed, EnvelopeOutcome.Committed,
        ]);
    }

    [Fact]
    public void A_deleted_function_does_not_run_although_the_home_still_has_it()
    {
        var cluster = new HomeCluster();
        Load(cluster, cluster.Home, step: 1);
        cluster.Run(cluster.Outsider, Call).ShouldBe(":1");

        cluster.Run(cluster.Replica, "FUNCTION FLUSH").ShouldBe("+OK");

        cluster.Run(cluster.Outsider, Call, Call).ShouldBe("-ERR Function not found -ERR Function not found");
    }

    [Fact]
    public void A_function_is_not_sent_to_a_node_of_an_earlier_release()
    {
        var cluster = new HomeCluster(level: ClusterLevel.FunctionsAtHomes - 1);
        Load(cluster, cluster.Home, step: 1);

        cluster.Run(cluster.Outsider, Call, Call).ShouldBe(":1 :2");

        cluster.Count(PeerMessageKind.Envelope).ShouldBe(0);
    }

    [Fact]
    public void Pipelined_functions_share_one_read_of_the_library_and_one_commit()
    {
        var cluster = new HomeCluster(nodes: 3, shards: 1);
        Load(cluster, cluster.Home, step: 1);
        cluster.Messages.Clear();

        cluster.Run(cluster.Home, [.. Enumerable.Repeat(Call, 20)]).ShouldEndWith(":19 :20");

        cluster.Messages.Count.ShouldBeLessThan(20);
    }

    private static void Load(HomeCluster cluster, LoopNode node, int step)
    {
        string code = $"redis.register_function('add',function(keys)return(redis.call('INCRBY',keys[1],{step}))end)";
        node.Send("FUNCTION", "LOAD", "REPLACE", $"#!lua name=lib\n{code}").ShouldBeEmpty();
        cluster.AwaitReplies(node);
        node.TakeOutput().ShouldBe("$3 lib");
    }
}
