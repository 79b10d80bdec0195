using System.Text.Json;
using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Sites;

/// <summary>
/// Drives <c>sites.js</c>, which runs a session store and BullMQ against one node of each site (data center). A visit
/// is one write to a session. With sticky sessions, each site writes only its own sessions.
/// </summary>
internal sealed class SiteApplication(SiteCluster cluster, bool hasStickySessions = false) : IDisposable
{
    /// <summary>
    /// The number of operations that count as progress. One is not enough, because it may have begun before the fault.
    /// </summary>
    private const int Steps = 3;

    private readonly ScriptClient _script = new(
        ["node", "node/sites.js", hasStickySessions ? "sticky" : "shared"],
        cluster.Sites.Select(static site => $"{site.Name}={site.Nodes[^1].Port}"));

    internal void ShouldServeSessions(params Site[] sites) =>
        WaitForProgress(sites, static gains => gains.All(static gain => gain.Visits >= Steps));

    /// <summary>
    /// Waits until the sites serve sessions and jobs. Workers compete for jobs, so any of the sites may complete them.
    /// Then tells the script that these sites have recovered, so that any BUSY (overload) reply from them fails the
    /// test until the next outage begins.
    /// </summary>
    internal void ShouldServeSessionsAndJobs(params Site[] sites)
    {
        WaitForProgress(sites, static gains =>
            gains.All(static gain => gain is { Visits: >= Steps, Added: >= Steps })
            && gains.Sum(static gain => gain.Completed) >= Steps);
        foreach (Site site in sites)
            Ask($"recovered {site.Name}").ShouldBe("ok");
        cluster.BeforeOutage = () => Ask("disrupt").ShouldBe("ok");
    }

    /// <summary>Ends the load, and waits until every replica has every acknowledged visit and job.</summary>
    internal void ShouldHaveLostNothing(ITestOutputHelper output)
    {
        Ask("stop").ShouldBe("ok");
        string ports = string.Join(' ', cluster.Nodes.Select(static node => node.Port));
        Wait.UntilHolds(() => Ask($"compare {ports}").ShouldBe("ok"), SiteCluster.WaitTimeout);
        Ask("violations").ShouldBeEmpty();
        Progress[] totals = [.. cluster.Sites.Select(ProgressIn)];
        Figures.Report(output, $"{cluster.Nodes.Length} nodes in {totals.Length} sites kept all of "
            + $"{totals.Sum(static site => site.Visits)} visits and {totals.Sum(static site => site.Added)} jobs");
    }

    public void Dispose() => _script.Dispose();

    private void WaitForProgress(Site[] sites, Func<Progress[], bool> isEnough)
    {
        Progress[] before = [.. sites.Select(ProgressIn)];
        Progress[] Gains() => [.. sites.Zip(before, (site, earlier) => ProgressIn(site).Since(earlier))];
        Wait.Until(
            $"progress in {string.Join(" and ", sites.Select(static site => site.Name))}", () => isEnough(Gains()),
            SiteCluster.WaitTimeout, () => $"{string.Join('\n', Gains().AsEnumerable())}\n{Ask("violations")}");
        Ask("violations").ShouldBeEmpty();
    }

    private Progress ProgressIn(Site site) =>
        JsonSerializer.Deserialize<Progress>(Ask($"progress {site.Name}"), JsonSerializerOptions.Web)!;

    private string Ask(string request) => _script.Ask(request, SiteCluster.WaitTimeout);

    private sealed record Progress(int Visits, int Added, int Completed, string LastError)
    {
        internal Progress Since(Progress earlier) =>
            new(Visits - earlier.Visits, Added - earlier.Added, Completed - earlier.Completed, LastError);
    }
}
