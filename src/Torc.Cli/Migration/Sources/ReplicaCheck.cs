using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Commands.Migration;

namespace Torc.Cli.Migration.Sources;

/// <summary>Confirms that a source which is a replica still receives the writes of its primary.</summary>
/// <remarks>
/// The status of the link is not enough. It stays up for a minute after the network has failed, and also when the
/// broken link is further up a chain of replicas. But only the primary at the top sends heartbeats, and replicas pass
/// them on, so an offset that has grown shows that the whole chain works.
/// </remarks>
internal sealed class ReplicaCheck
{
    private const int PollMs = 100;

    /// <summary>Redis's default repl-timeout, which is six times the interval between heartbeats.</summary>
    private const int SilenceSecondsMax = 60;

    private const string OffsetField = "slave_repl_offset";

    private readonly RedisSource _source;
    private readonly InfoFields[] _start;

    /// <summary>Records the current replication offsets, which must advance for the check to pass.</summary>
    internal ReplicaCheck(RedisSource source)
    {
        _source = source;
        _start = [.. source.SlotsByPrimary.Select(source.ReplicationInfoOf)];
        Array.ForEach(_start, RequireLink);
    }

    /// <param name="replication">The reply to INFO replication.</param>
    internal static bool HasLostPrimary(InfoFields replication) =>
        replication["master_link_status"] is not (null or "up");

    /// <summary>
    /// Waits until the source has received data from its primary. Returns immediately if the source is itself a
    /// primary.
    /// </summary>
    /// <param name="status">Shows the reason for the wait.</param>
    /// <param name="throwIfStopped">Called on each poll, and throws to abort the wait.</param>
    internal void Run(StatusLine status, Action throwIfStopped)
    {
        foreach ((PrimarySlots slots, InfoFields start) in _source.SlotsByPrimary.Zip(_start))
        {
            for (int waitedMs = 0; !HasHeardFromPrimary(slots, start); waitedMs += PollMs)
            {
                if (waitedMs >= SilenceSecondsMax * 1_000)
                    throw Stale($"has not heard from its primary for {SilenceSecondsMax} seconds");
                status.Show("checking the source", "it is a replica, so waiting for a heartbeat of its primary");
                Thread.Sleep(PollMs);
                throwIfStopped();
            }
        }
    }

    private static void RequireLink(InfoFields replication)
    {
        if (HasLostPrimary(replication))
            throw Stale("has lost the link to its primary");
    }

    private static MigrationException Stale(string cause) => new($"the source is a replica that {cause}, so it may "
        + "lack recent writes. Repair its replication, or import from the primary instead, with --flush");

    private bool HasHeardFromPrimary(PrimarySlots slots, InfoFields start)
    {
        InfoFields now = _source.ReplicationInfoOf(slots);
        RequireLink(now);
        return now[OffsetField] is null || now[OffsetField] != start[OffsetField];
    }
}
