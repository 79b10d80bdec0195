using Torc.Base;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.CommandLine;

/// <summary>Tests portable mode, in which a node uses portable .NET APIs instead of Linux system calls.</summary>
public sealed class PortableModeTests
{
    private const string Warning = "portable mode, which is for development only";

    [SystemFact]
    public void A_portable_node_warns_at_startup_and_reads_the_data_of_a_killed_node()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--partitions=8");
        TorcNode node = cluster[0];
        using (var client = node.Connect())
            client.Text("SET", "hello", "world").ShouldBe("OK");
        node.Process.Kill();
        node.Process.Errors.Contains(Warning).ShouldBe(PortableMode.IsOn);

        node.Variables = [$"{PortableMode.Variable}=1"];
        node.Start();
        node.WaitUntilReady();
        using var restarted = node.Connect();
        restarted.Text("GET", "hello").ShouldBe("world");
        Wait.UntilHolds(() => node.Process.Errors.ShouldContain(Warning));
    }
}
