using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Cli.Client;

/// <summary>Reads JSON from a node's HTTP port. A failure is reported as one line on standard error.</summary>
internal static class NodeClient
{
    /// <summary>The response as text and as a value, or null after the failure was printed.</summary>
    /// <param name="node">The node's HTTP address or its Redis address.</param>
    internal static async Task<(string Text, T Value)?> Get<T>(
        string node, NodeAccess access, string path, JsonTypeInfo<T> type, CancellationToken cancelled)
        where T : class
    {
        HostAndPort address = ConnectionOptions.ParseNode(node);
        try
        {
            return await Task.Run(() => FetchFromEitherPort(address, access, path, type), cancelled)
                .WaitAsync(cancelled);
        }
        catch (IOException error)
        {
            Console.Error.WriteLine($"torc: {error.Message.TrimEnd('.')}.");
            return null;
        }
    }

    private static (string, T) FetchFromEitherPort<T>(
        HostAndPort address, NodeAccess access, string path, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return Fetch(address, access, path, type);
        }
        catch (ConnectFailedException error)
        {
            throw new IOException(
                $"no node answers at {address} ({error.Message}). Is it running? {ConnectionOptions.PortAdvice}");
        }
        catch (IOException error) when (error is OtherProtocolException
            || (error is TlsRejectedException && access.ClientsTls is null))
        {
            HostAndPort http = FindHttpPort(address, access);
            return NodePorts.UseReportedPort(address, http, "HTTP", () => Fetch(http, access, path, type));
        }
        catch (IOException error) when (error is TlsRejectedException or NoResponseException)
        {
            throw new IOException($"no connection to {address}: {error.Message}", error);
        }
    }

    private static HostAndPort FindHttpPort(HostAndPort address, NodeAccess access)
    {
        try
        {
            return NodePorts.FindHttpAddress(address, access) ?? throw new IOException(
                $"the server at {address} does not respond like a Torc node. {ConnectionOptions.PortAdvice}");
        }
        catch (RefusedException error)
        {
            bool lacksPermission = error.Reason.StartsWith("NOPERM", StringComparison.Ordinal);
            throw new IOException($"the node at {address} did not report its HTTP port: {error.Reason.TrimEnd('.')}. "
                + $"Use {(lacksPermission ? "a user who may run CONFIG GET" : "--password")}, or --node with the "
                + "node's HTTP address");
        }
    }

    private static (string, T) Fetch<T>(HostAndPort address, NodeAccess access, string path, JsonTypeInfo<T> type)
        where T : class
    {
        HttpReply reply = access.Get(address, path);
        if (!reply.IsSuccess)
            throw reply.ToException(address);
        try
        {
            return (reply.Text, JsonSerializer.Deserialize(reply.Text, type) ?? throw new JsonException("null"));
        }
        catch (JsonException error)
        {
            throw new OtherProtocolException("the response is not the expected JSON", error);
        }
    }
}
