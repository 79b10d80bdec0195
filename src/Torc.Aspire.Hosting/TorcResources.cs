using Aspire.Hosting.ApplicationModel;

namespace Torc.Aspire.Hosting;

/// <summary>
/// A Torc node. Its connection string has the StackExchange.Redis format: <c>host:port,password=…</c>.
/// </summary>
public interface ITorcResource : IResourceWithConnectionString, IResourceWithEndpoints, IResourceWithEnvironment
{
    /// <summary>The endpoint for Redis clients.</summary>
    const string ClientsEndpoint = "tcp";

    /// <summary>The endpoint of the dashboard, health and metrics.</summary>
    const string HttpEndpoint = "http";

    /// <summary>The password of the <c>default</c> user.</summary>
    ParameterResource Password { get; }

    ReferenceExpression IResourceWithConnectionString.ConnectionStringExpression =>
        ReferenceExpression.Create($"{Clients(EndpointProperty.HostAndPort)},password={Password}");

    /// <summary>
    /// Returns connection properties for non-.NET clients, with the same names as Aspire's Redis resource.
    /// </summary>
    IEnumerable<KeyValuePair<string, ReferenceExpression>> IResourceWithConnectionString.GetConnectionProperties() =>
    [
        new("Host", ReferenceExpression.Create($"{Clients(EndpointProperty.Host)}")),
        new("Port", ReferenceExpression.Create($"{Clients(EndpointProperty.Port)}")),
        new("Password", ReferenceExpression.Create($"{Password}")),
        new("Uri", ReferenceExpression.Create($"redis://:{Password:uri}@{Clients(EndpointProperty.HostAndPort)}")),
    ];

    private EndpointReferenceExpression Clients(EndpointProperty property) => new EndpointReference(this, ClientsEndpoint).Property(property);
}

/// <summary>A node in a container.</summary>
public sealed class TorcContainerResource(string name, ParameterResource password) : ContainerResource(name), ITorcResource
{
    public ParameterResource Password { get; } = password;
}

/// <summary>A node that runs as a local process.</summary>
public sealed class TorcExecutableResource(
    string name, string command, string workingDirectory, ParameterResource password)
    : ExecutableResource(name, command, workingDirectory), ITorcResource
{
    public ParameterResource Password { get; } = password;
}
