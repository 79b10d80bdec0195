using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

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
        ShouldKeepWaitingToJoin(cluster[0]);
        terminal.Run("torc failback west --yes");
        terminal.Run($"redis-cli -p {west.Port} hget session user").ShouldContain("grace");
    }

    /// <summary>The member also dials the new node's address, which must not interrupt that node's request.</summary>
    private static void ShouldKeepWaitingToJoin(TorcNode member)
    {
        using RespClient client = member.Connect();
        for (int poll = 0; poll < 400; poll++)
        {
            RespValue plan = client.Call("TORC.CLUSTER", "PLAN", "FAILBACK", "west");
            RespClient.IsError(plan).ShouldBeFalse(plan.ToString());
            Thread.Sleep(20);
        }
    }
}
