using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Tests that a node with a wrong clock detects and reports the skew, and does not expire keys early.
/// </summary>
public sealed class WrongClockTests
{
    /// <summary>The source of an LD_PRELOAD library that sets the wall clock one hour ahead.</summary>
    private const string HourAhead = """
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <time.h>

        int clock_gettime(clockid_t clock, struct timespec *now)
        {
            int (*right)(clockid_t, struct timespec *) = dlsym(RTLD_NEXT, "clock_gettime");
            int outcome = right(clock, now);
            if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)
                now->tv_sec += 3600;
            return outcome;
        }
        """;

    [SystemFact]
    public void A_node_one_hour_ahead_reports_the_skew_and_keeps_a_key_with_a_30_minute_TTL()
    {
        using var root = new TemporaryDirectory();
        string library = root.Sub("clock.so");
        Tool.RunWithInput(HourAhead, "gcc", "-shared", "-fPIC", "-x", "c", "-o", library, "-").ShouldSucceed();
        using TorcCluster cluster = TorcCluster.Prepare(3, "--partitions=16", "--durability=os");
        TorcNode wrong = cluster[1];
        cluster[0].Start();
        cluster[2].Start();
        using TorcProcess process = TorcProcess.StartProgram("env", root.Path,
            [$"LD_PRELOAD={library}", "dotnet", TorcProcess.Executable, "serve", "--stop-with-input", .. wrong.Arguments]);

        Wait.UntilHolds(() => (wrong.TryGet("/readyz")?.Item2 ?? process.Errors).ShouldStartWith("ready, but its clock is 3600.0 s ahead of the other nodes'"));
        using TorcProcess status = TorcProcess.Start("status", $"--node={wrong.Host}:{wrong.HttpPort}", "--json");
        status.WaitForExit().ShouldBe(0, status.Errors);
        status.Output.ShouldContain("its clock is 3600.0 s ahead");

        using RespClient client = wrong.Connect();
        client.Text("SET", "key", "value", "EX", "1800").ShouldBe("OK");
        client.Text("GET", "key").ShouldBe("value");
    }
}
