using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Monitoring;

/// <summary>A command that was answered, without its arguments.</summary>
/// <param name="Micros">The time from the command's arrival to its reply.</param>
/// <param name="IsSlow">
/// Whether the command reached the slow log's threshold. It is always false for blocking commands.
/// </param>
/// <param name="Keyspace">The database number that the client selected.</param>
/// <param name="Address">The client's address.</param>
public readonly record struct AnsweredCommand(
    CommandSpec Spec, long Micros, Instant Now, bool IsSlow, byte Keyspace, string Address);

/// <summary>
/// Receives every answered command, for tracing. It may be called from any thread, and must not block.
/// </summary>
public interface ICommandTracer
{
    /// <param name="command">The command and its timing.</param>
    /// <param name="reply">The reply, or only its beginning.</param>
    void Answered(in AnsweredCommand command, ReadOnlySpan<byte> reply);
}
