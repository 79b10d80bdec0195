using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// A script inside MULTI that is paused while a command that it has called, such as KEYS or FLUSHDB, runs outside the
/// transaction (<see cref="ExternalCommands"/>).
/// </summary>
internal interface ISuspendedScript : IDisposable
{
    Request Command { get; }

    /// <summary>Returns true if the script has ended, and false if it waits for another command.</summary>
    bool Resume(ExternalReply answer, ByteWriter reply);
}
