using System.Text;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Clients.Transactions;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Looks up a parsed command and decides whether it may run. The command must exist, have the right number of
/// arguments, be permitted to its user (<c>Login</c>) and be well formed, and the node's membership state and the
/// cluster level (the feature version that all nodes support) must allow it. Errors that Redis also has begin with
/// Redis's text.
/// </summary>
/// <remarks>
/// An admitted request has its spec, kind and consistency levels set, and <see cref="Session"/> runs it next.
/// </remarks>
internal static class CommandGate
{
    private const int ShownBytesMax = 128;

    public static bool TryAdmit(Session session, Request request, ByteWriter reply, bool isFromScript = false)
    {
        CommandBuffer arguments = request.Arguments;
        CommandSpec? spec = session.FindCommand(arguments[0]);
        if (spec is null || (spec.Has(CommandFlags.Internal) && session.Background is null))
        {
            reply.Error($"ERR unknown command '{Printable(arguments[0])}', "
                + $"with args beginning with: {LeadingArguments(arguments)}");
            return false;
        }
        request.Spec = spec;
        if (spec.Subcommands.Count > 0 && arguments.Count > 1 && !TryFindSubcommand(request, reply))
            return false;
        spec = request.Spec;
        if (!spec.AcceptsArgumentCount(arguments.Count))
        {
            reply.Error($"ERR wrong number of arguments for '{spec.Name}' command");
            return false;
        }
        if (!session.Login.IsUnrestricted && !session.Login.TryAdmit(request, isFromScript, reply))
            return false;
        if (session.Broker is { Subscriber.SubscriptionCount: > 0 } && session.Protocol == RespProtocol.Resp2
            && !spec.Has(CommandFlags.WhileSubscribed))
        {
            reply.Error(
                $"ERR Can't execute '{spec.Name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET "
                + "are allowed in this context");
            return false;
        }
        if (RequestCommand.Is(spec) && !RequestCommand.IsIdOfTransaction(session, request, isFromScript))
        {
            return RequestCommand.TryUnwrap(request, isFromScript || session.MultiQueue is not null, reply)
                && TryAdmit(session, request, reply, isFromScript)
                && (session.View.Map is not { } map || RequestCommand.Check(request, map, reply));
        }
        request.Kind = spec.KindOf(arguments);
        if (request.Kind == CommandKind.Write && !request.RequestId.IsNone)
            // TORC.REQUEST has given the command an ID for detecting retries, and the command is being admitted again
            // after a wait. Only the read-modify-write path checks that ID.
            request.Kind = CommandKind.ReadModifyWrite;
        if (session.View.NotMemberError is { } refusal && !spec.Has(CommandFlags.Loading)
            && (request.Kind != CommandKind.Session || session.View.Membership == MembershipState.Forming))
        {
            reply.Error(refusal);
            return false;
        }
        return request.Kind == CommandKind.Session
            ? IsWellFormed(session, request, reply)
            : TryAdmitData(session, request, reply);
    }

    private static bool TryAdmitData(Session session, Request request, ByteWriter reply)
    {
        ClusterMap? map = session.View.Map;
        // WATCH and EXEC may arrive while a node starts, but need the cluster map to locate keys.
        if (map is null)
            return request.Spec.MinClusterLevel == 0 || request.Kind != CommandKind.Plan || Refuse(session, reply);
        if (!map.Feeds.IsEmpty && FeedStreamGuard.RefusalOf(session, request) is { } refusal)
        {
            reply.LimitError(refusal);
            return false;
        }
        // The internal keyspace that buffers change feed entries has no settings. Only background sessions use it, and
        // they choose their own levels.
        KeyspaceSettings settings = map.Keyspaces[request.Keyspace == KeyspaceSettings.OutboxId ? 0 : request.Keyspace];
        request.ReadLevel = session.ReadLevel ?? settings.Read;
        request.WriteLevel = session.WriteLevel ?? settings.Write;
        request.Order = MayBeOrdered(request, settings, map)
            ? session.PipelineOrder ?? settings.PipelineOrder
            : PipelineOrder.Key;
        if (request.Spec.MinClusterLevel > 0 && !TryAdmitAtClusterLevel(request, map, reply))
            return false;
        return IsWellFormed(session, request, reply)
            && (SteppedPlan.TryAdmit(session, request)
            || request.Arguments.BytesWithOverhead < session.Node.SingleRecordCommandBytes
            || ChunkedSetPlan.TryAdmit(session, request, reply));
    }

    /// <summary>
    /// Whether pipelined commands on different keys can be made to take effect in order. That is pointless below quorum
    /// consistency, where other clients may miss a write anyway. It is also too slow, at one round trip per command,
    /// until all nodes are upgraded to a version that can commit several commands together.
    /// </summary>
    private static bool MayBeOrdered(Request request, KeyspaceSettings settings, ClusterMap map)
    {
        ConsistencyLevel level = request.Spec.Has(CommandFlags.ReadOnly) ? request.ReadLevel : request.WriteLevel;
        return map.Level >= ClusterLevel.AtomicCommits
            && (level == Levels.AtLeastGlobalQuorum(level) || settings.Policy == KeyspacePolicy.Linearizable
                || (settings.Policy == KeyspacePolicy.ActiveActive && level == ConsistencyLevel.LocalQuorum));
    }

    /// <summary>
    /// Validates the arguments, unless the command is queued by MULTI. As in Redis, a queued command is validated when
    /// it runs, and an invalid argument fails only that command.
    /// </summary>
    private static bool IsWellFormed(Session session, Request request, ByteWriter reply)
    {
        bool isQueued = session.MultiQueue is not null && request.Kind != CommandKind.Broker
            && !MultiQueue.RunsAtOnce(request.Spec);
        return isQueued || request.Spec.Check is null || request.Spec.Check(request, reply);
    }

    private static bool Refuse(Session session, ByteWriter reply)
    {
        reply.Error(session.View.NotMemberError!);
        return false;
    }

    /// <summary>
    /// Checks the cluster level that a command requires, and raises its write level to a quorum of all data centers.
    /// Such commands include those on collections. A collection is updated as a whole, so its updates need a single
    /// order across data centers, unless the database is active-active (each data center accepts writes on its own).
    /// </summary>
    private static bool TryAdmitAtClusterLevel(Request request, ClusterMap map, ByteWriter reply)
    {
        if (map.Level < request.Spec.MinClusterLevel)
        {
            reply.LimitError(
                $"ERR '{request.Spec.Name}' requires cluster level {request.Spec.MinClusterLevel}, "
                + $"but the cluster is at level {map.Level}; upgrade all nodes or raise cluster-level-max");
            return false;
        }
        bool staysLocal = Levels.IsLocal(request.WriteLevel)
            && map.Keyspaces[request.Keyspace].Policy == KeyspacePolicy.ActiveActive
            && ActiveActiveRules.MayWriteLocally(request.Spec);
        request.WriteLevel = staysLocal ? ConsistencyLevel.LocalQuorum : Levels.AtLeastGlobalQuorum(request.WriteLevel);
        return true;
    }

    private static bool TryFindSubcommand(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> name = request.Arguments[1];
        if (request.Spec.FindSubcommand(name) is { } subcommand)
        {
            request.Spec = subcommand;
            return true;
        }
        // An unknown subcommand is an error even for a command such as COMMAND, which also runs without one.
        reply.Error($"ERR unknown subcommand '{Printable(name)}'. Try {request.Spec.Name.ToUpperInvariant()} HELP.");
        return false;
    }

    private static string LeadingArguments(CommandBuffer arguments)
    {
        var text = new StringBuilder();
        for (int i = 1; i < arguments.Count && text.Length < ShownBytesMax; i++)
            text.Append('\'').Append(Printable(arguments[i])).Append("' ");
        return text.ToString();
    }

    /// <summary>Truncates client input and reduces it to printable ASCII, for use in an error message.</summary>
    private static string Printable(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        foreach (byte value in bytes[..Math.Min(bytes.Length, ShownBytesMax)])
            text.Append(value is >= 0x20 and < 0x7F ? (char)value : '?');
        return text.ToString();
    }
}
