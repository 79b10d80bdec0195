using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Transactions;

/// <summary>The operations that the engine needs from a command that runs a script or a function.</summary>
internal interface IScriptCommand
{
    /// <summary>Returns false only if this node knows that the script changes nothing.</summary>
    bool MayWrite(Session session, Request call);

    /// <summary>
    /// Runs the script between MULTI and EXEC, on the transaction's rows. Returns null if it has ended and has appended
    /// its reply.
    /// </summary>
    ISuspendedScript? RunInTransaction(TransactionExecutor commands, Request call, int seed, ByteWriter reply);
}
