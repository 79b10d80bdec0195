using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Pages;

[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class FailoverPageTests
{
    [SystemFact]
    public void A_data_center_is_declared_lost_and_added_again()
    {
        using TorcCluster cluster = TorcCluster.Start(
            2, id => [id == 0 ? "--dc=east" : "--dc=west"], "--replication-factor=east:1,west:1", "--partitions=16");
        using var terminal = new PageTerminal(cluster.Nodes);
        TorcNode west = cluster[1];
        terminal.Run("torc cli hset session user ada");

        west.Kill();
        Wait.UntilHolds(() => terminal.Run("torc failover --lost west --plan"));
        terminal.Run("torc failover --lost west --yes");
        terminal.Run("torc cli hset session user grace");

        Directory.Move(west.Directory, $"{west.Directory}.old");
        west.Start();
        Wait.UntilHolds(() => terminal.Run("torc failback west --plan"));
        terminal.Run("torc failback west --yes");
        terminal.Run($"redis-cli -p {west.Port} hget session user").ShouldContain("grace");
    }
}
