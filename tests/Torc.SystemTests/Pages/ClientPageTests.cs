using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;
using static Torc.SystemTests.Pages.ClientExample;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Runs the examples of docs/guides/clients.md against three nodes, which the clients reach through proxies. A call
/// that hangs fails the test.
/// </summary>
[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class ClientPageTests : IDisposable
{
    /// <summary>A client that needed longer to move on could not retry safely.</summary>
    private static readonly TimeSpan RequestIdLifetime = TimeSpan.FromMinutes(1);

    private readonly int _firstSentinelPort = FreePorts.Take(3);
    private readonly ReplyDroppingProxy[] _proxies = [new(), new(), new()];
    private readonly TemporaryDirectory _directory = new();

    public static TheoryData<string> Libraries => [.. ClientExample.Libraries];

    [SystemTheory]
    [MemberData(nameof(Libraries))]
    public void A_lost_reply_is_an_error_and_the_write_is_not_sent_again(string library)
    {
        using TorcCluster cluster = StartCluster();
        using IMatrixClient client = Connect(library);
        ReplyDroppingProxy proxy = _proxies[0];

        proxy.DropReplyTo("counter");
        Ask(client, "INCR counter").ShouldStartWith("error: ");

        proxy.DroppedReplies.ShouldBe(1);
        Wait.UntilHolds(() => Ask(client, "TORC.REQUEST second INCR counter").ShouldBe("2"));
    }

    [SystemTheory]
    [MemberData(nameof(Libraries))]
    public void The_client_leaves_a_frozen_node(string library) =>
        ContinuesAfter(library, static master => master.Process.Signal(Signals.Pause));

    [SystemTheory]
    [MemberData(nameof(Libraries))]
    public void The_client_leaves_a_killed_node(string library) =>
        ContinuesAfter(library, static master => master.Kill());

    [SystemFact]
    public void The_Python_function_counts_once_in_one_call_after_a_lost_reply_and_on_a_frozen_node()
    {
        using TorcCluster cluster = StartCluster();
        using IMatrixClient client = Connect("redis-py");

        _proxies[0].DropReplyTo("counter");
        Ask(client, "TORC.REQUEST new INCR counter").ShouldBe("1");
        _proxies[0].DroppedReplies.ShouldBe(1);
        cluster[0].Process.Signal(Signals.Pause);
        Ask(client, "TORC.REQUEST new INCR counter").ShouldBe("2");
    }

    public void Dispose()
    {
        foreach (ReplyDroppingProxy proxy in _proxies)
            proxy.Dispose();
        _directory.Dispose();
    }

    private void ContinuesAfter(string library, Action<TorcNode> failure)
    {
        using TorcCluster cluster = StartCluster();
        using IMatrixClient client = Connect(library);
        Ask(client, "TORC.REQUEST first INCR counter").ShouldBe("1");
        _proxies[0].Requests.ShouldContain(static request => request.Contains("counter", StringComparison.Ordinal));

        failure(cluster[0]);

        Wait.UntilHolds(() => Ask(client, "TORC.REQUEST second INCR counter").ShouldBe("2"), RequestIdLifetime);
        Ask(client, "TORC.REQUEST first INCR counter").ShouldBe("1", "the other nodes know the answered request");
    }

    /// <summary>Node 0 starts first, so that it becomes the master, and the first Sentinel fails with it.</summary>
    private TorcCluster StartCluster()
    {
        var cluster = TorcCluster.Prepare(
            3, id => [$"--sentinel-port={_firstSentinelPort + id}", $"--advertise=127.0.0.1:{_proxies[id].Port}"]);
        try
        {
            foreach (TorcNode node in cluster.Nodes)
            {
                _proxies[node.Id].Start(node.Port);
                node.Start();
                Wait.Until($"node {node.Id} listens", () => node.TryGet("/readyz") is not null);
            }
            cluster.WaitUntilReady();
            foreach (TorcNode node in cluster.Nodes)
                Wait.UntilHolds(() => MasterPortAt(node).ShouldBe($"{_proxies[0].Port}"));
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    private string? MasterPortAt(TorcNode node)
    {
        using var sentinel = new RespClient(_firstSentinelPort + node.Id);
        return sentinel.Call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster").Items is [_, var port]
            ? RespClient.TextOf(port)
            : null;
    }

    private IMatrixClient Connect(string library) => ClientExample.Start(
        library, (node, port) => port == 26379 ? _firstSentinelPort + node : _proxies[node].Port, _directory);
}
