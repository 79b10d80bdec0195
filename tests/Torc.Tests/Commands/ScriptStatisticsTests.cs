using Torc.Node;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Tests that a script's commands are counted and logged once, however often the script is retried.</summary>
public sealed class ScriptStatisticsTests
{
    /// <summary>
    /// Uses keys that are not passed in KEYS. The node restarts a script when it discovers such a key.
    /// </summary>
    private const string Script = "redis.call('ping') redis.call('incr', 'a') return redis.call('incr', 'b')";

    [Theory]
    [InlineData(1, 0, "eval incr incr ping")]
    [InlineData(4, 0, "eval incr incr ping")]
    [InlineData(4, 1, "")]
    public void Only_the_last_run_counts(int nodes, int slowFromMicros, string logged)
    {
        LoopNode node = new LoopCluster(nodes, options: new NodeOptions { SlowLogFromMicros = slowFromMicros })[0];
        node.Call("eval", Script, "0").ShouldBe(":1");
        node.Session.ScriptCommandsRun.ShouldBe(3);
        IEnumerable<string> names = node.Node.Metrics.SlowLog.Newest(10)
            .Select(static entry => System.Text.Encoding.ASCII.GetString(entry.Arguments[0]));
        string.Join(' ', names).ShouldBe(logged);
    }
}
