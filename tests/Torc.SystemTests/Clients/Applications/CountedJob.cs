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

    internal static CountdownEvent AtWork { get; } = new(Workers);

    internal static ManualResetEventSlim GoOn { get; } = new();

    public static void Run(int job)
    {
        if (!GoOn.IsSet)
        {
            AtWork.Signal();
            GoOn.Wait(Wait.Patience);
        }
        Runs.AddOrUpdate(job, 1, static (_, times) => times + 1);
    }
}
