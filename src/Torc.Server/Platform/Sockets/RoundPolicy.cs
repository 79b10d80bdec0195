namespace Torc.Server.Platform.Sockets;

/// <summary>When an <see cref="EventLoop"/> ends a round, and how it waits for a shard that is busy.</summary>
/// <param name="CommandsMax">The round ends after so many commands, so that clients get their replies sooner.</param>
/// <param name="BlockedMicrosMax">After this wait, the loop hands its requests to the shard's current thread.</param>
/// <param name="SendsBeforeWaiting">Whether the replies that are ready leave before that wait.</param>
/// <param name="Yields">Whether other threads may use the CPU during that wait.</param>
internal sealed record RoundPolicy(int CommandsMax, long BlockedMicrosMax, bool SendsBeforeWaiting, bool Yields)
{
    /// <summary>
    /// A pipeline may span several shards, so sending early would take two writes. The wait lasts about one turn,
    /// because it delays those replies and the requests for other shards.
    /// </summary>
    public static RoundPolicy Default { get; } =
        new(CommandsMax: 256, BlockedMicrosMax: 50, SendsBeforeWaiting: false, Yields: false);

    /// <summary>
    /// For several loops with one shard. No request can run until the shard is free, so a loop waits for about a whole
    /// round of the other loop, which costs less than moving its requests to another core. Such a node has hardly
    /// more CPUs than loops, so spinning could keep the other loop or a local client from running.
    /// </summary>
    public static RoundPolicy SharedShard { get; } =
        new(CommandsMax: 512, BlockedMicrosMax: 400, SendsBeforeWaiting: true, Yields: true);
}
