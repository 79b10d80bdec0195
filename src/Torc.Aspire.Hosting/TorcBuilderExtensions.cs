using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Torc.Aspire.Hosting;

/// <summary>
/// Adds Torc to an application. A node is healthy when <c>/readyz</c> answers 200, links to its dashboard, and sends metrics and traces to Aspire's.
/// It keeps its keys in memory until it is given a volume or a directory.
/// </summary>
public static class TorcBuilderExtensions
{
    /// <summary>No image is published, so this name must not lead to a public registry.</summary>
    private const string Registry = "localhost";

    private const int ClientsPort = 6379;
    private const int HttpPort = 8379;
    private const string Volume = "/data";

    /// <summary>A node in a container of the image <c>localhost/torc</c>, with this package's version as its tag. <c>WithImageRegistry</c> and <c>WithDockerfile</c> name another.</summary>
    /// <param name="port">For Redis clients on this machine; null: a free one.</param>
    /// <param name="password">Null: a random one.</param>
    public static IResourceBuilder<TorcContainerResource> AddTorc(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null, IResourceBuilder<ParameterResource>? password = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddResource(new TorcContainerResource(name, PasswordOf(builder, name, password)))
            .WithImage("torc", typeof(TorcBuilderExtensions).Assembly.GetName().Version!.ToString(3))
            .WithImageRegistry(Registry)
            .WithEndpoint(port, ClientsPort, name: ITorcResource.ClientsEndpoint)
            .WithHttpEndpoint(targetPort: HttpPort, name: ITorcResource.HttpEndpoint)
            .AsNode();
    }

    /// <summary>A node that is a process of this machine, which has to be Linux. An application cannot be published with it.</summary>
    /// <param name="command">The program <c>torc</c>: a name in PATH, or a path from the directory of the app host.</param>
    /// <param name="port">For Redis clients; null: a free one.</param>
    /// <param name="password">Null: a random one.</param>
    public static IResourceBuilder<TorcExecutableResource> AddTorcExecutable(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, string command = "torc", int? port = null, IResourceBuilder<ParameterResource>? password = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(command);
        if (builder.ExecutionContext.IsPublishMode)
            throw new InvalidOperationException($"'{name}' is a program of this machine, which cannot be published. Use AddTorc where builder.ExecutionContext.IsPublishMode is true.");
        string program = command.Contains('/', StringComparison.Ordinal) ? Path.GetFullPath(command, builder.AppHostDirectory) : command;
        return builder.AddResource(new TorcExecutableResource(name, program, builder.AppHostDirectory, PasswordOf(builder, name, password)))
            .WithArgs("serve")
            .WithEndpoint(port, name: ITorcResource.ClientsEndpoint, env: VariableOf("port"))
            .WithHttpEndpoint(name: ITorcResource.HttpEndpoint, env: VariableOf("http-port"))
            .WithEndpoint(name: "peers", env: VariableOf("peer-port"))
            .WithUrlForEndpoint("peers", static url => url.DisplayLocation = UrlDisplayLocation.DetailsOnly)
            .AsNode();
    }

    /// <summary>Keeps the keys from run to run.</summary>
    /// <param name="name">Of the volume; null: after the application and the resource.</param>
    public static IResourceBuilder<TorcContainerResource> WithDataVolume(this IResourceBuilder<TorcContainerResource> torc, string? name = null) =>
        torc.WithVolume(name ?? VolumeNameGenerator.Generate(torc, "data"), Volume).WithSetting("storage", "log");

    /// <summary>Keeps the keys from run to run.</summary>
    /// <param name="path">From the directory of the app host.</param>
    public static IResourceBuilder<TorcExecutableResource> WithDataDirectory(this IResourceBuilder<TorcExecutableResource> torc, string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        return torc.WithSetting("data", path).WithSetting("storage", "log");
    }

    /// <summary>A setting by the name that <c>torc serve --help</c> gives it, such as <c>maxmemory</c>.</summary>
    public static IResourceBuilder<T> WithSetting<T>(this IResourceBuilder<T> torc, string name, string value)
        where T : ITorcResource
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return torc.WithEnvironment(VariableOf(name), value);
    }

    private static IResourceBuilder<T> AsNode<T>(this IResourceBuilder<T> torc)
        where T : ITorcResource =>
        torc.WithEnvironment(context => context.EnvironmentVariables[VariableOf("requirepass")] = torc.Resource.Password)
            .WithSetting("storage", "memory")
            .WithSetting("cluster-port", "off")
            .WithHttpHealthCheck("/readyz", endpointName: ITorcResource.HttpEndpoint)
            .WithUrlForEndpoint(ITorcResource.HttpEndpoint, static url => url.DisplayText = "Dashboard")
            .WithIconName("Database")
            .WithOtlpExporter();

    /// <summary>Without special characters: a comma would end it in the connection string.</summary>
    private static ParameterResource PasswordOf(IDistributedApplicationBuilder builder, string name, IResourceBuilder<ParameterResource>? given) =>
        given?.Resource ?? ParameterResourceBuilderExtensions.CreateDefaultPasswordParameter(builder, $"{name}-password", special: false);

    private static string VariableOf(string setting) => "TORC_" + setting.ToUpperInvariant().Replace('-', '_');
}
