using System.Text;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Scripts;

/// <summary>
/// Stores scripts and functions for all nodes in two hashes of the system database, keyed by script hash and by library
/// name. Like any row, they are replicated and survive restarts.
/// </summary>
internal static class ScriptStore
{
    public static ReadOnlySpan<byte> Scripts => "scripts"u8;

    public static ReadOnlySpan<byte> Functions => "functions"u8;

    /// <summary>Issues a command about one of them; returns its number.</summary>
    public static int Issue(
        PlanContext context, string command, ReadOnlySpan<byte> key, params ReadOnlySpan<byte[]> arguments) =>
        Issue(context, ConsistencyLevel.Quorum, command, key, arguments);

    public static bool IsReadLocally(PlanContext context) =>
        context.Session.View.Map is { DataCentreCount: > 1, Level: >= ClusterLevel.LocalScripts };

    /// <summary>
    /// Follows a change with a read whose repairs bring it to a quorum in every data center. The caller ignores an
    /// error, because a data center that is away must not prevent changes, and catches up when it returns.
    /// </summary>
    public static void Spread(PlanContext context, ReadOnlySpan<byte> key) =>
        Issue(context, ConsistencyLevel.EachQuorum, "exists", key, []);

    public static int Issue(
        PlanContext context, ConsistencyLevel readLevel, string command, ReadOnlySpan<byte> key,
        ReadOnlySpan<byte[]> arguments)
    {
        Request request = context.NewRequest(command);
        request.Keyspace = KeyspaceSettings.SystemId;
        request.Protocol = Torc.Protocols.Resp.RespProtocol.Resp2;
        request.ReadLevel = readLevel;
        request.WriteLevel = ConsistencyLevel.Quorum;
        request.Arguments.Add(key);
        foreach (byte[] argument in arguments)
            request.Arguments.Add(argument);
        return context.Issue(request);
    }

    /// <summary>Takes what <see cref="InternalCommands.Row"/> answered of the functions into the node's cache.</summary>
    public static FunctionTable TakeFunctions(ScriptCache cache, ReadOnlySpan<byte> reply)
    {
        MovedRow? row = MovedRow.From(reply);
        Version version = row?.Version ?? Version.None;
        FunctionTable functions = cache.Functions;
        if (functions.Version != version)
            cache.Functions = functions = FunctionTable.Read(version, row is null ? default : row.Value, functions);
        return functions;
    }

    public static byte[] Bytes(string text) => Encoding.ASCII.GetBytes(text);
}
