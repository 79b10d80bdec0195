using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>The operations that the engine needs from a command that runs a script or a function.</summary>
internal interface IScriptCommand
{
    /// <summary>
    /// Starts loading the scripts and functions that the given commands call. Returns null if the node has them all
    /// cached. Either way, the commands keep their scripts until the transaction ends.
    /// </summary>
    IScriptLoader? Load(PlanContext context, IEnumerable<Request> commands);

    /// <summary>Returns false only if this node knows that the script changes nothing.</summary>
    bool MayWrite(Session session, Request call);

    /// <summary>
    /// Whether this node has the call's code, and any node that has it would run it identically. The call keeps its
    /// code from then on.
    /// </summary>
    bool CanRunOnAnyNode(Session session, Request call);

    /// <summary>
    /// Returns a hash of the node's script limits, with which two nodes check that they agree on them.
    /// </summary>
    ulong LimitsDigestOf(TorcNode node);

    /// <summary>
    /// Returns the arguments with which another node finds the same code, by its hash or else with its source text.
    /// Returns null if they are the call's own. <see cref="CanRunOnAnyNode"/> must be true.
    /// </summary>
    CommandBuffer? ForOtherNode(Session session, Request call, bool withSource);

    /// <summary>
    /// Runs a script between MULTI and EXEC, on the transaction's rows. Returns null if the script has finished and
    /// appended its reply, and otherwise the suspended script.
    /// </summary>
    ISuspendedScript? RunInTransaction(TransactionExecutor commands, Request call, int seed, ByteWriter reply);
}
