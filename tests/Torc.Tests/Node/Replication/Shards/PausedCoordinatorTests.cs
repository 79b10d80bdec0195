using Torc.Core.Maps;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests a coordinator that resumes after a pause, and finds forwarded requests that may have been retried elsewhere
/// long ago.
/// </summary>
public sealed class PausedCoordinatorTests
{
    private readonly LoopCluster _cluster = new(3, options: LoopCluster.TwoRounds);

    [Theory]
    [InlineData(":1", "DEL")]
    [InlineData(":4", "APPEND", "+")]
    public void A_stale_update_that_already_ran_elsewhere_does_not_undo_later_writes(string reply, string command, params string[] arguments)
    {
        const string key = "k";
        int coordinator = _cluster[0].ReplicasOf(key)[0];
        LoopNode forwarder = _cluster[(coordinator + 1) % 3], other = _cluster[(coordinator + 2) % 3];
        forwarder.Call("SET", key, "old").ShouldBe("+OK");

        _cluster.Paused = coordinator;
        forwarder.Send([command, key, .. arguments]);
        _cluster.Elapse(5_000);
        forwarder.TakeOutput().ShouldBe(reply);
        other.Call("SET", key, "new").ShouldBe("+OK");

        _cluster.Paused = -1;
        _cluster.Run(); // the node reads the queued request before a tick lets it notice the pause
        _cluster.Elapse(5_000);
        other.Call("GET", key).ShouldEndWith("new");
        forwarder.Call("APPEND", key, "er").ShouldBe(":5", "once it is awake it coordinates again");
        _cluster[coordinator].Call("GET", key).ShouldEndWith("newer");
    }

    /// <summary>
    /// The resumed node replies that it has not run the request, so the forwarder tries another replica.
    /// </summary>
    [Fact]
    public void An_update_whose_sender_is_still_waiting_moves_to_another_replica()
    {
        const string key = "k";
        var cluster = new LoopCluster(3, levelMax: ClusterLevel.StallDetection - 1);
        int coordinator = cluster[0].ReplicasOf(key)[0];
        LoopNode forwarder = cluster[(coordinator + 1) % 3];
        cluster.Paused = coordinator;
        forwarder.Send("INCR", key);
        cluster.Elapse(1_500);
        forwarder.TakeOutput().ShouldBeEmpty();
        cluster.Paused = -1;
        cluster.Run();
        forwarder.TakeOutput().ShouldBe(":1");
    }
}
