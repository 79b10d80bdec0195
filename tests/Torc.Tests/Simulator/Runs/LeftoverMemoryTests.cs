using System.Runtime.CompilerServices;
using Torc.Base;
using Torc.Node.Replication.Contracts;
using Torc.Simulator.Clients;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;
using Torc.Storage.Memory;

namespace Torc.Tests.Simulator.Runs;

/// <summary>One process runs hundreds of seeds, so a finished run must leave no memory behind.</summary>
public sealed class LeftoverMemoryTests
{
    private const long DurationMicros = 2_000_000;
    private const int PooledRequests = 200;

    [Fact]
    public void A_run_with_crashes_leaves_no_node_and_no_native_memory_behind()
    {
        long before = NativeMemoryCounter.BytesOfThread;

        WeakReference options = RunWithCrashes();
        GC.Collect();

        (NativeMemoryCounter.BytesOfThread - before).ShouldBe(0);
        options.IsAlive.ShouldBeFalse("a static field or a pool still refers to a node of the run");
    }

    /// <summary>
    /// Returns a weak reference to the nodes' options, which stay reachable for as long as any node does.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference RunWithCrashes()
    {
        // Fill the request pool as earlier runs would have. A killed node never returns the requests that it has
        // rented, so any reference that the pool keeps to a rented request would keep that node alive.
        for (int request = 0; request < PooledRequests; request++)
            FreeList<Request>.Return(new Request());
        var settings = new RunSettings
        {
            Node = new(),
            Workload = new WorkloadOptions { Clients = 8, PauseMeanMicros = 2_000 },
            Faults = new FaultOptions
            {
                Kinds = [FaultKind.Kill, FaultKind.PowerLoss, FaultKind.SyncFailure],
                IntervalMeanMicros = 100_000,
                DurationMicrosMax = 300_000,
            },
        };
        RunResult result = SimulationRun.Run(RunPlan.Of(1, settings, DurationMicros));
        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.Faults.GetValueOrDefault(FaultKind.Kill).ShouldBePositive();
        return new WeakReference(settings.Node);
    }
}
