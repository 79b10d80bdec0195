using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Freezes;

/// <summary>
/// Simulates a suspended machine with a preloaded library. SIGSTOP cannot do that, because CLOCK_MONOTONIC keeps
/// running while a process is stopped.
/// </summary>
[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class SuspendedMachineTests
{
    [SystemFact]
    public void A_suspend_counts_as_a_pause()
    {
        using var directory = new TemporaryDirectory();
        string library = directory.Sub("suspend.so"), trigger = directory.Sub("suspended");
        string source = Path.Combine(AppContext.BaseDirectory, "testdata", "suspend.c");
        Tool.Run("gcc", "-shared", "-fPIC", "-o", library, source).ShouldSucceed();
        using TorcCluster cluster = TorcCluster.Prepare(1, "--storage=memory");
        cluster[0].Variables = [$"LD_PRELOAD={library}", $"SUSPEND_FILE={trigger}"];
        cluster.StartAll();

        File.WriteAllText(trigger, "");

        Wait.UntilHolds(() => cluster[0].Process.Errors.ShouldMatch(@"this node was paused for ([89]|\d\d)\.\d s"));
        using RespClient client = cluster[0].Connect();
        client.Text("SET", "key", "value").ShouldBe("OK");
    }
}
