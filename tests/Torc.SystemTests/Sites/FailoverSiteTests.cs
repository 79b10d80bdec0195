using System.Net;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Sites;

/// <summary>Follows the guide's steps for failover and failback. Clients keep trying both sites throughout.</summary>
[Trait(Nightly.Trait, Nightly.Sites)]
public sealed class FailoverSiteTests(ITestOutputHelper output) : IDisposable
{
    private const string Guide = "data-centers.md";
    private readonly SiteCluster _cluster = new("east:3,west:3", output);

    private Site East => _cluster.Sites[0];

    private Site West => _cluster.Sites[1];

    [SystemFact]
    public void Each_site_is_declared_lost_and_added_again_without_losing_a_write()
    {
        _cluster.StartAll();
        using PageTerminal terminal = _cluster.OpenTerminal();
        using var application = new SiteApplication(_cluster);
        application.ShouldServeEverything(East, West);

        _cluster.CutOff(West);
        Parallel.ForEach(_cluster.Sites, static site => site.ShouldServeOnly(CommandKinds.LocalStrings));
        _cluster.Heal();
        application.ShouldServeEverything(East, West);

        LoseWestByKillingIt(terminal, application);
        LoseEastWhileItRuns(terminal, application);
        application.ShouldHaveLostNothing(output);
    }

    [SystemFact]
    public void The_writes_that_only_a_lost_site_has_are_rescued_by_an_export()
    {
        _cluster.StartAll();
        using PageTerminal terminal = _cluster.OpenTerminal();
        _cluster.CutOff(West);
        West.ShouldServeOnly(CommandKinds.LocalStrings);
        using (RespClient stranded = West.Nodes[0].Connect())
        {
            stranded.Text("TORC.CONSISTENCY", "WRITE", "LOCAL_QUORUM").ShouldBe("OK");
            stranded.Text("SET", "stranded", "1").ShouldBe("OK");
        }
        _cluster.Kill(West);
        SiteCluster.WaitUntilAllowed(East, "FAILOVER", West);
        Failover.RetryWhileReachable(() => terminal.Run("torc failover --lost west --yes"));

        _cluster.Start(West);
        foreach (TorcNode node in West.Nodes)
            Wait.Until($"node {node.Id} to start", () => node.TryGet("/startz") is (HttpStatusCode.OK, _));
        terminal.Port = West.Nodes[0].Port;
        SiteCluster.WaitUntilAllowed(West, "FAILOVER", East);
        Failover.RetryWhileReachable(() => terminal.Run("torc failover --lost east --yes"));
        terminal.Run("torc export west.rdb");
        _cluster.Kill(West);
        _cluster.Heal();

        terminal.Port = East.Nodes[0].Port;
        terminal.Run("torc import west.rdb --db 0 --into 1");
        RestartEmpty(West, survivor: East);
        terminal.Run("torc failback west --yes");
        using RespClient returned = West.Nodes[0].Connect();
        returned.Text("GET", "stranded").ShouldBeNull();
        returned.Text("SELECT", "1").ShouldBe("OK");
        returned.Text("GET", "stranded").ShouldBe("1");
    }

    public void Dispose() => _cluster.Dispose();

    private void LoseWestByKillingIt(PageTerminal terminal, SiteApplication application)
    {
        _cluster.Kill(West);
        East.ShouldServeOnly(CommandKinds.LocalStrings);
        SiteCluster.WaitUntilAllowed(East, "FAILOVER", West);
        terminal.Verify(Guide, "redis-cli lpush");
        terminal.Verify(Guide, "torc status | grep -A 2 'Data center'", until: "torc failover --lost west");
        Failover.RetryWhileReachable(() => terminal.Verify(Guide, "torc failover"));
        application.ShouldServeEverything(East);

        _cluster.Start(West);
        West.ShouldBeFenced();
        terminal.Verify(Guide, "redis-cli -p 6382 get");

        RestartEmpty(West, survivor: East);
        terminal.Verify(Guide, "torc failback", varies: @"(?<=:)738[234]"); // the nodes ask to join in any order
        application.ShouldServeEverything(East, West);
    }

    private void LoseEastWhileItRuns(PageTerminal terminal, SiteApplication application)
    {
        terminal.Port = West.Nodes[0].Port;
        _cluster.CutOff(East);
        SiteCluster.WaitUntilAllowed(West, "FAILOVER", East);
        Failover.RetryWhileReachable(() =>
            terminal.Run("echo no | torc failover --lost east", exitCode: 1).ShouldContain("nothing was changed"));
        West.ShouldServeOnly(CommandKinds.LocalStrings);
        Failover.RetryWhileReachable(() => terminal.Run("echo yes | torc failover --lost east"));
        application.ShouldServeEverything(West);
        East.ShouldServeOnly(CommandKinds.LocalStrings);
        using RespClient stranded = East.Nodes[0].Connect();
        stranded.Text("TORC.CONSISTENCY", "WRITE", "LOCAL_QUORUM").ShouldBe("OK");
        stranded.Text("SET", "discarded", "1").ShouldBe("OK");

        _cluster.Heal();
        East.ShouldBeFenced();
        stranded.Text("SET", "discarded", "2").ShouldStartWith("UNAVAILABLE this node was declared lost");

        RestartEmpty(East, survivor: West);
        terminal.Run("torc failback east --yes");
        application.ShouldServeEverything(East, West);
        using RespClient returned = East.Nodes[0].Connect();
        returned.Text("GET", "discarded").ShouldBeNull();
    }

    private void RestartEmpty(Site site, Site survivor)
    {
        _cluster.Kill(site);
        foreach (TorcNode node in site.Nodes)
            Directory.Move(node.Directory, node.Directory + ".lost");
        _cluster.Start(site);
        SiteCluster.WaitUntilAllowed(survivor, "FAILBACK", site);
    }
}
