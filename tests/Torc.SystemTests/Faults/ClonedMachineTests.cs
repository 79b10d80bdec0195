using System.Net;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Simulates a cloned machine: two processes run with copies of one data directory. One of them must stop serving and
/// log the reason.
/// </summary>
public sealed class ClonedMachineTests
{
    private const int Keys = 2_000;

    [SystemFact]
    public void A_cloned_node_replaces_the_original_without_losing_data()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--partitions=16", "--sloppy-quorum=off");
        using TorcNode original = cluster.AddJoiner("--partitions=16");
        original.Start();
        using RespClient client = cluster[0].Connect();
        Wait.Until("the candidate to be let in",
            () => client.Text("TORC.CLUSTER", "JOIN", $"127.0.0.1:{original.PeerPort}") is { } answer
            && !answer.StartsWith("ERR", StringComparison.Ordinal));
        original.WaitUntilReady();
        Write(client, "old");

        using TorcNode clone = cluster.AddJoiner("--partitions=16");
        DirectoryCopy.Make(original.Directory, clone.Directory);
        Write(client, "new");
        clone.Start();

        Wait.Until("the original to give way",
            () => original.TryGet("/readyz") is (HttpStatusCode.ServiceUnavailable, string text)
            && text.Contains("another process with a copy", StringComparison.Ordinal),
            null, () => original.Process.Errors);
        clone.WaitUntilReady();
        using (RespClient refused = original.Connect())
            refused.Text("GET", "key:1").ShouldNotBeNull().ShouldStartWith("UNAVAILABLE another process runs with a copy of this node's data directory");
        Wait.UntilHolds(() => original.Process.Errors.Split("is running twice, so").Length.ShouldBe(2, "logged once"));
        original.Get("/v1/node").ShouldContain("\"state\": \"replaced\"");
        using RespClient other = clone.Connect();
        for (int key = 0; key < Keys; key++)
            other.Text("GET", $"key:{key}").ShouldBe("new");
        clone.Process.Errors.ShouldNotContain("is running twice, so");
    }

    private static void Write(RespClient client, string value)
    {
        for (int key = 0; key < Keys; key++)
            client.Append("SET", $"key:{key}", value);
        client.Flush();
        for (int key = 0; key < Keys; key++)
            RespClient.TextOf(client.ReadReply()).ShouldBe("OK");
    }
}
