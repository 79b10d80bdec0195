using Torc.Cli.Migration.Sources;
using Torc.Cli.Restore;
using Torc.Cli.Terminal;
using Torc.Commands.Migration;
using Torc.Platform.Runtime;

namespace Torc.Cli.Migration;

/// <summary>
/// The cut-over of a live import from Redis. It waits until the followers, which replicate the source's primaries, have
/// applied every write that the source has accepted.
/// </summary>
/// <param name="source">The server or cluster that is being followed.</param>
/// <param name="followers">One follower for each primary.</param>
/// <param name="throwIfFailed">Throws the error of a follower that has stopped.</param>
/// <param name="status">Shows the progress.</param>
internal sealed class CutOver(RedisSource source, PrimaryFollower[] followers, Action throwIfFailed, StatusLine status)
{
    private const int PollMs = 20, DisconnectedPollsMax = 500;

    /// <summary>The minimum duration of a cut-over, so that clients that are still writing can be detected.</summary>
    private const long QuietMicros = 1_000_000;

    internal void Run()
    {
        long quietUntilMicros = HostClock.MonotonicMicros + QuietMicros;
        var replicas = new ReplicaCheck(source);
        Array.ForEach(followers, Drain);
        while (HostClock.MonotonicMicros < quietUntilMicros)
            Pause();
        replicas.Run(status, throwIfFailed);
        Array.ForEach(followers, Drain);
        source.RequireStableCluster();
    }

    private void Drain(PrimaryFollower follower)
    {
        SourcePosition end = source.PositionOf(follower.Slots);
        for (int disconnected = 0; disconnected < DisconnectedPollsMax; Pause())
        {
            long? bytesLeft = follower.LagTo(end);
            status.Show("cutting over", bytesLeft is { } bytes
                ? $"{CountText.Of(bytes, "byte")} left to apply"
                : "waiting for the keys to be copied, or for a connection to the source");
            if (bytesLeft == 0)
                return;
            disconnected = bytesLeft is null ? disconnected + 1 : 0;
        }
        throw new MigrationException("the import was interrupted before it was in sync with the source");
    }

    private void Pause()
    {
        Thread.Sleep(PollMs);
        throwIfFailed();
    }
}
