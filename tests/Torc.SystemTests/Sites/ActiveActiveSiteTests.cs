using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Sites;

/// <summary>
/// Runs the data center guide's steps for two sites with an active-active database, and compares the output with the
/// guide.
/// </summary>
[Trait(Nightly.Trait, Nightly.Sites)]
public sealed class ActiveActiveSiteTests(ITestOutputHelper output)
{
    private const string Guide = "data-centers.md";
    private const CommandKinds ServedAlone = CommandKinds.All & ~CommandKinds.QueuesAndTransactions;

    [SystemFact]
    public void An_isolated_site_serves_sessions_but_not_queues()
    {
        using var cluster = new SiteCluster("east:3,west:3", output);
        cluster.StartAll();
        using PageTerminal terminal = cluster.OpenTerminal();
        terminal.Verify(Guide, "torc database");
        using var application = new SiteApplication(cluster, hasStickySessions: true);
        application.ShouldServeEverything(cluster.Sites);

        // With two sites, one cut isolates both.
        cluster.CutOff(cluster.Sites[1]);
        Parallel.ForEach(cluster.Sites, static site => site.ShouldServeOnly(ServedAlone));
        application.ShouldServeSessions(cluster.Sites);
        terminal.Verify(Guide, "redis-cli -p 6379 hset");
        terminal.Verify(Guide, "redis-cli -p 6382 hset");
        cluster.Heal();
        application.ShouldServeEverything(cluster.Sites);
        foreach (TorcNode node in cluster.Nodes)
            Wait.UntilHolds(() => ReadLocalReplica(node, "user:1").ShouldBe(["city", "paris"]), SiteCluster.WaitTimeout);
        terminal.Verify(Guide, "redis-cli -p 6379 hgetall");
        terminal.Verify(Guide, "torc conflicts", until: "user:1");
        terminal.Verify(Guide, "redis-cli -D");
        terminal.Verify(Guide, "redis-cli hgetall");

        foreach (Site lost in cluster.Sites)
        {
            Site survivor = cluster.Sites.Single(site => site != lost);
            cluster.Kill(lost);
            survivor.ShouldServeOnly(ServedAlone);
            application.ShouldServeSessions(survivor);
            cluster.Start(lost);
            cluster.WaitUntilReady();
            application.ShouldServeEverything(cluster.Sites);
        }
        application.ShouldHaveLostNothing(output);

        cluster.Kill(cluster.Sites[1]);
        SiteCluster.WaitUntilAllowed(cluster.Sites[0], "FAILOVER", cluster.Sites[1]);
        Failover.RetryWhileReachable(() => terminal.Run("torc failover --lost west --yes"));
        cluster.Sites[0].ShouldServeOnly(CommandKinds.All);
    }

    private static string[] ReadLocalReplica(TorcNode node, string key)
    {
        using RespClient client = node.Connect();
        client.Text("TORC.CONSISTENCY", "READ", "LOCAL_ONE").ShouldBe("OK");
        return [.. client.Call("HGETALL", key).Items.Select(static item => item.Text)];
    }
}
