using System.Net;
using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using static Torc.SystemTests.Pages.ClientExample;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Runs the cluster client examples of docs/guides/clients.md against three nodes, which the clients reach through
/// proxies. A call that hangs fails the test.
/// </summary>
[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class ClusterClientPageTests : IDisposable
{
    private readonly ReplyDroppingProxy[] _advertised = [new(), new(), new()];
    private readonly int _seedPort = FreePorts.Take();
    private readonly TemporaryDirectory _directory = new();

    /// <summary>The examples list three hosts with the same port.</summary>
    private readonly ReplyDroppingProxy[] _seeds;

    public ClusterClientPageTests() => _seeds =
    [
        .. Enumerable.Range(1, 3).Select(host => new ReplyDroppingProxy(IPEndPoint.Parse($"127.0.0.{host}:{_seedPort}")))
    ];

    public static TheoryData<string> Libraries => [.. ClientExample.Libraries];

    [SystemTheory]
    [MemberData(nameof(Libraries))]
    public void A_lost_reply_is_an_error_and_the_write_is_not_sent_again(string library)
    {
        using TorcCluster cluster = StartCluster();
        using IMatrixClient client = StartClusterClient(library, _seedPort, _directory);
        ReplyDroppingProxy proxy = _advertised[CountOnce(client)];

        proxy.DropReplyTo("counter");
        Ask(client, "INCR counter").ShouldStartWith("error: ");

        proxy.DroppedReplies.ShouldBe(1);
        Wait.UntilHolds(() => Ask(client, "INCRBY counter 0").ShouldBe("2"));
    }

    [SystemTheory]
    [MemberData(nameof(Libraries))]
    public void The_client_leaves_a_frozen_node(string library) =>
        ContinuesAfter(library, static master => master.Process.Signal(Signals.Pause));

    [SystemTheory]
    [MemberData(nameof(Libraries))]
    public void The_client_leaves_a_killed_node(string library) =>
        ContinuesAfter(library, static master => master.Kill());

    public void Dispose()
    {
        foreach (ReplyDroppingProxy proxy in _advertised.Concat(_seeds))
            proxy.Dispose();
        _directory.Dispose();
    }

    private void ContinuesAfter(string library, Action<TorcNode> failure)
    {
        using TorcCluster cluster = StartCluster();
        using IMatrixClient client = StartClusterClient(library, _seedPort, _directory);

        failure(cluster[CountOnce(client)]);

        Wait.UntilHolds(() => Ask(client, "INCRBY counter 0").ShouldBe("1"), TimeSpan.FromMinutes(1));
        Ask(client, "INCR counter").ShouldBe("2");
    }

    /// <summary>Increments the counter, and returns the node that the client chose for it.</summary>
    private int CountOnce(IMatrixClient client)
    {
        Ask(client, "INCR counter").ShouldBe("1");
        return Enumerable.Range(0, 3).Single(node =>
            _advertised[node].Requests.Any(static request => request.Contains("counter", StringComparison.Ordinal)));
    }

    private TorcCluster StartCluster()
    {
        var cluster = TorcCluster.Prepare(3, id => [$"--advertise-cluster-port={_advertised[id].Port}"]);
        foreach (TorcNode node in cluster.Nodes)
        {
            _advertised[node.Id].Start(node.ClusterPort);
            _seeds[node.Id].Start(node.ClusterPort);
        }
        return TorcCluster.StartPrepared(cluster);
    }
}
