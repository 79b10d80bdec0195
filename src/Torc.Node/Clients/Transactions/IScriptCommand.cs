using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>The operations that the engine needs from a command that runs a script or a function.</summary>
internal interface IScriptCommand
{
    /// <summary>Starts to read the code that some commands call. Returns null if the node's cache is enough.</summary>
    IScriptLoader? Load(PlanContext context, IEnumerable<Request> commands);

    /// <summary>Returns false only if this node knows that the script changes nothing.</summary>
    bool MayWrite(Session session, Request call);

    /// <summary>
    /// Whether this node has the call's script, and any node that has it would run it alike. A function's library may
    /// differ between nodes.
    /// </summary>
    bool IsPortable(Session session, Request call);

    /// <summary>Is equal on two nodes if scripts have the same limits on both.</summary>
    ulong LimitsDigestOf(TorcNode node);

    /// <summary>Returns the call with the script's source text in place of its hash, or null if it has none.</summary>
    CommandBuffer? WithSource(Session session, Request call);

    /// <summary>
    /// Runs the script between MULTI and EXEC, on the transaction's rows. Returns null if it has ended and has appended
    /// its reply.
    /// </summary>
    ISuspendedScript? RunInTransaction(TransactionExecutor commands, Request call, int seed, ByteWriter reply);
}
