using Torc.Node.Clients.Access;
using Torc.Node.Clients.Sessions;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Homes;

/// <summary>
/// Serializes a client's transaction as a <see cref="PortableCall"/>, so that a <see cref="GuestRunner"/> on another
/// node can run it.
/// </summary>
internal static class PortableTransactions
{
    /// <summary>
    /// Whether the transaction can run on another node. It cannot while MONITOR is active, because the monitor must see
    /// the commands that scripts run, or if the keys that it reads are tracked, because a home does not return them.
    /// </summary>
    public static bool IsPortable(Transaction transaction)
    {
        Session session = transaction.Context.Session;
        if (!transaction.Body.CanRunOnOtherNode || session.Node.Broker.Monitors.IsActive
            || transaction.Tracked is { TracksReads: true })
            return false;
        foreach (Request command in CommandsOf(transaction))
        {
            if (command.Spec.Script?.CanRunOnAnyNode(session, command) == false)
                return false;
        }
        return true;
    }

    /// <summary>
    /// Serializes the transaction, with the source text of its scripts if requested. Returns false if it cannot run on
    /// another node.
    /// </summary>
    public static bool TryWrite(Transaction transaction, CallTraits traits, bool withScripts, ByteWriter to)
    {
        if (!IsPortable(transaction))
            return false;
        Session session = transaction.Context.Session;
        IReadOnlyList<Request> commands = CommandsOf(transaction);
        traits |= transaction.Body.QueuedCommands is null ? CallTraits.None : CallTraits.MultiExec;
        traits |= session.IsClusterClient ? CallTraits.ClusterClient : CallTraits.None;
        traits |= transaction.Body.Usage is null ? CallTraits.None : CallTraits.CountsKeyUsage;
        traits |= transaction.Body.IsRead ? CallTraits.Read : CallTraits.None;
        traits |= session.NoTouch ? CallTraits.NoTouch : CallTraits.None;
        User user = session.Login.User;
        ulong rules = RulesDigestOf(session.Node, user, commands);
        PortableCall.WriteHeader(to, traits, rules == 0 ? [] : AclStrings.Bytes(user.Name), rules, commands.Count);
        foreach (Request command in commands)
        {
            using CommandBuffer? withCode = command.Spec.Script?.ForOtherNode(session, command, withScripts);
            PortableCall.WriteCommand(to, command.Keyspace, command.Protocol, withCode ?? command.Arguments);
        }
        return true;
    }

    /// <summary>
    /// A hash of the ACL rules and script limits that apply while the commands run, or 0 if none do. The other node
    /// runs them only if it computes the same hash. Scripts check ACL rules as they run, and so may a plan (a
    /// multi-step command): SORT does for its BY and GET patterns.
    /// </summary>
    public static ulong RulesDigestOf(TorcNode node, User user, IReadOnlyList<Request> commands)
    {
        if (commands.FirstOrDefault(static command => command.Spec.IsScript)?.Spec.Script is { } script)
            return StableHash.Combine(user.RulesDigest, script.LimitsDigestOf(node)) | 1;
        return commands.Any(static command => command.Kind == CommandKind.Plan) ? user.RulesDigest | 1 : 0;
    }

    private static IReadOnlyList<Request> CommandsOf(Transaction transaction) =>
        transaction.Body.QueuedCommands ?? [transaction.Context.Call];
}
