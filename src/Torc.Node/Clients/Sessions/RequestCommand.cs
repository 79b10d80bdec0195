using System.Buffers.Binary;
using System.Security.Cryptography;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.Access;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// TORC.REQUEST, with which a client attaches a request ID to a write, so that it can retry safely after a timeout or a
/// lost connection. <see cref="CommandGate"/> unwraps the inner command, which then runs as a read-modify-write.
/// </summary>
internal static class RequestCommand
{
    private const string Name = "torc.request";

    private const string NotSingleKeyWriteError = "ERR TORC.REQUEST requires a command that writes exactly one key";

    private const string InTransactionError =
        "ERR TORC.REQUEST requires a command outside MULTI and scripts; to retry those safely, let a script check and "
        + "set a marker key";

    /// <summary>The number of arguments before the inner command: TORC.REQUEST and the request ID.</summary>
    private const int WrapperArguments = 2;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = Name, Arity = -3, Kind = CommandKind.Session, Flags = CommandFlags.Write,
            Categories = CategoryNames.Connection, Group = "connection",
            OnSession = static (in context) => throw new InvariantException($"{context.Request.Spec.Name} was not unwrapped"),
            Syntax = "id command [argument ...]",
            Summary = "Runs a single-key write exactly once per request ID. If you send it again within a minute, "
                + "through any node, you get the original reply, so you can retry safely after a lost connection or a "
                + "TIMEOUT. The ID can be any string that the same user has not used for another write to the key. "
                + "If the reply is no longer known, you get a TIMEOUT and the write is not repeated.",
        },
    ];

    public static bool Is(CommandSpec spec) => ReferenceEquals(spec.Name, Name);

    /// <summary>
    /// Sets the request ID and strips the wrapper, leaving the inner command. Returns false with an error for a nested
    /// TORC.REQUEST, and in a transaction or script, which cannot detect a retry.
    /// </summary>
    public static bool TryUnwrap(Request request, bool isInTransaction, ByteWriter reply)
    {
        if (isInTransaction || !request.RequestId.IsNone)
        {
            reply.Error(isInTransaction ? InTransactionError : NotSingleKeyWriteError);
            return false;
        }
        // Setting the low bit keeps the number from being 0, and from naming a block of ArchivedRequestIds.
        request.RequestId = new RequestId(RequestId.ClientSuppliedNode, NumberOf(request) | 1);
        request.Arguments.RemoveFirst(WrapperArguments);
        return true;
    }

    /// <summary>
    /// Hashes the client's ID together with the user name. The hash is cryptographic, so that a user cannot forge
    /// another user's ID and receive that user's stored reply.
    /// </summary>
    private static ulong NumberOf(Request request) =>
        BinaryPrimitives.ReadUInt64LittleEndian(
            SHA256.HashData([.. AclStrings.Bytes(request.Session!.Login.UserName), 0, .. request.Arguments[1]]));

    /// <summary>
    /// Checks that the inner command can carry a request ID, and otherwise writes the error. A plain write becomes a
    /// read-modify-write, because only that path detects duplicates.
    /// </summary>
    public static bool Check(Request request, ClusterMap map, ByteWriter reply)
    {
        if (request.Kind == CommandKind.Write)
            request.Kind = CommandKind.ReadModifyWrite;
        string? problem = request.Kind != CommandKind.ReadModifyWrite ? NotSingleKeyWriteError
            : map.Level < ClusterLevel.AtomicUpdates
                ? $"ERR TORC.REQUEST requires cluster level {ClusterLevel.AtomicUpdates}, but the cluster is at level "
                    + $"{map.Level}; upgrade all nodes or raise cluster-level-max"
            : request.HasLocalLevel && map.Keyspaces[request.Keyspace].Policy != KeyspacePolicy.ActiveActive
                ? "ERR TORC.REQUEST requires a write level that spans all data centers; set one with TORC.CONSISTENCY"
            : null;
        if (problem is not null)
            reply.Error(problem);
        return problem is null;
    }
}
