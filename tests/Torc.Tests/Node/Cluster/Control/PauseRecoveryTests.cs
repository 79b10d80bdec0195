using Torc.Node.Cluster.Control;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Cluster.Control;

/// <summary>
/// After its process was paused, a node must check with its peers for a newer cluster map before it serves clients,
/// because the map contains the ACL users and their passwords.
/// </summary>
public sealed class PauseRecoveryTests
{
    private const int TickMs = 20;

    [Fact]
    public void Clients_wait_until_the_node_has_the_map_that_was_decided_during_the_pause()
    {
        var cluster = new IndexedCluster(3);
        LoopCluster loop = cluster.Loop;
        loop.Cut(0, 2);
        loop.Cut(1, 2);
        loop.Elapse(600);
        MayServe(loop, 2).ShouldBeTrue("a node that is only cut off keeps serving");
        loop.Paused = 2;
        loop.Elapse(100);
        cluster.Ask(0, "ACL SETUSER default >secret").ShouldBe("+OK");
        MayServe(loop, 2).ShouldBeFalse("clients may be read before the first tick");

        // The queued heartbeat replies from before the pause arrive first. They report the old map as current, and must
        // not end the wait.
        loop.Paused = -1;
        loop.Elapse(TickMs);
        while (loop[2].Node.Access.IsOpen)
        {
            MayServe(loop, 2).ShouldBeFalse();
            loop.Heal(0, 2);
            loop.Deliver(0, 2).ShouldBeTrue();
            loop.Cut(0, 2);
            loop.Elapse(TickMs);
        }
        loop.Heal(0, 2);
        loop.Elapse(2 * TickMs);
        MayServe(loop, 2).ShouldBeTrue();
    }

    [Fact]
    public void A_single_node_serves_again_after_its_first_tick()
    {
        var loop = new LoopCluster(1);
        Pause(loop, 0);
        loop.Elapse(TickMs);
        MayServe(loop, 0).ShouldBeTrue();
    }

    [Fact]
    public void A_node_that_is_cut_off_stops_waiting()
    {
        var loop = new LoopCluster(3);
        loop.Kill(2);
        Pause(loop, 2);
        loop.Elapse(PauseRecovery.WaitMsMax);
        MayServe(loop, 2).ShouldBeFalse();
        loop.Elapse(TickMs);
        MayServe(loop, 2).ShouldBeTrue();
    }

    private static void Pause(LoopCluster loop, int node)
    {
        loop.Paused = node;
        loop.Elapse(1_100);
        loop.Paused = -1;
        MayServe(loop, node).ShouldBeFalse();
    }

    private static bool MayServe(LoopCluster loop, int node) =>
        loop[node].Node.Control.PauseRecovery.MayServe(loop.Now.MonotonicMicros);
}
