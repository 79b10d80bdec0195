using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Sites;

/// <summary>With three sites, every command survives the loss of any one site, without an operator.</summary>
[Trait(Nightly.Trait, Nightly.Sites)]
public sealed class ThreeSiteTests(ITestOutputHelper output)
{
    [SystemFact]
    public void Five_replicas_survive_the_loss_of_each_site() => LoseEachSite("east:2,west:2,third:1");

    [SystemFact]
    public void Three_replicas_survive_the_loss_of_each_site() => LoseEachSite("east:1,west:1,third:1");

    private void LoseEachSite(string replicationFactor)
    {
        using var cluster = new SiteCluster(replicationFactor, output);
        cluster.StartAll();
        using var application = new SiteApplication(cluster);
        application.ShouldServeEverything(cluster.Sites);

        foreach (Site lost in cluster.Sites)
        {
            Site[] survivors = [.. cluster.Sites.Except([lost])];
            cluster.CutOff(lost);
            lost.ShouldServeOnly(CommandKinds.LocalStrings);
            application.ShouldServeEverything(survivors);
            cluster.Heal();
            application.ShouldServeEverything(cluster.Sites);

            cluster.Kill(lost);
            application.ShouldServeEverything(survivors);
            cluster.Start(lost);
            cluster.WaitUntilReady();
            application.ShouldServeEverything(cluster.Sites);
        }
        application.ShouldHaveLostNothing(output);
    }
}
