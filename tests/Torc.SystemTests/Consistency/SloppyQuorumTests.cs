using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>Tests writes through node 0 of four, while nodes 1 and 2 fail.</summary>
public sealed class SloppyQuorumTests
{
    [SystemFact]
    public void A_hint_counts_only_without_a_majority_and_only_until_that_is_turned_off()
    {
        // The frozen node must still count as up.
        using TorcCluster cluster = TorcCluster.Start(4, "--peer-down-ms=60000", "--write-timeout-ms=1000");
        using RespClient client = cluster[0].Connect();
        string key = KeyWithout(cluster[3], cluster[0]);
        cluster[2].Kill();
        Wait.UntilHolds(() => client.Text("SET", key, "0").ShouldBe("OK"));

        cluster[1].Process.Signal(Signals.Pause);
        client.Text("SET", key, "1").ShouldStartWith("TIMEOUT");

        cluster[1].Kill();
        Wait.UntilHolds(() => client.Text("SET", key, "2").ShouldBe("OK"));

        cluster[1].Restart();
        Tool.Run("dotnet", [TorcProcess.Executable, "database", "--db", "0", "SLOPPY-QUORUM", "off",
            $"--node=127.0.0.1:{cluster[0].Port}"]).ShouldSucceed();
        cluster[1].Kill();
        Wait.UntilHolds(() => client.Text("SET", key, "3").ShouldStartWith("UNAVAILABLE"));
    }

    /// <summary>Finds a key that the spare node does not store, because it can be read at ALL without it.</summary>
    private static string KeyWithout(TorcNode spare, TorcNode other)
    {
        spare.Kill();
        using RespClient client = other.Connect();
        client.Text("TORC.CONSISTENCY", "READ", "ALL").ShouldBe("OK");
        string key = Enumerable.Range(0, 200).Select(static number => $"k{number}")
            .First(name => !client.Call("GET", name).IsError);
        spare.Restart();
        return key;
    }
}
