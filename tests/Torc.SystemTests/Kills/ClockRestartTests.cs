using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Kills;

/// <summary>
/// Kills a node and restarts it with a wrong clock, while a client tries to take held locks through it.
/// </summary>
public sealed class ClockRestartTests
{
    private const int Sessions = 1_000, Locks = 20;

    [SystemFact]
    public void Sessions_and_locks_survive_restarts_with_wrong_clocks()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using RespClient healthy = cluster[0].Connect();
        string[] locks = [.. Enumerable.Range(0, Locks).Select(static number => $"lock:{number}")];
        List<string> keys = [.. locks, .. Enumerable.Range(0, Sessions).Select(static number => $"session:{number}")];
        keys.ForEach(key => healthy.Text("SET", key, "held", "EX", "600").ShouldBe("OK"));

        foreach (string offset in new[] { "+3600", "-3600", "+3600" })
        {
            cluster[2].Kill();
            cluster[2].Variables = FakeClock.VariablesFor(offset);
            cluster[2].Start();
            Wait.Until("every lock to be refused", () => AreAllRefused(cluster[2], locks));
            cluster[2].WaitUntilReady();
            Wait.UntilHolds(() => cluster[2].Get("/readyz").ShouldContain("its clock is 3600.0 s"));
            using RespClient wrong = cluster[2].Connect();
            keys.Add($"written at {offset} {keys.Count}");
            wrong.Text("SET", keys[^1], "held", "EX", "600").ShouldBe("OK");
            healthy.Call("TTL", keys[^1]).Integer.ShouldBeInRange(1, 601);
        }

        keys.Where(key => healthy.Text("GET", key) != "held").ShouldBeEmpty();
    }

    /// <summary>Returns false while the node does not serve yet, and fails if it grants a lock.</summary>
    private static bool AreAllRefused(TorcNode node, string[] locks)
    {
        if (!RespClient.TryConnect(node.Port, out RespClient? client))
            return false;
        using (client)
        {
            var replies = Array.ConvertAll(locks, key => client.Call("SET", key, "thief", "NX", "PX", "600000"));
            replies.ShouldAllBe(static reply => reply.IsNull || reply.IsError);
            return Array.TrueForAll(replies, static reply => reply.IsNull);
        }
    }
}
