using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Policies;

/// <summary>Tests sessions in an active-active database whose two sites are up at different times.</summary>
public sealed class SessionExpiryTests
{
    [SystemFact]
    public void Extending_a_session_does_not_undo_a_logout_at_the_other_site()
    {
        using TorcCluster cluster = TorcCluster.Start(
            2, static id => [$"--dc=dc{id + 1}"], "--replication-factor=2", "--partitions=8", "--durability=always");
        (TorcNode east, TorcNode west) = (cluster[0], cluster[1]);
        Call(east, "TORC.CLUSTER", "POLICY", "0", "active-active").ShouldBe("OK");
        Call(east, "HSET", "ended", "user", "ada").ShouldBe("1");
        Call(east, "SET", "changed", "old", "EX", "1000").ShouldBe("OK");
        Wait.UntilHolds(() => Call(west, "EXISTS", "ended", "changed").ShouldBe("2"));

        west.Kill();
        Call(east, "DEL", "ended").ShouldBe("1");
        Call(east, "SET", "changed", "new", "EX", "1000").ShouldBe("OK");
        east.Kill();
        west.Restart();
        Call(west, "EXPIRE", "ended", "5000").ShouldBe("1");
        Call(west, "GETEX", "changed", "EXAT", "4000000000").ShouldBe("old");
        east.Restart();

        foreach (TorcNode node in new[] { east, west })
        {
            Wait.UntilHolds(() =>
            {
                Call(node, "EXPIRETIME", "changed").ShouldBe("4000000000");
                Call(node, "GET", "changed").ShouldBe("new");
                Call(node, "EXISTS", "ended").ShouldBe("0");
            });
        }
    }

    private static string? Call(TorcNode node, params string[] command)
    {
        using RespClient client = node.Connect();
        return client.Text(command);
    }
}
