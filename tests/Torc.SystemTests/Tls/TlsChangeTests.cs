using System.Text.Json;
using System.Text.RegularExpressions;
using Torc.Cli.Terminal;
using Torc.SystemTests.Faults;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Tls;

/// <summary>
/// Follows the steps in docs/operations/tls.md while a client of each running node reads and writes at quorum. Any
/// error or wrong reply fails the test.
/// </summary>
[Trait(Nightly.Trait, Nightly.Slow)]
public sealed class TlsChangeTests : IDisposable
{
    private const int RoundsBetween = 20;
    private readonly TemporaryDirectory _files = new();
    /// <summary>A background client for each node ID, which sets and gets one key in a loop.</summary>
    private readonly Dictionary<int, PoliteClient> _clients = [];

    public void Dispose()
    {
        foreach (PoliteClient client in _clients.Values)
            client.Dispose();
        _files.Dispose();
    }

    [SystemFact]
    public void A_cluster_enables_TLS_and_rotates_its_CA_without_a_failed_request()
    {
        using CertificateSet first = new(), second = new();
        using TorcCluster cluster = TorcCluster.Start(3, "--partitions=16", "--durability=os");
        foreach (TorcNode node in cluster.Nodes)
            _clients[node.Id] = new PoliteClient(node, $"polite:{node.Id}");
        ChangeToTls(cluster, first);
        ChangeAuthority(cluster, first, second);

        foreach (TorcNode node in cluster.Nodes)
            Set(node, "tls-clients", "required");
        AwaitProgress();
        foreach (PoliteClient client in _clients.Values)
            client.Finish();
        string[] command = ["cli", "-p", $"{cluster[0].Port}", "exists", "polite:1"];
        CertificateSet.RunTorc([command[0], "--cacert", second.Authority, .. command[1..]]).ShouldSucceed().Output.Trim().ShouldBe("1");
        CertificateSet.RunTorc([command[0], "--cacert", first.Authority, .. command[1..]]).ExitCode.ShouldBe(ExitCode.NoConnection);
    }

    private void ChangeToTls(TorcCluster cluster, CertificateSet set)
    {
        foreach (TorcNode node in cluster.Nodes)
        {
            File.Copy(set.Authority, FileOf(node, "ca"));
            File.Copy(set.CertificateOf(node.Id), FileOf(node, "crt"));
            File.Copy(set.KeyOf(node.Id), FileOf(node, "key"));
            File.WriteAllLines(FileOf(node, "conf"), ["tls-mode optional", $"tls-cert-file {FileOf(node, "crt")}",
                $"tls-key-file {FileOf(node, "key")}", $"tls-ca-cert-file {FileOf(node, "ca")}"]);
            Restart(node, () => node.RestartWith($"--config={FileOf(node, "conf")}"));
        }
        foreach (TorcNode node in cluster.Nodes)
            Wait.UntilHolds(() => TlsOf(node).GetProperty("plainLinks").GetInt32().ShouldBe(0));
        foreach (TorcNode node in cluster.Nodes)
        {
            Set(node, "tls-peers", "required");
            AwaitProgress();
        }
    }

    /// <summary>
    /// Rotates the CA. Established connections would hide a mistake, so one node is restarted while both CAs are in
    /// use, and another after the old CA is removed.
    /// </summary>
    private void ChangeAuthority(TorcCluster cluster, CertificateSet old, CertificateSet next)
    {
        foreach (TorcNode node in cluster.Nodes)
            Replace(node, ("ca", File.ReadAllText(old.Authority) + File.ReadAllText(next.Authority)));
        foreach (TorcNode node in cluster.Nodes)
        {
            string before = TlsOf(node).GetProperty("authority").GetString()!;
            Replace(node, ("key", File.ReadAllText(next.KeyOf(node.Id))), ("crt", File.ReadAllText(next.CertificateOf(node.Id))));
            TlsOf(node).GetProperty("authority").GetString().ShouldNotBe(before);
            if (node.Id == 0)
                Restart(cluster[1], cluster[1].Restart);
        }
        foreach (TorcNode node in cluster.Nodes)
            Replace(node, ("ca", File.ReadAllText(next.Authority)));
        Restart(cluster[2], cluster[2].Restart);
        foreach (TorcNode node in cluster.Nodes)
            Wait.UntilHolds(() => node.Get("/metrics").ShouldContain("torc_tls_connections{port=\"peers\",transport=\"tls\"} 2\n"));
    }

    /// <summary>Restarts a node. Its client is stopped for the duration of the restart.</summary>
    private void Restart(TorcNode node, Action start)
    {
        _clients.Remove(node.Id, out PoliteClient? own);
        own!.Finish();
        node.StopCleanly();
        start();
        _clients[node.Id] = new PoliteClient(node, $"polite:{node.Id}");
        AwaitProgress();
    }

    private void Replace(TorcNode node, params (string Kind, string Text)[] files)
    {
        int before = ReloadCount();
        foreach ((string kind, string text) in files)
        {
            File.WriteAllText(FileOf(node, "new"), text);
            File.Move(FileOf(node, "new"), FileOf(node, kind), overwrite: true);
        }
        Wait.Until($"node {node.Id} to read its files", () => ReloadCount() > before, null, () => node.Process.Errors);
        AwaitProgress();

        int ReloadCount() => Regex.Count(node.Process.Errors, "TLS for clients");
    }

    private void AwaitProgress()
    {
        foreach (PoliteClient client in _clients.Values)
            client.WaitForRounds(RoundsBetween);
    }

    private static void Set(TorcNode node, string setting, string value)
    {
        using RespClient client = node.Connect();
        client.Text("CONFIG", "SET", setting, value).ShouldBe("OK");
        client.Text("CONFIG", "REWRITE").ShouldBe("OK");
    }

    private static JsonElement TlsOf(TorcNode node) => JsonDocument.Parse(node.Get("/v1/node")).RootElement.GetProperty("tls");

    private string FileOf(TorcNode node, string kind) => _files.Sub($"{node.Id}.{kind}");
}
