using Torc.Protocols.Resp;
using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Sites;

/// <summary>A data center with one node for each of its replicas.</summary>
internal sealed record Site(string Name, TorcNode[] Nodes);

/// <summary>
/// Real nodes in data centers that are 60 ms apart, with default timeouts and durability. The nodes reach each other
/// through the benchmarks' delay proxy, whereas clients connect directly.
/// </summary>
internal sealed class SiteCluster : IDisposable
{
    internal static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(90);
    private const string Proxy = "bench/Torc.DelayProxy/bin/Release/net10.0/Torc.DelayProxy.dll";
    private const int OneWayMicros = 30_000;
    private readonly TorcCluster _cluster;
    private readonly ScriptClient _proxy;
    private readonly ITestOutputHelper _output;
    private readonly int _firstProxyPort;

    internal SiteCluster(string replicationFactor, ITestOutputHelper output)
    {
        string[] siteOf = [.. replicationFactor.Split(',').Select(static part => part.Split(':'))
            .SelectMany(static part => Enumerable.Repeat(part[0], int.Parse(part[1])))];
        _output = output;
        _firstProxyPort = FreePorts.Take(siteOf.Length);
        _cluster = TorcCluster.Prepare(
            siteOf.Length, $"--replication-factor={replicationFactor}", "--partitions=16", "--shards=1");
        foreach (TorcNode node in Nodes)
        {
            node.SetOption("dc", siteOf[node.Id]);
            node.SetOption("advertise-peer-port", ProxyPort(node));
            node.SetOption("first-nodes", string.Join(',', Nodes.Select(each => $"127.0.0.1:{ProxyPort(each)}")));
        }
        Sites = [.. Nodes.GroupBy(node => siteOf[node.Id], static (name, nodes) => new Site(name, [.. nodes]))];
        IEnumerable<string> routes = Nodes.Select(node => $"{ProxyPort(node)}:{node.PeerPort}:{siteOf[node.Id]}");
        _proxy = StartProxy(routes);
    }

    /// <summary>Runs before a site is killed or cut off.</summary>
    internal Action? BeforeOutage { get; set; }

    internal Site[] Sites { get; }

    internal TorcNode[] Nodes => _cluster.Nodes;

    /// <summary>Starts the delay proxy with routes of the form LISTEN_PORT:TARGET_PORT:SITE.</summary>
    internal static ScriptClient StartProxy(IEnumerable<string> routes)
    {
        File.Exists(Checkout.Sub(Proxy)).ShouldBeTrue("run dotnet build -c Release bench/Torc.DelayProxy");
        return new ScriptClient(["dotnet", Checkout.Sub(Proxy)], routes);
    }

    /// <summary>
    /// Waits until a failover or failback is allowed. It is refused until the lost site's nodes are considered dead, or
    /// have asked to join again.
    /// </summary>
    internal static void WaitUntilAllowed(Site survivor, string change, Site lost)
    {
        using RespClient client = survivor.Nodes[0].Connect();
        RespValue Plan() => client.Call("TORC.CLUSTER", "PLAN", change, lost.Name);
        Wait.Until($"a plan for {change} {lost.Name}", () => !RespClient.IsError(Plan()), WaitTimeout, () => $"{Plan()}");
    }

    internal PageTerminal OpenTerminal()
    {
        var terminal = new PageTerminal(Nodes) { ProgressLines = "^torc: " };
        foreach (TorcNode node in Nodes)
            terminal.Alias($"{7379 + node.Id}", $"{ProxyPort(node)}");
        return terminal;
    }

    internal void StartAll()
    {
        _proxy.Ask($"{OneWayMicros}", WaitTimeout);
        foreach (Site site in Sites)
            Start(site);
        WaitUntilReady();
    }

    internal void WaitUntilReady() => _cluster.WaitUntilReady();

    internal void Start(Site site)
    {
        Log($"starting {site.Name}");
        foreach (TorcNode node in site.Nodes)
        {
            node.Start();
            _proxy.Ask($"place {node.Process.Id} {site.Name}", WaitTimeout);
        }
    }

    internal void Kill(Site site)
    {
        Log($"killing {site.Name}");
        BeforeOutage?.Invoke();
        Parallel.ForEach(site.Nodes, static node => node.Kill());
    }

    internal void CutOff(Site site)
    {
        Log($"cutting off {site.Name}");
        BeforeOutage?.Invoke();
        _proxy.Ask($"cut {site.Name}", WaitTimeout);
    }

    internal void Heal()
    {
        Log("ending the cut");
        _proxy.Ask("heal", WaitTimeout);
    }

    public void Dispose()
    {
        foreach (TorcNode node in Nodes.Where(static node => node.IsRunning))
            Log($"log of node {node.Id}:\n{node.Process.Errors}");
        _cluster.Dispose();
        _proxy.Dispose();
    }

    private int ProxyPort(TorcNode node) => _firstProxyPort + node.Id;

    private void Log(string text) => _output.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {text}");
}
