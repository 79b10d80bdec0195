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
    public static ReadOnlySpan<byte> ScriptsKey => "scripts"u8;

    public static ReadOnlySpan<byte> FunctionsKey => "functions"u8;

    /// <summary>
    /// Issues a quorum command on one of the two hashes, and returns the request's index in the plan.
    /// </summary>
    public static int Issue(
        PlanContext context, string command, ReadOnlySpan<byte> key, params ReadOnlySpan<byte[]> arguments) =>
        Issue(context, ConsistencyLevel.Quorum, command, key, arguments);

    public static bool AllowsLocalQuorumReads(PlanContext context) =>
        context.Session.View.Map is { DataCenterCount: > 1, Level: >= ClusterLevel.LocalScripts };

    /// <summary>
    /// Propagates a write to a quorum in every data center by triggering read repair. The caller ignores an error,
    /// because an unreachable data center must not block changes, and catches up when it returns.
    /// </summary>
    public static void PropagateToDataCenters(PlanContext context, ReadOnlySpan<byte> key) =>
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

    /// <summary>
    /// Updates the node's cached libraries from a reply to <see cref="InternalCommands.ReadRow"/>, and returns them.
    /// </summary>
    public static FunctionTable CacheFunctions(ScriptCache cache, ReadOnlySpan<byte> reply)
    {
        FetchedValue? row = FetchedValue.From(reply);
        Version version = row?.Version ?? Version.None;
        FunctionTable functions = cache.Functions;
        if (functions.Version != version)
            cache.Functions = functions = FunctionTable.Read(version, row is null ? default : row.Value, functions);
        return functions;
    }

    public static byte[] Bytes(string text) => Encoding.ASCII.GetBytes(text);
}
