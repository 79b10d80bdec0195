namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>Tests that a script that calls many commands pauses, so that it does not starve other clients.</summary>
public sealed class LongScriptTests
{
    [Fact]
    public void A_long_script_yields_to_other_clients_between_its_commands()
    {
        Pauses("redis.call('INCR', KEYS[1])", 6_000).ShouldBeGreaterThanOrEqualTo(10, "many commands");
        Pauses("redis.call('APPEND', KEYS[1], string.rep('x', 2000))", 60).ShouldBeGreaterThanOrEqualTo(5, "commands on a large value");
    }

    /// <summary>
    /// Estimates the script's pauses as the number of extra message delivery steps, compared with a script that calls
    /// the command only once.
    /// </summary>
    private static int Pauses(string command, int times) => Steps(command, times) - Steps(command, 1);

    private static int Steps(string command, int times)
    {
        var cluster = new LoopCluster(3);
        // A script yields by awaiting a dummy request, which is routed to the first replica of the key "". Run the
        // script on another node, so that each pause causes network messages that the test can count.
        LoopNode node = cluster[cluster[0].ReplicasOf("")[1]];
        string reply = node.Send("EVAL", $"for call = 1, {times} do {command} end return redis.call('STRLEN', KEYS[1]) > 0", "1", "key");
        int steps = 0;
        for (; reply.Length == 0; steps++)
        {
            cluster.RunOnce().ShouldBeTrue();
            reply = node.TakeOutput();
        }
        reply.ShouldBe(":1");
        return steps;
    }
}
