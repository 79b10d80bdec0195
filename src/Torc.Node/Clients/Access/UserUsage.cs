using System.Runtime.CompilerServices;

namespace Torc.Node.Clients.Access;

/// <summary>The token buckets and counters that a user's connections to this node share. Thread-safe.</summary>
public sealed class UserUsage
{
    private const int DebtSecondsMax = 60;
    private const int PauseSecondsMax = 1;

    private StrongBox<RateLimits> _limits = new();
    private long _commands;
    private long _bytes;
    private long _throttledByCommands;
    private long _throttledByBytes;

    /// <summary>The number of commands that were admitted within the limits.</summary>
    public long Commands => Interlocked.Read(ref _commands);

    /// <summary>The total size of the admitted commands' arguments and replies.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    public long ThrottledByCommands => Interlocked.Read(ref _throttledByCommands);

    public long ThrottledByBytes => Interlocked.Read(ref _throttledByBytes);

    internal TokenBucket CommandTokens { get; } = new(DebtSecondsMax);

    internal TokenBucket ByteTokens { get; } = new(DebtSecondsMax);

    /// <summary>Paces the commands that are over a limit.</summary>
    internal TokenBucket ExcessTokens { get; } = new(PauseSecondsMax);

    /// <summary>
    /// Records the current limits. If they have changed, the token buckets are refilled, so that a higher limit takes
    /// effect immediately.
    /// </summary>
    internal void UpdateLimits(RateLimits limits)
    {
        if (Interlocked.Exchange(ref _limits, new StrongBox<RateLimits>(limits)).Value == limits)
            return;
        CommandTokens.Fill();
        ByteTokens.Fill();
    }

    internal void ChargeCommands(long commands, RateLimits limits, Instant now)
    {
        Interlocked.Add(ref _commands, commands);
        CommandTokens.Take(commands, limits.Commands, now);
    }

    internal void ChargeBytes(long bytes, RateLimits limits, Instant now)
    {
        Interlocked.Add(ref _bytes, bytes);
        ByteTokens.Take(bytes, limits.Bytes, now);
    }

    internal void CountThrottled(bool byCommands) =>
        Interlocked.Increment(ref byCommands ? ref _throttledByCommands : ref _throttledByBytes);
}
