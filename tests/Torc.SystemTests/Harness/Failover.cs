namespace Torc.SystemTests.Harness;

internal static class Failover
{
    /// <summary>
    /// Retries a failover that is refused because the site is still reachable, as the guide advises. A dead node counts
    /// as alive again for a moment if its last heartbeat arrives late through gossip.
    /// </summary>
    internal static void RetryWhileReachable(Action failover) => Wait.Until("the lost site to be unreachable", () =>
    {
        try
        {
            failover();
            return true;
        }
        catch (ShouldAssertException error) when (error.Message.Contains("still reachable", StringComparison.Ordinal))
        {
            return false;
        }
    });
}
