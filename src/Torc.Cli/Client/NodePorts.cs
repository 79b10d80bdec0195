using System.Net;
using System.Text.Json;
using Torc.Platform.Settings;
using Torc.Platform.Tls;
using Torc.Protocols.Resp;
using Torc.Services.Health;

namespace Torc.Cli.Client;

/// <summary>
/// Some commands need a node's Redis port and others its HTTP port, but <c>--node</c> accepts either: the node is asked
/// for its other port, which is then used with the same host.
/// </summary>
internal static class NodePorts
{
    /// <summary>The limit for identifying an unknown program, which may never respond.</summary>
    private const int ProbeTimeoutMs = 2_000;

    /// <summary>
    /// Returns the members' Redis addresses from a reply to TORC.CLUSTER STATUS. Items 5 and 6 of a node's entry are
    /// its host and port, which older versions omit.
    /// </summary>
    internal static IEnumerable<HostAndPort> MembersIn(RespValue status) => (status["nodes"]?.Items ?? [])
        .Where(static node => node.Items.Count > 6)
        .Select(static node => new HostAndPort(node.Items[5].Text, (int)node.Items[6].Integer));

    /// <summary>The Redis address of the node with this HTTP address, or null if there is none.</summary>
    /// <exception cref="HttpRefusedException">The HTTP port requires other credentials.</exception>
    internal static HostAndPort? FindRedisAddress(HostAndPort http, NodeAccess access)
    {
        try
        {
            HttpReply reply = access.Get(http, "/v1/node");
            if (reply.Status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
                throw reply.ToException(http);
            NodeStatus? node = reply.IsSuccess
                ? JsonSerializer.Deserialize(reply.Text, StatusJson.Default.NodeStatus)
                : null;
            return node is not null && HostAndPort.TryParse(node.RespAddress, out HostAndPort address)
                ? address with { Host = http.Host }
                : null;
        }
        catch (Exception error) when (error is JsonException or (IOException and not HttpRefusedException))
        {
            return null;
        }
    }

    /// <summary>The HTTP address of the node with this Redis address, or null if there is none.</summary>
    /// <exception cref="RefusedException">The node requires other credentials.</exception>
    /// <exception cref="TlsRejectedException">The node does not accept the connection.</exception>
    internal static HostAndPort? FindHttpAddress(HostAndPort clients, NodeAccess access)
    {
        try
        {
            using NodeConnection node = NodeConnection.OpenRedisPort(clients, access);
            RespValue setting = node.Call("CONFIG", "GET", SettingTable.HttpPort.Name);
            return int.TryParse(setting[SettingTable.HttpPort.Name]?.Text, out int port) ? clients with { Port = port } : null;
        }
        catch (IOException error) when (error is not TlsRejectedException)
        {
            return null;
        }
    }

    /// <summary>
    /// Uses the port that a node reported. It may be unreachable, for example behind a container's port mapping, and
    /// then the error must explain where an address that the user never typed came from.
    /// </summary>
    internal static T UseReportedPort<T>(HostAndPort given, HostAndPort reported, string kind, Func<T> use)
    {
        try
        {
            return use();
        }
        catch (IOException error)
            when (error is ConnectFailedException or NoResponseException or OtherProtocolException)
        {
            throw new IOException($"this command needs the {kind} port of the node at {given}, which the node reports "
                + $"as {reported.Port}, but that port is not usable from here ({error.Message}). If the port is "
                + $"mapped, use --node with the mapped {kind} address", error);
        }
    }

    /// <summary>Whether a node listens at an address, with either its Redis port or its HTTP port.</summary>
    internal static bool IsNode(HostAndPort address)
    {
        NodeAccess access = NodeAccess.Plaintext with { TimeoutMs = ProbeTimeoutMs };
        try
        {
            return FindRedisAddress(address, access) is not null || FindHttpAddress(address, access) is not null;
        }
        catch (HttpRefusedException)
        {
            return false; // Any web server may ask for a password.
        }
        catch (TlsRejectedException)
        {
            return true;
        }
        catch (RefusedException error)
        {
            return error.Message.StartsWith("NOAUTH", StringComparison.Ordinal) || error.Message.StartsWith("LOADING", StringComparison.Ordinal);
        }
    }
}
