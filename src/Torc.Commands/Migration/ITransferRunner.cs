using Torc.Node.Clients.Sessions;

namespace Torc.Commands.Migration;

/// <summary>
/// Runs MIGRATE and SYNC. They wait for another machine, so they run outside the node and read it like any other
/// client, with the caller's permissions. Thread-safe.
/// </summary>
public interface ITransferRunner
{
    /// <summary>Records that a connection has sent <c>REPLCONF rdb-only 1</c>.</summary>
    void ExpectSnapshot(Session session);

    /// <summary>
    /// Starts a transfer, and later calls <paramref name="answer"/> on the thread that owns the session. Returns an
    /// error instead if the transfer cannot start.
    /// </summary>
    /// <param name="session">The caller.</param>
    /// <param name="migration">The arguments of MIGRATE, or null for SYNC.</param>
    /// <param name="answer">Receives the reply and the current time.</param>
    string? Begin(Session session, MigrateOptions? migration, Action<byte[], Instant> answer);
}
