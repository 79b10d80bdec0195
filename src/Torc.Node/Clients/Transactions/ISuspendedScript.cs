using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Transactions;

/// <summary>A script inside MULTI that waits for one of the <see cref="ExternalCommands"/>.</summary>
internal interface ISuspendedScript : IDisposable
{
    Request Command { get; }

    /// <summary>Returns true if the script has ended, and false if it waits for another command.</summary>
    bool Resume(ExternalReply answer, ByteWriter reply);
}
