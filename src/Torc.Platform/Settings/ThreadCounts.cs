namespace Torc.Platform.Settings;

/// <summary>How many event loops a node runs. Unless <c>shards</c> is set, it also creates that many shards.</summary>
/// <remarks>
/// By default a node uses half of the CPUs for requests, and leaves the rest to the kernel's network stack, the log and
/// maintenance.
/// </remarks>
internal static class ThreadCounts
{
    /// <param name="configured">The value of <c>event-loops</c>, where 0 means automatic.</param>
    public static int EventLoops(int configured, int cpus) => configured > 0 ? configured : Math.Max(1, cpus / 2);
}
