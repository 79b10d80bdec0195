using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Node.Clients.Homes;

/// <summary>
/// Prepares guest transactions, which other nodes serialize as a PortableCall and send to this shard for execution.
/// Scripts and plans (multi-step commands) expect a session, so each user gets a session without a connection, which is
/// used only under this shard's lock.
/// </summary>
internal sealed class GuestRunner(TorcNode node, int shard) : IGuestRunner
{
    // One session per user and kind of client. IsOfCluster is true for Redis Cluster clients.
    private readonly Dictionary<(User User, bool IsOfCluster), Session> _sessions = [];
    private EffectiveUsers? _users;
    private long _calls;

    /// <summary>Whether a command needs neither its connection nor an answer from outside the transaction.</summary>
    public static bool MayRun(Request command) => command.Kind switch
    {
        CommandKind.Read or CommandKind.Write or CommandKind.ReadModifyWrite => !command.Spec.Keys.IsNone,
        CommandKind.Plan => !TransactionExecutor.IsDatabaseWide(command),
        CommandKind.Session => command.Spec.Has(CommandTraits.Stateless),
        CommandKind.Broker => command.Spec.WritesOrPublishes, // PUBLISH and SPUBLISH
        _ => false,
    } && !command.Spec.Has(CommandFlags.Internal) && !command.Spec.Has(CommandTraits.NotQueued);

    public IGuestTransaction? Prepare(PortableCall call, Instant now, out bool lacksScript)
    {
        lacksScript = false;
        if (call.Commands.Count == 0 || !call.Commands.TrueForAll(MayRun) || SessionFor(call) is not { } session)
            return null;
        session.Now = now;
        foreach (Request command in call.Commands)
        {
            command.Session = session;
            command.CommandSequence = ++_calls; // seeds the random numbers of a script
            lacksScript = command.Spec.Script?.CanRunOnAnyNode(session, command) == false;
            if (lacksScript)
                return null;
        }
        Request first = call.Commands[0];
        bool isScript = first.Spec.IsScript && !call.Has(CallTraits.MultiExec);
        CommandPlan plan = isScript ? first.Spec.NewPlan(first, node.View.Map!) : new GuestCommands(call);
        first.Plan = new PlanContext(session, first, plan);
        return plan.Prepare(first.Plan) is { } transaction ? new GuestTransaction(transaction) : null;
    }

    /// <summary>Returns null if the call's user does not have the same rights here as on the client's node.</summary>
    private Session? SessionFor(PortableCall call)
    {
        EffectiveUsers users = node.Access.Users;
        if (users != _users)
        {
            _sessions.Clear();
            _users = users;
        }
        // RulesDigest is a hash of the user's ACL rules, or 0 if running the commands does not depend on them.
        User? user = call.RulesDigest == 0 ? users.Table.Default : users.Table.Find(AclStrings.Of(call.User));
        if (user is null || PortableTransactions.RulesDigestOf(node, user, call.Commands) != call.RulesDigest)
            return null;
        bool isClusterClient = call.Has(CallTraits.ClusterClient);
        if (_sessions.TryGetValue((user, isClusterClient), out Session? session))
            return session;
        // The ID is negative, so that it differs from those of real clients. Actor identifies this run of the node.
        long id = -(long)(StableHash.Combine(node.Actor.Value, (ulong)shard) >> 1);
        session = new Session(node, id, address: "", localAddress: "", isClusterClient) { IsGuest = true };
        if (!session.Login.TryActFor(new Identity(user.Name, user.CreatedEpoch)) || session.Login.User != user)
            return null; // the users have just changed
        return _sessions[(user, isClusterClient)] = session;
    }
}
