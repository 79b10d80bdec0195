using System.Diagnostics;

namespace Torc.SystemTests.Harness;

/// <summary>
/// Polls for conditions that depend on other processes. Every wait has a timeout, and its failure describes the
/// condition.
/// </summary>
internal static class Wait
{
    internal static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private const int PollMs = 20;
    private const int BackoffMsMax = 2_000;

    internal static void Until(string description, Func<bool> condition, TimeSpan? timeout = null, Func<string>? details = null)
    {
        TimeSpan limit = timeout ?? Timeout;
        var elapsed = Stopwatch.StartNew();
        while (!condition())
        {
            if (elapsed.Elapsed > limit)
                throw new TimeoutException(
                    $"after {limit.TotalSeconds} s still waiting for: {description}"
                    + $"{Environment.NewLine}{details?.Invoke()}");
            Thread.Sleep(PollMs);
        }
    }

    /// <summary>Retries an assertion until it passes. After the timeout, its last failure propagates.</summary>
    internal static void UntilHolds(Action assertion, TimeSpan? timeout = null)
    {
        TimeSpan limit = timeout ?? Timeout;
        var elapsed = Stopwatch.StartNew();
        while (true)
        {
            TimeSpan begun = elapsed.Elapsed;
            try
            {
                assertion();
                return;
            }
            catch (Exception error) when (elapsed.Elapsed < limit && error is ShouldAssertException or IOException)
            {
                // Sleep three times as long as the assertion took, so that an expensive check leaves most of the CPU to
                // the nodes.
                Thread.Sleep((int)Math.Clamp(3 * (elapsed.Elapsed - begun).TotalMilliseconds, PollMs, BackoffMsMax));
            }
        }
    }
}
