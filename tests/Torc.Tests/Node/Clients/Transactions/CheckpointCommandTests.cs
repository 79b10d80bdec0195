using Torc.Platform.Runtime;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Tests TORC.CHECKPOINT, which works like SET, except that EXEC skips it if an earlier command of the transaction has
/// failed.
/// </summary>
public sealed class CheckpointCommandTests
{
    private readonly LoopNode _node = new LoopCluster(1, replicas: 1)[0];

    [Fact]
    public void Only_the_checkpoints_after_an_error_are_skipped()
    {
        _node.CallPipelined(
            "MULTI", "TORC.CHECKPOINT a x", "TORC.CHECKPOINT a y", "INCR a", "TORC.CHECKPOINT a z", "SET b 1",
            "TORC.CHECKPOINT b 2", "EXEC");

        _node.Call("GET", "a").ShouldBe("$1 y");
        _node.Call("GET", "b").ShouldBe("$1 1");
    }

    [Fact]
    public void Many_checkpoints_do_not_each_search_all_earlier_replies()
    {
        long forSets = CpuNanosOfExec("SET");
        long forCheckpoints = CpuNanosOfExec("TORC.CHECKPOINT");

        forCheckpoints.ShouldBeLessThan(10 * forSets);
    }

    private long CpuNanosOfExec(string command)
    {
        const int commands = 40_000;
        _node.Call("MULTI");
        for (int count = 1; count <= commands; count++)
            _node.Call(command, command, $"{count}");
        long start = HostClock.ThreadCpuNanos;
        _node.CallAndWait("EXEC");
        long nanos = HostClock.ThreadCpuNanos - start;
        _node.Call("GET", command).ShouldBe($"$5 {commands}");
        return nanos;
    }
}
