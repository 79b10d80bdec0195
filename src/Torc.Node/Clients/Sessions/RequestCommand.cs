using System.Buffers.Binary;
using System.Security.Cryptography;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// TORC.REQUEST, with which a client attaches a request ID to a write, so that it can retry safely after a timeout or a
/// lost connection. <see cref="CommandGate"/> unwraps the inner command, which then runs as a read-modify-write, or as
/// a transaction with a <see cref="RetryCheck"/>. Between MULTI and EXEC it has no inner command, and gives its ID to
/// the whole transaction, because client libraries send EXEC themselves.
/// </summary>
internal static class RequestCommand
{
    private const string Name = "torc.request";

    private const string Unsupported =
        "TORC.REQUEST requires a command that writes keys without blocking, or a script that declares a key";

    private const string InTransactionError =
        "ERR TORC.REQUEST requires a command outside MULTI and scripts; put it before EVAL or FCALL, or queue "
        + "'TORC.REQUEST id' alone after MULTI";

    /// <summary>The number of arguments before the inner command: TORC.REQUEST and the request ID.</summary>
    private const int WrapperArguments = 2;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = Name, Arity = -WrapperArguments, Kind = CommandKind.Session, Flags = CommandFlags.Write,
            Categories = CategoryNames.Connection, Group = "connection",
            OnSession = static (in context) => context.Reply.Ok(),
            Syntax = "id [command [argument ...]]",
            Summary = "Runs a write or a script exactly once per request ID. Without a command, it can be queued after "
                + "MULTI, and then applies to the whole transaction. If you send the request again within a minute, "
                + "through any node, you get the original reply, so you can retry safely after a lost connection or a "
                + "TIMEOUT. The ID can be any string that the same user has not used for another write to the keys. "
                + "If the reply is no longer known, you get a TIMEOUT and the write is not repeated.",
        },
    ];

    public static bool Is(CommandSpec spec) => ReferenceEquals(spec.Name, Name);

    /// <summary>Whether a TORC.REQUEST is to be queued, as the ID of the connection's transaction.</summary>
    public static bool IsIdOfTransaction(Session session, Request request, bool isFromScript) =>
        request.Arguments.Count == WrapperArguments && session.MultiQueue is not null && !isFromScript;

    /// <summary>
    /// Sets the request ID and strips the wrapper, leaving the inner command. Returns false with an error for a nested
    /// TORC.REQUEST, and in a transaction or script, of which no part can be retried alone.
    /// </summary>
    public static bool TryUnwrap(Request request, bool isInTransaction, ByteWriter reply)
    {
        string? problem = request.Arguments.Count == WrapperArguments
                ? $"ERR wrong number of arguments for '{Name}' command"
            : isInTransaction ? InTransactionError
            : !request.RequestId.IsNone ? $"ERR {Unsupported}"
            : null;
        if (problem is not null)
        {
            reply.Error(problem);
            return false;
        }
        request.RequestId = IdOf(request.Session!, request.Arguments[1]);
        request.Arguments.RemoveFirst(WrapperArguments);
        return true;
    }

    /// <summary>
    /// Checks that the inner command can carry a request ID, and otherwise writes the error. A plain write becomes a
    /// read-modify-write, because only that path detects duplicates.
    /// </summary>
    public static bool Check(Request request, ClusterMap map, ByteWriter reply)
    {
        if (request.Kind == CommandKind.Write)
            request.Kind = CommandKind.ReadModifyWrite;
        bool isTransaction = request.Kind == CommandKind.Plan && KeyForId(request) > 0
            && (request.Spec.IsScript || request.Spec.CanRunAsTransaction(request.Arguments));
        string? problem = isTransaction || request.Kind == CommandKind.ReadModifyWrite
            ? FindObstacle(request, map, isTransaction)
            : request.Spec.Blocking is null && KeyForId(request) > 0
                ? $"TORC.REQUEST cannot wrap '{request.Spec.Name}'; queue 'TORC.REQUEST id' and the command after MULTI"
                : Unsupported;
        if (problem is not null)
            reply.Error($"ERR {problem}");
        return problem is null;
    }

    /// <summary>Gives EXEC the request ID that was queued, if any. Returns why it cannot have it, or null.</summary>
    public static string? IdentifyExec(Request exec, MultiQueue queue)
    {
        IReadOnlyList<Request> commands = queue.Commands;
        if (!queue.HasRequestId)
            return null;
        if (commands.Count(static command => Is(command.Spec)) > 1)
            return "TORC.REQUEST was queued more than once";
        if (commands.FirstOrDefault(CannotBeReplayed) is { } other)
            return $"TORC.REQUEST cannot cover '{other.Spec.Name}', which runs outside the transaction";
        if (!commands.Any(static command => KeyForId(command) > 0))
            return "TORC.REQUEST requires a transaction that writes a key, or has a script that declares one";
        Request wrapper = commands.First(static command => Is(command.Spec));
        exec.RequestId = IdOf(exec.Session!, wrapper.Arguments[1]);
        return FindObstacle(exec, exec.Session!.View.Map!, isTransaction: true);
    }

    /// <summary>Returns the position of the first key of a command that may write, and otherwise 0.</summary>
    public static int KeyForId(Request command)
    {
        if (command.Spec.Has(CommandFlags.ReadOnly) || !(command.Spec.IsWrite || command.Spec.IsScript))
            return 0;
        KeyPositions.KeyIndexEnumerator keys = command.Spec.Keys.Of(command.Arguments);
        return keys.MoveNext() ? keys.Current : 0;
    }

    private static bool CannotBeReplayed(Request command) => MultiQueue.SplitsTransaction(command)
        || (command.Kind == CommandKind.Broker && !command.Spec.WritesOrPublishes);

    private static string? FindObstacle(Request request, ClusterMap map, bool isTransaction)
    {
        byte level = isTransaction ? ClusterLevel.ArchivedRequestIds : ClusterLevel.AtomicUpdates;
        bool isActiveActive = map.Keyspaces[request.Keyspace].Policy == KeyspacePolicy.ActiveActive;
        return map.Level < level
            ? $"TORC.REQUEST requires cluster level {level}, but the cluster is at level {map.Level}; upgrade all "
                + "nodes or raise cluster-level-max"
            : Levels.IsLocal(request.WriteLevel) && (isTransaction || !isActiveActive)
                ? "TORC.REQUEST requires a write level that spans all data centers; set one with TORC.CONSISTENCY"
            : null;
    }

    /// <summary>
    /// Hashes the client's ID together with the user name. The hash is cryptographic, so that a user cannot forge
    /// another user's ID and receive that user's stored reply.
    /// </summary>
    private static RequestId IdOf(Session session, ReadOnlySpan<byte> id)
    {
        byte[] hash = SHA256.HashData([.. AclStrings.Bytes(session.Login.UserName), 0, .. id]);
        // Setting the low bit keeps the number from being 0, and from naming a block of ArchivedRequestIds.
        return new RequestId(RequestId.ClientSuppliedNode, BinaryPrimitives.ReadUInt64LittleEndian(hash) | 1);
    }
}
