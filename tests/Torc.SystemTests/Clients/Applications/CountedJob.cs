using System.Collections.Concurrent;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Clients.Applications;

/// <summary>
/// A Hangfire job that counts its runs. Hangfire invokes it by reflection. The first workers block in it until the test
/// releases them.
/// </summary>
public static class CountedJob
{
    internal const int Workers = 4;

    internal static ConcurrentDictionary<int, int> Runs { get; } = new();

    internal static CountdownEvent Started { get; } = new(Workers);

    internal static ManualResetEventSlim Resume { get; } = new();

    public static void Run(int job)
    {
        if (!Resume.IsSet)
        {
            Started.Signal();
            Resume.Wait(Wait.Timeout);
        }
        Runs.AddOrUpdate(job, 1, static (_, times) => times + 1);
    }
}
